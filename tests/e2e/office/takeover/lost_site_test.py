#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with SiteThatIsLeftOut.test_a_site_that_returns_on_a_slow_link_in_the_last_seconds_stays
# Subjects: common/client office/switching notify
"""A destroyed server is silent. A takeover or failover asks it without pause until the switch. Afterwards only the
programs that judge the sites wait for it."""
import os
import signal
import subprocess
import time

from cluster import HANG_S, die_with_parent, free_port, main, program, wait_for
from notify_case import NotifyCase, Webhook, webhook_to
from proxy import Proxy
from silent_address import silent_address, unanswered_status_calls
from takeover_case import TakeoverCase

CALLS_OF_A_FULL_WAIT = 2  # an unanswered call is repeated once
PATIENCE_S = 9            # of kembarctl. It makes as many attempts in that time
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


def let_the_patience_pass():
    time.sleep(PATIENCE_S + 1)  # an operator who reads; no test fails if this takes longer


class TakeoverBesideASilentSite(TakeoverCase):
    CERTIFICATES = False

    def test_it_is_asked_during_the_question_and_not_after_the_switch(self):
        sums = self.tebo.sums()
        self.lose(self.tebo)
        with unanswered_status_calls(self.cluster["tebo"]) as calls:
            takeover = start(self, program("kembarctl"), "--node", self.cluster.addresses,
                             *self.words(self.jambi, "--without", "tebo"))
            read_until_confirmation(self, takeover)
            wait_for("attempts during the question", lambda: len(set(calls)) > 2 * PATIENCE_S)
            shown, _ = takeover.communicate("jambi\n")
            self.assertEqual(takeover.returncode, 0, shown)
            self.assertNotIn("Stop SPSE in Tebo", shown)
            self.assert_has(self.jambi, sums)

            calls.clear()
            self.start_agent_of(self.jambi)
            self.assertEqual(len(calls), len(set(calls)), "the new agent has waited until it repeated a call")

    def test_a_site_that_returns_during_the_restore_is_the_first_task(self):
        self.lose(self.tebo)
        self.office.interrupt_takeover(self.jambi, "--without", "tebo")
        self.cluster["tebo"].start()
        self.cluster.wait_level()
        told = self.cluster.ctl("--yes", *self.words(self.jambi, "--without", "tebo"), seconds=120).out
        self.assertRegex(told, r"Only people can do the rest:\s+1\. Stop SPSE in Tebo\.")

    def test_the_question_does_not_wait_and_a_site_that_returns_keeps_the_office(self):
        self.cluster["tebo"].kill9()
        with silent_address(self.cluster["tebo"]):
            takeover = start(self, program("kembarctl"), "--node", self.cluster.addresses, "--timeout", str(A_DAY_S),
                             *self.words(self.jambi, "--without", "tebo"))
            read_until_confirmation(self, takeover)
        self.cluster["tebo"].start()
        self.assertIn("site tebo responds", takeover.communicate("jambi\n")[0])
        self.assertEqual(takeover.returncode, 1)
        self.assertEqual(self.cluster.append("penawaran", "isi", node="tebo").code, 0)
        self.assertFalse(os.path.exists(f"{self.jambi.config_dir}/takeover.state"))


class ComparisonDuringTheQuestion(TakeoverCase):
    CERTIFICATES = False
    MORE_SCHEMA = "CREATE TABLE peserta (id int PRIMARY KEY); INSERT INTO peserta SELECT generate_series(1, 20000);"

    def test_the_log_is_read_again_if_its_early_reading_breaks_off(self):
        sums = self.tebo.sums()
        self.lose(self.tebo)
        port = free_port()
        link = Proxy(port, self.cluster["jambi"].address)
        self.addCleanup(link.stop)
        link.backward.bytes_per_s = 100_000
        takeover = start(self, program("kembarctl"), "--node", f"127.0.0.1:{port}",
                         *self.words(self.jambi, "--without", "tebo"))
        read_until_confirmation(self, takeover)
        wait_for("a part of the rows' 640 kB of hashes", lambda: link.backward.bytes > 300_000)
        link.cut()
        link.backward.bytes_per_s = 0
        link.heal()
        shown, _ = takeover.communicate("jambi\n")
        self.assertEqual(takeover.returncode, 0, shown)
        self.assert_has(self.jambi, sums)


class SiteThatIsLeftOut(NotifyCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.start_cluster("tebo", "jambi")
        self.assertEqual(self.cluster.append("penawaran", "isi").code, 0)
        self.tebo = self.cluster["tebo"]
        self.tebo.kill9()

    def start_unseen(self):
        """Returns the address at which Tebo listens now. The nodes have no link."""
        address, hidden = self.tebo.address, f"127.0.0.1:{free_port()}"
        self.tebo.address = hidden
        self.tebo.write_config([], node=f'address = "{address}"')
        self.tebo.start()
        self.tebo.address = address
        return hidden

    def open_link(self, hidden, round_trip_s=2):
        link = Proxy(self.tebo.port, hidden)
        self.addCleanup(link.stop)
        link.forward.delay_s = link.backward.delay_s = round_trip_s / 2
        return link

    def fail_over(self, *options):
        return start(self, program("kembarctl"), "--node", self.cluster.addresses, *options, "failover", "--to",
                     "jambi", "--without", "tebo")

    def assert_refused(self, failover, typed="jambi\n"):
        self.assertIn("site tebo responds", failover.communicate(typed)[0])
        self.assertEqual(failover.returncode, 1)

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
        hidden = self.start_unseen()
        with silent_address(self.tebo):
            failover = self.fail_over()
            read_until_confirmation(self, failover)
            let_the_patience_pass()
        self.open_link(hidden)
        self.assert_refused(failover)

    def test_a_site_that_returns_on_a_slow_link_in_the_last_seconds_stays(self):
        """The patience is 18 s here. The 3 s that are left are too few for an answer."""
        hidden = self.start_unseen()
        with silent_address(self.tebo):
            failover = self.fail_over("--yes", "--timeout", "60")
            time.sleep(15)  # the outage
        self.open_link(hidden)
        self.assert_refused(failover, "")

    def test_a_site_that_has_answered_stays_although_it_is_silent_again(self):
        hidden = self.start_unseen()
        with silent_address(self.tebo):
            failover = self.fail_over()
            read_until_confirmation(self, failover)
        link = self.open_link(hidden, round_trip_s=0)
        let_the_patience_pass()
        link.stop()
        self.assert_refused(failover)

    def test_a_command_that_was_suspended_asks_for_the_whole_patience_again(self):
        with unanswered_status_calls(self.tebo) as calls:
            failover = self.fail_over()
            read_until_confirmation(self, failover)
            failover.send_signal(signal.SIGSTOP)
            let_the_patience_pass()
            before = len(set(calls))
            failover.send_signal(signal.SIGCONT)
            shown, _ = failover.communicate("jambi\n")
            self.assertEqual(failover.returncode, 0, shown)
            self.assertGreaterEqual(len(set(calls)) - before, PATIENCE_S)


if __name__ == "__main__":
    main()
