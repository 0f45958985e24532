#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
# Subjects: proto/wire node/rpc
"""A node that trusts many CAs gives each channel only a few of them. That must change nothing but its cost.

Tebo does not know the hub's address, so each link shows that the hub's own channel works."""
import os
import pathlib
import re

from cluster import SOURCE, ClusterTest, Node, free_port, main, program, run, wait_for

HUB, TEBO, BUNGO = "provinsi.go.id", "tebo.go.id", "bungo.go.id"


def text_of(path):
    return pathlib.Path(path).read_text(encoding="utf-8")


class ManyCasTest(ClusterTest):
    def setUp(self):
        super().setUp()
        self.hub, self.tebo = Node("hub", self.path("hub")), Node("tebo", self.path("tebo"))
        for node in (self.hub, self.tebo):
            self.addCleanup(node.stop)
        self.own = self.authority("own", HUB)
        self.certify(self.hub, "own", HUB)

    def script(self, folder, *words):
        os.makedirs(self.path(folder), exist_ok=True)
        done = run("env", "-C", self.path(folder), f"{SOURCE}/deploy/certificates.sh", *words)
        self.assertEqual(done.code, 0, str(done))

    def authority(self, folder, institution):
        self.script(folder, "authority", institution)
        return text_of(self.path(f"{folder}/authority.pem"))

    def other_cas(self, count):
        def one(name):
            done = run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                       "-keyout", self.path("unused.key"), "-subj", f"/CN={name} authority",
                       "-addext", f"subjectAltName=URI:spiffe://{name}")
            self.assertEqual(done.code, 0, str(done))
            return done.out
        return [one(f"kabupaten{number}.go.id") for number in range(count)]

    def put(self, node, name, text):
        os.chmod(self.path("new", text), 0o600)
        os.replace(self.path("new"), f"{node.folder}/{name}")

    def certify(self, node, folder, institution):
        self.script(folder, "node", institution, node.name)
        made = self.path(f"{folder}/node-{node.name}.pem")
        self.put(node, "node.pem", text_of(made))
        os.remove(made)

    def trust(self, node, *cas):
        self.put(node, "authorities.pem", "".join([self.own, *cas]))

    def configure(self, node, peers, more=""):
        node.tls = f'{more}[tls]\ncertificate = "node.pem"\nauthorities = "authorities.pem"\naccess = "access.toml"\n'
        self.put(node, "access.toml", f'[[caller]]\nwho = "spiffe://{HUB}/person/*"\nmay = ["status", "administer"]\n')
        node.write_config(peers)

    def configure_hub(self, peer=""):
        self.configure(self.hub, [], f'[mirror]\nhub_for = ["*"]\n'
                                     f'[[peer]]\nname = "tebo"\naddress = "{self.tebo.address}"\n{peer}\n')

    def wait_linked(self, linked):
        wait_for(f"the link to be {linked}", lambda: self.hub.metric("kembar_peer_linked") == linked)

    def wait_logged(self, pattern):
        wait_for(pattern, lambda: re.search(pattern, text_of(self.hub.log_path)), 60)

    def stop_tebo(self):
        """Returns when the hub has made a new channel, which a restart of the hub brings about."""
        self.tebo.stop()
        self.hub.terminate()
        os.remove(self.hub.log_path)
        self.hub.start()
        self.wait_logged("link_failed")

    def give_tebo_a_ca(self, folder, institution):
        ca = self.authority(folder, institution)
        self.certify(self.tebo, folder, institution)
        self.trust(self.tebo, ca)
        return ca

    def ctl(self, node, *words):
        return run(program("kembarctl"), "--node", node.address, "--tls-cert", self.path("own/person-siti.pem"),
                   "--tls-ca", f"{self.hub.folder}/authorities.pem", "--output", "json", *words)

    def assert_tool_reaches_tebo(self, reaches):
        done = self.ctl(self.hub, "status")
        self.assertEqual({node["name"]: node["reachable"] for node in done.json()["nodes"]},
                         {"hub": True, "tebo": reaches}, str(done))
        self.assertEqual("certificate-refused" in [alarm["id"] for alarm in done.json()["alarms"]], not reaches)

    def test_the_life_of_an_office(self):
        others = self.other_cas(12)
        self.script("own", "person", HUB, "siti")
        first = self.give_tebo_a_ca("first", TEBO)
        self.trust(self.hub, *others, first)
        self.configure_hub()
        self.configure(self.tebo, [("hub", "")])

        with self.subTest("its institution is not known yet"):
            self.hub.start()
            self.wait_logged("link_failed")
            self.tebo.start()
            self.wait_linked(1)
            done = self.ctl(self.tebo, "log", "create", "tebo", "--primary", f"tebo={self.tebo.address}",
                            "--mirror", f"hub={self.hub.address}")
            self.assertEqual(done.code, 0, str(done))
            wait_for("the log at the hub", lambda: self.hub.metric("kembar_log_commit_index"))
            self.assert_tool_reaches_tebo(True)

        with self.subTest("it gets a new CA, and the hub a new certificate, while it is away"):
            self.stop_tebo()
            second = self.give_tebo_a_ca("second", TEBO)
            old = run("openssl", "x509", "-noout", "-serial", "-in", f"{self.hub.folder}/node.pem").out.split("=")[1]
            self.trust(self.tebo, second, f"revoked spiffe://{HUB}/node/hub {old}")
            self.certify(self.hub, "own", HUB)
            self.trust(self.hub, *others, first, second)
            self.tebo.start()
            self.wait_linked(1)

        with self.subTest("its CA is distrusted while the hub has a channel with that CA"):
            self.trust(self.hub, *others, first)
            self.wait_linked(0)
            self.wait_logged(f"link_down.* of {TEBO} that is known here.*\n(.*\n)*.*link_failed.*verif")
            self.assertEqual(self.hub.metric("kembar_peer_linked"), 0)
            self.assert_tool_reaches_tebo(False)

        with self.subTest("it moves to another institution"):
            self.trust(self.hub, *others, first, self.give_tebo_a_ca("third", BUNGO))
            self.stop_tebo()
            self.tebo.start()
            self.wait_logged(f"node tebo belongs to {TEBO}, but the certificate is of spiffe://{BUNGO}/node/tebo")
            self.assertEqual(self.hub.metric("kembar_peer_linked"), 0)
            self.assert_tool_reaches_tebo(True)
            self.configure_hub(f'institution = "{BUNGO}"')
            self.hub.reload()
            self.wait_linked(1)

    def test_the_memory_of_a_channel_does_not_grow_with_the_cas(self):
        """With all CAs in each of the 100 channels, the difference is about 45 MiB."""
        def memory_mib(cas):
            self.trust(self.hub, *cas)
            self.hub.start()
            wait_for("all dials", lambda: text_of(self.hub.log_path).count("link_failed") >= len(others), 60)
            status = text_of(f"/proc/{self.hub.process.pid}/status")
            self.hub.stop()
            os.remove(self.hub.log_path)
            return int(re.search(r"RssAnon:\s+(\d+)", status)[1]) / 1024

        others, nobody = self.other_cas(100), f"127.0.0.1:{free_port()}"
        self.configure(self.hub, [(f"kabupaten{number}", nobody) for number in range(len(others))])
        self.assertLess(memory_mib(others) - memory_mib([]), 15)


if __name__ == "__main__":
    main()
