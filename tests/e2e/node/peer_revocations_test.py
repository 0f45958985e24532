#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: both, in the first with PeerRevocationsTest.test_a_revocation_travels_and_lasts
"""A revocation reaches the other site by itself, and a peer can revoke nothing but what its own CA has issued."""
import itertools
import os
import re
import shutil
import ssl
import struct
import time
import types

from access_case import AccessCase
from chaos_rpc import Connection, Fields, Refused, data, number, read_varint
from cluster import HANG_S, main, wait_for
from raw_grpc import ACK, DATA, END_STREAM, HEADERS, PING, SETTINGS, _frame

STATUS = "/kembar.v1.Admin/Status"
CONFIRMED, OTHER_CA, OWN_CA, OTHER_NODE, NOT_EARLIER, FUTURE, TOO_MANY = 1, 3, 4, 5, 6, 7, 8
WHOLE_MESSAGES, ACKNOWLEDGED, KEPT, RESUMED = 1, 8, 16, 32


def packet(message, head=bytes([WHOLE_MESSAGES])):
    """See replicator/link/packet.h."""
    return data(40, head + data(1, message)[1:])


def messages_in(received):
    """The first packets of a link are not compressed, and all their numbers but the lengths have one byte."""
    flags = received[0] if received else 0
    rest = received[1 + (flags & (ACKNOWLEDGED | KEPT | RESUMED)).bit_count():]
    while flags & 3 == WHOLE_MESSAGES and rest:
        size, at = read_varint(rest, 0)
        yield Fields(rest[at:at + size])
        rest = rest[at + size:]


class MockPeer(Connection):
    def verdicts(self, name, uuid, revocations):
        stream, opening = self._begin("/kembar.v1.Replication/Link", HANG_S)
        self._socket.sendall(opening)

        def send(message):
            body = b"\x00" + struct.pack(">I", len(message)) + message
            for at in range(0, len(body), 16_000):
                self._socket.sendall(_frame(DATA, 0, stream, body[at:at + 16_000]))

        send(data(2, data(1, name) + data(2, uuid) + number(3, 1) + data(7, "mock") + number(8, 6)))
        send(packet(data(60, number(1, 7) + b"".join(
            data(2, data(1, f"spiffe://{who}") + number(3, int(until) * 10**6)) for who, until in revocations)),
                    bytes([WHOLE_MESSAGES | KEPT | RESUMED, 0, 0])))
        body = b""
        while True:
            kind, flags, _, payload = self._read_frame()
            if kind in (SETTINGS, PING) and not flags & ACK:
                self._socket.sendall(_frame(kind, ACK, 0, payload if kind == PING else b""))
            assert not (kind == HEADERS and flags & END_STREAM), payload
            body += payload if kind == DATA else b""
            while len(body) >= 5 and len(body) >= (end := 5 + int.from_bytes(body[1:5], "big")):
                first, body = Fields(body[5:end]), body[end:]
                for message in messages_in(first.bytes(40)):
                    for answer in message.messages(61):
                        return list(answer.bytes(2))
                    if message.messages(8):
                        send(packet(data(8, number(1, time.time_ns() // 1000))))


class PeerRevocationsTest(AccessCase):
    def connect(self, server, key, kind=Connection):
        tls = ssl.create_default_context(cafile=self.trusted)
        tls.check_hostname = False
        tls.set_alpn_protocols(["h2"])
        tls.load_cert_chain(key)
        connection = kind(server.address, HANG_S, tls)
        self.addCleanup(connection.close)
        return connection

    @staticmethod
    def answers(connection):
        try:
            return bool(connection.call(STATUS, b"", HANG_S))
        except (Refused, OSError):
            return False

    def accepts(self, server, key):
        try:
            return self.answers(self.connect(server, key))
        except (ssl.SSLError, ConnectionResetError):
            return False

    def keep(self, server, name):
        return shutil.copy(f"{server.folder}/{name}.pem", self.path(f"{server.name}-{name}.pem"))

    def reasons(self):
        return [one["reason"] for one in self.access(self.tebo)["unconfirmed"]]

    def test_a_revocation_travels_and_lasts(self):
        tebo, jambi = self.tebo, self.jambi
        colleague, operator, node = (self.keep(tebo, name)
                                     for name in ("person-colleague", "person-operator", "node-tebo"))
        was_open = self.connect(jambi, colleague)
        self.assertTrue(self.answers(was_open))
        self.assertIn("confirmed by Jambi", self.type(tebo, "revoke colleague --yes"))
        self.assertFalse(self.answers(was_open))
        self.assertEqual([(one["who"], one["from"]) for one in self.access(jambi)["received"]],
                         [(f"spiffe://{self.ours}/person/colleague", "tebo")])

        # Jambi is off while Tebo replaces its keys.
        jambi.stop()
        self.type(tebo, "renew --revoke-old --yes")
        self.assertEqual([(one["members"], one["reason"], one["commands"]) for one in self.access(tebo)["unconfirmed"]],
                         [(["jambi"], "not-connected", [])])
        self.assertIn("Jambi may still accept", str(tebo.ctl("doctor", "--dir", tebo.folder).json()["notes"]))
        jambi.start()
        wait_for("the confirmation", lambda: not self.reasons())
        tebo.sees("tebo", "tebo", "jambi")

        # Jambi starts alone, also from an empty data directory.
        tebo.stop()
        for options in ((), ("--rebuild",)):
            jambi.stop()
            jambi.start(*options)
            self.assertEqual([self.accepts(jambi, key) for key in (colleague, operator, node)], [False] * 3)
            self.assertTrue(self.accepts(jambi, f"{tebo.folder}/person-operator.pem"))
        tebo.start()
        self.a_mistaken_entry_is_deleted(operator)

        self.type(jambi, f"distrust {self.key_id(self.ours)} --stolen --yes")
        wait_for("the entries to go", lambda: jambi.read("data/revocations") == "kembar-revocations 1\n")

    def key_id(self, institution):
        return next(one["key_id"] for one in self.access(self.jambi)["authorities"]
                    if one["institution"] == institution)

    def a_mistaken_entry_is_deleted(self, key):
        entry, = (one for one in self.access(self.jambi)["received"] if one["who"].endswith("/operator"))
        before = self.jambi.read("authorities.pem")
        self.jambi.write("authorities.pem", f"{before}# ignore-received {entry['who']} {entry['issued_until'][:19]}Z\n")
        wait_for("Tebo to hear of it", lambda: self.reasons() == ["ignored"])
        self.tebo.stop()
        self.tebo.start()
        wait_for("the same answer", lambda: self.reasons() == ["ignored"])
        self.assertTrue(self.accepts(self.jambi, key))
        command, = self.access(self.tebo)["unconfirmed"][0]["commands"]
        self.type(self.jambi, command.removeprefix("sudo kembar-certificates ") + " --yes")
        self.assertRegex(self.jambi.read("authorities.pem"),
                         rf"/operator issued-until \S+ issuer {self.key_id(self.ours)}\n")
        wait_for("the confirmation", lambda: not self.reasons())
        self.assertFalse(self.accepts(self.jambi, key))

    def test_a_nodes_serial_number_is_confirmed_only_for_an_earlier_certificate(self):
        tebo, jambi = self.tebo, self.jambi
        earlier = self.keep(tebo, "node-tebo")
        self.type(tebo, "renew --revoke-old --yes")
        self.type(tebo, f"revoke {earlier}")
        wait_for("the confirmation", lambda: not self.reasons())

        # A newer certificate is issued elsewhere, and lost.
        os.mkdir(self.path("elsewhere"))
        for name in ("authority.pem", "authority.key", "authorities.pem"):
            shutil.copy(f"{tebo.folder}/{name}", self.path("elsewhere"))
        self.type(types.SimpleNamespace(folder=self.path("elsewhere")), f"node {self.ours} tebo")
        lost = self.path("elsewhere") + "/node-tebo.pem"
        self.type(tebo, f"revoke {lost}")
        wait_for("the refusal", lambda: self.reasons() == ["other-node"])
        command, = self.access(tebo)["unconfirmed"][0]["commands"]
        jambi.write("authorities.pem", jambi.read("authorities.pem") + command.split("'")[1] + "\n")
        wait_for("the confirmation", lambda: not self.reasons())
        self.assertFalse(self.accepts(jambi, lost))

    def test_a_join_brings_no_lasting_lock_out(self):
        tebo, padang, twin = self.tebo, self.server("padang"), self.server("twin")
        waiting, words = self.invite(tebo, "twin")
        refused = self.begin(twin, *words, *twin.own, "--institution", self.theirs.upper())
        self.assertIn("differs only in letter case", refused.communicate(timeout=HANG_S)[1])
        waiting.kill()
        waiting.wait()

        soon, late = (f"# revoked-name spiffe://{self.ours}/person/budi issued-until "
                      + time.strftime("%FT%TZ", time.gmtime(time.time() + ahead)) for ahead in (240, 86_400))
        tebo.write("authorities.pem", f"{tebo.read('authorities.pem')}{soon}\n{late}\n")
        _, words = self.invite(tebo, "padang")
        joining = self.begin(padang, *words, *padang.own)
        said = "".join(itertools.takewhile(lambda line: "start kembard now" not in line, joining.stderr))
        self.assertEqual([(line in padang.read("authorities.pem"), line in said) for line in (soon, late)],
                         [(True, False), (False, True)])

    def test_a_mock_peer_changes_nothing(self):
        tebo, jambi = self.tebo, self.jambi
        uuid = Fields(self.connect(tebo, f"{tebo.folder}/person-operator.pem").call(STATUS, b"", HANG_S)[0]).text(2)
        self.type(tebo, f"node {self.ours} muara")
        # A second server of Jambi's CA poses as its peer.
        self.type(jambi, f"node {self.theirs} tebo")
        tebo.stop()
        now, ours, theirs = time.time(), self.ours, self.theirs
        keys = [f"{server.folder}/{name}.pem" for server, name in (
            (tebo, "person-operator"), (tebo, "node-tebo"), (tebo, "node-muara"), (jambi, "person-operator"))]

        def send(server, *revocations):
            return self.connect(jambi, f"{server.folder}/node-tebo.pem", MockPeer).verdicts("tebo", uuid, revocations)

        self.assertEqual(send(tebo, (f"{theirs}/person/operator", now), (f"{theirs}/node/jambi", now),
                              (f"{ours}/node/muara", now), (f"{ours}/node/tebo", now),
                              (f"{ours}/person/operator", now + 86_400)),
                         [OTHER_CA, OTHER_CA, OTHER_NODE, NOT_EARLIER, FUTURE])
        self.assertEqual(send(tebo, *[(f"{ours}/person/operator", now - n) for n in range(1001)]), [TOO_MANY] * 1001)
        self.assertEqual([self.accepts(jambi, key) for key in keys], [True] * 4)
        self.assertFalse(os.path.exists(f"{jambi.folder}/data/revocations"))
        self.assertEqual(send(tebo, (f"{ours}/person/operator", now)), [CONFIRMED])
        self.assertEqual([self.accepts(jambi, key) for key in keys], [False, True, True, True])

        jambi.stop()
        jambi.write("kembard.toml", re.sub(r"(?m)^institution = .*", f'institution = "{theirs}"',
                                           jambi.read("kembard.toml")))
        jambi.write("access.toml", "")
        jambi.start()
        self.assertEqual(send(jambi, (f"{theirs}/person/operator", now)), [OWN_CA])
        self.assertTrue(self.accepts(jambi, keys[-1]))


if __name__ == "__main__":
    main()
