#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""What people read: each command has help with its options and an example, and the commands of the runbook speak both
languages within 80 columns."""
import re
import shlex

from cluster import ClusterTest, main, program, run, wait_for
from interfaces import commands_in_help

NARROW = {"COLUMNS": "80"}
# No Indonesian sentence has these words. Commands and options are English in both languages.
ENGLISH = re.compile(r"(?<![-\w/])(the|is|are|was|not|has|have|and|with|does|no|from|that|this)(?![-\w])", re.I)
# The text of an option begins in column 30, of its own line or of the next one.
WITHOUT_TEXT = re.compile(r"^(?!.{29} [A-Z][a-z])  \S(?:\S| (?=\S))* *\n(?! {30}\S)", re.M)
PROTOCOL = re.compile(r"\b(epoch|durable|committed|fenced?)\b", re.I)


def help_of(*words, language="en"):
    done = run(program("kembarctl"), *words, "--help" if words else "--help-all", env={"KEMBAR_LANG": language})
    assert (done.code, done.err) == (0, ""), str(done)
    return done.out


def section(text, heading):
    found = re.search(rf"^{heading}:\n((?: .*\n)*)", text, re.M)
    return found.group(1) if found else ""


def all_commands(*words):
    """Each command with its help, and whether it is a group."""
    text = help_of(*words)
    below = commands_in_help(text)
    yield words, text, bool(below)
    for word in below:
        yield from all_commands(*words, word)


class HelpTest(ClusterTest):
    def assert_narrow(self, text):
        self.assertEqual([line for line in text.split("\n") if len(line) > 80], [])

    def test_each_command_has_options_and_an_example(self):
        manual = run(program("kembarctl"), "--manual").out.replace("\\-", "-")
        for words, text, is_group in all_commands():
            with self.subTest(" ".join(words)):
                self.assert_narrow(text + help_of(*words, language="id"))
                options = section(text, "Options") + section(text, "Positionals")
                self.assertNotRegex(options, WITHOUT_TEXT)
                examples = section(text, "Example").replace("\\\n", "").splitlines()
                self.assertTrue(examples, "add one to tools/kembarctl/examples.cc")
                if is_group:
                    continue
                page = manual.split(f'.SS "kembarctl {" ".join(words)}"\n')[1].split(".SS")[0]
                for needed in ("Example:", *re.findall(r"(?m)^  (--[\w-]+)", options)):
                    self.assertIn(needed, page)
                # The command line is read whole, but a missing certificate ends the command before it does anything.
                # These commands must work on a server whose certificate is broken.
                for example in examples if words not in (("access",), ("support",), ("unprotect",)) else []:
                    typed = shlex.split(re.sub(r" --tls-cert \S+", "", example))[1:]  # it may be given only once
                    done = run(program("kembarctl"), *typed, "--tls-cert", self.path("none.pem"))
                    self.assertIn("none.pem cannot be read", done.out + done.err, example)

    def test_help_is_also_a_word(self):
        for words in ((), ("drill",), ("drill", "run")):
            done = run(program("kembarctl"), "help", *words)
            self.assertEqual((done.code, done.out), (0, run(program("kembarctl"), *words, "--help").out))
        done = run(program("kembarctl"), "help", "statsu")
        self.assertEqual(done.code, 2)
        self.assertIn("there is no command statsu", done.err)

    def test_the_other_programs(self):
        for name in ("kembard", "kembar-agent", "kembar-notify"):
            text = run(program(name), "--help").out
            self.assert_narrow(text)
            self.assertIn(name, section(text, "Example"))

    def test_errors_are_indonesian_and_json_stays_english(self):
        cluster = self.start_cluster("tebo", "jambi")
        cluster.append("a", "a")
        cluster.wait_level()
        wrong = self.path("wrong.toml", '[node]\nname = 7\n')

        def typed(name, line, lang):
            nodes = ["--node", cluster.addresses] if name == "kembarctl" else []
            return run(program(name), *nodes, *line.split(),
                       env={"KEMBAR_LANG": "", "LC_ALL": "", "LC_MESSAGES": "", "LANG": lang})

        mistakes = [(name, line) for name in ("kembard", "kembar-agent", "kembar-notify")
                    for line in (f"--config {wrong}", f"--config {wrong}.none", "--confi")]
        mistakes += [("kembarctl", line) for line in (
            "statsu", "--log lain status", "package show 404", "log read --from x", "--yes member remove padang",
            "--yes log create a/b --primary x --mirror y", f"import manual {wrong}", "export --to /proc/none",
            f"archive run --config {wrong}", f"restore documents --to {self.folder}/to --as-of kemarin",
            f"verify-proof {wrong} --keys {wrong}", "account remove siti", "incident close 7")]
        for name, line in mistakes:
            with self.subTest(f"{name} {line}"):
                english, done = typed(name, line, "C"), typed(name, line, "id_ID")
                self.assertNotEqual(done.code, 0, str(done))
                self.assertEqual(done.code, english.code)
                self.assertNotEqual(done.err, english.err)
                self.assertNotRegex(done.err, ENGLISH)
        for line in ("package list", "package history uji/1", "verify", "quarantine list", "account list",
                     f"verify-proof {wrong} --keys {self.path('keys', '')}", f"import manual {wrong}"):
            with self.subTest(line):
                self.assertEqual(*(typed("kembarctl", f"--output json {line}", lang).out for lang in ("C", "id_ID")))

    def test_the_runbook_in_both_languages(self):
        cluster = self.start_cluster("tebo", "jambi")
        cluster.ctl("append", "--package", "paket/10074391000", "--item", "a", "--file", self.path("a", "a"), "--value",
                    "49999995334.78", "--title", "Pembangunan Jembatan Sungai Batanghari Tahap Kedua " * 2, "--unit",
                    "Dinas Pekerjaan Umum dan Penataan Ruang Kabupaten Tebo")

        def read(line, language):
            done = run(program("kembarctl"), "--node", cluster.addresses, *line.split(),
                       env={**NARROW, "KEMBAR_LANG": language})
            text = done.out + done.err
            with self.subTest(line, language=language):
                self.assert_narrow(text)
                self.assertNotRegex(text, ENGLISH if language == "id" else PROTOCOL)
            return text

        for line in ("package list", "package find sungai", "package show 10074391000", "package history 10074391000",
                     "verify", "quarantine list", "quarantine resubmit", "acknowledge tebo", "drill list",
                     "source list", "source retire lain", "approve jambi", "repair --node jambi", "member remove jambi",
                     "switchover --to jambi", "failover --to jambi --without tebo", "failover --to padang"):
            for language in ("en", "id"):
                read(line, language)
        self.assertIn("10074391000", read("package list", "id"), "a code is never cut")
        cluster.wait_level()
        cluster["tebo"].kill9()
        wait_for("jambi to miss tebo", lambda: cluster.status()["state"] != "protected")
        for language in ("en", "id"):
            for line in ("status", "switchover --to jambi", "failover --to jambi --without tebo"):
                read(line, language)
        self.assertIn("Jambi akan berjalan SENDIRI", read("--yes failover --to jambi --without tebo", "id"))


if __name__ == "__main__":
    main()
