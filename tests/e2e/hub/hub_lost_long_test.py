#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/site
"""The steps of docs/more/hub.md for a lost hub, with its files and without them. The test stands in for systemd."""
import os
import re
import shlex
import shutil

from cluster import main, program, run, wait_for
from documents_case import snapshot
from hub_case import set_blobs, wait_all_sent
from printed import printed
from province_case import FILE_BYTES, ProvinceCase, by_log, official
from s3_servers import start_s3

PAGE = "docs/more/hub.md"


class HubLostTest(ProvinceCase):
    def setUp(self):
        super().setUp()
        s3 = start_s3(self)
        s3.make_bucket("hub")
        self.blobs = 'store = "s3"\nupload_after_s = 1\n' + s3.toml("hub")
        set_blobs(self.open_hub(), self.blobs)
        self.hub.boot()
        self.offices = [self.record(self.admit(name, "--mail-to", official(name))) for name in ("bungo", "tebo")]
        self.wait_safe_at_hub(*self.offices)
        wait_all_sent(self.hub)
        self.rights = [office.read("access.toml") for office in self.offices]

    def with_passphrase(self, pattern):
        """gpg takes it from its own configuration, in the place of a terminal."""
        home = self.path("gnupg")
        os.makedirs(home, mode=0o700, exist_ok=True)
        self.path("gnupg/gpg.conf", "batch\npassphrase rahasia\n")
        self.addCleanup(run, "gpgconf", "--homedir", home, "--kill", "gpg-agent")
        line = printed(PAGE, pattern, {"/etc/kembar": self.hub.folder, "/media/disk": self.folder}, DATE="2027-01-01")
        done = run("bash", "-o", "pipefail", "-c", line, env={"GNUPGHOME": home})
        self.assertEqual(done.code, 0, str(done))

    def destroy(self):
        self.hub.stop()
        shutil.rmtree(self.hub.folder)
        os.mkdir(self.hub.folder)
        for office in self.offices:
            wait_for("the office to miss its hub", lambda one=office: one.status(one.name)["state"] != "protected")

    def take_bucket_and_start(self):
        said = self.at_hub(*printed(PAGE, "kembarctl doctor").split()[1:], "--dir", self.hub.folder).out
        self.assertNotIn("systemctl", said)
        folder = re.search(r"\b[0-9a-f]+-hub\b", said)[0]
        line = printed(PAGE, "kembard * --take-bucket FOLDER", {"/etc/kembar": self.hub.folder}, FOLDER=folder)
        self.assertIn(line, said.partition("Next:")[2])
        done = run(program("kembard"), *line.split()[1:])
        self.assertEqual(done.code, 0, str(done))
        self.hub.start()

    def assert_hub_again(self):
        wait_for("both logs", lambda: self.hub.get("/healthz")[1].count(": protected") == 2, 60)
        wait_for("their packages", lambda: list(by_log(
            self.hub.get("/metrics")[1], "packages", ',state="complete"').values()) == [1, 1], 60)
        self.wait_safe_at_hub(*self.offices)
        self.assertEqual([row["log"] for row in self.hub.ctl("hub", "status").json()], ["bungo", "tebo"])
        self.assertEqual([office.read("access.toml") for office in self.offices], self.rights)
        self.assertLess(self.hub.metric("kembar_blob_exchange_received_bytes_total"), FILE_BYTES)
        self.assertNotIn("takeover.toml", os.listdir(self.hub.folder))
        for office in self.offices:
            wait_for("the office to be Safe", lambda one=office: one.status(one.name)["safe"], 60)
        for office in self.offices:
            office.kill9()
            done = self.hub.ctl("--log", office.name, "restore", "documents", "--to", self.path(office.name))
            self.assertEqual(done.code, 0, str(done))
            self.assertEqual(*(snapshot(f"{top}/paket/1") for top in (self.path(office.name), office.uploads)))
        wait_for("the advice of a hub", lambda: "kembarctl invite tebo" in self.hub.get("/healthz")[1])

    def test_with_its_files_no_office_types_anything(self):
        self.hub.kill9()
        shutil.rmtree(f"{self.hub.folder}/data")  # only a test has it beside the configuration
        self.with_passphrase("tar *")
        self.destroy()
        self.with_passphrase("gpg --decrypt *")
        self.assertNotIn("authority.key", os.listdir(self.hub.folder))
        self.take_bucket_and_start()
        self.assert_hub_again()
        self.assertIn(official("tebo"), self.mails())

    def test_without_its_files(self):
        self.destroy()
        self.finish(self.begin(self.hub, *printed(PAGE, "* init --hub --site hub *").split()[1:], *self.hub.own))
        self.hub.boot()
        self.hub.terminate()
        set_blobs(self.hub, self.blobs)
        self.take_bucket_and_start()
        for office in self.offices:
            waiting, words = self.invite(office, printed(PAGE, "kembarctl invite hub").split()[-1])
            line = printed(PAGE, "* init --join * --site hub *", {"10.1.0.5:7402": words[2]})
            self.assertEqual(words[:-2], shlex.split(line)[1:])
            self.finish(self.begin(self.hub, *words, "--dir", self.hub.folder))
            self.finish(waiting)
        self.assert_hub_again()

    def test_a_server_that_only_joins_becomes_a_hub(self):
        self.destroy()
        own = self.hub.own
        self.hub.own = own + self.mail_options("operator@provinsi.example")
        self.assertIn("hub is a hub again", self.join(self.offices[0], self.hub))
        self.hub.own = own
        self.wait_safe_at_hub(self.offices[0])
        self.hub.terminate()
        set_blobs(self.hub, self.blobs)
        self.take_bucket_and_start()
        self.join(self.offices[1], self.hub)
        self.assert_hub_again()


if __name__ == "__main__":
    main()
