#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""No certificate that `init` has made ends in silence, and the runbook's one command renews them all.

OpenSSL also checks the dates of the authority at the end of a chain, and prefers one that is valid today among those
with the same name and key (X509_STORE_CTX_get1_issuer in its crypto/x509/x509_lu.c).
"""
import os
import pathlib
import shutil
import ssl

from cluster import SOURCE, main, program, run, wait_for
from init_case import InitCase
from printed import RUNBOOK, printed

MAKER = os.path.join(SOURCE, "deploy", "certificates.sh")


class RenewalTest(InitCase):
    def setUp(self):
        super().setUp()
        self.tebo, self.jambi = self.pair()
        for server in (self.tebo, self.jambi):  # as the install guide says
            server.disk = self.path(f"disk-{server.name}")
            os.mkdir(server.disk)
            for name in ("authority.key", "person-colleague.pem"):
                shutil.move(os.path.join(server.folder, name), server.disk)

    def shell(self, server, line, code=0):
        done = run("env", "-C", server.folder, "sh", "-ec", line.replace("kembar-certificates", MAKER))
        self.assertEqual(done.code, code, str(done))
        return done

    def renew(self, server, disk=None, code=0):
        line = printed(RUNBOOK, "kembar-certificates renew /*", replace={"/DISK": disk or server.disk})
        return self.shell(server, line, code)

    def alarms(self):
        """Those about certificates, as Tebo's staff sees them."""
        return sorted((f"{node}: {alarm['id']}", alarm["text"]) for alarm in self.tebo.ctl("status").json()["alarms"]
                      if alarm["id"] != "no-notifier" for node in alarm["nodes"] or ["kembarctl"])

    def wait_certificate_alarms(self, *ids):
        wait_for(f"the alarms {ids}", lambda: [name for name, _ in self.alarms()] == list(ids))
        return " ".join(text for _, text in self.alarms())

    def let_authority_end(self, days):
        """That of Jambi, in all files."""
        old = self.jambi.read("authority.pem")
        new = self.shell(self.jambi, f"openssl x509 -in authority.pem -signkey {self.jambi.disk}/authority.key"
                                     f" -days {days}").out
        self.jambi.write("authority.pem", new)
        for server in (self.tebo, self.jambi):
            server.write("authorities.pem", server.read("authorities.pem").replace(old, new))

    def test_each_certificate_is_announced_and_renewed(self):
        jambi = self.jambi
        names = ["agent-drill.pem", "agent-spse.pem", "page.pem", "person-colleague.pem", "person-operator.pem"]
        self.shell(jambi, f"""cp {jambi.disk}/authority.key .
            for name in drill spse; do {MAKER} agent jambi.go.id $name 20; done
            for name in operator colleague guest; do {MAKER} person jambi.go.id $name 20; done
            rm authority.key person-colleague.pem
            (openssl pkey -in page.pem; openssl x509 -in page.pem -signkey page.pem -days 20) >short
            mv short page.pem""")
        wait_for("the alarm to name each",
                 lambda: ", ".join(names) in self.wait_certificate_alarms("jambi: renew-soon"))
        self.assertNotIn("guest", self.wait_certificate_alarms("jambi: renew-soon"))  # it was meant to be short
        checked = run(program("kembard"), "--config", jambi.config_path, "--check")
        self.assertRegex(checked.out, r"(?s)agent-drill\.pem.*kembar-certificates renew")

        self.assert_one_line_error(self.renew(jambi, self.tebo.disk, 1), "is not the key of", "another site")
        self.assert_one_line_error(self.renew(jambi, self.folder, 1), "cannot be read", "offline disk")
        drill = pathlib.Path(jambi.folder, "agent-drill.pem")
        drill.chmod(0o640)
        before = {name: jambi.read(name) for name in ("authority.pem", "authorities.pem", "node-jambi.pem")}
        self.assertIn("person-colleague.pem to that person", self.renew(jambi).out)
        self.wait_certificate_alarms()
        self.assertEqual([jambi.read(name) == text for name, text in before.items()], [True, True, False])
        self.assertEqual(drill.stat().st_mode & 0o777, 0o640)
        self.assertNotIn("authority.key", os.listdir(jambi.folder))
        self.assertNotIn("PRIVATE", jambi.read("person-colleague.crt"))
        host, port = jambi.address.split(":")
        wait_for("the page to show its new certificate",
                 lambda: ssl.get_server_certificate((host, int(port) + 42)) in jambi.read("page.pem"))
        jambi.sees("tebo", "tebo", "jambi")

    def test_a_public_certificate_of_the_page_is_watched_in_its_last_week(self):
        jambi = self.jambi

        def issue(days):
            self.shell(jambi, f"""openssl req -x509 -key page.pem -subj '/O=Public/CN=R 11' -days {days} >public
                openssl pkey -in page.pem >>public; mv public page.pem""")
            return run(program("kembard"), "--config", jambi.config_path, "--check")

        checked = issue(6)
        self.assertIn("its issuer: CN=R 11,O=Public", self.wait_certificate_alarms("jambi: page-certificate-ends"))
        self.assertIn("CN=R 11,O=Public", " ".join(checked.out.split()))
        self.assertNotIn("kembar-certificates", checked.out + self.tebo.ctl("status").out)
        self.assertEqual(issue(8).code, 0)
        self.wait_certificate_alarms()

    def test_the_authority_is_announced_at_both_sites_and_renewed_without_joining(self):
        self.let_authority_end(3)
        self.assertIn("authority of jambi.go.id",
                      self.wait_certificate_alarms("jambi: authority-ends", "tebo: authority-ends"))
        self.assertIn("Send ", self.renew(self.jambi).out)
        self.wait_certificate_alarms("tebo: authority-ends")
        self.trust()
        self.wait_certificate_alarms()

    def test_an_authority_that_has_ended_is_named_and_renewed(self):
        self.let_authority_end(-1)
        self.assertRegex(self.jambi.ctl("status").err, r"(?s)CA of jambi.go.id .* has expired.*renew")
        self.renew(self.jambi)
        self.trust()
        for server in (self.tebo, self.jambi):  # so that no old connection helps
            server.terminate()
            server.start()
        for server in (self.tebo, self.jambi):
            server.sees("tebo", "tebo", "jambi")

    def trust(self):
        self.shell(self.tebo, printed(RUNBOOK, "kembar-certificates trust *",
                                      FILE=os.path.join(self.jambi.folder, "authority.pem")))

    def test_the_offline_disk_says_what_it_lacks(self):
        done = run("env", "-C", self.jambi.disk, MAKER, "node", "jambi.go.id", "jambi")
        self.assert_one_line_error(done, "authority.pem is not here")


if __name__ == "__main__":
    main()
