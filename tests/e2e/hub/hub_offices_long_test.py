#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: copies/archive
"""What the offices of a hub share: its archive, its mail server, and a site that is also an ordinary mirror."""
import json
import os
import re

from cluster import main, wait_for
from province_case import OPERATOR, ProvinceCase, official


class HubOfficesTest(ProvinceCase):
    def test_no_office_holds_up_the_archive_of_another(self):
        self.open_hub().boot()
        bungo, tebo = self.admit("bungo"), self.admit("tebo")
        self.upload(bungo, "gambar.pdf", 70 << 20)
        self.wait_safe_at_hub(self.record(bungo), self.record(tebo))
        os.mkdir(self.path("disk"))
        self.at_hub("archive", "key", "--to", self.path("archive.key"))
        # With this time, each turn has one step.
        config = self.path("archive.toml", '[archive]\ndirectory = "disk"\nkey_file = "archive.key"\noverdue_s = 1\n')
        done = self.hub.ctl("archive", "run", "--config", config)
        self.assertEqual(done.code, 0, str(done))
        large, small = done.json()["logs"]
        self.assertEqual((large["new_records"], large["missing_chunks"], small["log"]), (large["records"], 0, "tebo"))
        self.assertTrue(70 << 20 < large["bytes"] < 71 << 20, large)
        files = sorted((os.path.join(folder, name) for folder, _, names in os.walk(self.path("disk"))
                        for name in names), key=os.path.getmtime)
        sizes = map(os.path.getsize, files)
        packs = ["large" if size > 1 << 20 else "small" for size in sizes if size > 20_000]
        self.assertEqual(packs, ["large", "small", "large", "large"])
        self.assertEqual(self.hub.ctl("archive", "verify", "--config", config).code, 0)

        bungo.pause()
        wait_for("the silence", lambda: "bungo: no-primary" in self.hub.get("/healthz")[1])
        # Any wait for that office would take hours.
        done = self.hub.ctl("--timeout", "36000", "archive", "run", "--config", config)
        self.assertEqual([one["log"] for one in json.loads(done.out.splitlines()[0])["logs"]], ["bungo", "tebo"])
        self.assertEqual(done.code, 1)
        self.assertIn("log bungo has no reachable primary", str(done))

    def test_mistakes_about_receivers(self):
        self.open_hub().boot()
        self.admit("bungo", "--mail-to", official("bungo"))
        wait_for("the log", lambda: "bungo: protected" in self.hub.get("/healthz")[1])
        invite = ("invite", "tebo", "--dir", self.hub.folder, "--mail-to")
        self.assertIn("is no mail address", self.at_hub(*invite, "kepala").err)
        text = self.hub.read("notify.toml") + '[[mail]]\nlogs = ["bunga"]\nto = "salah@x.example"\n'
        os.remove(f"{self.hub.folder}/notify.toml")
        self.assertIn("this site's own receivers", self.at_hub(*invite, official("tebo")).err)
        self.hub.write("notify.toml", text.replace('"auto"', 'false\nuser = "k"\npassword = "salah"'))
        self.assertEqual((self.mails(code=1), len(self.mail.logins)), ({}, 1))
        self.hub.write("notify.toml", text)
        mails = self.mails()
        self.assertIn("there is no log bunga", mails[OPERATOR])
        self.assertIn("bunga: the state is not known", mails["salah@x.example"])
        self.assertNotIn("bungo", mails["salah@x.example"])
        self.hub.kill9()
        self.assertRegex(self.mails()[official("bungo")], "(?s)state is not known.*bungo is NOT safe")

    def test_a_mirror_is_a_hub_only_for_the_office_that_it_has_invited(self):
        tebo, self.hub = self.pair()
        bungo = self.server("bungo")
        self.join(self.hub, bungo, "--office")
        bungo.sees("bungo", "bungo", "jambi")
        for office, command in ((tebo, "failover --to jambi"), (bungo, "invite bungo")):
            office.kill9()
            wait_for(command, lambda text=command: "kembarctl " + text in self.hub.get("/healthz")[1])

    def test_a_hub_without_the_key_is_guessed_until_it_invites(self):
        self.open_hub().boot()
        bungo = self.admit("bungo")
        wait_for("the log", lambda: "bungo: protected" in self.hub.get("/healthz")[1])
        text, count = re.subn("hub_for = .*\n", "", self.hub.read("kembard.toml"))
        self.hub.write("kembard.toml", text)
        self.hub.reload()
        bungo.kill9()
        wait_for("the advice of a hub", lambda: "kembarctl invite bungo" in self.hub.get("/healthz")[1])
        self.assertEqual((count, self.hub.read("kembard.toml")), (1, text))
        self.admit("tebo")
        self.assertIn('hub_for = ["*"]', self.hub.read("kembard.toml"))


if __name__ == "__main__":
    main()
