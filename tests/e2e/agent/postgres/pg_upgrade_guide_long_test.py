#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: docs
"""Root types each command of the guide's section "Upgrade PostgreSQL", on a server with default settings."""
import json
import os
import shutil

from cluster import BIN, main, wait_for
from machine import Machine
from pg_case import PgTest
from pg_releases import fetch
from pg_server import bin_dir
from printed import INSTALL, commands_in, guide_page, printed, text_of
from small_office import MAPPING, TABLES

# Scripts stand in for systemd and sudo.
SERVER = r"""
id kembar || useradd --system kembar
useradd epns
mkdir -p /etc/kembar /run/systemd/system /srv/kembar /srv/uploads /run/postgresql
install -d -o postgres -m 700 /srv/old /srv/new; chown postgres /run/postgresql; chown kembar /srv/uploads
cat >/usr/bin/systemctl <<'END'
#!/bin/bash
case "$*" in
  "start kembar-agent")
    setsid flock /run/agent.lock setpriv --reuid kembar sh -c 'echo $$ >/tmp/agent.pid;
      exec /mnt/bin/kembar-agent --config /etc/kembar/agent.toml' >>/srv/agent.log 2>&1 & ;;
  "stop kembar-agent") kill "$(cat /tmp/agent.pid)"; flock /run/agent.lock true ;;
esac
END
cat >/usr/bin/sudo <<'END'
#!/bin/bash
[ "$1" != -iu ] || cd ~postgres
exec runuser -u "$2" -- "${@:3}"
END
chmod +x /usr/bin/systemctl /usr/bin/sudo; ln -sf /mnt/bin/kembarctl /usr/bin/kembarctl
cd /srv
node() {
  printf '[node]\nname="%s"\nlisten="127.0.0.1:%s"\nhttp=""\ndata="kembar/%s"\n' $1 $2 $1 >$1.toml
  printf '[[peer]]\nname="%s"\naddress="127.0.0.1:%s"\n' $3 $4 >>$1.toml
  /mnt/bin/kembard --config $1.toml >$1.log 2>&1 &
}
node tebo 7401 jambi 7402; node jambi 7402 tebo 7401
printf '[sites]\nnode = "127.0.0.1:7401,127.0.0.1:7402"\n' >/etc/kembar/kembarctl.toml
cat >/etc/kembar/agent.toml <<'END'
[agent]
name = "spse"
nodes = ["127.0.0.1:7401", "127.0.0.1:7402"]
http = "127.0.0.1:7490"
[postgres]
name = "epns_prod"
dsn = "host=/var/run/postgresql dbname=epns_prod"
mapping = "/mnt/mapping.toml"
[documents]
name = "file_prod"
dir = "/srv/uploads"
END
"""


class UpgradeByTheGuide(PgTest):
    def programs(self, version):
        return fetch(version) or self.skipTest(f"PostgreSQL {version} cannot be fetched")

    def make_machine(self):
        if os.geteuid() != 0:
            self.skipTest("only root can make a machine")
        shutil.copytree(os.path.join(BIN, "../share"), self.path("shared/share"))
        os.mkdir(self.path("shared/bin"))
        for name in ("kembard", "kembarctl", "kembar-agent"):
            shutil.copy(os.path.join(BIN, name), self.path("shared/bin"))
        self.path("shared/mapping.toml", MAPPING)
        self.path("shared/tables.sql", TABLES)
        self.machine, self.typed = Machine("tebo", self.path("tebo"), self.path("shared")), set()
        self.addCleanup(self.machine.end)
        self.machine.shell(SERVER)
        wait_for("the log", lambda: self.machine.try_shell(
            "kembarctl log create tebo --primary tebo=127.0.0.1:7401 --mirror jambi=127.0.0.1:7402").code == 0)

    def type(self, command, code=0):
        """At a terminal in root's home. Each question gets a yes."""
        self.typed.add(command)
        for word, value in self.words.items():
            command = command.replace(word, value)
        self.path("shared/typed", command)
        done = self.machine.try_shell("cd /root; echo yes | PAGER=cat script -qec 'bash /mnt/typed' /dev/null")
        self.assertIn(code, (None, done.code), f"{command}: {done}")
        return done.out

    def control(self, which, verb):
        programs, data = self.words[which + "BIN"], self.words[which + "DATA"]
        self.machine.shell(  # the psql of conda-forge looks for the socket in /tmp
            f"sudo -iu postgres {programs}/pg_ctl -D {data} -l {data}/log -o '-k /run/postgresql,/tmp' {verb}")

    def start_and_protect(self, which):
        self.control(which, "start")
        if which == "OLD":
            self.machine.shell("sudo -iu postgres psql -c 'CREATE USER epns' -c 'CREATE DATABASE epns_prod OWNER epns';"
                               "sudo -u epns psql epns_prod -f /mnt/tables.sql")
        self.assertIn("restart it as you usually do", self.type(printed(INSTALL, "kembarctl protect"), 1))
        self.control(which, "restart")
        self.type(printed(INSTALL, "kembarctl protect"), None)
        wait_for("Safe", lambda: "Safe" in self.type(printed(INSTALL, "kembarctl status"), None), 90, poll_s=2)

    def upgrade(self, old, new, options=""):
        self.make_machine()
        self.words = {"OLDBIN": old, "NEWBIN": new, "OLDDATA": "/srv/old", "NEWDATA": "/srv/new"}
        self.machine.shell(f"ln -s {new}/.. /usr/lib/postgresql/99;"  # where the agent looks for the newest pg_dump
                           f"sudo -iu postgres {old}/initdb -D /srv/old -A peer -E UTF8 -N;"
                           f"sudo -iu postgres {new}/initdb -D /srv/new -A peer -E UTF8 -N {options}")
        self.start_and_protect("OLD")
        self.type(printed(INSTALL, "systemctl stop kembar-agent"))
        self.type(printed(INSTALL, "*pg_drop_replication_slot*"))
        self.control("OLD", "stop")
        self.type(printed(INSTALL, "*/pg_upgrade *"))
        self.type(printed(INSTALL, "*/pg_checksums *"))
        self.start_and_protect("NEW")
        section = text_of(guide_page(7)).split("## Upgrade PostgreSQL")[1].split("\n## ")[0]
        self.assertEqual(self.typed, set(commands_in(section)))
        self.machine.shell("sudo -u epns psql epns_prod -c 'INSERT INTO tawaran (paket_id) VALUES (1)'")
        wait_for("the new bid at the mirror", lambda: self.machine.try_shell(
            "kembarctl compare postgres --at jambi --dsn dbname=epns_prod").code == 0, poll_s=1)
        self.assertEqual(json.loads(self.machine.shell("kembarctl --output json incident list")), [])

    def test_from_10_to_15(self):
        self.upgrade(self.programs("10"), bin_dir())

    def test_from_17_to_18(self):
        self.upgrade(self.programs("17"), self.programs("18"), "--no-data-checksums")


if __name__ == "__main__":
    main()
