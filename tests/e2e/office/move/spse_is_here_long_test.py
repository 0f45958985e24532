#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/takeover
"""`protect --spse-is-here` moves a source to the place where SPSE works, and takes a takeover back. After each move,
the log in Jambi must equal what the application has. The refusals are in the table of slips."""
import datetime
import json
import re
import unittest

import slips_steps as steps
from cluster import main, say, wait_for
from pg_server import bin_dir
from printed import MOVE, printed
from slips_judge import assert_safe
from slips_offices import ADDRESS, PG_CTL, UPLOADS, offices_of_test
from waits import wait_status

COMMAND = "kembarctl --yes protect --spse-is-here"
RESTART = "env -u PGUSER systemctl restart kembar-agent"
NAS, AGENT = "/home/file/nas", "/etc/kembar/agent.toml"
SLOTS = "SELECT database FROM pg_replication_slots WHERE NOT temporary"
ROWS = "SELECT id, paket_id, isi FROM tawaran ORDER BY 1"
FILES = f"cd {UPLOADS}; find paket -type f | sort | xargs sha256sum"


class SpseIsHere(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.offices = offices_of_test(cls.addClassCleanup)

    def setUp(self):
        self.addCleanup(self.offices.close)
        self.offices.open()
        assert_safe(self.offices)
        self.tebo, self.jambi = self.offices["tebo"], self.offices["jambi"]

    def take(self, *step):
        steps.take(self.offices, step)

    def here(self, options="", code=0):
        # An agent that this command starts would inherit PGUSER, and log in as a superuser.
        ended, said = self.tebo.begin(f"env -u PGUSER {COMMAND} {options}").end()
        say(f"tebo# {COMMAND} {options}\n{said}")
        self.assertEqual(ended, code, said + self.offices.logs())
        return said

    def bid(self, server, number, package, database="epns_prod", folder=UPLOADS):
        server.sql(f"INSERT INTO tawaran VALUES ({number}, {package}, 'price of {server.name}')", database)
        self.upload(server, number, package, folder)

    def upload(self, server, number, package, folder=UPLOADS):
        server.type(f"echo bid of $HOSTNAME | runuser -u daemon tee {folder}/paket/{package}/{number}.pdf")

    def assert_jambi_has(self, dsn="dbname=epns_prod", folder=UPLOADS):
        self.take(steps.until(f"tebo: kembarctl compare postgres --at jambi --dsn '{dsn}'"),
                  steps.until(f"tebo: kembarctl compare documents --at jambi --dir {folder}"))
        self.assertEqual(self.tebo.ask("incident list"), [])

    def test_another_database_and_folder_of_this_server(self):
        self.tebo.type(f"sed -i 's/^dir = .*/&  # ask Budi/' {AGENT}; echo '# the end' >>{AGENT}")
        before = self.tebo.type(f"cat {AGENT}")
        self.tebo.type(f"psql -c 'CREATE DATABASE baru OWNER epns'; {bin_dir()}/pg_dump epns_prod | psql -q baru;"
                       f"cp -a {UPLOADS} {NAS}")
        self.bid(self.tebo, 4, 1, "baru", NAS)
        options = f"--database baru --documents {NAS}"
        said = self.here(f"{options} --dry-run")
        self.assertRegex(said, r"(?s)only here: 1 row\n.*only here: 1 file\n")
        self.assertEqual((self.tebo.type(f"cat {AGENT}"), self.tebo.sql(SLOTS)), (before, ["epns_prod"]))
        self.here(options)
        self.assertEqual(self.tebo.type(f"cat {AGENT}"),
                         before.replace("dbname=epns_prod", "dbname=baru").replace(UPLOADS, NAS))
        self.assertEqual(self.tebo.sql(SLOTS), ["baru"])
        self.bid(self.tebo, 5, 2, "baru", NAS)
        self.assert_jambi_has("dbname=baru", NAS)
        self.assertNotIn("moves to", self.here(options))
        assert_safe(self.offices)

    def copy_database(self, options=""):
        self.tebo.type("psql -c 'CREATE DATABASE baru OWNER epns';"
                       f"{bin_dir()}/pg_dump {options} epns_prod | psql -q baru")

    def show_what_bids_look_like(self):
        self.tebo.type(RESTART)
        for number in range(4, 10):
            self.bid(self.tebo, number, number % 3 + 1)
        self.offices.wait_office_recorded("tebo")
        self.copy_database()
        assert_safe(self.offices, datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=5))

    def wait_doubt_says(self, words=""):
        """Returns the first status whose alarm has these words."""
        return wait_status(lambda: self.tebo.ask("status"), f"the alarm {words}", lambda status: any(
            one["id"] == "source-in-doubt" and words in one["text"] for one in status["alarms"]), 150, poll_s=2)

    def doctor(self):
        said = self.tebo.begin("kembarctl doctor").end()[1]
        say(said)
        return said

    def test_a_confirmation_and_a_move_each_end_the_doubt(self):
        self.show_what_bids_look_like()
        self.tebo.sql("CREATE DATABASE surat")
        for database in ("baru", "surat"):
            self.tebo.begin(f"sleep infinity | psql -U epns {database}")
        moved, likely = datetime.datetime.now(datetime.timezone.utc), "--database baru --port 5432"
        for first, options in ((10, ""), (20, likely)):
            for number in range(first, first + 6):
                self.bid(self.tebo, number, number % 3 + 1, "baru")
            status = self.wait_doubt_says()
            wait_for("both sites to take the recovery point back",
                     lambda: datetime.datetime.fromisoformat(self.wait_doubt_says()["safe_until"]) < moved, poll_s=1)
            self.assertNotIn("10.pdf", json.dumps(status["alarms"]))
            for said in (self.doctor(), self.here(options)):
                self.assertRegex(said, r"(?s)paket/2/10.pdf.*baru .*: 1 session of epns.*records: no session")
                self.assertEqual(re.findall(r"--spse-is-here (--database .*)", said), [likely])
            self.assertEqual("Warning: this ends the alarm" in said, not options)
            self.tebo.type(RESTART)
            assert_safe(self.offices, datetime.datetime.now(datetime.timezone.utc))
        self.assert_jambi_has("dbname=baru")

    def test_whole_bids_follow_a_false_alarm(self):
        self.show_what_bids_look_like()
        for number in range(100, 122):
            self.upload(self.tebo, number, 1)
        self.wait_doubt_says("keep arriving")
        for number in range(20, 24):
            self.bid(self.tebo, number, 2)
        self.wait_doubt_says("whole bids arrive again, but this database still has no rows for at least 22 files")
        said, files = self.doctor(), {f"paket/1/{number}.pdf" for number in range(100, 122)}
        self.assertNotIn("--database baru", said)
        [evidence] = self.tebo.ask("doctor")["in_doubt"]
        self.assertEqual(len(files.intersection(evidence["files"])), 20)
        [listing] = re.findall(r"(?m)^  (find .*)", said)
        self.assertLessEqual({f"{UPLOADS}/{file}" for file in files}, set(self.tebo.type(listing).split()))
        self.here()
        assert_safe(self.offices, datetime.datetime.now(datetime.timezone.utc))

    def test_a_copy_without_the_agents_rights_takes_the_name_of_the_database(self):
        self.copy_database("--no-privileges")
        self.tebo.type("systemctl stop kembar-agent; psql -c 'ALTER DATABASE epns_prod RENAME TO lama'"
                       " -c 'ALTER DATABASE baru RENAME TO epns_prod'")
        self.assertIn("moves to", self.here())
        self.assertEqual(self.tebo.sql(SLOTS), ["epns_prod"])
        self.bid(self.tebo, 4, 1)
        self.assert_jambi_has()

    def test_a_confirmation_fails_if_the_agent_cannot_record(self):
        self.tebo.type("systemctl stop kembar-agent; psql -c 'ALTER ROLE kembar NOREPLICATION'")
        self.assertIn("kembarctl doctor", self.here(code=1))

    def test_synchronous_commits_are_never_left_waiting(self):
        def assert_commits():
            self.tebo.type("timeout 120 psql epns_prod -c 'UPDATE tawaran SET isi = isi WHERE id = 1'")

        self.copy_database()
        self.tebo.sql("ALTER SYSTEM SET synchronous_standby_names = 'epns_prod'")
        self.tebo.type(f"{PG_CTL} reload; cp -a {UPLOADS} {NAS}")
        wait_for("synchronous commit", lambda: self.tebo.sql("SELECT sync_state FROM pg_stat_replication") == ["sync"])
        self.here()
        self.tebo.type(f"mount --bind -o ro {AGENT} {AGENT}")  # the move fails after it has stopped the agent
        self.here(f"--documents {NAS}", 1)
        assert_commits()
        self.tebo.type(f"umount {AGENT}")
        [release] = re.findall(r"runuser -u postgres -- psql .*'", self.here("--database baru", 1))
        self.assertEqual(self.tebo.sql(SLOTS), ["epns_prod"])
        assert_commits()
        self.tebo.type(release)
        self.here("--database baru")
        self.assert_jambi_has("dbname=baru")

    def test_a_move_that_was_interrupted_before_the_agent_started(self):
        self.tebo.type(f"cp -a {UPLOADS} {NAS}; mkdir /srv/bin; echo '[ $1 != start ] && exec /usr/bin/systemctl $*'"
                       " | sed '1i #!/bin/sh' >/srv/bin/systemctl; chmod +x /srv/bin/systemctl")
        self.assertFalse(self.tebo.works(f"PATH=/srv/bin:$PATH {COMMAND} --documents {NAS}"))
        self.assertFalse(self.tebo.runs("kembar-agent"))
        self.upload(self.tebo, 4, 1, NAS)
        self.here(f"--documents {NAS}")
        self.assert_jambi_has(folder=NAS)

    def test_the_folder_becomes_a_link(self):
        self.tebo.type(f"cp -a {UPLOADS} {NAS}; rm -r {UPLOADS}; ln -s {NAS} {UPLOADS}")
        self.bid(self.tebo, 4, 1)
        wait_for("an alarm", lambda: not self.tebo.ask("status")["safe"], poll_s=0.5)
        self.here()
        self.take(steps.until(f"tebo: kembarctl compare documents --at jambi --dir {NAS} --as-of newest"))
        assert_safe(self.offices)

    def test_a_place_that_lacks_a_bid_opens_an_incident(self):
        self.tebo.type(f"cp -a {UPLOADS} {NAS}; rm {NAS}/paket/2/penawaran.pdf")
        self.assertIn("may be only a copy", " ".join(self.here(f"--documents {NAS}", 1).split()))
        self.tebo.type(printed(MOVE, "kembarctl source move *", SOURCE="documents/file_prod") + " --yes")
        self.assertIn("paket/2", self.here(f"--documents {NAS}"))
        [incident] = wait_for("an incident", lambda: self.tebo.ask("incident list"), poll_s=0.5)
        self.assertEqual(incident["kind"], "files-lost")

    def test_a_promoted_standby_on_another_host(self):
        spare = self.offices.add_server("spare")
        self.tebo.sql("ALTER ROLE epns PASSWORD 'rahasia'")
        self.tebo.type(f"echo host replication all 10.0.0.0/8 trust >>/srv/pg/pg_hba.conf; {PG_CTL} reload")
        spare.type(f"install -d -m 700 -o postgres /srv/pg; runuser -u postgres -- {bin_dir()}/pg_basebackup"
                   f" -h {ADDRESS['tebo']} -D /srv/pg -R -c fast --no-sync;"
                   "printf '%s\\n' 'local all all trust' 'host all epns 10.0.0.0/8 scram-sha-256' >/srv/pg/pg_hba.conf;"
                   f"{PG_CTL} start")
        dsn = f"host={ADDRESS['spare']} dbname=epns_prod user=epns password=rahasia"
        self.assertIn("is a standby", self.here(f"--dsn '{dsn}'", 1))
        self.tebo.type(f"{PG_CTL} stop")
        spare.type(f"{PG_CTL} promote")
        spare.sql("INSERT INTO tawaran VALUES (4, 1, 'on the standby')")
        printed = self.here(f"--dsn '{dsn}'", 1)
        for line in re.findall(r"(?m)^ +(runuser -u postgres -- psql .*)", printed):
            spare.type(line)
        [rule] = re.findall(r"(?m)^ +(host .* scram-sha-256)$", printed)
        spare.type(f"echo '{rule}' >>/srv/pg/pg_hba.conf; {PG_CTL} reload")
        printed += self.here(f"--dsn '{dsn}'")
        self.assertIn("pg_drop_replication_slot('kembar_epns_prod')", printed)
        spare.sql("INSERT INTO tawaran VALUES (5, 1, 'after the move')")
        self.assert_jambi_has(dsn)
        assert_safe(self.offices)
        [password] = re.findall(r"password='(\w+)'", self.tebo.type(f"cat {AGENT}"))
        self.assertNotEqual(password, "rahasia")
        self.assertFalse(self.tebo.works(f"runuser -u daemon cat {AGENT}"))
        for secret in (password, "rahasia"):
            self.assertNotIn(secret, printed + self.tebo.type("kembarctl --output json log read; cat /mnt/tebo/*.log"))

    # ---- A takeover is taken back

    def jambi_takes_over(self):
        """Tebo is cut off, and both SPSEs give the number 4 to a bid."""
        self.tebo.type("ip link set line down")
        self.take(steps.until("jambi: kembarctl --output json status | grep -E 'no-primary|primary-silent'"),
                  steps.until("jambi: kembarctl --yes takeover --to jambi --without tebo"))
        self.bid(self.jambi, 4, 2)
        self.bid(self.jambi, 9, 3)
        self.bid(self.tebo, 4, 1)
        self.upload(self.tebo, 9, 3)

    def take_back(self):
        before = self.tebo.sql(ROWS), self.tebo.type(FILES)
        done = self.tebo.begin("kembarctl --yes --output json protect --spse-is-here >answer").end()
        say(done[1])
        self.assertEqual(done[0], 0, done[1] + self.offices.logs())
        displaced = {one["package"]: one["names"] for one in json.loads(self.tebo.type("cat answer"))["displaced"]}
        self.assertEqual({package: sorted(names) for package, names in displaced.items()},
                         {"paket/2": ["paket/2/4.pdf", "public.tawaran/4"],
                          "paket/3": ["paket/3/9.pdf", "public.tawaran/9"]})
        self.assertEqual((self.tebo.sql(ROWS), self.tebo.type(FILES)), before)
        self.take(steps.until("jambi: kembarctl --yes source leave"))
        self.bid(self.tebo, 5, 1)
        self.assert_jambi_has()
        self.assertEqual(self.tebo.ask("status")["primary"], "tebo")
        late = self.tebo.begin("kembarctl quarantine list").end()[1]
        say(late)
        self.assertIn("paket/2/4.pdf", late)
        self.assertNotIn("paket/1/4.pdf", late)
        self.assertNotIn("takes back", self.here())
        self.take(steps.acknowledged)

    def test_a_takeover_is_taken_back_when_the_other_spse_has_stopped(self):
        self.jambi_takes_over()
        self.tebo.type("ip link set line up")
        self.take(steps.until("tebo: kembarctl --output json status | grep writer-replaced"))
        self.jambi.type("systemctl stop kembar-agent")
        self.assertIn("not responding", self.here(code=1))
        self.jambi.type("systemctl start kembar-agent")
        working = self.jambi.begin("until [ -e stop ]; do psql -q epns_prod -c \"INSERT INTO sesi VALUES ($((++n)))\";"
                                   "sleep 1; done; psql epns_prod -c 'DELETE FROM sesi'")
        self.assertIn("still works at the other site", self.here(code=1))
        self.jambi.type("touch stop")
        working.succeed()
        self.assertEqual(self.tebo.ask("status")["primary"], "jambi")
        self.take_back()

    def split_brain(self, leader, other):
        """Tebo goes on alone too. One more epoch decides whose log leads when the sites meet."""
        self.jambi_takes_over()
        self.take(steps.until("tebo: kembarctl --yes failover --to tebo --without jambi"),
                  steps.until("tebo: kembarctl compare postgres --dsn dbname=epns_prod"),
                  f"{leader}: {steps.ALONE} --to {leader} --without {other}", "tebo: ip link set line up",
                  steps.until("tebo: kembarctl --output json status | grep log-stopped"))

    def test_a_split_brain_in_which_the_other_log_leads(self):
        self.split_brain("jambi", "tebo")
        self.take_back()

    def test_a_split_brain_in_which_this_log_leads(self):
        self.split_brain("tebo", "jambi")
        repair, leave = re.findall(r"(?m)^  sudo kembarctl (.*)", self.here(code=1))
        self.take(f"jambi: kembarctl --yes {repair}", steps.until(f"jambi: kembarctl --yes {leave} >late"))
        self.assertIn("You confirm", self.here())
        late = self.jambi.type("cat late")
        for name in ("public.tawaran/4", "public.tawaran/9", "paket/2/4.pdf", "paket/3/9.pdf"):
            self.assertIn(name, late)
        self.bid(self.tebo, 5, 1)
        self.assert_jambi_has()
        self.take(steps.acknowledged)

    def test_a_server_that_has_not_worked_displaces_no_bid(self):
        self.jambi.type("kembarctl --yes takeover --to jambi")
        self.bid(self.jambi, 4, 2)
        self.assertIn("nothing new on this server", self.here(code=1))
        self.assertEqual(self.tebo.ask("status")["primary"], "jambi")

    def test_a_takeover_after_an_incident_is_not_taken_back(self):
        self.take(steps.INCIDENT, "jambi: kembarctl --yes takeover --to jambi --as-of last-good")
        self.bid(self.tebo, 4, 1)
        self.assertIn("cannot be trusted", " ".join(self.here(code=1).split()))


if __name__ == "__main__":
    main()
