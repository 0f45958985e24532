#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/site
"""On a server that is set up, root types the commands without options. PostgreSQL knows its users by their names, and
has no role for root. `protect` proposes the mapping, and the command that `package show` prints restores a package.
"""
import json
import os
import shutil
import tomllib

from cluster import BIN, PATIENCE, main, wait_for
from documents_case import read
from interfaces import assert_keys_kept
from machine import ADDRESSES, CODE, Machine, connect
from pg_case import PgTest
from pg_server import bin_dir
from proposal_schemas import Messages, Spse
from trial_case import PLAN_CODE, PLANS

UPLOADS = "/home/file/file_prod"
# A script stands in for systemd. It can only start the agent and the node, and reload the agent.
SERVER = f"""
id kembar || useradd --system kembar
useradd appserv
mkdir -p /etc/kembar /run/systemd/system /home/file /srv/pg /srv/kembar /run/postgresql
cp -r /mnt/uploads {UPLOADS}; chown -R appserv: {UPLOADS}; chown postgres /srv/pg /run/postgresql
cp /mnt/share/kembar/spse-mapping.toml /etc/kembar
cat >/usr/bin/systemctl <<'END'
#!/bin/sh
[ "$1" != start ] ||
  setsid -f runuser -u kembar -- /mnt/bin/kembar-agent --config /etc/kembar/agent.toml >/srv/agent.log 2>&1
[ "$*" != "restart kembard" ] ||
  setsid -f runuser -u kembar -- /mnt/bin/kembard --config /etc/kembar/kembard.toml >/srv/node.log 2>&1
[ "$*" != "reload kembar-agent" ] || kill -HUP $(pidof kembar-agent)
END
chmod +x /usr/bin/systemctl; ln -sf /mnt/bin/kembarctl /usr/bin/kembarctl
cd /srv
runuser -u postgres -- {bin_dir()}/initdb -D pg -A peer -E UTF8 --no-sync
runuser -u postgres -- {bin_dir()}/pg_ctl -D pg -l pg/log -w start -o "-c wal_level=logical -k /run/postgresql"
runuser -u postgres -- psql -c "CREATE ROLE appserv LOGIN" -c "CREATE DATABASE epns_prod OWNER appserv"
runuser -u appserv -- psql -q -v ON_ERROR_STOP=1 epns_prod </mnt/spse.sql
"""
JOINED = f"""
cd /srv
node() {{
  printf '[node]\\nname="%s"\\nlisten="127.0.0.1:%s"\\nhttp=""\\ndata="kembar/%s"\\n' $1 $2 $1 >$1.toml
  printf '[[peer]]\\nname="%s"\\naddress="127.0.0.1:%s"\\n' $3 $4 >>$1.toml
  /mnt/bin/kembard --config $1.toml >$1.log 2>&1 &
}}
node tebo 7401 jambi 7402; node jambi 7402 tebo 7401
printf '[sites]\\nnode = "127.0.0.1:7401,127.0.0.1:7402"\\n' >/etc/kembar/kembarctl.toml
cat >/etc/kembar/agent.toml <<'END'
[agent]
name = "spse"
nodes = ["127.0.0.1:7401", "127.0.0.1:7402"]
http = "127.0.0.1:7490"
[postgres]
name = "epns_prod"
dsn = "host=/var/run/postgresql dbname=epns_prod"
mapping = "spse-mapping.toml"
[documents]
name = "file_prod"
dir = "{UPLOADS}"
settle_ms = 200
canary_every_s = 0
END
"""
STATE = f"""runuser -u appserv -- psql -At epns_prod -c 'TABLE paket ORDER BY 1' -c 'TABLE peserta ORDER BY 1'
find {UPLOADS} -type f -printf '%p %u %g %m %s %T@\\n' | sort"""


class ServerCase(PgTest):
    def setUp(self):
        super().setUp()
        if os.geteuid() != 0:
            self.skipTest("only root can make a machine")
        shared = self.path("shared")
        shutil.copytree(os.path.join(BIN, "../share"), os.path.join(shared, "share"))
        os.mkdir(os.path.join(shared, "bin"))
        for name in ("kembard", "kembarctl", "kembar-agent", "kembar-certificates", "kembar-notify"):
            shutil.copy(os.path.join(BIN, name), os.path.join(shared, "bin"))
        self.application = Spse(os.path.join(shared, "uploads"))
        with open(os.path.join(shared, "spse.sql"), "w", encoding="utf-8") as file:
            file.write(self.application.sql())
        self.machine = Machine("tebo", self.path("tebo"), shared)
        self.addCleanup(self.machine.end)
        self.machine.shell(SERVER)

    def add_messages(self):
        """A second application in the database, whose tenders look less like tenders."""
        messages = Messages(self.path("shared/messages"))
        self.path("shared/messages.sql", messages.sql())
        self.machine.shell(f"cp -r /mnt/messages/. {UPLOADS}; runuser -u appserv -- psql epns_prod </mnt/messages.sql")
        return messages


class InitMappingTest(ServerCase):
    def test_init_asks_for_one_tender_before_it_shows_packages(self):
        needs = self.add_messages().needs["tiket/5"]
        jambi = Machine("jambi", self.path("jambi"), self.path("shared"))
        self.addCleanup(jambi.end)
        jambi.shell(SERVER.split("cd /srv")[0])
        connect(self.machine, jambi)
        for machine in (self.machine, jambi):
            machine.shell("install -d -o kembar -m 700 /var/lib/kembar")
        init = (f"kembarctl init --code {CODE} --institution tebo.go.id --address {ADDRESSES['tebo']}"
                f" --database epns_prod --documents {UPLOADS}")
        typed = "tebo\\nyes\\n2026000005\\nyes\\n"
        tebo = self.machine.start(["sh", "-c", f"printf '{typed}' | script -qec '{init}' /dev/null"], "root")
        wait_for("tebo to wait for jambi", lambda: ":7401" in self.machine.shell("ss -ltn"))
        told = jambi.start_init("--join", f"{ADDRESSES['tebo']}:7401").communicate(timeout=60 * PATIENCE)[0]
        self.assertIn("are joined", told)
        tebo.wait(timeout=60 * PATIENCE)
        self.assertRegex(" ".join(read(self.machine.log_path).decode().split()),
                         "yes or no: .*to skip: .*tiket/5 Pembangunan.*no or later: .*The agent runs.*sync is finished")
        self.assertEqual(read(self.machine.log_path).count(b"Please open these packages"), 1)

        def has_its_files():
            shown = jambi.try_shell("kembarctl --output json package show tiket/5")
            return shown.code == 0 and (shown.json()["state"], shown.json()["documents"]) == ("complete", len(needs))

        wait_for("the named tender to be complete", has_its_files, 60, poll_s=1)


class ProtectMappingTest(ServerCase):
    def setUp(self):
        super().setUp()
        self.machine.shell(JOINED)
        wait_for("the log", lambda: self.machine.try_shell(
            "kembarctl log create tebo --primary tebo=127.0.0.1:7401 --mirror jambi=127.0.0.1:7402").code == 0)

    def wait_complete(self):
        def states():
            return [one["state"] for one in json.loads(self.machine.shell("kembarctl --output json package list"))]

        wait_for("all packages to be complete", lambda: states() == ["complete"] * 8, 60, poll_s=0.3)

    def test_protect_refuses_only_a_first_copy_that_cannot_fit(self):
        hole = f"truncate -s 1T {UPLOADS}/dump.sql"
        changes = ("runuser -u postgres -- psql -At -c \"SELECT count(*) FROM pg_roles WHERE rolname = 'kembar'\";"
                   "cat /srv/pg/postgresql.auto.conf /srv/pg/pg_hba.conf /etc/kembar/*.toml")
        self.machine.shell(hole)
        before = self.machine.shell(changes)
        told = self.machine.try_shell("kembarctl --yes protect")
        self.assertEqual(told.code, 1, str(told))
        self.assertRegex(" ".join(told.err.split()),
                         "not enough disk space at tebo and jambi: .*uploads need 2.1 TB.*"
                         "nothing was changed.*Enlarge it")
        self.assertEqual(self.machine.shell(changes), before)
        self.machine.shell(f"rm {UPLOADS}/dump.sql")
        self.assertIn("The initial sync is finished", self.machine.try_shell("kembarctl --yes protect").out)
        self.wait_complete()
        self.machine.shell(hole)
        self.assertIn("not enough disk space", self.machine.try_shell("kembarctl doctor").out)
        self.machine.shell(f"rm {UPLOADS}/dump.sql")
        self.assertIn("The initial sync is finished", self.machine.try_shell("kembarctl --yes protect").out)

    def test_protect_proposes_and_the_printed_command_restores(self):
        told = self.machine.try_shell("kembarctl --yes protect")
        self.assertIn("Kembar looks for the packages", told.err)
        self.assertIn("41 of 51 files", told.err, str(told))
        self.wait_complete()
        self.assertIn("The mapping fits", self.machine.shell("kembarctl mapping check /etc/kembar/spse-mapping.toml"))
        before = self.machine.shell(STATE)
        self.machine.shell("runuser -u appserv -- psql epns_prod -c 'DELETE FROM peserta WHERE lls_id = 1509;"
                           " DELETE FROM paket WHERE pkt_id = 1509';"
                           f"rm '{UPLOADS}/{min(self.application.needs['paket/1509'])}'")
        wait_for("the deletion", lambda: "package was deleted at" in self.machine.shell("kembarctl package show 1509"))
        command = self.machine.shell("kembarctl package show 1509").split("Next: ")[1].strip()
        self.assertEqual(command, "sudo kembarctl restore package paket/1509")
        self.assertIn("got back 3 rows and 1 file", self.machine.shell(command.removeprefix("sudo ")))
        self.assertEqual(self.machine.shell(STATE), before)
        wait_for("database and log to be equal",
                 lambda: self.machine.try_shell('kembarctl compare postgres --dsn "dbname=epns_prod"').code == 0)
        self.wait_complete()

    def answer_protect(self, *answers):
        """Returns what it has shown, and the mapping."""
        typed = "".join(answer + "\n" for answer in answers)
        shown = self.machine.try_shell(f"printf '{typed}' | script -qec 'kembarctl protect' /dev/null").out
        self.assertIn("The initial sync is finished", shown)
        return " ".join(shown.split()), self.machine.shell("cat /etc/kembar/spse-mapping.toml")

    def test_the_code_of_a_round_keeps_the_packages_and_their_titles(self):
        self.path("shared/rounds.sql", """
            CREATE TABLE putaran (id int PRIMARY KEY, kode text, pkt_id bigint REFERENCES paket);
            INSERT INTO putaran SELECT n, 'TDR-' || 7700 + n, 1509 + n % 8 * 1000 FROM generate_series(1, 20) n""")
        self.machine.shell("runuser -u appserv -- psql epns_prod </mnt/rounds.sql")
        shown, mapping = self.answer_protect("yes", "TDR-7705", "yes")
        self.assertEqual(shown.count("Please open these packages"), 1, shown)
        self.assertEqual([(one["table"], "title" in one) for one in tomllib.loads(mapping)["package"]],
                         [("public.paket", True)], shown)
        self.assertIn("codes of tenders in public.putaran:kode", mapping)
        self.assertRegex(shown, r"Tender TDR-7705, TDR-7713, paket/6509 Rehabilitasi")

    def test_the_chosen_work_units_reach_the_packages_and_stay_in_a_new_proposal(self):
        self.machine.shell("runuser -u appserv -- psql epns_prod -c 'ALTER TABLE paket ADD FOREIGN KEY (stk_id)"
                           " REFERENCES satuan_kerja'")
        shown, mapping = self.answer_protect("yes", "", "yes", "Dinas", "0", "99", "1")
        self.assertRegex(shown, "tender in SPSE, or Enter to skip: .*Please open these packages")
        self.assertEqual((shown.count("tender in SPSE"), shown.count("Please open these packages")), (1, 1), shown)
        self.assertRegex(shown, r"1\. Dinas Nomor 1; Dinas Nomor 2.* from public.satuan_kerja, through public.paket.st")
        self.assertEqual(shown.count("is not a number in this list"), 3, shown)
        self.assertNotIn("does not show which table", mapping)
        self.wait_complete()
        for package in json.loads(self.machine.shell("kembarctl --output json package list")):
            self.assertRegex(package["unit"], r"^Dinas Nomor \d+$")
        old, new = tomllib.loads(mapping), tomllib.loads(self.machine.shell("kembarctl mapping propose"))
        for kind in old:
            self.assertCountEqual(new[kind], old[kind])

    def test_the_work_units_can_be_skipped(self):
        self.machine.shell("runuser -u appserv -- psql epns_prod -c 'ALTER TABLE paket ADD FOREIGN KEY (stk_id)"
                           " REFERENCES satuan_kerja'")
        shown, mapping = self.answer_protect("yes", "yes", "", "")
        self.assertRegex(shown, "Which are the work units.*The packages have no work units")
        self.assertNotRegex(mapping, r"(?m)^(unit =|\[\[unit)")

    def name_a_plan(self, answer):
        self.path("shared/plans.sql", PLANS)
        self.machine.shell("runuser -u appserv -- psql epns_prod </mnt/plans.sql")
        shown, mapping = self.answer_protect("yes", PLAN_CODE, answer)
        self.assertRegex(shown, "only 0 of 51 files to packages. Without it, it assigns 41 of 51. Use the example")
        return mapping

    def test_an_example_without_files_does_not_replace_the_mapping(self):
        self.assertNotIn('prefix = "rencana/"', self.name_a_plan(""))
        self.wait_complete()

    def test_a_person_may_insist_on_an_example_without_files(self):
        self.assertIn('prefix = "rencana/"', self.name_a_plan("yes"))

    def name_a_plan_with_files(self, answer):
        self.path("shared/plans.sql", PLANS + """
            DROP TABLE paket_rencana; ALTER TABLE rencana ADD kak text, ADD pkt_id bigint REFERENCES paket;
            UPDATE rencana SET kak = md5(id::text) || '.pdf', pkt_id = 1509 + id % 8 * 1000""")
        self.machine.shell(f"runuser -u appserv -- psql epns_prod </mnt/plans.sql; cd {UPLOADS}; runuser -u appserv --"
                           " sh -c 'psql -At epns_prod -c \"SELECT kak FROM rencana\" | xargs truncate -s 9'")
        shown, mapping = self.answer_protect("yes", "yes", PLAN_CODE, answer)
        self.assertRegex(shown, "to skip: .*only 30 of 81 files to packages. Without it, it assigns 71 of 81.*later: ")
        self.assertNotIn("Use the example anyway", shown)  # so a script gives the same answers as for any example
        return mapping

    def test_an_example_with_fewer_files_is_not_used_without_a_yes(self):
        self.assertNotIn('prefix = "rencana/"', self.name_a_plan_with_files("later"))

    def test_an_example_with_fewer_files_is_used_after_a_yes(self):
        self.assertIn('prefix = "rencana/"', self.name_a_plan_with_files("yes"))

    def test_the_answers_keep_their_keys(self):
        for command in ("protect", "unprotect"):
            done = self.machine.try_shell(f"kembarctl --yes --output json {command}")
            assert_keys_kept(command, command, done.json())


if __name__ == "__main__":
    main()
