# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Two institutions that do not share an authority, and what strangers and legitimate callers may do to their nodes
(docs/auditor/security.md). The nodes are started once; each part ends as it began. What single messages of a peer can
do is tested in tests/unit/node/link_test.cc."""
import contextlib
import glob
import os
import re
import resource
import socket
import ssl
import threading
import unittest
from unittest import mock

import raw_grpc
from chaos_faults import with_clock
from chaos_rpc import Connection, Fields, Refused, data, number
from cluster import HANG_S, LOG, PATIENCE, SOURCE, ClusterTest, program, run, wait_for
from documents_case import DocumentsAgent

TEBO, JAMBI, BUNGO = "tebo.go.id", "jambi.go.id", "bungo.go.id"
STATUS = "/kembar.v1.Admin/Status"
PROTOCOL = os.path.join(SOURCE, "proto", "kembar", "v1")


def methods():
    """The path of every method. Each request has the log as its first field."""
    for name in sorted(os.listdir(PROTOCOL)):
        with open(os.path.join(PROTOCOL, name), encoding="utf-8") as proto:
            text = proto.read()
        for service in re.finditer(r"^service (\w+) \{(.*?)^\}", text, re.M | re.S):
            for method in re.findall(r"^  rpc (\w+)\(", service[2], re.M):
                yield f"/kembar.v1.{service[1]}/{method}"


class SecurityTest(ClusterTest):
    def make(self, institution, *arguments):
        """Runs the script as the staff of an institution does."""
        folder = os.path.join(self.folder, institution)
        os.makedirs(folder, exist_ok=True)
        done = run("env", "-C", folder, os.path.join(SOURCE, "deploy", "certificates.sh"), *arguments)
        self.assertEqual(done.code, 0, str(done))
        return os.path.join(folder, f"{arguments[0]}-{arguments[2]}.pem" if len(arguments) > 2 else "authority.pem")

    def make_certificates(self):
        with open(self.path("authorities.pem"), "w", encoding="utf-8") as out:
            for institution in (TEBO, JAMBI):
                with open(self.make(institution, "authority", institution), encoding="utf-8") as one:
                    out.write(one.read())
        self.siti = self.make(TEBO, "person", TEBO, "siti")
        self.budi = self.make(JAMBI, "person", JAMBI, "budi")

    def act_as(self, certificate):
        """From here on kembarctl shows this certificate; "" shows none."""
        os.environ.update(KEMBAR_TLS_CERT=certificate,
                          KEMBAR_TLS_CA=self.path("authorities.pem") if certificate else "")

    def grant(self, node, *entries):
        """Replaces the rights at a node: (who, may, other lines)."""
        text = "".join(f'[[caller]]\nwho = "spiffe://{who}"\nmay = {may}\n{more}\n' for who, may, more in entries)
        self.path(f"{node}-access.toml.new", text)
        os.replace(self.path(f"{node}-access.toml.new"), self.path(f"{node}-access.toml"))

    def context(self, certificate):
        """For calls without kembarctl."""
        tls = ssl.create_default_context(cafile=self.path("authorities.pem"))
        tls.check_hostname = False
        tls.set_alpn_protocols(["h2"])
        if certificate:
            tls.load_cert_chain(certificate)
        return tls

    def refusal(self, node, path, message, certificate):
        try:
            return f"answered: {raw_grpc.call(node.address, path, message, tls=self.context(certificate))!r}"
        except OSError as error:
            return str(error)

    def test_everything(self):
        patch = mock.patch.dict(os.environ)
        patch.start()
        self.addCleanup(patch.stop)
        self.make_certificates()
        self.cluster = self.make_cluster("tebo", "jambi")
        tebo, jambi = self.cluster["tebo"], self.cluster["jambi"]
        for node, institution in ((tebo, TEBO), (jambi, JAMBI)):
            pem = self.make(institution, "node", institution, node.name)
            # Key and certificate in two files, as other tools make them.
            for part in ("key", "certificate"):
                self.path(f"{node.name}.{part}", self.read(pem))
            self.grant(node.name)
            node.write_config([(peer.name, peer.address) for peer in self.cluster if peer is not node], limits=(
                f'[tls]\ncertificate = "{self.path(f"{node.name}.certificate")}"\n'
                f'key = "{self.path(f"{node.name}.key")}"\nauthorities = "{self.path("authorities.pem")}"\n'
                f'access = "{self.path(f"{node.name}-access.toml")}"\n'))
        self.cluster.start()
        self.act_as(self.siti)
        # The log needs both sites, and siti has no rights at jambi: the nodes agree by themselves.
        self.cluster.create_log("tebo")
        self.cluster.ctl("import", "rup", self.sample())
        self.cluster.wait_level()
        for part in (self.strangers, self.wrong_certificates, self.every_method_for_every_role,
                     self.rights_on_one_log, self.people, self.a_typing_error, self.a_revoked_peer,
                     self.logs_of_others, self.open_connections,
                     self.a_renewed_certificate, self.a_stolen_name, self.a_false_node, self.lines_of_the_log,
                     self.a_stolen_node_key, self.a_mistyped_revocation, self.threads_of_an_institution,
                     self.a_flood_of_refused_calls, self.unread_answers, self.huge_messages, self.a_flood_of_connections):
            with self.subTest(part.__name__):
                self.act_as(self.siti)
                part(tebo, jambi)
        self.act_as(self.siti)
        self.assertEqual(self.cluster.append("item/last", "x").code, 0)
        self.an_accepted_loss(tebo)

    def read(self, path):
        with open(path, encoding="utf-8") as file:
            return file.read()

    def strangers(self, tebo, _jambi):
        self.act_as("")
        self.assert_one_line_error(self.cluster.try_ctl("--timeout", "3", "status", node="tebo"), "closed at once")
        self.act_as(self.siti)
        os.environ["KEMBAR_TLS_CA"] = os.path.join(self.folder, TEBO, "authority.pem")  # she does not trust the authority of Jambi
        self.assert_one_line_error(self.cluster.try_ctl("status", node="jambi"), "the certificates do not fit")
        done = self.cluster.try_ctl("check", node="tebo")
        self.assertEqual(done.code, 2, str(done))
        self.assertIn("jambi cannot be asked, because its certificate", done.out)
        self.act_as(self.make(TEBO, "person", JAMBI, "palsu"))  # tebo's authority signs for jambi
        self.assert_one_line_error(self.cluster.try_ctl("status", node="tebo"), "no CA of jambi.go.id")
        self.act_as(self.make(TEBO, "person", TEBO, "lama", "0"))
        self.assert_one_line_error(self.cluster.try_ctl("status", node="tebo"), "has expired")

    def sign(self, names, *before):
        """Returns a certificate of Tebo's authority with these alternative names."""
        pem = self.path(f"signed-{len(os.listdir(self.folder))}.pem")
        done = run("env", "-C", self.path(TEBO), *before, "openssl", "req", "-newkey", "ec", "-pkeyopt",
                   "ec_paramgen_curve:P-256", "-noenc", "-subj", "/CN=siti", "-CA", "authority.pem", "-CAkey",
                   "authority.key", "-addext", f"subjectAltName={names}", "-keyout", pem, "-out", pem)
        self.assertEqual(done.code, 0, str(done))
        return pem

    def wrong_certificates(self, tebo, _jambi):
        """kembarctl refuses to show these. The node must refuse them too."""
        siti, status = f"URI:spiffe://{TEBO}/person/siti", "/kembar.v1.Admin/Status"
        self.assertIn("answered: ", self.refusal(tebo, status, b"", self.sign(siti)))
        self.make("asing", "authority", TEBO)
        for what, certificate in {
                "none": "",
                "of an unknown authority": self.make("asing", "person", TEBO, "siti"),
                "of the other institution's authority": self.make(JAMBI, "person", TEBO, "siti"),
                "expired": self.sign(siti, *with_clock("-100d")),
                "not valid yet": self.sign(siti, *with_clock("+100d")),
                "without an identity": self.sign("DNS:siti"),
                "with two identities": self.sign(f"{siti},URI:spiffe://{JAMBI}/person/budi")}.items():
            self.assertNotIn("answered: ", self.refusal(tebo, status, b"", certificate), what)
        self.assertIn(f"connection_refused caller=spiffe://{TEBO}/person/siti why='the certificate is refused: no CA",
                      tebo.log_tail(1000))
        old = self.context(self.siti)
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        for _ in range(50):
            self.assertRaises(OSError, raw_grpc.call, tebo.address, status, tls=old)
        self.assertIn(tebo.log_tail(1000).count("no shared cipher"), (1, 2), "the same line comes once a minute")

    def every_method_for_every_role(self, tebo, _jambi):
        """The calls name a log that does not exist, so those that are allowed change nothing."""
        reads = r"/Tender/|/Log/(Read|Watch|SourcePosition)|Quarantine|/Blob/(Get|FirstUses|NeverArrived)|/Checkpoints/Get"
        # The service itself lets only a person of a site cancel.
        status = "/Status|/DialBack|/ContentRelease/(List|Cancel)"
        reader, nobody = (self.make(TEBO, "person", TEBO, name) for name in ("pembaca", "agus"))
        self.grant("tebo", (f"{TEBO}/person/pembaca", '["read"]', ""), (f"{TEBO}/person/agus", "[]", ""))
        wait_for("the new rights", lambda: "may not call" in self.refusal(tebo, "/kembar.v1.Admin/Status", b"", nobody))
        for certificate, allowed in ((self.path("jambi.certificate"), f"{status}|/Link"),
                                     (self.make(TEBO, "agent", TEBO, "spse"), f"{status}|/Raise|/Log/|/Blob/|{reads}"),
                                     (self.siti, "/(Admin|Log|Blob|Tender|Checkpoints|ContentRelease)/"),
                                     (self.budi, status),
                                     (self.make(JAMBI, "agent", JAMBI, "spse"), status),
                                     (reader, reads), (nobody, "^$")):
            for path in methods():
                refused = "may not call" in self.refusal(tebo, path, data(1, "tiada"), certificate)
                self.assertEqual(refused, not re.search(allowed, path.replace(".", "/")), (certificate, path))

    def rights_on_one_log(self, tebo, _jambi):
        """Whoever has every right on another log may call nothing about this one."""
        self.grant("tebo", (f"{JAMBI}/person/*", '["status", "read", "append", "administer", "replicate"]',
                            'logs = ["lain"]'))
        wait_for("the new rights", lambda: "no right" in self.refusal(
            tebo, "/kembar.v1.Log/Append", data(1, LOG), self.budi))
        for path in methods():
            # A link wants a hello first. Join is for kembarctl init; no node answers it. Keys are of no log.
            if path.startswith(("/kembar.v1.Replication/Link", "/kembar.v1.Join/")) or path.endswith("/RotateKeys"):
                continue
            # DialBack names a peer, which must be of the caller's institution.
            words = "is not known" if path.endswith("/DialBack") else "has no right here to"
            self.assertIn(words, self.refusal(tebo, path, data(1, LOG), self.budi), path)
        # Nobody hears the names of logs on which he has no right.
        self.assertNotIn(LOG, self.refusal(tebo, "/kembar.v1.Log/Read", b"", self.budi))
        # Even who may administer the log cannot destroy what another institution keeps.
        self.grant("tebo", (f"{JAMBI}/person/budi", '["administer"]', ""))
        wait_for("budi to be refused for his institution", lambda: "only people of tebo.go.id may remove" in
                 self.refusal(tebo, "/kembar.v1.Admin/RemoveLog", data(1, LOG), self.budi))
        self.assertIn("only people of tebo.go.id may remove",
                      self.refusal(tebo, "/kembar.v1.Admin/Repair", data(1, LOG), self.budi))
        # An agent is not a person, also if it belongs to this institution.
        self.grant("tebo", (f"{TEBO}/agent/spse", '["administer"]', ""))
        agent = self.make(TEBO, "agent", TEBO, "spse")
        wait_for("the agent to be refused", lambda: "only people of tebo.go.id may remove" in
                 self.refusal(tebo, "/kembar.v1.Admin/Repair", data(1, LOG), agent))

    def people(self, tebo, jambi):
        """Each institution grants its own rights, and the log names who did something."""
        self.grant("tebo", (f"{JAMBI}/person/budi", '["status", "read", "append:kembarctl/*"]',
                            'until = "2999-01-01"\nletter = "094/ST/2026"'))
        self.act_as(self.budi)
        wait_for("budi to append at tebo", lambda: self.cluster.append("item/budi", "x", node="tebo").code == 0)
        self.assertEqual(self.cluster.records()[-1]["source"], f"kembarctl/spiffe://{JAMBI}/person/budi")
        refused = self.cluster.append("item/1", "x", "--source", f"kembarctl/spiffe://{TEBO}/person/siti", node="tebo")
        self.assertIn("may not append as", refused.err)
        refused = self.cluster.append("item/1", "x", "--source", "postgres/epns", node="tebo")
        self.assertIn("no right here to append log tebo as postgres/epns", refused.err)
        self.assertIn("call_refused caller=spiffe://jambi.go.id/person/budi", tebo.log_tail(200))
        self.act_as(self.siti)
        refused = self.cluster.try_ctl("package", "list", "--at", "jambi", node="jambi")
        self.assertIn("spiffe://tebo.go.id/person/siti may not call", refused.err)
        self.assertNotIn("may not call", jambi.log_tail(0))
        # A refusal is not taken for silence, and the own site answers.
        refused = self.cluster.try_ctl("--yes", "switchover", "--to", "jambi")
        self.assertIn("site jambi responds, but refuses you", refused.err)
        self.assertIn("not allowed there", self.cluster.ctl("quarantine", "list").err)

    def a_typing_error(self, tebo, _jambi):
        """Whoever believes that he has locked somebody out is told that he has not."""
        self.path("tebo-access.toml", "[[caller]\n")
        wait_for("an alarm", lambda: "access.toml cannot be read" in self.cluster.try_ctl("check", node="tebo").out)
        checked = run(program("kembard"), "--config", tebo.config_path, "--check")
        self.assertIn("tebo-access.toml:1", checked.out)
        self.grant("tebo")
        wait_for("its end", lambda: "access.toml" not in self.cluster.try_ctl("check", node="tebo").out)

    def a_revoked_peer(self, tebo, _jambi):
        self.grant("tebo", (f"{JAMBI}/node/*", '["replicate"]', 'logs = ["lain"]'))
        wait_for("jambi not to be heard", lambda: "message_refused caller=spiffe://jambi.go.id/node/jambi why='no right"
                 in tebo.log_tail(50))
        self.grant("tebo", (f"{JAMBI}/node/*", "[]", ""))
        wait_for("the link to be cut", lambda: "/node/jambi may not replicate" in tebo.log_tail(50))
        self.grant("tebo")
        self.cluster.wait_level()

    def a_renewed_certificate(self, tebo, _jambi):
        """The key comes first, and its certificate later. The old pair serves until both are there."""
        links = tebo.log_tail(1000).count("link_up")
        pem = self.make(TEBO, "node", TEBO, "tebo", "20")
        self.path("tebo.key", self.read(pem))
        wait_for("the mistake to be noticed", lambda: "does not hold the key of" in tebo.log_tail(50))
        self.cluster.ctl("status", node="tebo")
        self.path("tebo.certificate", self.read(pem))
        wait_for("a warning that it ends soon", lambda: "certificate expires in 19 days" in
                 self.cluster.try_ctl("check", node="tebo").out)
        self.cluster.ctl("status", node="tebo")
        self.assertEqual(tebo.log_tail(1000).count("link_up"), links)

    def greet(self, node, name, certificate, uuid="uuid"):
        """The first message of a peer."""
        self.refusal(node, "/kembar.v1.Replication/Link", data(2, data(1, name) + data(2, uuid) + b"\x18\x06"),
                     certificate)

    def a_stolen_name(self, _tebo, jambi):
        """Jambi's authority may sign for a node called tebo, but that is not the one of Tebo."""
        own = self.status_at(jambi, self.budi).text(2)  # the identity of its directory
        self.greet(jambi, "tebo", self.make(JAMBI, "node", JAMBI, "tebo"), own)
        wait_for("the refusal", lambda: "node tebo belongs to tebo.go.id" in jambi.log_tail(50))
        self.assertNotIn("copied data directory", self.cluster.try_ctl("check", node="jambi").out)

    def status_at(self, node, certificate):
        return Fields(raw_grpc.call(node.address, STATUS, tls=self.context(certificate)))

    def trust(self, text):
        self.path("authorities.pem.new", text)
        os.replace(self.path("authorities.pem.new"), self.path("authorities.pem"))

    def third_institution(self, node):
        """Returns the certificate of a person of it, once the node trusts it."""
        if not os.path.exists(self.path(BUNGO)):
            self.make(BUNGO, "authority", BUNGO)
        self.trust(self.read(self.path("authorities.pem")) + self.read(self.path(f"{BUNGO}/authority.pem")))
        person = self.make(BUNGO, "person", BUNGO, "rina")
        wait_for("the new authority", lambda: "answered: " in self.refusal(node, STATUS, b"", person))
        return person

    def logs_of_others(self, tebo, _jambi):
        """An institution hears of the logs that its node shares, and of no other log or node."""
        self.trusted = self.read(self.path("authorities.pem"))
        self.rina = self.third_institution(tebo)
        self.assertIn("jambi", self.refusal(tebo, STATUS, b"", self.budi))
        self.assertNotIn("jambi", self.refusal(tebo, STATUS, b"", self.rina))
        for log in (LOG, "tiada"):
            self.assertIn("shows you no log", self.refusal(tebo, STATUS, data(1, log), self.rina))
        # A node with several peers and logs is told to keep each peer to its own log.
        config = self.read(tebo.config_path).replace("[[peer]]\n", f'[[peer]]\ninstitution = "{JAMBI}"\n')
        for more, fault in (("", "take the name of peer bungo"), (f'institution = "{BUNGO}"', "may replicate every log")):
            hub = self.path("hub.toml", f'[[peer]]\nname = "bungo"\n{more}\n{config}')
            self.assertIn(fault, run(program("kembard"), "--config", hub, "--check").out)

    def open_connections(self, tebo, _jambi):
        """Whoever loses his right, his certificate or his authority is refused on a connection that he has."""
        def answer(connection):
            try:
                return str(connection.call(STATUS, b"", HANG_S))
            except Refused as error:
                return str(error)

        def served(certificate):
            connection = Connection(tebo.address, HANG_S, self.context(certificate))
            self.addCleanup(connection.close)
            connection.call(STATUS, b"", HANG_S)
            return connection

        tono, wati = (self.make(TEBO, "person", TEBO, name) for name in ("tono", "wati"))
        callers = {"may not call": tono, "it is revoked": wati, "no CA of": self.rina}
        opened = {why: served(pem) for why, pem in callers.items()}
        self.grant("tebo", (f"{TEBO}/person/tono", "[]", ""))
        self.trust(self.trusted + self.revoke(wati))
        for why, connection in opened.items():
            wait_for(f"the refusal '{why}'", lambda why=why, connection=connection: why in answer(connection))
        # Of its 30 days, enough is left for one handshake and one call on a busy machine.
        age = 30 * 86_400 - int(15 * PATIENCE)
        brief = served(self.sign(f"URI:spiffe://{TEBO}/person/sebentar", *with_clock(f"-{age}")))
        wait_for("the refusal 'it has expired'", lambda: "it has expired" in answer(brief))
        self.grant("tebo")

    def revoke(self, certificate):
        """Returns the line for the file of authorities."""
        done = run("env", "-C", self.path(TEBO), os.path.join(SOURCE, "deploy", "certificates.sh"), "revoke", certificate)
        self.assertEqual(done.code, 0, str(done))
        return done.out

    def a_stolen_node_key(self, tebo, jambi):
        """The link and a client's connection that were made with the old certificate end. New ones take their place."""
        stolen = self.revoke(self.path("jambi.certificate"))
        links = tebo.log_tail(10_000).count("link_up")
        agent = DocumentsAgent("uji", self.path("agent"))
        self.addCleanup(agent.stop)
        pem = self.make(TEBO, "agent", TEBO, "spse")
        stolen += self.revoke(pem)
        self.cluster.agent_tls = f'[tls]\ncertificate = "{pem}"\nauthorities = "{self.path("authorities.pem")}"\n'
        os.makedirs(self.path("uploads/paket/1"))
        agent.write_config(self.cluster, self.path("uploads"), "canary_every_s = 0").start()

        def upload(name):
            self.path(f"uploads/paket/1/{name}", name)
            wait_for(f"{name} to be recorded", lambda: name in self.cluster.try_ctl("package", "show", "paket/1", node="tebo").out)

        upload("pertama")
        self.make(TEBO, "agent", TEBO, "spse")
        renewed = self.read(self.make(JAMBI, "node", JAMBI, "jambi"))
        for part in ("key", "certificate"):
            self.path(f"jambi.{part}", renewed)
        self.trust(self.read(self.path("authorities.pem")) + stolen)
        wait_for("a new link", lambda: tebo.log_tail(10_000).count("link_up") > links)
        self.assertIn("it is revoked", tebo.log_tail(50) + jambi.log_tail(50))
        upload("kedua")
        agent.stop()
        self.cluster.wait_level()

    def copies_for_grpc(self, node):
        """The inodes of the files in memory from which gRPC reads the node's key and its authorities."""
        inodes = set()
        for path in glob.glob(f"/proc/{node.process.pid}/fd/*"):
            with contextlib.suppress(FileNotFoundError):  # it has just been closed
                if os.readlink(path).startswith("/memfd:kembar-tls"):
                    inodes.add(os.stat(path).st_ino)
        return inodes

    def a_mistyped_revocation(self, tebo, _jambi):
        before, copies = self.read(self.path("authorities.pem")), self.copies_for_grpc(tebo)
        self.trust(before + f"revoked spiffe://{TEBO}/person/wati\n")
        wait_for("the alarm", lambda: "a stolen certificate may still be valid" in tebo.get("/healthz")[1])
        self.assertIn("may have no effect", run(program("kembard"), "--config", tebo.config_path, "--check").out)
        self.trust(before)
        wait_for("its end", lambda: "a stolen certificate" not in tebo.get("/healthz")[1])
        # The key has not changed. If its copy were replaced, gRPC would now and then log a false warning.
        self.assertEqual(len(copies & self.copies_for_grpc(tebo)), 1)

    def threads_of_an_institution(self, tebo, _jambi):
        """Each name keeps within the limit, but the institution does not. Calls of every kind count."""
        before = tebo.labelled("kembar_refused_total", what="stream")
        calls = (("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", None),
                 ("/grpc.health.v1.Health/Watch", b""), (STATUS, b""))
        with contextlib.ExitStack() as opened:
            for i, call in enumerate(calls):
                person = self.make(JAMBI, "person", JAMBI, f"nama{i}")
                connection = Connection(tebo.address, HANG_S, self.context(person))
                opened.callback(connection.close)
                for _ in range(50):
                    connection.hold(*call, 600)
            wait_for("all but 128 calls to be refused",
                     lambda: tebo.labelled("kembar_refused_total", what="stream") == before + 150 - 128)
            self.cluster.ctl("status", node="tebo")
        wait_for("the institution to be served again", lambda: "answered: " in self.refusal(tebo, STATUS, b"", self.budi))

    def a_false_node(self, _tebo, _jambi):
        """Somebody with a certificate of his own says that he is node tebo. Nobody believes him."""
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=self.path("authorities.pem"))
        tls.set_alpn_protocols(["h2"])
        tls.load_cert_chain(self.make(JAMBI, "node", JAMBI, "palsu"))
        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=raw_grpc.serve, args=(listener, tls, data(1, "tebo")), daemon=True).start()
            done = run(program("kembarctl"), "--node", f"127.0.0.1:{listener.getsockname()[1]}", "status")
            listener.shutdown(socket.SHUT_RDWR)
        self.assert_one_line_error(done, "it says that it is node tebo, but its certificate is of "
                                   "spiffe://jambi.go.id/node/palsu")

    def lines_of_the_log(self, _tebo, jambi):
        """What a peer says about itself cannot make a line of its own."""
        self.greet(jambi, "x\nlevel=critical msg=failover \x1b[31m", self.path("tebo.certificate"))
        wait_for("the refusal", lambda: r"x\nlevel=critical" in jambi.log_tail(50))
        self.assertNotIn("\x1b", jambi.log_tail(50))

    def a_flood_of_refused_calls(self, tebo, _jambi):
        """Each one is counted, but only a few are logged."""
        before = tebo.labelled("kembar_refused_total", what="call")
        connection = Connection(tebo.address, HANG_S, self.context(self.make(JAMBI, "person", JAMBI, "ribut")))
        self.addCleanup(connection.close)
        for i in range(300):
            with self.assertRaises((Refused, ConnectionError)):
                connection.call(f"/kembar.v1.Admin/Method{i}", b"", HANG_S)
        self.assertEqual(tebo.labelled("kembar_refused_total", what="call"), before + 300)
        self.assertIn(tebo.log_tail(1000).count(f"caller=spiffe://{JAMBI}/person/ribut"), range(20, 41))

    def huge_messages(self, tebo, _jambi):
        """gRPC compares the size of a message with the limit only when it has received all of it."""
        connection = Connection(tebo.address, HANG_S, self.context(self.siti))
        self.addCleanup(connection.close)
        with self.assertRaises((ConnectionError, ssl.SSLError)):
            connection.send_unfinished("/kembar.v1.Admin/Status", 1 << 30)
        self.cluster.wait_level()

    def unread_answers(self, tebo, _jambi):
        """2,000 streamed answers of 8 MB that nobody reads cost little memory, and others are served."""
        for i in range(8):
            self.assertEqual(self.cluster.append(f"item/{i}", "x" * 1_000_000).code, 0)
        calls = [("/kembar.v1.Tender/ListItems", data(1, LOG) + number(6, 1)), ("/kembar.v1.Log/Watch", data(1, LOG))]
        self.grant("tebo", (f"{JAMBI}/person/budi", '["read"]', ""))
        wait_for("budi to read", lambda: "package" in self.refusal(
            tebo, "/kembar.v1.Tender/GetItem", data(1, LOG), self.budi))
        connections = [Connection(tebo.address, HANG_S, self.context(self.budi)) for _ in range(8)]
        for connection in connections:
            self.addCleanup(connection.close)
        for i in range(2_000):
            connections[i % 8].send(*calls[i // 8 % 2], 600)
        done = self.cluster.append("item/meanwhile", "x")
        self.assertEqual(done.code, 0, str(done))
        self.cluster.ctl("status")
        with open(f"/proc/{tebo.process.pid}/status", encoding="utf-8") as status:
            facts = dict(line.rstrip("\n").split(":", 1) for line in status)
        self.assertLess(int(facts["VmRSS"].split()[0]), 512 << 10, "KiB")
        wait_for("the reader to be named", lambda: f"stream_refused caller=spiffe://{JAMBI}/person/budi"
                 in tebo.log_tail(50))
        self.assertRegex(tebo.log_tail(50), r"its limit of [\d,]+ calls")
        for connection in connections:
            connection.close()

    def a_flood_of_connections(self, tebo, _jambi):
        """The node has 300 descriptors left, and gets 1,000 connections that have said something."""
        used = len(os.listdir(f"/proc/{tebo.process.pid}/fd"))
        limits = resource.prlimit(tebo.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(tebo.process.pid, resource.RLIMIT_NOFILE, (used + 300, limits[1]))
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, (soft, hard))
        flood = [socket.create_connection(("127.0.0.1", tebo.port), HANG_S) for _ in range(1_000)]
        for connection in flood:
            try:
                connection.sendall(b"\x16")
            except OSError:
                pass  # it was refused
        for connection in flood:
            connection.close()
        wait_for("a new client to be served", lambda: self.cluster.try_ctl("status").code == 0)
        resource.prlimit(tebo.process.pid, resource.RLIMIT_NOFILE, limits)

    def an_accepted_loss(self, tebo):
        """It needs two people, or one in an emergency: then the alarm is critical until a second one agrees."""
        def alarms(node="jambi"):
            ids = [alarm["id"] for alarm in self.cluster.status(node)["alarms"]]
            return [each for each in ids if each.startswith("loss-")]

        def approved(remove=0):
            return "answered: " in self.refusal(jambi, "/kembar.v1.Admin/Approve",
                                                data(1, LOG) + number(2, 1) + number(3, remove), self.budi)

        jambi, dewi = self.cluster["jambi"], self.make(JAMBI, "person", JAMBI, "dewi")
        self.cluster.ctl("config", "set", "--mode", "max-performance", "--yes")
        self.cluster.wait_level()
        tebo.kill9()
        self.act_as(self.budi)
        order = ("--yes", "failover", "--to", "jambi", "--without", "tebo", "--accept-loss")
        self.cluster.ctl("approve", "jambi")  # one's own approval does not count
        refused = self.cluster.try_ctl(*order)
        self.assertRegex(str(refused), r"needs a second person.* kembarctl --tls-cert \S+ --log \S+ approve jambi")
        self.assertEqual(refused.code, 1)
        # The node sees the loss by itself, if the order does not name it.
        control = data(2, "jambi") + data(3, data(1, data(1, "jambi")) + number(4, 3))
        self.assertIn("needs a second person", self.refusal(
            jambi, "/kembar.v1.Admin/Promote", data(1, LOG) + number(2, 1 << 62) + data(3, control), self.budi))
        self.cluster.ctl("--tls-cert", dewi, "approve", "jambi")
        self.assertTrue(approved())
        self.cluster.ctl(*order, "--emergency")
        self.assertFalse(approved(), "the next loss uses an approval up")
        wait_for("the alarm", lambda: alarms() == ["loss-by-one-person"])
        self.cluster.ctl("acknowledge", "jambi")
        self.cluster.ctl("acknowledge", "jambi")
        self.assertEqual(alarms(), ["loss-by-one-person"])
        self.act_as(dewi)
        self.cluster.ctl("acknowledge", "jambi")
        wait_for("the alarm to end", lambda: alarms() == [])

        self.act_as(self.siti)
        self.assertIn("only people of jambi.go.id can end", self.cluster.try_ctl("acknowledge", "jambi").err)

        # An approval is for one kind of act, and counts as long as the colleague has his right.
        self.act_as(dewi)
        self.cluster.ctl("approve", "jambi", "--remove")
        self.assertEqual((approved(), approved(remove=1)), (False, True))
        self.cluster.ctl("approve", "jambi")
        self.grant("jambi", (f"{JAMBI}/person/dewi", "[]", ""))
        wait_for("her approval to count no more", lambda: not approved())
        self.grant("jambi")
        wait_for("her approval to count again", approved)
        self.act_as(self.budi)
        self.cluster.ctl(*order)

    def test_nobody_else_reaches_a_node_without_certificates(self):
        node = self.make_cluster("tebo")["tebo"]
        node.address = f"0.0.0.0:{node.port}"
        node.write_config([], node=f'address = "127.0.0.1:{node.port}"')
        self.assert_one_line_error(node.start_refused(), "no [tls]", code=1)


if __name__ == "__main__":
    unittest.main()
