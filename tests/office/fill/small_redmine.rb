# SPDX-License-Identifier: Apache-2.0
# A Redmine in its first week: one project, a few issues, and no amount of money anywhere.
# The arguments are the name of the project, and the number of people who work in it.
random = Random.new(1)
ActionMailer::Base.perform_deliveries = false
Setting.notified_events = []
Attachment.storage_path = '/mnt'
project = Project.create!(name: ARGV[0], identifier: 'tender')
people = [User.find_by_login('admin')] + (2..Integer(ARGV[1])).map do |n|
  User.create!(login: "pokja#{n}", firstname: 'Anggota', lastname: "Pokja nomor #{n}", mail: "pokja#{n}@example.org")
end
people.each do |person|
  person.generate_session_token
  person.pref.save!
  Member.create!(project: project, user: person, roles: [Role.givable.first])
end
truth = {}
12.times do |n|
  User.current = person = people.sample(random: random).reload
  issue = Issue.create!(project: project, tracker: project.trackers.first, author: person,
                        subject: "Pembangunan jalan desa #{n + 1}")
  2.times do |i|
    issue = Issue.find(issue.id)
    issue.init_journal(person, 'Adendum dokumen') if i == 1 # the history notes a later file
    file = Attachment.new(author: person)
    file.file = random.bytes(random.rand(500..4000))
    file.filename = "Dokumen Penawaran #{n}-#{i}.pdf"
    issue.attachments << file
    issue.save!
    truth["#{file.disk_directory}/#{file.disk_filename}"] = ["issues/#{issue.id}"]
  end
end
File.write('/media/truth.json', truth.to_json)
