#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""The command on page 2 of the guide saves SPSE's program and configuration, and the page's other command restores
them. A folder stands for the server's file system."""
import os
import shutil
import unittest

from cluster import ClusterTest, main, run
from documents_case import read, snapshot
from printed import INSTALL, printed

SECRET = b"db.pass=kata-sandi-epns"
SAVED = ("home/appserv/spse/spse.jar", "home/appserv/conf/application.conf", "etc/nginx/nginx.conf",
         "etc/postgresql/15/main/pg_hba.conf", "etc/systemd/system/spse.timer", "var/spool/cron/crontabs/appserv")
LEFT_OUT = ("etc/kembar/authority.key", "home/file/file_prod/penawaran.pdf")


@unittest.skipUnless(shutil.which("gpg"), "gpg is not installed (deploy/install-deps.sh test)")
class SpseBackupTest(ClusterTest):
    def type(self, line, passphrase):
        """gpg reads the passphrase from its configuration, because there is no terminal."""
        self.path("gnupg/gpg.conf", f"batch\nno-symkey-cache\npassphrase {passphrase}\n")
        return run("bash", "-o", "pipefail", "-c", line, env={"GNUPGHOME": self.path("gnupg")})

    def test_the_copy_is_encrypted_and_can_be_restored(self):
        server, target = self.path("server"), self.path("restored")
        for folder in (self.path("gnupg"), target):
            os.mkdir(folder, 0o700)
        self.addCleanup(run, "gpgconf", "--homedir", self.path("gnupg"), "--kill", "gpg-agent")
        for name in (*SAVED, *LEFT_OUT):
            os.makedirs(os.path.dirname(f"{server}/{name}"), exist_ok=True)
            os.chmod(self.path(f"server/{name}", name.encode() + SECRET), 0o750 if name.endswith(".jar") else 0o600)
            os.utime(f"{server}/{name}", (1_700_000_000, 1_700_000_000))

        done = self.type(printed(INSTALL, "tar * | gpg *", {"-C / ": f"-C {server} ", "/media/disk": self.folder},
                                 DATE="2027-01-01"), "rahasia")
        self.assertEqual(done.code, 0, str(done))
        copy = self.path("spse-2027-01-01.tar.gpg")
        self.assertNotIn(SECRET, read(copy))
        restore = printed(INSTALL, "gpg --decrypt *", FILE=copy, DIR=target)
        self.assertNotEqual(self.type(restore, "salah").code, 0)
        done = self.type(restore, "rahasia")
        self.assertEqual(done.code, 0, str(done))
        self.assertEqual(snapshot(target), {name: facts for name, facts in snapshot(server).items()
                                            if name.decode() in SAVED})


if __name__ == "__main__":
    main()
