#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""When `invite` may not fail over, which agents a takeover waits for, and addresses that lead nowhere."""
import os
import shutil

from cluster import free_port, main, program, run, wait_for
from init_case import CODE, join_new_server
from new_server_case import NewServerCase
from proxy import Proxy


class GuardsTest(NewServerCase):
    def init(self, words):
        return run(program("kembarctl"), *words, *self.new.own)

    def test_only_an_agreed_new_server_causes_a_failover(self):
        self.open_office()
        os.remove(f"{self.hub.folder}/notify.draft.toml")  # it is known as a hub all the same
        _, early = self.invite(self.hub, "tebo")
        self.lose_node()
        self.assertIn("nobody has agreed", self.init(early).err)
        self.assertIn("not confirmed", run(program("kembarctl"), "invite", "tebo", "--dir", self.hub.folder).err)
        _, words = self.invite(self.hub, "tebo", "--yes")
        self.assertIn("not the code", self.init([*words[:-1], CODE]).err)
        self.assertIn("belongs to the institution", self.init([w.replace("tebo.go", "bungo.go") for w in words]).err)
        self.old.start()
        self.old.sees("tebo", "tebo", "hub")
        self.assertIn("still answers", self.init(words).err)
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

    def test_an_agent_that_has_reported_since_is_not_skipped(self):
        self.open_office()
        self.record_uploads()
        self.lose_node()
        self.assertEqual(self.hub.ctl("failover", "--to", "hub", "--without", "tebo").code, 0)
        self.path("uploads/second.pdf", "adendum")
        wait_for("the agent at the hub", lambda: "second.pdf" in self.hub.ctl("log", "read").out, 60, poll_s=0.5)
        self.agent.kill9()
        self.path("uploads/last.pdf", "kontrak")
        self.assertIn("start the agent there", self.take_over(self.hub).err)
        join_new_server(self.hub, self.new)
        wait_for("the new server to count", lambda: not self.hub.status("tebo")["left_out"], poll_s=0.5)
        self.assertIn("start the agent there", self.take_over(self.new).err)
        self.agent.start()
        self.assert_restored(self.take_over(self.new), "first.pdf", "second.pdf", "last.pdf")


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
