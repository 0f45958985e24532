#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""Tebo has lost authority.key, and gets a new CA. Nothing is installed until Jambi trusts it."""
import pathlib
import re
import shutil
import subprocess

from cluster import PATIENCE, SOURCE, main, program, run, wait_for
from init_case import InitCase
from printed import RUNBOOK, printed

MAKER = f"{SOURCE}/deploy/certificates.sh"
RENEW = printed(RUNBOOK, "kembar-certificates renew --new-authority")


def command_in(shown):
    """The first one that stands on lines of its own."""
    return re.search(r"(?m)^ +sudo ((?:.*\\\n)*.*)", shown)[1]


class NewAuthorityTest(InitCase):
    def setUp(self):
        super().setUp()
        self.tebo, self.jambi = self.pair()
        self.lost_key = shutil.move(f"{self.tebo.folder}/authority.key", self.path("lost.key"))
        self.old_person = shutil.move(f"{self.tebo.folder}/person-colleague.pem", self.path("colleague.pem"))

    def type(self, server, line, answer=None, code=0):
        """Without an answer, there is no terminal."""
        done = subprocess.run(["bash", "-ec", line.replace("kembar-certificates", MAKER)], cwd=server.folder, text=True,
                              stdin=self.terminal(answer + "\n") if answer else subprocess.DEVNULL, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60 * PATIENCE)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def files(self, server):
        return {path.name: path.read_text() for path in pathlib.Path(server.folder).iterdir()
                if re.search(r"\.(pem|key|crt)", path.name)}

    def serves_old_person(self, server):
        done = run(program("kembarctl"), "--node", server.address, "--tls-cert", self.old_person, "--tls-ca",
                   f"{self.jambi.folder}/authorities.pem", "--timeout", "2", "log", "read", "--from", "1", "--to", "1")
        return done.code == 0

    def assert_replicates(self):
        self.tebo.sees("tebo", "tebo", "jambi")
        self.append(self.tebo, "tebo")  # it waits for both sites

    def test_the_new_ca_waits_for_the_other_site_and_the_old_one_is_distrusted(self):
        tebo, jambi = self.tebo, self.jambi
        before, theirs = self.files(tebo), self.files(jambi)
        for words in ("renew", "renew /DISK", "authority tebo.go.id", "person tebo.go.id budi"):
            self.assertRegex(self.type(tebo, f"{MAKER} {words}", code=1), "lost for good: .* renew --new-authority")
        for answer in (None, "no"):
            self.assertIn("nothing was changed", self.type(tebo, RENEW, answer, code=1))
        self.assertFalse(pathlib.Path(tebo.folder, "new-authority").exists())

        asked = self.type(tebo, RENEW, "yes", code=1)
        self.assertIn(f"Run this on {jambi.address.split(':')[0]}:", asked)
        self.assertNotIn("error:", asked)
        trust = command_in(asked)
        self.assertIn("not a whole certificate", self.type(jambi, trust[:-9], "yes", code=1))
        for answer in (None, "no"):
            self.assertIn(re.search("Fingerprint=.*", asked)[0], self.type(jambi, trust, answer, code=1))
        self.assertEqual((self.files(tebo), self.files(jambi)), (before, theirs))
        self.assert_replicates()

        self.type(jambi, trust, "yes")
        done = self.type(tebo, RENEW)
        self.assertNotIn("Run this on", done)
        self.assertIn("person-colleague.pem to that person", done)
        self.assertEqual({name for name, text in before.items() if self.files(tebo)[name] == text}, {"page.pem"})
        self.assertIn(tebo.read("authority.pem"), jambi.read("authorities.pem"))
        self.assert_replicates()
        self.assertTrue(self.serves_old_person(tebo) and self.serves_old_person(jambi))

        authority = tebo.read("authority.pem")
        self.assertEqual(command_in(self.type(tebo, RENEW)), command_in(done))
        self.assertEqual(tebo.read("authority.pem"), authority)

        distrust = printed(RUNBOOK, "kembar-certificates distrust ID", ID=command_in(done).split()[-1])
        revoked = self.type(jambi, f"{MAKER} revoke person-colleague.pem").splitlines()[-1]
        for server in (tebo, jambi):
            self.type(server, distrust, "yes")
            wait_for("the old CA to be refused", lambda server=server: not self.serves_old_person(server))
        self.assertIn(revoked, jambi.read("authorities.pem"))
        self.assertIn("already distrusted", self.type(jambi, distrust))
        key_id = self.type(tebo, "openssl x509 -in authority.pem -noout -pubkey | sha256sum")[:24]
        self.assertIn("only CA", self.type(jambi, f"{MAKER} distrust --yes {key_id}", code=1))
        self.assert_replicates()

    def test_expired_certificates_and_a_peer_that_cannot_be_dialled(self):
        tebo, jambi = self.tebo, self.jambi
        tebo.terminate()
        jambi.terminate()
        self.type(tebo, f"""for file in node-*.pem agent-*.pem person-*.pem; do
            openssl pkey -in $file >ended
            openssl x509 -in $file -x509toreq -key $file -copy_extensions copy |
                openssl x509 -req -copy_extensions copy -CA authority.pem -CAkey {self.lost_key} -days -1 >>ended
            mv ended $file; done""")
        self.assertRegex(tebo.ctl("status").err, r"(?s)has\s+expired.*today\s+is")
        checks = run(program("kembard"), "--config", tebo.config_path, "--check", "--json").json()
        self.assertEqual([one["cause"] for one in checks if not one["ok"]], ["certificate-expired"])
        before = self.files(tebo)
        first = self.type(tebo, RENEW + " --yes", code=1)
        self.assertIn(f"jambi: is unreachable at {jambi.address}", first)

        jambi.start()
        tebo.write("kembard.toml", tebo.read("kembard.toml").replace(f'address = "{jambi.address}"\n', ""))
        second = self.type(tebo, RENEW, code=1)
        self.assertIn("jambi: has no address", second)
        self.assertEqual(command_in(second), command_in(first))

        receipt = command_in(self.type(jambi, command_in(second), "yes"))
        self.assertIn("receipt is incomplete", self.type(tebo, receipt[:-8], code=1))
        shutil.copytree(tebo.folder, self.path("other"), ignore=shutil.ignore_patterns("data", "new-authority"))
        of_other = self.type(tebo, f"cd {self.path('other')}; {RENEW} --yes || {receipt}", code=1)
        self.assertIn("not for this CA", of_other)
        self.assertEqual(self.files(tebo), before)

        self.type(tebo, "ln -s /nowhere/next new-authority/next")  # so that the installation fails halfway
        self.type(tebo, receipt, code=1)
        self.assertNotEqual(tebo.read("node-tebo.pem"), before["node-tebo.pem"])
        self.type(tebo, f"rm new-authority/next; {RENEW}")
        tebo.start()
        self.assert_replicates()


if __name__ == "__main__":
    main()
