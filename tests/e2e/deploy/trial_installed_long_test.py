#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""kembar-try from the installers, on a server without the source, Python, apt and jq."""
import os

from cluster import ClusterTest, main
from machine import Machine, make_packages
from pg_server import bin_dir
from trial_case import READER, TENDERS

TRIAL = "cd /home/{}; kembar-try --dsn 'host=127.0.0.1 dbname=postgres user=reader' --uploads /srv/uploads"
REAL_SITE = "find /etc/kembar /var/lib/kembar /srv/uploads -printf '%p %C@\\n'"


class InstalledTrial(ClusterTest):
    def install(self, kind, command):
        if os.geteuid() != 0:
            self.skipTest("the packages are installed on a server of their own, which needs root")
        make_packages(self.path("packages"), kind)
        server = Machine("tebo", self.path("server"), self.path("packages"))
        self.addCleanup(server.end)
        server.shell(command + "; useradd -mU siti; mkdir -m 700 /home/root; install -d -o postgres /srv/database;"
                     "mkdir -p /srv/uploads/bids; for n in $(seq 24); do echo $n >/srv/uploads/bids/$n.pdf; done")
        server.shell(f"cd /srv/database; {bin_dir()}/initdb -NA trust .; {bin_dir()}/pg_ctl -D. -l log -o -k/tmp start;"
                     f"psql -h /tmp -v ON_ERROR_STOP=1 <<'END'\n{TENDERS}{READER}\nEND", "postgres")
        return server

    def check_trial(self, server, user):
        server.shell("rm -f /usr/bin/{python3*,apt*,jq,systemctl}")
        before = server.shell(REAL_SITE)
        self.assertRegex(server.shell(TRIAL.format(user), user), r"(?s)36 of 36 rows.*24 of 24 files.*12 complete")
        self.assertEqual(server.shell(REAL_SITE), before)

    def test_debian_on_the_server_of_a_site(self):
        server = self.install("debian", "dpkg --path-include='/usr/share/man/*' -i /mnt/*.deb")
        self.assertIn("uploads", server.shell("zcat /usr/share/man/man1/kembar-try.1.gz"))
        server.shell("kembarctl init --alone --site bungo --institution bungo.go.id --address 127.0.0.1:7601 || true;"
                     "cd /etc/kembar; test -e kembarctl.toml; cp /usr/share/kembar/spse-mapping.toml agent.toml")
        self.assertIn("after 40, missing 0", server.shell("cd /home/siti; kembar-try --exit", "siti"))
        self.check_trial(server, "root")

    def test_portable_as_a_plain_user(self):
        server = self.install("tar", "tar -xzf /mnt/*.tar.gz -C /; /opt/kembar/bin/kembar-setup; rm /usr/bin/openssl")
        self.assertIn("uploads", server.shell("cat /usr/share/man/man1/kembar-try.1"))
        server.shell("chmod 555 /srv/uploads/bids")
        self.check_trial(server, "siti")
        server.shell("chmod 600 /srv/uploads/bids/7.pdf; mkdir -m 700 /srv/uploads/closed")
        self.assert_one_line_error(server.try_shell(TRIAL.format("siti"), "siti"), "bids/7.pdf", "closed", code=1)


if __name__ == "__main__":
    main()
