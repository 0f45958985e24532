#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""`mapping propose`, with a role that may only read. Its output is given to a real agent unchanged. Then each package
must have exactly its files, and a missing, a shortened and an altered file must make exactly their packages incomplete.
"""
import os

from cluster import main, program, run
from documents_case import read
from pg_case import DATABASE
from proposal_schemas import Spse
from proposal_case import ProposalCase
from trial_case import PLAN_CODE, PLANS


class ProposeTest(ProposalCase):
    def test_the_chain_of_spse(self):
        mapping = self.check_proposal(Spse)
        self.assertIn("# 51 of 51 paths exist.", mapping)
        self.assertRegex(mapping, r"public\.ijin_usaha \(10 rows\): ius_id_attachment holds numbers of files")
        self.check_doctor(mapping)
        self.check_example_without_files()
        self.check_bad_input()

    def check_doctor(self, mapping):
        """`doctor` names tables and columns that do not exist. Only `mapping check` finds that a column with JSON is
        named as if it held the path."""
        folder = os.path.join(self.server.folder, "etc")  # the agent's user must reach it
        os.mkdir(folder, 0o755)

        def faults(text):
            for name, content in (("agent.toml", read(self.agent.config_path)), ("mapping.toml", text.encode())):
                with open(os.path.join(folder, name), "wb") as file:
                    file.write(content)
            told = run(program("kembarctl"), "--output", "json", "doctor", "--dir", folder).json()
            return [fault for fault in told["faults"] if fault["what"] == "mapping"]

        self.assertEqual(faults(mapping), [])
        wrong = mapping.replace("blb_path->filepath", "blb_path")
        self.assertEqual(faults(wrong), [])
        self.assertIn("only 0 of 51 paths in public.content lead to a file",
                      " ".join(self.mapping_command("check", self.path("json.toml", wrong)).out.split()))
        self.assertIn('has no column "blb_jalur"', faults(mapping.replace("blb_path", "blb_jalur"))[0]["fault"])
        fault = faults(mapping.replace('"public.content"', '"public.isi"'))[0]
        self.assertIn("the database has no table public.isi", fault["fault"])
        self.assertRegex(fault["hint"], r"mapping propose.* > new\.toml.*cp --backup new\.toml \S*mapping\.toml && "
                                        "sudo systemctl reload kembar-agent")

    def check_example_without_files(self):
        self.server.sql(DATABASE, PLANS + "GRANT SELECT ON rencana, paket_rencana TO pembaca")
        words = "propose", "--example", PLAN_CODE
        refused = self.mapping_command(*words)
        self.assertEqual((refused.code, refused.out), (1, ""), str(refused))
        forced = self.mapping_command(*words, "--yes")
        self.assertIn('prefix = "rencana/"', forced.out)
        told = [refused.err, forced.err]
        for keys, prefix in ((b"\n", "paket/"), (b"yes\n", "rencana/")):
            done = self.at_terminal(keys, "mapping", *words)
            self.assertIn(f'prefix = "{prefix}"', done.stdout, done)
            told.append(done.stderr)
        for text in told:
            self.assertIn("only 0 of 49 files to packages. Without it, it assigns 40 of 49.", " ".join(text.split()))

    def check_bad_input(self):
        wrong = self.path("wrong.toml", '[[package]]\ntable = "public.paket"\nprefix = "p/"\ntitle = "nama"\n')
        self.assert_one_line_error(self.mapping_command("check", wrong), "has no column")
        self.assert_one_line_error(self.mapping_command("propose", "--from", self.path("none.toml")), "none.toml")
        self.assertNotIn("--example", self.mapping_command("propose").err)
        unknown = self.path("unknown")
        os.mkdir(unknown)
        self.path("unknown/nobody-names-it.pdf", "x")
        done = run(program("kembarctl"), "mapping", "propose", "--dsn", self.server.dsn(DATABASE), "--dir", unknown)
        self.assertRegex(done.err, r"(?s)packages are no tenders.*--example")
        self.server.sql(DATABASE, "REVOKE SELECT ON rekanan FROM pembaca")
        done = self.mapping_command("propose")
        self.assertEqual(done.code, 0, str(done))
        self.assertIn("this role may not read it", done.out)
        empty = self.server.create_database("kosong")
        done = run(program("kembarctl"), "mapping", "propose", "--dsn", empty, "--dir", self.uploads)
        self.assertEqual(done.code, 1, str(done))
        self.assertIn("no table looks like a table of packages", done.err)


if __name__ == "__main__":
    main()
