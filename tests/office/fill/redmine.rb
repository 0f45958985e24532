# SPDX-License-Identifier: Apache-2.0
# Fills Redmine through its own models. Writes, for each file, the rows to which Redmine ties it.
random = Random.new(1)
ActionMailer::Base.perform_deliveries = false
Setting.notified_events = []
Attachment.storage_path = '/mnt'
User.current = admin = User.find_by_login('admin')
truth = {}
upload = lambda do |owner, name, rows|
  file = Attachment.new(author: admin)
  file.file = random.bytes(random.rand(500..4000))
  file.filename = name
  file.save!
  owner.attachments << file if owner
  truth["#{file.disk_directory}/#{file.disk_filename}"] = rows
  file
end
works = ['Pembangunan jembatan', 'Rehabilitasi sekolah', 'Pengadaan obat', 'Peningkatan jalan']
projects = (1..6).map { |n| Project.create!(name: "Dinas nomor #{n} Kabupaten Tebo", identifier: "dinas-#{n}") }
120.times do |n|
  project = projects.sample(random: random)
  own = ["projects/#{project.id}"]
  issue = Issue.create!(project: project, tracker: project.trackers.first, author: admin,
                        subject: "#{works[n % 4]} desa #{n + 1}")
  rows = own + ["issues/#{issue.id}"]
  [0, 1, 1, 2, 2, 3].sample(random: random).times { |i| upload.(issue, "Dokumen Penawaran #{n}-#{i}.pdf", rows) }
  if n % 4 == 0 # a later file is noted in the history, and so is one that is deleted again
    issue = Issue.find(issue.id)
    issue.init_journal(admin, 'Adendum dokumen')
    file = upload.(issue, "Adendum #{n}.pdf", rows)
    issue.save!
    if n % 12 == 0
      truth.delete("#{file.disk_directory}/#{file.disk_filename}")
      issue.attachments.delete(file)
    end
  end
  case n % 20
  when 1 then upload.(project, "Rencana umum #{n}.xlsx", own)
  when 5 then upload.(Version.create!(project: project, name: "Tahap #{n}"), "Jadwal #{n}.pdf", own)
  when 9 then upload.(News.create!(project: project, author: admin, title: "Berita #{n}", description: 'Isi'), 'Foto.jpg', own)
  when 13
    upload.(Document.create!(project: project, title: "Surat #{n}", category: DocumentCategory.first), 'Surat.pdf', own)
  when 17
    page = WikiPage.new(wiki: project.reload.wiki, title: "Panduan#{n}")
    page.save_with_content(WikiContent.new(text: 'Isi', author: admin)) or raise 'the page was refused'
    upload.(page, 'Panduan.pdf', own)
  when 19 then upload.(nil, 'Tidak jadi.pdf', []) # its form is never sent
  end
end
File.write('/media/truth.json', truth.to_json)
