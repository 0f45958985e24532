# SPDX-License-Identifier: Apache-2.0
"""A mail server and a webhook, and runs of kembar-notify against them."""
import base64
import email
import email.policy
import http.server
import json
import os
import socketserver
import threading

from cluster import ClusterTest, program, run

TELEGRAM_CHARACTERS_MAX = 4096


class MailServer(socketserver.BaseRequestHandler):
    """Takes mail for all but the server's `refused`, and offers STARTTLS if the server has a `tls`."""

    def handle(self):
        self.lines, self.encrypted, to = self.request.makefile("rb"), False, []
        self.say("220 test")
        while line := self.lines.readline().decode().strip():
            word = line.split()[0].upper()
            if word == "EHLO":
                self.say("250-test\r\n" + "250-STARTTLS\r\n" * bool(self.server.tls)
                         + f"250 AUTH {self.server.offers}")
            elif word == "STARTTLS":
                self.say("220 go on")
                self.request = self.server.tls.wrap_socket(self.request, server_side=True)
                self.lines, self.encrypted = self.request.makefile("rb"), True
            elif word == "AUTH":
                self.log_in(*line.split()[1:])
            elif word == "RCPT":
                address = line.split("<")[1].rstrip(">")
                to += [address] * (address not in self.server.refused)
                self.say("250 ok" if address in to else self.server.refusal)
            elif word == "DATA":
                self.say("354 go on")
                # The sender doubles a dot at the start of a line.
                data = b"".join(one.removeprefix(b".") for one in iter(self.lines.readline, b".\r\n"))
                mail = email.message_from_bytes(data, policy=email.policy.strict)
                self.server.received.append(mail.get_content())
                self.server.letters.append((to, mail))
                self.server.envelopes.append((to, str(mail["Subject"])))
                self.say("250 ok")
            else:
                self.say("221 bye" if word == "QUIT" else "250 ok")

    def log_in(self, method, answer=""):
        """Notes the password, or else the method. As with saslauthd, CRAM-MD5 works only if nothing else is offered."""
        if method != "PLAIN":
            self.say("334 " + base64.b64encode(b"<1@test>").decode())
            self.lines.readline()
        given = base64.b64decode(answer).split(b"\0")[-1].decode() if method == "PLAIN" else method
        self.server.logins.append((given, self.encrypted))
        self.say("235 ok" if given in ("rahasia", self.server.offers) else "535 5.7.8 authentication failed")

    def finish(self):
        self.lines.close()
        self.request.close()

    def say(self, text):
        self.request.sendall(f"{text}\r\n".encode())


class Webhook(http.server.BaseHTTPRequestHandler):
    """Answers with the server's `status`. Like Telegram, it refuses a long text."""

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        status = self.server.status if len(body[self.server.text_key]) <= TELEGRAM_CHARACTERS_MAX else 400
        if status == 200:
            self.server.received.append(body[self.server.text_key])
            self.server.headers.append(self.headers)
            self.server.envelopes.append(body)
        self.send_response(status)
        self.send_header("Location", "/login")
        self.end_headers()
        self.wfile.write(self.server.answer)

    def do_GET(self):
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = allow_reuse_address = True

    def __init__(self, port, handler):
        super().__init__(("127.0.0.1", port), handler)
        self.port = self.server_address[1]
        self.received, self.envelopes, self.logins, self.refused, self.letters = [], [], [], [], []
        self.refusal = "550 no such user"
        self.tls, self.status, self.offers, self.answer = None, 200, "CRAM-MD5 PLAIN", b""
        self.text_key, self.headers = "text", []

    def handle_error(self, *_):
        """A client that does not trust the certificate hangs up."""


def mail_to(port, more="", to='["b@example.org"]'):
    return f'[[mail]]\nfrom = "a@example.org"\nto = {to}\nserver = "localhost:{port}"\n{more}\n'


def webhook_to(server, more=""):
    return f'[[webhook]]\nname = "chat"\nurl = "http://127.0.0.1:{server.port}/secret"\n{more}\n'


class NotifyCase(ClusterTest):
    """Receivers and runs of the notifier, for these tests and others."""

    def serve(self, handler, port=0):
        server = Server(port, handler)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def configure(self, cluster, text, site="tebo", nodes=None):
        self.path("notify.toml", f'site = "{site}"\nnodes = "{nodes or cluster.addresses}"\n{text}')
        self.state = os.path.join(cluster[site].folder, "notify.json")

    def notify(self, *options, code=0, minutes=0):
        """One run, as it were so many minutes after the last one."""
        if minutes:
            with open(self.state, encoding="utf-8") as file:
                state = json.load(file)
            for entry in [*state["alarms"].values(), *state["receivers"].values(),
                          *state.get("refused_logins", {}).values()]:
                times = ("first", "last", "weekly", "refused_since")
                entry.update({key: entry[key] - minutes * 60 for key in times if key in entry})
            with open(self.state, "w", encoding="utf-8") as file:
                json.dump(state, file)
        done = run(program("kembar-notify"), "--config", self.path("notify.toml"), "--state", self.state, *options,
                   env={"KEMBAR_LANG": "en", "no_proxy": "*"})
        self.assertEqual(done.code, code, str(done))
        return done

    def shown(self, cluster):
        """What the node beside the notifier shows at both sites."""
        return " ".join(alarm["text"] for alarm in cluster.status()["alarms"] if alarm["id"] == "undelivered")
