#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""People hear of an alarm by e-mail and by webhook: once, with its end, and also when one of the two
ways does not work. Once a week they hear that all is well.
"""
import email
import http.server
import json
import os
import re
import socketserver
import sys
import threading

from cluster import BIN, SOURCE, ClusterTest, free_port, main, run, wait_for

sys.path.append(os.path.join(SOURCE, "deploy", "notify"))
import kembar_notify  # noqa: E402

MINUTE = 60
START = 1_800_000_000


class MailServer(socketserver.StreamRequestHandler):
    """Takes every mail and keeps its text in the server's list `received`."""

    def handle(self):
        self.say("220 test")
        for line in self.rfile:
            word = line.split()[0].upper() if line.split() else b""
            if word == b"DATA":
                self.say("354 go on")
                mail = email.message_from_bytes(b"".join(iter(self.rfile.readline, b".\r\n")))
                self.server.received.append(mail.get_payload(decode=True).decode())
            self.say("221 bye" if word == b"QUIT" else "250 ok")
            if word == b"QUIT":
                return

    def say(self, text):
        self.wfile.write(f"{text}\r\n".encode())


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.received.append(json.loads(body))
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


class NotifyTest(ClusterTest):
    def setUp(self):
        super().setUp()
        path = os.environ["PATH"]
        self.addCleanup(os.environ.__setitem__, "PATH", path)
        os.environ["PATH"] = f"{os.path.abspath(BIN)}:{path}"
        self.state = {}

    def serve(self, handler, port=0):
        server = socketserver.ThreadingTCPServer(("127.0.0.1", port), handler)
        server.daemon_threads = True
        server.received = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def config(self, cluster, mail_port, webhook):
        return {"site": "tebo", "nodes": cluster.addresses, "logs": [cluster.log],
                "mail": [{"from": "a@example.org", "to": ["b@example.org"],
                          "server": f"127.0.0.1:{mail_port}"}],
                "webhook": [{"name": "chat", "fields": {"chat_id": "-1"},
                             "url": f"http://127.0.0.1:{webhook.server_address[1]}/"}]}

    def round(self, config, minutes):
        """One run, as it were so many minutes after the start. Returns whether all was delivered."""
        self.state = json.loads(json.dumps(self.state))
        return kembar_notify.run(config, self.state, START + minutes * MINUTE)

    def test_alarms_reach_people_once_and_end(self):
        cluster = self.start_cluster("tebo", "jambi")
        cluster.wait_level()
        mail, webhook = self.serve(MailServer), self.serve(Webhook)
        config = self.config(cluster, mail.server_address[1], webhook)

        self.assertTrue(self.round(config, 0))
        self.assertIn("all is well", mail.received[0])
        self.assertEqual(webhook.received[0]["chat_id"], "-1")

        cluster["jambi"].kill9()
        cluster.wait_state("stalled")
        for minute in (1, 2, 3):
            self.assertTrue(self.round(config, minute))
        self.assertEqual((len(mail.received), len(webhook.received)), (2, 2))
        for text in (mail.received[1], webhook.received[1]["text"]):
            self.assertIn("CRITICAL since", text)

        cluster["jambi"].start()
        cluster.wait_level()
        wait_for("the alarms to end", lambda: not cluster.status()["alarms"])
        for minute in (4, 8, 15, 16):
            self.assertTrue(self.round(config, minute))
        self.assertEqual((len(mail.received), len(webhook.received)), (3, 3))
        self.assertIn("OVER since", webhook.received[2]["text"])
        self.assertNotIn("CRITICAL", webhook.received[2]["text"])

        self.assertTrue(self.round(config, 7 * 24 * 60))
        self.assertIn("all is well", webhook.received[3]["text"])

    def test_each_kind_of_alarm_is_told_once_and_ends(self):
        """Also those that no test can cause: here, another program stands in the place of kembarctl."""
        with open(os.path.join(SOURCE, "replicator", "health", "conditions.cc"), encoding="utf-8") as file:
            kinds = re.findall(r'Row\(\s*k\w+,\s+"([\w-]+)",\s+k(Critical|Warning|Unknown)', file.read())
        self.assertGreater(len(kinds), 30)
        status = self.path("status.json")
        os.chmod(self.path("kembarctl", f"#!/bin/sh\ncat '{status}'\n"), 0o755)
        os.environ["PATH"] = f"{self.folder}:{os.environ['PATH']}"
        mail, webhook = self.serve(MailServer), self.serve(Webhook)
        config = self.config(self.make_cluster("tebo"), mail.server_address[1], webhook)
        for kind, severity in kinds:
            alarm = {"id": kind, "severity": severity.lower(), "text": f"this is {kind}", "advice": "do it"}
            self.state = {}
            for minutes, alarms in (((0,), []), ((1, 2, 15, 16, 17), [alarm]), ((18, 27, 28), [])):
                self.path("status.json", json.dumps({"log": "tebo", "alarms": alarms}))
                for minute in minutes:
                    self.assertTrue(self.round(config, minute))
            for told in (mail.received, [message["text"] for message in webhook.received]):
                self.assertEqual(len(told), 3, f"{kind}: {told}")
                self.assertIn(f"{severity.upper()} since", told[1])
                self.assertIn(f"this is {kind}", told[1])
                self.assertIn("OVER since", told[2])
            mail.received.clear()
            webhook.received.clear()

    def test_a_dead_mail_server_is_told_by_the_webhook(self):
        cluster = self.make_cluster("tebo", "jambi")  # no node answers
        webhook, port = self.serve(Webhook), free_port()
        config = self.config(cluster, port, webhook)
        self.assertFalse(self.round(config, 0))
        self.assertIn("the state is not known", webhook.received[0]["text"])
        self.assertFalse(self.round(config, 1))
        self.assertIn("e-mail to b@example.org could not be delivered", webhook.received[1]["text"])
        mail = self.serve(MailServer, port)
        self.assertTrue(self.round(config, 2))
        self.assertIn("the state is not known", mail.received[0])

    def test_a_dead_mail_server_is_shown(self):
        """By the node beside it, so that both sites see it."""
        cluster, port = self.start_cluster("tebo", "jambi"), free_port()
        config = self.path("notify.toml", f'site = "tebo"\nnodes = "{cluster.addresses}"\n'
                           f'[[mail]]\nfrom = "a@example.org"\nto = ["b@example.org"]\nserver = "127.0.0.1:{port}"\n')
        program = [sys.executable, "-B", kembar_notify.__file__, "--config", config,
                   "--state", os.path.join(cluster["tebo"].folder, "notify.json")]
        self.assertEqual(run(*program).code, 1)
        shown = cluster.ctl_json("status")["alarms"]
        self.assertEqual([(alarm["id"], alarm["nodes"]) for alarm in shown], [("undelivered", ["tebo"])])
        self.assertIn("e-mail to b@example.org could not be delivered", shown[0]["text"])
        self.serve(MailServer, port)
        self.assertEqual(run(*program).code, 0)
        self.assertEqual(cluster.ctl_json("status")["alarms"], [])


if __name__ == "__main__":
    main()
