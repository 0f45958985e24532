#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The portable packages on other systems (systems.py): two sites are installed and joined with certificates, the
agent records rows and private files in Tebo, and Jambi alone gives them back.

No systemd runs here. The test starts each service with the command, the user and the capabilities of its unit.

One system has glibc 2.17 and BusyBox, and refuses the system calls after Linux 3.10, except memfd_create. Its sites are
installed from the tar file and the .rpm. The other is Debian 13, with the portable .deb.
"""
import os
import platform
import sys
import tempfile
import unittest

import systems
from cluster import SOURCE, run, tail_of, wait_for
from machine import ADDRESSES, Machine, connect, make_packages
from printed import INSTALL, printed

OLD_KERNEL = [sys.executable, "-BS", os.path.join(SOURCE, "tests", "harness", "old_kernel.py")]
PSQL = "/usr/pgsql-10/bin/psql -XAtq -v ON_ERROR_STOP=1 -h localhost"
SCHEMA = """
CREATE TABLE paket (id serial PRIMARY KEY, nama text, pagu numeric, at timestamptz DEFAULT now());
INSERT INTO paket (nama, pagu) SELECT md5(n::text), n * 1000.5 FROM generate_series(1, 500) n;
"""
AGENT = f"""
[agent]
name = "spse"
nodes = ["{ADDRESSES['tebo']}:7401", "{ADDRESSES['jambi']}:7401"]
log = "tebo"
[tls]
certificate = "agent-spse.pem"
authorities = "authorities.pem"
[postgres]
name = "epns"
dsn = "host=localhost dbname=epns user=kembar"
[documents]
name = "uploads"
dir = "/home/uploads"
"""
NOTIFY = '[[webhook]]\nname = "page"\nurl = "http://localhost:7481/nowhere"'
UPLOAD = ("umask 077; mkdir -p /home/uploads/{0}; cd /home/uploads/{0}"
          "; for n in 1 2 3; do head -c ${{n}}00000 /dev/urandom >$n.pdf; done")
FILES = "cd {} && find . -name '*.pdf' | sort | xargs sha256sum"


class PortableTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if platform.machine() != "x86_64":
            raise unittest.SkipTest("the other systems are for x86-64")
        folder = tempfile.TemporaryDirectory(prefix="kembar-packages-")
        cls.addClassCleanup(folder.cleanup)
        cls.packages = folder.name
        make_packages(cls.packages, "tar deb rpm")

    def start_machines(self, system, launcher=()):
        folder = tempfile.TemporaryDirectory(prefix="kembar-portable-")
        self.addCleanup(folder.cleanup)
        machines = []
        for name in ADDRESSES:
            machines.append(Machine(name, os.path.join(folder.name, name), self.packages, system, launcher))
            self.addCleanup(machines[-1].end)
            self.assertNotEqual(machines[-1].try_shell("command -v python3 || command -v openssl").code, 0)
        connect(*machines)
        return machines

    def join(self, tebo, jambi):
        waiting = tebo.start_init()
        wait_for("tebo to wait for jambi", lambda: tebo.try_shell(f": </dev/tcp/{ADDRESSES['tebo']}/7401").code == 0)
        joining = jambi.start_init("--join", f"{ADDRESSES['tebo']}:7401")

        def is_configured(machine):
            if machine.try_shell("test -f /etc/kembar/kembard.toml").code == 0:
                return True
            for init in (joining, waiting):
                if init.poll():
                    self.fail(init.communicate()[0])
            return False

        for machine in (jambi, tebo):
            wait_for(f"{machine.name} to be configured", lambda machine=machine: is_configured(machine), 60)
            machine.start_kembard()
        for init in (joining, waiting):
            told = init.communicate(timeout=120)[0]
            self.assertEqual(init.returncode, 0, told)
        tebo.wait_protected()

    def start_postgres(self, machine):
        machine.shell("useradd --system --user-group postgres && mkdir /var/lib/pgsql && chown postgres /var/lib/pgsql")
        machine.shell("cd /var/lib/pgsql && /usr/pgsql-10/bin/initdb -D data -A trust -E UTF8 --no-sync", "postgres")
        machine.start(["/usr/pgsql-10/bin/postgres", "-D", "/var/lib/pgsql/data", "-c", "wal_level=logical"],
                      "postgres")
        wait_for("PostgreSQL", lambda: machine.try_shell(f"{PSQL} -U postgres -c 'SELECT 1'").code == 0, 60)
        machine.shell(f"{PSQL} -U postgres -c 'CREATE USER epns' -c 'CREATE DATABASE epns OWNER epns'")

    def wait_copied(self, jambi, tebo, *items):
        def copied():
            records = jambi.try_shell("kembarctl --output json log read --at jambi").out
            return all(item in records for item in items)

        try:
            wait_for(f"{items} to be in Jambi", copied, 90)
        except AssertionError as late:
            self.fail(f"{late}\n{tail_of(tebo.log_path, 30)}")

    def round_trip(self, tebo, jambi):
        self.join(tebo, jambi)
        for machine in (tebo, jambi):
            self.start_postgres(machine)
        tebo.shell(f"{PSQL} -U epns epns <<'END'{SCHEMA}END")
        tebo.shell(f"{PSQL} -U postgres -c 'CREATE USER kembar REPLICATION'"
                   " -c 'GRANT epns, pg_read_all_settings TO kembar'")
        tebo.shell("useradd --system --user-group appserv && mkdir -m 700 /home/uploads && chown appserv /home/uploads")
        tebo.shell(UPLOAD.format("lama"), "appserv")
        tebo.shell("cd /etc/kembar && kembar-certificates agent tebo.go.id spse && chown kembar agent-spse.pem"
                   f" && cat >agent.toml <<'END'{AGENT}END")
        tebo.start_service("kembar-agent")
        self.wait_copied(jambi, tebo, "row/public.paket/500", "document/lama/3.pdf", '"item":"schema')

        tebo.shell(UPLOAD.format("baru"), "appserv")
        self.wait_copied(jambi, tebo, *(f"document/{age}/{n}.pdf" for age in ("lama", "baru") for n in (1, 2, 3)))
        tebo.shell(f"{PSQL} -U epns epns -c 'DELETE FROM paket WHERE id % 7 = 0; UPDATE paket SET pagu = 1"
                   " WHERE id < 9; INSERT INTO paket DEFAULT VALUES'")
        self.wait_copied(jambi, tebo, "row/public.paket/501")
        self.assertIn('"result":"passed"', jambi.shell("cd / && kembarctl --output json drill run", "kembar"))
        # With a name to look up, and an answer that is no delivery.
        told = jambi.try_shell(f"echo '{NOTIFY}' >/tmp/n.toml && kembar-notify --config /tmp/n.toml --test", "kembar")
        self.assertIn("webhook page could not be delivered: it answers with HTTP status 4", told.err)

        rows = f"{PSQL} -U epns epns -c 'SELECT * FROM paket ORDER BY id'"
        wanted = tebo.shell(rows), tebo.shell(FILES.format("/home/uploads"))
        self.assertEqual([len(text.splitlines()) for text in wanted], [430, 6])
        tebo.end()
        jambi.shell("kembarctl --yes restore postgres --dsn 'host=localhost dbname=epns user=epns'")
        jambi.shell("kembarctl --yes restore documents --to /home/uploads")
        self.assertEqual((jambi.shell(rows), jambi.shell(FILES.format("/home/uploads"))), wanted)

    def test_glibc_2_17_with_old_system_calls(self):
        tebo, jambi = self.start_machines(systems.glibc_2_17(), OLD_KERNEL)
        self.assertIn("version 2.17", tebo.shell("/lib64/libc.so.6"))
        self.assertRegex(tebo.shell("uname -r"), r"^2\.6\.")
        tebo.shell("tar -xzf /mnt/kembar-portable-*.tar.gz -C / && /opt/kembar/bin/kembar-setup")
        # That system has no rpm, so ours installs into it. The package's scripts run there.
        rpm = f'rpm() {{ nsenter --target {jambi.pid} --mount --pid --wd=. rpm --root {jambi.root} --nodeps "$@"; }}; '
        installed = run("env", "-C", self.packages, "sh", "-c", rpm + printed(INSTALL, "rpm *"))
        self.assertIn("Kembar is installed", installed.out, str(installed))
        self.round_trip(tebo, jambi)

    def test_debian_13(self):
        machines = self.start_machines(systems.debian_13())
        for machine in machines:
            self.assertRegex(machine.shell("cat /etc/debian_version"), r"^13\.")
            machine.shell("dpkg -i /mnt/kembar-portable_*.deb")
        self.round_trip(*machines)


if __name__ == "__main__":
    unittest.main()
