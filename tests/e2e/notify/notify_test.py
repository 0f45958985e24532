#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""People hear of an alarm by e-mail and by webhook: once, with its end, in their language, and also when one of the
ways does not work. Only what a server has taken counts as delivered. Once a week they hear that all is well.
"""
import json
import os
import ssl

from cluster import free_port, main, run, wait_for
from notify_case import MailServer, NotifyCase, Webhook, mail_to, webhook_to
from waits import wait_safe

LOGS = int(os.environ.get("KEMBAR_LOGS", "30"))


class NotifyTest(NotifyCase):
    def test_alarms_reach_people_once_and_end(self):
        cluster = self.start_cluster("tebo", "jambi")
        cluster.append("item", "data")
        wait_safe(cluster.status)
        mail, chat = self.serve(MailServer), self.serve(Webhook)
        self.configure(cluster, mail_to(mail.port) + webhook_to(chat, 'fields = {chat_id = -1}\nlanguage = "id"'))
        self.notify()
        self.assertEqual(mail.envelopes, [(["b@example.org"], "Kembar at tebo: Weekly report: all is well.")])
        self.assertRegex(mail.received[0], r"tebo is safe now\. Data up to .* is safe in Jambi\.")
        self.assertEqual([envelope["chat_id"] for envelope in chat.envelopes], [-1])
        self.assertRegex(chat.received[0], "^Kembar di tebo: Laporan mingguan: semuanya baik.\ntebo sekarang aman.")

        cluster["jambi"].kill9()
        cluster.wait_state("stalled")
        self.notify()
        self.assertEqual(len(mail.received), 1, "it could be a restart")
        for _ in range(3):
            self.notify(minutes=1)
        self.assertEqual((len(mail.received), len(chat.received)), (2, 2))
        self.assertRegex(mail.received[1], "CRITICAL since .*jambi is not responding")
        self.assertRegex(mail.received[1], r"What needed-node-silent means: kembarctl could not ask that site.*\s+"
                                           r"/usr/share/doc/kembar-tools/docs/reference/alarms\.md#needed-node-silent")
        self.assertRegex(mail.received[1], r"tebo is NOT safe now\. Data up to .* is safe in Jambi\.")
        self.assertRegex(chat.received[1], "KRITIS sejak .*Kembar di jambi tidak merespons")

        cluster["jambi"].start()
        cluster.wait_level()
        wait_for("the alarms to end", lambda: not cluster.status()["alarms"])
        for minutes in (1, 4, 7, 1):
            self.notify(minutes=minutes)
        self.assertEqual((len(mail.received), len(chat.received)), (3, 3))
        self.assertIn("OVER since", mail.received[2])
        self.assertNotIn("CRITICAL", mail.received[2])

        self.notify(minutes=7 * 24 * 60)
        self.assertIn("all is well", mail.received[3])

    def test_the_first_report_comes_a_week_after_the_test(self):
        cluster, mail = self.start_cluster("tebo", "jambi"), self.serve(MailServer)
        mail.refused = ["kepala@example.org"]
        self.configure(cluster, mail_to(mail.port, to='["kepala@example.org", "b@example.org"]'))
        self.notify("--test", code=1)
        self.assertEqual(mail.envelopes, [(["b@example.org"], "Kembar at tebo: This is a test. No action is needed.")])
        self.assertNotRegex(mail.received[0], "safe|Weekly report")
        mail.refused = []

        def reports(minutes):
            mail.letters.clear()
            self.notify(minutes=minutes)
            return [to for many, letter in mail.letters if "Weekly report" in letter.get_content() for to in many]

        self.assertEqual(reports(0), ["kepala@example.org"], "only whom the test has not reached")
        self.assertEqual(reports(6 * 24 * 60), [])
        self.notify("--test")
        self.assertEqual(len(reports(24 * 60)), 2, "a later test does not put the report off")
        os.remove(self.state)
        self.assertEqual(len(reports(0)), 2, "a test counts only once")

    def test_a_dead_mail_server_is_told_by_the_webhook(self):
        cluster = self.make_cluster("tebo", "jambi")  # no node answers
        chat, port = self.serve(Webhook), free_port()
        self.configure(cluster, mail_to(port) + webhook_to(chat))
        self.notify(code=1)
        self.assertIn("the state is not known", chat.received[0])
        self.notify(code=1, minutes=1)
        self.assertIn("e-mail to b@example.org could not be delivered", chat.received[1])
        mail = self.serve(MailServer, port)
        self.notify(minutes=1)
        self.assertIn("the state is not known", mail.received[0])

    def test_a_refusal_for_now_is_an_alarm_only_after_15_minutes(self):
        cluster = self.start_cluster("tebo", "jambi")
        mail, chat = self.serve(MailServer), self.serve(Webhook)
        mail.refused, mail.refusal, chat.status = ["b@example.org"], "450-Greylisted,\r\n450 try again later", 429
        self.configure(cluster, mail_to(mail.port) + webhook_to(chat))
        self.assertIn("450-Greylisted, try again later", self.notify("--test", code=1).err)
        self.notify(code=1)
        chat.status = 200
        for minutes in (7, 7):
            self.notify(code=1, minutes=minutes)
        self.assertEqual(self.shown(cluster), "")
        self.assertNotIn("could not be delivered", "".join(chat.received))
        self.notify(code=1, minutes=2)
        self.notify(code=1, minutes=1)
        self.assertIn("e-mail to b@example.org could not be delivered", chat.received[-1])
        mail.refused = []
        self.notify(minutes=1)
        self.assertEqual(len(mail.received), 1)

    def test_a_refused_recipient_and_a_redirect_are_no_delivery(self):
        cluster = self.start_cluster("tebo", "jambi")
        mail, chat = self.serve(MailServer), self.serve(Webhook)
        mail.refused, chat.status = ["kepala@example.org"], 302
        self.configure(cluster, mail_to(mail.port, to='["kepala@example.org", "b@example.org"]') + webhook_to(chat))
        for _ in range(4):
            self.notify(code=1)
        # The other recipient gets the report, and then the failures. Neither comes twice.
        self.assertEqual([to for to, _ in mail.envelopes], [["b@example.org"]] * 2)
        for text in (mail.received[1], wait_for("the alarm", lambda: self.shown(cluster))):
            self.assertIn("e-mail to kepala@example.org could not be delivered: the mail server says: 550", text)
            self.assertIn("webhook chat could not be delivered: it answers with HTTP status 302", text)
            self.assertNotIn("secret", text)
        mail.refused, chat.status = [], 200
        self.notify()
        self.assertEqual((mail.envelopes[2][0], len(chat.received)), (["kepala@example.org"], 1))
        wait_for("the alarm to end", lambda: self.shown(cluster) == "")

    def test_verify_checks_the_server_and_sends_no_password_in_clear(self):
        cluster, mail = self.make_cluster("tebo"), self.serve(MailServer)
        login = 'user = "kembar"\npassword = "rahasia"\n'

        def attempt(more, code):
            self.configure(cluster, mail_to(mail.port, login + more))
            mail.logins.clear()
            return self.notify("--test", code=code).err, mail.logins

        def offer_certificate_of(name):
            made = run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                       "-subj", f"/CN={name}", "-keyout", self.path("mail.key"), "-out", self.path("mail.pem"))
            self.assertEqual(made.code, 0, str(made))
            mail.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            mail.tls.load_cert_chain(self.path("mail.pem"), self.path("mail.key"))

        trusting = 'verify = true\nauthorities = "mail.pem"'
        for name, more, code, said, logins in (
                (None, "", 1, "offers no encryption", []),
                (None, "verify = false", 0, "^$", [("rahasia", False)]),
                (None, "verify = true", 1, "offers no encryption", []),
                ("localhost", "", 1, "certificate", []),
                ("localhost", "verify = false", 0, "^$", [("rahasia", True)]),
                ("localhost", "verify = true", 1, "certificate", []),
                ("other.example.org", trusting, 1, "certificate", []),
                ("localhost", trusting, 0, "^$", [("rahasia", True)])):
            with self.subTest(certificate=name, more=more):
                if name:
                    offer_certificate_of(name)
                errors, seen = attempt(more, code)
                self.assertRegex(errors, said)
                self.assertEqual(seen, logins)

    def test_a_login_is_plain_and_a_refused_one_waits(self):
        """Curl_sasl_start, in curl's lib/curl_sasl.c, prefers CRAM-MD5, and a refusal ends the login."""
        cluster, mail = self.make_cluster("tebo"), self.serve(MailServer)
        self.configure(cluster, mail_to(mail.port, 'user = "kembar"\npassword = "salah"\nverify = false'))
        for minutes, logins in ((0, 1), (1, 1), (15, 2), (15, 2)):
            self.assertIn("535 5.7.8", self.notify(code=1, minutes=minutes).err)
            self.assertEqual(mail.logins, [("salah", False)] * logins)
        self.configure(cluster, mail_to(mail.port, 'user = "kembar"\npassword = "rahasia"\nverify = false'))
        self.notify()
        self.assertEqual(len(mail.received), 1, "a corrected password does not wait")
        mail.offers = "CRAM-MD5"
        self.notify("--test")
        self.assertEqual(mail.logins[2:], [("rahasia", False), ("CRAM-MD5", False)])

    def test_a_webhook_tells_its_reason(self):
        """Telegram answers so: github.com/monicahq/chandler/issues/391."""
        cluster, chat = self.make_cluster("tebo"), self.serve(Webhook)
        self.configure(cluster, webhook_to(chat))
        chat.status, chat.answer = 400, b'{"ok":false,"error_code":400,"description":"Bad Request: chat not found"}'
        self.assertIn("HTTP status 400: Bad Request: chat not found", self.notify("--test", code=1).err)
        chat.status, chat.answer = 200, bytes(200_000)
        self.notify("--test")

    def test_a_gateway_for_whatsapp_gets_its_token_and_nobody_else_does(self):
        """Fonnte answers so: docs.fonnte.com/api-device-profile."""
        cluster, gateway, mail = self.start_cluster("tebo", "jambi"), self.serve(Webhook), self.serve(MailServer)
        token, gateway.text_key, gateway.answer = "sUq+UG@3Rahasia", "message", b'{"status": true}'
        self.configure(cluster, mail_to(mail.port) + webhook_to(
            gateway, f'headers = {{Authorization = "{token}", content-type = "application/json; charset=utf-8"}}\n'
                     'text_key = "message"\nfields = {target = "0812"}'))
        self.notify("--test")
        self.assertEqual((sorted(gateway.envelopes[0]), gateway.headers[0]["Authorization"],
                          gateway.headers[0].get_all("Content-Type")),
                         (["message", "target"], token, ["application/json; charset=utf-8"]))
        gateway.answer = json.dumps({"status": False, "reason": f"token {token} invalid"}).encode()
        self.assertIn("it refuses the message: token ... invalid", self.notify("--test", code=1).err)
        cluster["jambi"].kill9()
        wait_for("the alarm", lambda: cluster.status()["alarms"])
        self.notify()
        errors = self.notify(code=1, minutes=16).err
        wait_for("the failure", lambda: "token ... invalid" in self.shown(cluster))
        with open(self.state, encoding="utf-8") as state:
            self.assertNotIn("Rahasia", errors + state.read() + str(cluster.status()) + "".join(mail.received))

    def test_a_bad_header_is_refused_without_being_shown(self):
        cluster, gateway = self.make_cluster("tebo"), self.serve(Webhook)
        for headers in ('"Authorization: Rahasia"', '{"" = "Rahasia"}', '{"Authorization: Rahasia" = "x"}',
                        '{A = "Rahasia\\r\\nB: c"}', '{A = " "}', '{A = ["Rahasia"]}'):
            self.configure(cluster, webhook_to(gateway, "headers = " + headers))
            errors = self.notify("--test", code=2).err
            self.assertIn("notify.toml:6: webhook.headers: must be a table of HTTP header names", errors)
            self.assertNotIn("Rahasia", errors)
        self.configure(cluster, webhook_to(gateway, 'text_key = ""'))
        self.assertIn("text_key: is empty", self.notify("--test", code=2).err)
        self.assertEqual(gateway.received, [])

    def test_a_mistaken_file_fails_the_test_and_is_a_lasting_alarm(self):
        cluster, mail = self.start_cluster("tebo", "jambi"), self.serve(MailServer)
        for text, fault, code in (("", "nobody is notified", 0),
                                  (mail_to(mail.port).replace("[[mail]]", "[[email]]"), "notify.toml:3: email", 0),
                                  (mail_to(mail.port).replace("[[mail]]", "[mail]"), "write [[mail]]", 2),
                                  (mail_to(mail.port, "pasword = 'x'"), "did you mean password?", 0)):
            self.configure(cluster, text)
            errors = self.notify("--test", code=2).err
            self.assertIn(fault, errors)
            self.assertEqual(len(errors.splitlines()), 1, errors)
            self.notify(code=code)
            wait_for(f"the alarm {fault!r}", lambda: fault in self.shown(cluster))
        self.assertIn("pasword", mail.received[0])
        self.configure(cluster, mail_to(mail.port, to='"Siti Aminah <b@example.org>"'))
        self.notify()
        wait_for("the alarm to end", lambda: self.shown(cluster) == "")

    def test_a_hub_names_all_its_silent_logs(self):
        cluster, chat = self.start_cluster("tebo", "jambi"), self.serve(Webhook)
        logs = [f"lpse-{n}-kab" for n in range(LOGS)]
        for log in logs:
            cluster.ctl("log", "create", log, "--primary", f"tebo={cluster['tebo'].address}",
                        "--mirror", f"jambi={cluster['jambi'].address}")

        def wait_for_all(state):
            wait_for(f"state {state} of all logs", lambda: [state] * (LOGS + 1) == [
                log["state"] for log in cluster.ctl_json("log", "list", node="jambi")], 60)

        wait_for_all("protected")
        cluster["tebo"].pause()  # as a line that drops all packets
        wait_for_all("no-primary")
        self.configure(cluster, f"logs = {json.dumps(logs)}\n" + webhook_to(chat), "jambi", cluster["jambi"].address)
        for minutes in (0, 1, 1):  # at first, it could be a restart
            self.notify(minutes=minutes)
        told = "\n".join(chat.received)
        self.assertIn(f"There are {LOGS} alarms of this kind", told)
        self.assertEqual([log for log in logs if log not in told], [])
        self.assertNotIn("the state is not known", told)


if __name__ == "__main__":
    main()
