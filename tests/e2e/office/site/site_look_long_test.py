#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""After a slip with `init` or `invite`, both sides have the keys and the rights that they had before."""
import os
import pathlib
import shutil

from cluster import main, program, run
from init_case import CODE, InitCase
from new_server_case import NewServerCase


def settings(*servers):
    return {path: path.is_file() and path.read_bytes() for server in servers
            for path in pathlib.Path(server.folder).iterdir() if path.suffix != ".log"}


class SlipCase(InitCase):
    def refused(self, words, why, *servers):
        before = settings(*servers)
        self.assert_one_line_error(run(program("kembarctl"), *words), why)
        self.assertEqual(settings(*servers), before)


class NamesakeTest(NewServerCase, SlipCase):
    def test_a_new_office_replaces_nobody(self):
        self.open_office()
        self.append(self.old, "tebo")
        self.join(self.hub, self.server("bungo"))
        self.lose_node()
        for invited, more in ((["tebo", "--office"], []), (["TEBO", "--office"], []),
                              (["tebo", "--office", "--allow-institution", "tebo.go.id"], []),
                              (["tebo", "--log", "bungo"], []), (["tebo"], ["--id", "kota"])):
            waiting, words = self.invite(self.hub, *invited, "--yes")
            self.refused([*words, *self.new.own, *more], "needs another name", self.hub, self.new)
            waiting.kill()
            self.assertEqual("1 package of the log tebo" in waiting.stderr.read(), invited == ["tebo"])
        self.assertEqual(self.hub.status("tebo")["primary"], "tebo")
        self.old.start()
        self.join(self.hub, self.old, "--office")
        self.old.sees("tebo", "tebo", "hub")

    def test_a_namesake_that_is_set_up_gets_no_rights(self):
        self.open_office()
        namesake, _ = self.pair()
        _, words = self.invite(self.hub, "tebo", "--yes")
        self.refused([*words, *namesake.own], "still responds", self.hub, namesake)
        self.lose_node()
        self.refused([*words, *namesake.own], "at hub the option --allow-institution tebo.go.id", self.hub, namesake)
        _, words = self.invite(namesake, "hub")
        self.refused([*words, *self.hub.own], "needs another name", self.hub, namesake)
        _, words = self.invite(self.hub, "tebo", "--allow-institution", "tebo.go.id")  # now only the guest objects
        self.refused([*words, *namesake.own], "hub is no site of the log", self.hub, namesake)

    def test_a_lost_hub_invites_its_office_with_new_keys(self):
        self.open_office()
        self.hub.stop()
        hub = self.server("hub")
        self.finish(self.begin(hub, "init", "--hub", "--site", "hub", *hub.own))
        hub.boot()
        self.assertIn("takes its place", self.join(hub, self.old, "--timeout", "10"))
        self.old.sees("tebo", "tebo", "hub")

    def test_files_that_cannot_all_be_changed_stay_as_they_were(self):
        copy = self.server("hub")  # no node reads this folder, so the reload fails
        shutil.copytree(self.hub.folder, copy.folder, ignore=shutil.ignore_patterns("data"), dirs_exist_ok=True)
        self.refused([*self.invite(copy, "tebo")[1], *self.new.own], "cannot be told", copy)
        authority = self.new.read("unfinished-init/authority.pem")
        self.join(self.hub, self.new)
        self.assertEqual(self.new.read("authority.pem"), authority)


class SecondInitTest(SlipCase):
    def test_a_site_without_its_file_is_still_a_site(self):
        tebo, jambi = self.pair()
        other = self.server("bungo")
        os.rename(jambi.config_path, self.path("kept.toml"))
        alone = ["init", "--alone", "--address", other.address]
        its_keys = [*alone, "--site", "jambi", "--dir", jambi.folder, "--data", f"{other.folder}/data"]
        its_data = [*alone, "--site", "bungo", "--dir", other.folder, "--data", f"{jambi.folder}/data"]
        for why in ("a running node uses", "was set up before"):
            for words in (its_keys, its_data, ["init", "--hub", "--site", "jambi", *jambi.own]):
                self.refused(words, why, jambi, other)
            jambi.stop()
        os.remove(f"{jambi.folder}/authority.key")
        self.refused(["init", "--site", "jambi", *jambi.own], "was set up before", jambi)
        stranger = self.begin(other, "init", "--site", "bungo", "--code", CODE, *other.own)
        self.assertTrue(any(CODE in line for line in stranger.stderr))
        self.refused(["init", "--site", "jambi", "--code", CODE, "--join", other.address, *jambi.own],
                     "was set up before", jambi, other)
        key = jambi.read("node-jambi.pem")
        self.join(tebo, jambi)  # its own partner may order the replacement
        self.assertEqual(jambi.read("node-jambi.pem.before-1"), key)
        jambi.sees("tebo", "tebo", "jambi")

    def test_a_killed_init_has_installed_nothing_and_continues(self):
        tebo = self.server("tebo")
        words = ["init", "--site", "tebo", "--code", CODE, *tebo.own]
        first = self.begin(tebo, *words)
        self.assertTrue(any(CODE in line for line in first.stderr))
        self.refused([*words, "--institution", "lain.go.id"], "another kembarctl init", tebo)
        first.kill()
        first.wait()
        self.assertEqual(os.listdir(tebo.folder), ["unfinished-init"])
        key = tebo.read("unfinished-init/authority.key")
        self.finish(self.begin(tebo, *words, "--alone"))
        self.assertEqual(tebo.read("authority.key"), key)
        self.assertNotIn("unfinished-init", os.listdir(tebo.folder))

    def test_rebuild_leaves_a_folder_that_is_no_data_directory(self):
        node = self.make_cluster("tebo", "jambi")["tebo"]
        os.makedirs(f"{node.data}/paket")
        done = run(program("kembard"), "--config", node.config_path, "--rebuild")
        self.assert_one_line_error(done, "is not the data directory")
        self.assertEqual(os.listdir(node.data), ["paket"])


if __name__ == "__main__":
    main()
