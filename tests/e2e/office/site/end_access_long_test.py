#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The guide's procedures for ending access, as printed, on installed servers. Afterwards each remaining site refuses
every old key, the office is Safe, and its old proof still verifies."""
import re
import shlex
import time
import unittest

from cluster import main, wait_for
from machine import CODE
from printed import RUNBOOK, printed
from slips_offices import ADDRESS, APPLICATION, POSTGRES, UPLOADS, offices_of_test
from waits import wait_safe_after


LEAVE_A_HUB = "docs/more/sites.md#An office joins a hub, or leaves it"
REISSUE = printed(RUNBOOK, "kembar-certificates renew --revoke-old *", replace={"/DISK": "/mnt/disk/offline-tebo"})
REVOKE_BUDI = printed(RUNBOOK, "kembar-certificates revoke *", NAME="budi")


def command_in(said):
    found = re.search(r"(?m)^ +(?:sudo )?(kembar-certificates (?:.*\\\n)*.*)", said)
    assert found, said
    return found[1]


def agree(server, line, answer="yes"):
    """Types the line at a terminal, and answers its question."""
    said = server.type(f"echo {answer} | NO_COLOR=1 script -qec {shlex.quote(line)} /dev/null").replace("\r", "")
    print(f"{server.name}# {line}\n{said}", flush=True)
    return said


class EndAccessTest(unittest.TestCase):
    def setUp(self):
        self.bed = offices_of_test(self.addCleanup)
        self.bed.empty_disk()
        self.addCleanup(lambda: print(self.bed.logs()))
        self.jambi, self.tebo = self.bed.add_server("jambi"), self.bed.add_server("tebo")
        self.tebo.type(POSTGRES + APPLICATION)

    def join(self, host, words, guest, site=None):
        site = site or guest.name
        waiting = host.begin(f"unset KEMBAR_LOG; SUDO_USER=agus kembarctl --yes {words} --code {CODE}")
        self.assertTrue(waiting.says(CODE), waiting.said)
        port = 7401 if words.startswith("init") else 7402
        guest.type(f"{guest.joining(f'{ADDRESS[host.name]}:{port}', site)} --institution {site}.go.id")
        return waiting.succeed()

    def install(self):
        self.join(self.tebo, f"init --address {ADDRESS['tebo']} --institution tebo.go.id", self.jambi)
        self.protect()

    def protect(self):
        self.tebo.type("kembarctl --yes protect; cd /etc/kembar;"
                       "kembar-certificates person tebo.go.id budi; mv person-budi.pem /mnt/disk/budi.pem")
        for server in (self.tebo, self.jambi):
            server.type("cp -a /etc/kembar old-$HOSTNAME; mkdir offline-$HOSTNAME;"
                        "mv /etc/kembar/{authority.key,person-colleague.pem} offline-$HOSTNAME")
            self.bed.do_without_notifier(server.name, "tebo")
        self.wait_server_safe(self.tebo)
        self.tebo.type("kembarctl prove --package paket/1 --to old.proof; kembarctl checkpoint --keys >keys.txt")

    def add_mirror(self, spare=None):
        spare = spare or self.bed.add_server("spare")
        self.join(self.tebo, "invite spare", spare)
        self.join(self.jambi, "invite spare", spare)
        self.bed.do_without_notifier("spare", "tebo")
        self.wait_server_safe(self.tebo)
        return spare

    def wait_server_safe(self, server):
        wait_safe_after(lambda: server.ask("status") or {}, time.time(), 150, poll_s=2)

    def assert_office_is_well(self, server):
        self.wait_server_safe(server)
        server.type(f"kembarctl verify-proof old.proof --keys keys.txt --file {UPLOADS}/paket/1/penawaran.pdf")
        self.assertNotIn("distrust", server.type("kembarctl doctor"))

    def keys_of(self, site):
        keys = [f"old-{site}/{path.name}" for path in (self.bed.mnt / f"disk/old-{site}").glob("*-*.pem")
                if not path.is_symlink()]
        self.assertEqual(len(keys), 5, keys)
        return keys

    def gets_in(self, server, key):
        """Its holder trusts every CA, and knows no revocation. Even a node's key may ask for the status."""
        server.type("sed -n /BEGIN/,/END/p old-*/authority.pem /etc/kembar/authority.pem >cas.pem")
        answer = server.begin(f"unset KEMBAR_LOG; kembarctl --node {ADDRESS[server.name]}:7401 --tls-cert {key}"
                              " --tls-ca cas.pem log list").end()
        return answer[0] == 0

    def assert_accepted(self, keys, *servers):
        self.assertEqual([(at.name, key) for at in servers for key in keys if not self.gets_in(at, key)], [])

    def assert_refused(self, keys, *servers):
        for server in servers:
            for key in keys:
                wait_for(f"{server.name} to refuse {key}", lambda at=server, key=key: not self.gets_in(at, key))
            self.assert_accepted(["$(grep -om1 '/etc/kembar/person[^\"]*' /etc/kembar/kembarctl.toml)"], server)

    def forget_peer(self, server, name):
        """What the guide has the operator do with an editor."""
        address = re.escape(f"{ADDRESS[name]}:7401")
        for path in (server.folder / "etc").glob("*.toml"):
            text = re.sub(rf'\[\[peer]]\nname = "{name}"\n(.+\n)*', "", path.read_text())
            text = re.sub(rf'(accept_logs = .*)"{name}"(, )?', r"\1", text)
            path.write_text(re.sub(rf', "{address}"|,{address}', "", text))
        server.type("systemctl reload kembard; [ ! -e /etc/kembar/agent.toml ] || systemctl restart kembar-agent")

    def distrust_stolen(self, server, institution, unused=False):
        shown = agree(server, printed(RUNBOOK, "kembarctl access"))
        key_id = re.search(rf"{institution}, key ID (\w+)" + r"\n.*\n +used by no member" * unused, shown)[1]
        return agree(server, printed(RUNBOOK, "kembar-certificates distrust * --stolen", ID=key_id))

    def test_a_person_with_root_leaves(self):
        tebo, jambi = self.tebo, self.jambi
        self.install()
        keys = ["budi.pem", *self.keys_of("tebo")]
        self.assert_accepted(keys, tebo, jambi)
        self.assertNotRegex(agree(tebo, REVOKE_BUDI), "spelling|kembar-certificates revoke")
        agree(tebo, REISSUE)
        agree(tebo, printed(RUNBOOK, "kembarctl rotate-keys *"), "tebo")
        self.assert_refused(keys, tebo, jambi)
        self.assert_accepted([f"/mnt/tebo/etc/person-{name}.pem" for name in ("colleague", "operator")], tebo, jambi)
        self.assert_office_is_well(tebo)

    def test_the_successor_is_recorded_and_renewed(self):
        jambi = self.jambi
        self.install()
        issue = printed(RUNBOOK, "kembar-certificates person *", NAME="wulan")
        jambi.type(f"cd offline-jambi; {issue}; kembar-certificates person jambi.go.id guest 30")
        self.assertRegex(jambi.type("kembarctl access"), "(?s)guest.*wulan")
        said = jambi.type("kembar-certificates renew offline-jambi")
        self.assertIn("Give /etc/kembar/person-wulan.pem to that person", said)
        self.assertRegex(said, r"person-guest.pem was not renewed.* until \d{4}-")
        self.assert_accepted(["/mnt/jambi/etc/person-wulan.pem"], self.tebo, jambi)

    def test_a_person_with_root_leaves_while_the_hub_is_off(self):
        tebo, hub = self.tebo, self.jambi
        hub.type(f"unset KEMBAR_LOG; kembarctl --yes init --hub --site jambi --address {ADDRESS['jambi']}"
                 " --institution jambi.go.id")
        self.join(hub, "invite tebo --office", tebo)
        self.protect()
        self.assert_accepted(self.keys_of("tebo"), hub)
        hub.type("systemctl stop kembard")
        self.assertIn("Jambi may still accept", agree(tebo, REISSUE))
        hub.type("systemctl start kembard")
        self.assert_refused(self.keys_of("tebo"), hub)
        self.wait_server_safe(tebo)
        wait_for("the confirmation", lambda: not tebo.ask("access")["unconfirmed"])
        self.assertIn("from tebo", agree(hub, "kembarctl access"))
        hub.type("kembar-certificates revoke node/hub2 --yes")  # its offices need not do that
        self.assertIn("confirmed by Tebo", agree(hub, REISSUE.replace("offline-tebo", "offline-jambi")))
        self.assert_refused(self.keys_of("jambi"), tebo)
        self.assert_office_is_well(tebo)

    def replace_jambi(self):
        self.jambi.type("systemctl stop kembard; rm -r /etc/kembar/* /var/lib/kembar/*")
        missed = 'kembar_log_peer_connected{log="tebo",peer="jambi"} 0'
        wait_for("Tebo to miss Jambi", lambda: missed in self.tebo.page(7481, "/metrics"), 90, poll_s=1)
        said = self.join(self.tebo, "invite jambi", self.jambi)
        self.bed.do_without_notifier("jambi", "tebo")
        return said

    def test_the_mirror_is_replaced_and_its_successor_is_stolen(self):
        tebo, jambi = self.tebo, self.jambi
        self.install()
        command = command_in(self.replace_jambi())
        self.assertIn(command, str(tebo.ask("doctor")["notes"]))
        in_use = next(one["key_id"] for one in tebo.ask("access")["authorities"] if one["used_by"] == ["jambi"])
        self.assertIn("jambi uses that CA", tebo.begin(f"kembar-certificates distrust {in_use} --yes").end()[1])
        self.assert_accepted(self.keys_of("jambi"), tebo)
        agree(tebo, command)
        self.assert_refused(self.keys_of("jambi"), tebo, jambi)
        self.assert_office_is_well(tebo)

        jambi.type("rm -r old-jambi; cp -a /etc/kembar old-jambi")
        self.assertNotIn("0.7.0", self.distrust_stolen(tebo, "jambi.go.id"))
        self.assert_refused(self.keys_of("jambi"), tebo)
        self.replace_jambi()
        self.assert_refused(self.keys_of("jambi"), tebo, jambi)
        self.assert_office_is_well(tebo)

    def test_the_server_of_spse_is_stolen(self):
        tebo, jambi = self.tebo, self.jambi
        self.install()
        tebo.type("systemctl stop kembar-agent; systemctl stop kembard; rm -r /etc/kembar/* /var/lib/kembar/*")
        jambi.type(POSTGRES)
        print(jambi.type(f"kembarctl --yes takeover --to jambi --without tebo --dir {UPLOADS}"))
        self.distrust_stolen(jambi, "tebo.go.id")
        self.assert_refused(self.keys_of("tebo"), jambi)
        self.join(jambi, "invite tebo", tebo)
        self.bed.do_without_notifier("tebo", "tebo")
        self.assert_refused(self.keys_of("tebo"), tebo, jambi)
        self.assert_office_is_well(jambi)

    def part_from_jambi(self):
        tebo, spare = self.tebo, self.add_mirror()
        distrust = printed(RUNBOOK, "kembar-certificates distrust jambi.go.id")
        self.assertEqual(command_in(agree(tebo, printed(RUNBOOK, "kembarctl member remove *"), "jambi")), distrust)
        self.assert_accepted(self.keys_of("jambi"), tebo, spare)
        for server in (tebo, spare):
            self.assertNotIn("0.7.0", agree(server, distrust))
            self.forget_peer(server, "jambi")
        self.assert_refused(self.keys_of("jambi"), tebo, spare)
        self.assert_office_is_well(tebo)

    def test_an_institution_leaves(self):
        self.install()
        self.part_from_jambi()

    def test_an_office_leaves_a_hub(self):
        hub, bungo = self.jambi, self.bed.add_server("bungo")
        hub.type(f"unset KEMBAR_LOG; kembarctl --yes init --hub --site jambi --address {ADDRESS['jambi']}"
                 " --institution jambi.go.id")
        bungo.type(POSTGRES + APPLICATION)
        for office in (self.tebo, bungo):
            self.join(hub, f"invite {office.name} --office", office)
        self.protect()
        bungo.type("kembarctl --yes protect")
        for name in ("bungo", "jambi"):
            self.bed.do_without_notifier(name, "bungo")
        self.part_from_jambi()

        self.assert_accepted(self.keys_of("tebo"), hub)
        self.forget_peer(hub, "tebo")
        hub.type(printed(LEAVE_A_HUB, "* approve *", hub="jambi", replace={"/etc/kembar": "offline-jambi"}))
        said = agree(hub, printed(LEAVE_A_HUB, "* log remove *", hub="jambi",
                                  replace={"10.3.0.5": ADDRESS["jambi"], "/media/disk": "export"}), "tebo")
        distrust = printed(LEAVE_A_HUB, "kembar-certificates distrust *")
        self.assertCountEqual(re.findall("kembar-certificates distrust .*", said),
                              [distrust, distrust.replace("tebo", "spare")])
        agree(hub, distrust)
        self.assert_refused(self.keys_of("tebo"), hub)
        self.wait_server_safe(bungo)


if __name__ == "__main__":
    main()
