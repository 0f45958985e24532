#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/site hub
"""When `invite` may not fail over, which agents a takeover waits for, and addresses that lead nowhere."""
import os
import re
import shlex
import shutil
import subprocess

from cluster import free_port, main, program, run, wait_for
from init_case import CODE, join_new_server
from new_server_case import NewServerCase
from proxy import Proxy


class GuardsTest(NewServerCase):
    def init(self, words):
        return run(program("kembarctl"), *words, *self.new.own)

    def test_it_offers_no_distrust_while_the_old_agent_reports(self):
        self.open_office()
        self.record_uploads()
        self.lose_node()
        self.assertEqual(self.hub.ctl("--log", "tebo", "failover", "--to", "hub", "--without", "tebo").code, 0)
        said = self.replace_at_terminal(self.hub, self.new, "distrust\n")
        self.assertNotIn("Type distrust", said)
        self.assertIn("kembar-certificates distrust", said)
        self.assertNotIn("distrusted", self.hub.read("authorities.pem"))

    def record_at_the_hub(self):
        self.open_office()
        self.record_uploads()
        self.lose_node()
        self.assertEqual(self.hub.ctl("failover", "--to", "hub", "--without", "tebo").code, 0)
        self.path("uploads/second.pdf", "adendum")
        wait_for("the agent at the hub", lambda: "second.pdf" in self.hub.ctl("log", "read").out, 60, poll_s=0.5)

    def fill_new_server(self):
        join_new_server(self.hub, self.new)
        wait_for("the new server to count", lambda: not self.hub.status("tebo")["left_out"], poll_s=0.5)
        wait_for("its documents", lambda: all(node["documents"]["missing"] == 0
                                              for node in self.hub.status("tebo")["nodes"]), 60, poll_s=0.5)

    def test_only_an_agreed_new_server_causes_a_failover(self):
        self.open_office()
        os.remove(f"{self.hub.folder}/notify.draft.toml")  # it is known as a hub all the same
        _, early = self.invite(self.hub, "tebo", stdin=self.terminal())
        self.lose_node()
        self.assertIn("nobody has agreed", self.init(early).err)
        declined = self.begin(self.hub, "invite", "tebo", "--dir", self.hub.folder, stdin=self.terminal("no\n"))
        self.assertRegex(declined.stderr.read(), "(?s)what is known.*not confirmed")
        _, words = self.invite(self.hub, "tebo", "--yes")
        self.assertIn("not the code", self.init([*words[:-1], CODE]).err)
        self.assertIn("belongs to the institution", self.init([w.replace("tebo.go", "bungo.go") for w in words]).err)
        self.old.start()
        self.old.sees("tebo", "tebo", "hub")
        self.assertIn("still responds, or has stopped just now", self.init(words).err)
        self.assertEqual(self.hub.status("tebo")["primary"], "tebo")
        self.lose_node()
        self.assertEqual(self.init(words).code, 0)
        self.assertEqual(self.hub.status("tebo")["primary"], "hub")
        self.assertEqual(self.new.read("access.toml"), self.old.read("access.toml"))

    def test_a_loss_is_not_accepted(self):
        self.open_office()
        self.assertEqual(self.old.ctl("config", "set", "--mode", "max-performance").code, 0)
        wait_for("the mode at the hub", lambda: "max-performance" in self.hub.ctl("log", "read", "--at", "hub").out)
        self.lose_node()
        command = "--log tebo failover --to hub --without tebo --accept-loss"
        self.assertIn("kembarctl " + command, self.hub.ctl("invite", "tebo", "--dir", self.hub.folder).err)
        self.assertEqual(self.hub.ctl(*command.split(), "--emergency").code, 0)
        os.remove(f"{self.hub.folder}/notify.draft.toml")
        bungo = self.server("bungo")
        self.assertIn("for the log bungo", self.join(self.hub, bungo))  # and not the one that the hub leads
        self.assertNotIn("what is known", join_new_server(self.hub, self.new))

    def test_a_server_that_has_lost_only_its_data(self):
        self.open_office()
        self.record_uploads()
        self.agent.kill9()
        self.lose_node()
        shutil.rmtree(f"{self.old.folder}/data")
        self.old.start()
        self.assertIn("failover --to hub", self.take_over(self.old).err)
        self.join(self.hub, self.old, "--yes")
        self.assert_restored(self.take_over(self.old), "first.pdf")

    def test_a_takeover_waits_until_an_emptied_server_is_filled(self):
        self.open_office()
        self.record_uploads()
        self.agent.kill9()
        self.lose_node()
        shutil.rmtree(f"{self.old.folder}/data")
        usual = self.old.read("kembard.toml")
        self.old.write("kembard.toml", usual.replace('["tebo"]', '["lain"]'))  # this holds the records back
        self.old.start()
        self.hub.ctl("--timeout", "5", "failover", "--to", "hub")
        self.assertEqual(self.hub.status("tebo")["primary"], "hub")
        takeover = self.begin(self.old, *self.old.saved(), "--yes", "takeover", "--to", "tebo", "--no-start",
                              "--dir", self.path("restored"), "--config-dir", self.old.folder)
        self.assertIn("still fetching", takeover.stderr.readline())
        self.old.write("kembard.toml", usual)
        self.old.reload()
        self.assertIn("check what they sent after", self.finish(takeover))
        self.assertIn("first.pdf", os.listdir(self.path("restored")))

    def test_a_takeover_waits_before_it_calls_a_log_empty(self):
        self.open_office()
        self.lose_node()
        self.assertEqual(self.hub.ctl("failover", "--to", "hub", "--without", "tebo").code, 0)
        shutil.rmtree(f"{self.old.folder}/data")
        usual = self.old.read("kembard.toml")
        self.old.write("kembard.toml", usual.replace('["tebo"]', '["lain"]'))  # this holds the records back
        self.old.start()
        takeover = self.begin(self.old, *self.old.saved(), "--yes", "takeover", "--to", "tebo", "--no-start",
                              "--dir", self.path("restored"), "--config-dir", self.old.folder)
        self.assertIn("still fetching", takeover.stderr.readline())
        self.old.write("kembard.toml", usual)
        self.old.reload()
        _, said = self.ended_with(1, takeover)
        self.assertRegex(said, "has never held any data.*kembarctl failover")
        self.assertEqual(self.hub.status("tebo")["primary"], "hub")
        self.assertEqual(self.old.ctl("--yes", "failover", "--to", "tebo").code, 0)
        self.assertEqual(self.hub.status("tebo")["primary"], "tebo")

    def test_an_agent_that_has_reported_since_is_not_skipped(self):
        self.record_at_the_hub()
        self.agent.kill9()
        self.path("uploads/last.pdf", "kontrak")
        self.assertIn("start the agent there", self.take_over(self.hub).err)
        self.assertIn("start the agent there", self.take_over(self.hub, "--without", "tebo").err)
        self.fill_new_server()
        self.assertIn("start the agent there", self.take_over(self.new).err)
        self.agent.start()
        self.assert_restored(self.take_over(self.new), "first.pdf", "second.pdf", "last.pdf")

    def test_the_gate_hears_an_agent_that_cannot_reach_the_new_server(self):
        self.record_at_the_hub()
        self.fill_new_server()
        takeover = self.begin(self.new, *self.new.saved(), "--yes", "takeover", "--to", "tebo", "--no-start",
                              "--dir", self.path("restored"), "--config-dir", self.new.folder)
        self.assertTrue(any("[2/" in line for line in takeover.stderr))
        self.path("uploads/last.pdf", "kontrak")
        said = takeover.communicate()[1]
        self.assertEqual(takeover.returncode, 0, said)
        self.assertIn("last.pdf", os.listdir(self.path("restored")))
        self.assertEqual(self.hub.status("tebo")["primary"], "tebo")

    def test_after_a_declined_second_plan_the_agent_records_on(self):
        self.old, self.hub = self.pair()
        takeover = self.begin(self.hub, *self.hub.saved(), "takeover", "--to", "jambi", "--dir", self.path("restored"),
                              "--config-dir", self.hub.folder, "--no-start", stdin=subprocess.PIPE)
        self.assertTrue(any("Stop SPSE" in line for line in takeover.stderr))
        self.record_uploads()  # the first plan knows no files
        wait_for("the source", lambda: "progress/documents" in self.hub.ctl("log", "read").out, 60, poll_s=0.5)
        said = takeover.communicate("jambi\nno\n")[1]
        self.assertIn("change the plan", said)
        self.path("uploads/second.pdf", "adendum")
        wait_for("the next upload", lambda: "second.pdf" in self.hub.ctl("log", "read").out, poll_s=1)
        self.assertIn("not finished, but Jambi is the primary site now", said)
        self.assert_restored(self.take_over(self.hub), "first.pdf", "second.pdf")

    def test_a_slow_line_brings_the_advice_of_a_disk(self):
        self.open_office()
        self.record_uploads()
        self.path("uploads/large.pdf", os.urandom(200_000).hex())
        wait_for("the file", lambda: "large.pdf" in self.hub.ctl("log", "read", "--at", "hub").out, poll_s=0.5)
        self.agent.kill9()
        self.lose_node()
        self.assertNotIn("import contents", join_new_server(self.hub, self.new))
        self.new.kill9()
        self.hub.write("kembard.toml", self.hub.read("kembard.toml") +
                       '[[link_limit]]\nfrom = "00:00"\nto = "00:00"\ncatch_up = "1MiB"\nblobs = "1"\n')
        newer = self.server("tebo")
        advised = re.search(r"(?s)With link_limit.*kembarctl (import contents [^\n]*)",
                            join_new_server(self.hub, newer))
        wait_for("the log", lambda: newer.metric("kembar_log_commit_index"))
        done = newer.ctl(*advised[1].replace("DIR", self.path("uploads")).split())
        self.assertGreaterEqual(done.json()["stored_bytes"], 400_000)


class ScriptTest(NewServerCase):
    """A script has no terminal, gives no --yes, and may never close its standard input."""

    def test_it_fails_over_by_itself_after_the_join(self):
        self.open_office()
        self.lose_node()
        waiting, words = self.invite(self.hub, "tebo", stdin=subprocess.PIPE)
        self.finish(self.begin(self.new, *words, *self.new.own))
        self.new.boot()
        hint = next(line for line in waiting.stderr if line.lstrip().startswith("hint:"))
        self.assertEqual(self.hub.status("tebo")["primary"], "tebo")
        wait_for("the new server", lambda: "link_up" in self.new.log_tail())
        done = run(program("kembarctl"), *self.hub.saved()[1:], "--yes", *shlex.split(hint.split("kembarctl ")[1]))
        self.assertEqual(done.code, 0, str(done))
        self.finish(waiting)
        self.new.sees("tebo", "tebo", "hub")

    def test_it_fails_over_by_itself_before_the_join(self):
        self.open_office()
        self.lose_node()
        waiting, words = self.invite(self.hub, "tebo", stdin=subprocess.PIPE)
        self.assertEqual(self.hub.ctl("failover", "--to", "hub", "--without", "tebo").code, 0)
        self.finish(self.begin(self.new, *words, *self.new.own))
        self.new.boot()
        self.assertIn("only with --yes", self.finish(waiting))
        self.new.sees("tebo", "tebo", "hub")


class RightsTest(NewServerCase):
    def setUp(self):
        super().setUp()
        self.open_office()

    def test_a_hub_that_a_third_site_invites(self):
        jambi = self.server("jambi")
        self.join(self.old, jambi)
        jambi.write("access.toml", "")  # nothing is decided about the hub
        wait_for("the log", lambda: jambi.metric("kembar_log_commit_index") and
                 not self.old.status("tebo")["left_out"], poll_s=0.5)
        self.join(jambi, self.hub)
        self.assertIn("hub.go.id/person/*", jambi.read("access.toml"))
        self.assertNotIn("administer", jambi.read("access.toml"))


class AddressTest(NewServerCase):
    def faults(self, server):
        return "\n".join(one["fault"] for one in server.ctl("doctor", "--dir", server.folder).json()["faults"])

    def test_an_office_behind_a_router(self):
        port = free_port()
        router = f"127.0.0.1:{port}"
        self.old.own[-1:] = [router, "--listen", self.old.address]
        said = self.open_office("--timeout", "10")
        for text in (said, self.faults(self.old), self.faults(self.hub)):
            self.assertRegex(text, f"Hub cannot dial Tebo at {router}.*cannot record a drill")
        self.addCleanup(Proxy(port, self.old.address).stop)
        for server in (self.old, self.hub):
            server.sees("tebo", "tebo", "hub")
            self.assertEqual(self.faults(server), "")

    def test_an_address_of_another_machine_is_taken_for_a_router(self):
        """The node is not started, so nobody listens or dials."""
        words = [program("kembarctl"), "init", "--hub", "--site", "hub", *self.new.own[:-1], "203.0.113.7"]
        self.assertIn("no address of this server", run(*words, "--listen", "203.0.113.7").err)
        self.assertIn("A router must forward 203.0.113.7:7401", run(*words).err)
        self.assertIn('listen = "0.0.0.0:7401"\naddress = "203.0.113.7:7401"', self.new.read("kembard.toml"))
        self.assertIn('node = "127.0.0.1:7401"', self.new.read("kembarctl.toml"))

    def test_a_changed_address(self):
        self.open_office()
        for moved, other in ((self.old, self.hub), (self.hub, self.old)):
            before, now = moved.address, f"{next(self.hosts)}:{free_port()}"
            moved.stop()
            moved.write("notify.toml", moved.read("notify.draft.toml"))
            moved.write("kembard.toml", moved.read("kembard.toml").replace(before, now))
            moved.start()
            for server in (moved, other):
                wait_for("the other site's file to be named",
                         lambda: f"still has the address {before}" in self.faults(server), poll_s=1)
            for name in ("kembarctl.toml", "notify.toml"):
                self.assertIn(f"{name} has the address {before}", self.faults(moved))
                moved.write(name, moved.read(name).replace(before, now))
            os.replace(f"{moved.folder}/notify.toml", f"{moved.folder}/notify.draft.toml")  # no notifier runs here
            self.join(self.hub, self.old, "--yes")
            self.old.sees("tebo", "tebo", "hub")
            self.assertEqual(self.faults(moved) + self.faults(other), "")
            self.assertEqual(self.hub.status("tebo")["primary"], "tebo")


if __name__ == "__main__":
    main()
