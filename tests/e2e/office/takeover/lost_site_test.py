#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: common/client office/switching notify
"""A destroyed server is silent. A takeover asks it once before and once after the confirmation. Afterwards only the
programs that judge the sites wait for it."""
import subprocess

from cluster import HANG_S, die_with_parent, free_port, main, program
from notify_case import NotifyCase, Webhook, webhook_to
from proxy import Proxy
from silent_address import silent_address, unanswered_status_calls
from takeover_case import TakeoverCase

CALLS_OF_A_FULL_WAIT = 2  # an unanswered call is repeated once
A_DAY_S = 86_400          # with this --timeout, a command that waits for a silent site hangs


def start(test, *words):
    process = test.enterContext(subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                 stderr=subprocess.STDOUT, text=True, preexec_fn=die_with_parent))
    test.addCleanup(process.kill)
    return process


def read_until_confirmation(test, process):
    shown = ""
    while not shown.endswith("to continue:"):
        letter = process.stdout.read(1)
        test.assertTrue(letter, shown)
        shown += letter


class TakeoverBesideASilentSite(TakeoverCase):
    CERTIFICATES = False

    def test_it_is_asked_once_before_and_once_after_the_confirmation(self):
        sums = self.tebo.sums()
        self.lose(self.tebo)
        with unanswered_status_calls(self.cluster["tebo"]) as calls:
            takeover = start(self, program("kembarctl"), "--node", self.cluster.addresses,
                             *self.words(self.jambi, "--without", "tebo"))
            read_until_confirmation(self, takeover)
            before = len(calls)
            shown, _ = takeover.communicate("jambi\n")
            self.assertEqual(takeover.returncode, 0, shown)
            self.assertEqual((before, len(calls) - before), (CALLS_OF_A_FULL_WAIT, CALLS_OF_A_FULL_WAIT))
            self.assert_has(self.jambi, sums)

            calls.clear()
            self.start_agent_of(self.jambi)
            self.assertEqual(len(calls), len(set(calls)), "the new agent has waited until it repeated a call")


class SiteThatIsLeftOut(NotifyCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")
        self.assertEqual(self.cluster.append("penawaran", "isi").code, 0)
        self.tebo = self.cluster["tebo"]
        self.tebo.kill9()

    def return_on_a_slow_link(self):
        """Only kembarctl reaches Tebo at its address: the nodes have no link."""
        address, self.tebo.address = self.tebo.address, f"127.0.0.1:{free_port()}"
        self.tebo.write_config([], node=f'address = "{address}"')
        self.tebo.start()
        link = Proxy(self.tebo.port, self.tebo.address)
        self.addCleanup(link.stop)
        link.forward.delay_s = link.backward.delay_s = 1
        self.tebo.address = address

    def test_commands_that_read_do_not_wait(self):
        self.cluster.failover("jambi", "tebo")
        with silent_address(self.tebo):
            for command in ("package list", "package list --at jambi", "package find test", "package show test/1",
                            "package history test/1", "log read", "incident list", "source list", "drill list",
                            "account list", "manual list", "release list", "space",
                            f"export --to {self.path('copy')}"):
                self.cluster.ctl("--timeout", A_DAY_S, *command.split(), seconds=HANG_S)
            self.cluster.ctl("--timeout", A_DAY_S, "package", "list", node="jambi", seconds=HANG_S)

    def test_programs_that_judge_the_sites_still_wait(self):
        self.cluster.failover("jambi", "tebo")
        with unanswered_status_calls(self.tebo) as calls:
            for command in ("status", "check", f"doctor --dir {self.cluster['jambi'].folder}",
                            "package list --at tebo"):
                calls.clear()
                done = self.cluster.try_ctl("--timeout", 4, *command.split())
                self.assertGreaterEqual(len(calls), CALLS_OF_A_FULL_WAIT, str(done))
            calls.clear()
            self.configure(self.cluster, webhook_to(self.serve(Webhook)), site="jambi")
            self.notify()
            self.assertGreaterEqual(len(calls), CALLS_OF_A_FULL_WAIT)

    def test_a_site_that_returns_on_a_slow_link_during_the_question_stays(self):
        with silent_address(self.tebo):
            failover = start(self, program("kembarctl"), "--node", self.cluster.addresses, "failover", "--to", "jambi",
                             "--without", "tebo")
            read_until_confirmation(self, failover)
        self.return_on_a_slow_link()
        self.assertIn("site tebo responds", failover.communicate("jambi\n")[0])
        self.assertEqual(failover.returncode, 1)


if __name__ == "__main__":
    main()
