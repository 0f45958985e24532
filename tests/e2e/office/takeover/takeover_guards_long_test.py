#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A takeover as root follows no link of the application's user, and never gives the agent a superuser."""
import os
import shutil
import time

from cluster import main, wait_for
from documents_case import read
from office_applications import USER
from pg_case import DATABASE
from takeover_case import TakeoverCase

SECRET = "of-the-superuser"


class TakeoverGuardsTest(TakeoverCase):
    def link_of_the_user(self, path, target):
        os.symlink(target, path)
        os.chown(path, os.stat(self.tebo.dir).st_uid, -1, follow_symlinks=False)

    def test_links_and_the_role_of_the_agent(self):
        self.office.takeover_login = {"password": SECRET}
        jambi, closed = self.jambi, self.path("only-root")
        os.mkdir(closed, 0o700)
        self.link_of_the_user(jambi.dir, closed)
        self.assertIn("is not followed", self.take_over(jambi, code=1).err)
        self.assertIn("is not followed", self.cluster.try_ctl("restore", "documents", "--to", f"{jambi.dir}/new").err)
        os.unlink(jambi.dir)

        jambi.server.sql("postgres", "CREATE ROLE kembar SUPERUSER")
        self.assertIn("ALTER ROLE kembar NOSUPERUSER", self.take_over(jambi, code=1).err)
        jambi.server.sql("postgres", "DROP ROLE kembar")

        # The older copy has a file that must be set aside, and a link waits for it.
        shutil.copytree(self.tebo.dir, jambi.dir)
        shutil.chown(self.path(f"{jambi.dir}/lama.pdf", "never recorded"), USER)
        for day in {time.strftime("%Y-%m-%d", time.gmtime(time.time() + hours * 3600)) for hours in (-14, 0, 14)}:
            self.link_of_the_user(f"{jambi.dir}.before-{day}", closed)
        # The test's own psql has no password, so only the agent's role needs one.
        self.path(f"{jambi.server.data}/pg_hba.conf",
                  "host all kembar 127.0.0.1/32 md5\n" + read(f"{jambi.server.data}/pg_hba.conf").decode())
        jambi.server.reload()
        wait_for("the new rule", lambda: jambi.server.sql(
            "postgres", "SELECT pg_conf_load_time() > pg_postmaster_start_time()") == "t")
        remarks = " ".join(self.take_over(jambi).json()["remarks"])
        self.assertEqual(os.listdir(closed), [])
        self.assertIn(f"{jambi.dir}/.kembar-aside.before-", remarks)
        self.assertIn("The role kembar has a new password", remarks)
        config = read(jambi.agent.config_path).decode()
        self.assertNotIn(SECRET, config)
        self.assertIn("user='kembar'", config)
        self.assertEqual(os.stat(jambi.agent.config_path).st_mode & 0o077, 0)
        self.tebo.agent.stop()
        self.start_agent_of(jambi)
        self.assertEqual(jambi.server.sql(DATABASE, "SELECT DISTINCT usename FROM pg_stat_replication"), "kembar")


class WarmCopyAheadTest(TakeoverCase):
    def start_cluster(self, *names):
        return super().start_cluster(*names, usual_times=True, limits="silence_ms = 30000")

    def test_the_mirror_has_not_heard_of_the_last_commit(self):
        self.start_warm_copies(self.jambi, "siaga")
        primary, mirror = self.cluster["tebo"], self.cluster["jambi"]
        mirror.pause()
        last = primary.metric("kembar_log_durable_index") + 200
        self.tebo.server.sql(DATABASE, "INSERT INTO paket (nama) SELECT 'baru' FROM generate_series(1, 200)")
        wait_for("the rows at the primary", lambda: primary.metric("kembar_log_durable_index") > last)
        primary.pause()
        mirror.resume()
        wait_for("the rows at the mirror", lambda: mirror.metric("kembar_log_durable_index") > last)
        mirror.pause()
        primary.resume()
        wait_for("the warm copy", lambda: self.jambi.server.admin.sql("siaga", "SELECT count(*) FROM paket") == "250")
        self.lose(self.tebo)
        mirror.kill9()
        mirror.start()
        self.assertIn("can be read only after a failover", self.cluster.ctl("log", "read").err)
        done = self.take_over(self.jambi, "--without", "tebo")
        self.assertNotIn("only after a failover", done.err)
        self.assertTrue(done.json()["warm"]["database"], done.err)
        self.assert_has(self.jambi, self.tebo.sums())

    def test_an_earlier_moment_gets_its_file_from_the_last_record(self):
        tebo, mirror = self.tebo, self.cluster["jambi"]
        tebo.agent.terminate()
        rule = '\n[[document_column]]\ntable = "public.paket"\ncolumn = "nama"\n'
        self.path("mapping.toml", read(self.path("mapping.toml")).decode() + rule)
        tebo.server.sql(DATABASE, "UPDATE paket SET nama = NULL")
        self.wait_captured(tebo.agent.start())
        tebo.server.sql(DATABASE, "UPDATE paket SET nama = 'lambat.pdf' WHERE id = 1")
        self.wait_captured(tebo.agent)
        tebo.agent.terminate()
        self.cluster.wait_level()
        moment = self.cluster.status()["commit_index"]
        [other] = {one["payload"] for one in self.cluster.records() if one["item"] == "document/paket/2/laporan.pdf"}
        self.cluster.ctl("append", "--package", "-", "--item", "document/lambat.pdf", "--file",
                         self.path("record.json", other.replace("paket/2/laporan.pdf", "lambat.pdf")))
        mirror.kill9()  # it has stored the commit index with that record, and so knows only the one before
        self.lose(tebo)
        mirror.start()
        self.assertNotIn("only after a failover", self.cluster.try_ctl("status").err)
        self.assertIn("can be read only after a failover", self.cluster.ctl("log", "read").err)
        done = self.take_over(self.jambi, "--without", "tebo", "--as-of", moment)
        self.assertNotIn("only after a failover", done.err)
        self.assertEqual(done.json()["shortfall"]["incomplete"], [])
        self.assertEqual(read(f"{self.jambi.dir}/lambat.pdf"), b"of another user")


if __name__ == "__main__":
    main()
