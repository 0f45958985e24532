#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`mapping propose`, with a role that may only read. Its output is given to a real agent unchanged. Then each package
must have exactly its files, and a missing, a shortened and an altered file must make exactly their packages incomplete.
"""
import os
import urllib.parse

from cluster import main, program, run, wait_for
from documents_case import DocumentsAgent, DocumentsCase, read, snapshot
from pg_case import DATABASE, OFTEN, CaptureTest
from proposal_schemas import Spse

READER = """CREATE ROLE pembaca LOGIN;
DO $$ DECLARE s name; BEGIN FOR s IN SELECT nspname FROM pg_namespace WHERE nspname !~ '^(pg_|information)' LOOP
  EXECUTE format('GRANT USAGE ON SCHEMA %I TO pembaca; GRANT SELECT ON ALL TABLES IN SCHEMA %I TO pembaca', s, s);
END LOOP; END $$"""


class ProposalCase(CaptureTest, DocumentsCase):
    def open(self, kind, programs=None):
        self.server = self.start_server(programs=programs)
        self.server.create_database(DATABASE)
        self.application = kind(self.uploads)
        self.server.sql(DATABASE, self.application.sql())
        self.server.admin.sql(DATABASE, READER)

    def mapping_command(self, *words):
        return run(program("kembarctl"), "mapping", *words, "--dsn", self.server.dsn(DATABASE, user="pembaca"),
                   "--dir", self.uploads)

    def propose(self):
        before = snapshot(self.uploads)
        done = self.mapping_command("propose")
        self.assertEqual(done.code, 0, str(done))
        self.assertEqual(snapshot(self.uploads), before)
        report = self.mapping_command("propose", "--output", "json").json()
        self.assertEqual(report["mapping"], done.out)
        self.assertEqual({table["table"] for table in report["unassigned_tables"]}, self.application.OUTSIDE, done.out)
        self.assertEqual(report["files_assigned"], len(set().union(*self.application.needs.values())), done.out)
        file = self.path("proposed.toml", done.out)
        again = self.mapping_command("propose", "--from", file, "--output", "json").json()
        self.assertEqual(again["rules"], [])
        self.assertTrue(again["mapping"].startswith(done.out.split("# ---- What stays")[0]), again["mapping"])
        self.assertIn("The mapping fits", self.mapping_command("check", file).out)
        return done.out

    def capture(self, mapping):
        self.cluster = self.start_cluster("tebo", "jambi")
        self.agent = DocumentsAgent("uji", self.path("agent"))
        self.agents.append(self.agent)
        often = "".join(f"{key} = {value}\n" for key, value in OFTEN.items())
        self.agent.write_config(
            self.cluster, self.uploads, "canary_every_s = 0\n", mapping,
            f'[postgres]\nname = "uji"\ndsn = "{self.server.dsn(DATABASE, user="kembar")}"\n'
            f'mapping = "mapping.toml"\n{often}').start()
        self.wait_incomplete(set())

    def wait_incomplete(self, incomplete):
        wanted = {name: "incomplete" if name in incomplete else "complete" for name in self.application.needs}
        seen = {}

        def reached():
            seen.update({package["package"]: package["state"] for package in self.cluster.packages("jambi")})
            return seen == wanted

        try:
            wait_for(f"exactly {incomplete} to be incomplete", reached, 60, poll_s=0.3)
        except AssertionError as error:
            raise AssertionError(f"{error}: {seen}") from error

    def files_of(self, package):
        items = self.cluster.ctl_json("package", "show", package)["items"]
        return {urllib.parse.unquote(item["item"].removeprefix("document/")) for item in items if "stored_in" in item}

    def check_proposal(self, kind, programs=None):
        self.open(kind, programs)
        mapping = self.propose()
        self.capture(mapping)
        needs = self.application.needs
        for package, files in needs.items():
            wait_for(f"{package} to have {files}", lambda: self.files_of(package) == files)
        missing, shortened, altered = (min(needs[package]) for package in sorted(needs)[1:7:2])
        outside = min(set(map(os.fsdecode, snapshot(self.uploads))) - set().union(*needs.values()))
        for path in (outside, missing):
            os.remove(os.path.join(self.uploads, path))
        self.write(shortened, read(os.path.join(self.uploads, shortened))[:-1])
        self.write(altered, read(os.path.join(self.uploads, altered))[::-1])
        self.wait_incomplete({package for package, files in needs.items() if files & {missing, shortened, altered}})
        return mapping


class ProposeTest(ProposalCase):
    def test_the_chain_of_spse(self):
        mapping = self.check_proposal(Spse)
        self.assertIn("# 51 of 51 paths exist.", mapping)
        self.assertRegex(mapping, r"public\.ijin_usaha \(10 rows\): ius_id_attachment holds numbers of files")
        self.check_doctor(mapping)
        self.check_bad_input()

    def check_doctor(self, mapping):
        """A few damaged files are no fault of the mapping. A column with JSON, named as if it held the path, is."""
        folder = os.path.join(self.server.folder, "etc")  # the agent's user must reach it
        os.mkdir(folder, 0o755)

        def faults(text):
            for name, content in (("agent.toml", read(self.agent.config_path)), ("mapping.toml", text.encode())):
                with open(os.path.join(folder, name), "wb") as file:
                    file.write(content)
            told = run(program("kembarctl"), "--output", "json", "doctor", "--dir", folder).json()
            return [fault["fault"] for fault in told["faults"] if fault["what"] == "mapping"]

        self.assertEqual(faults(mapping), [])
        self.assertRegex(faults(mapping.replace("blb_path->filepath", "blb_path"))[0],
                         "only 0 of 51 paths in public.content lead to a file")

    def check_bad_input(self):
        wrong = self.path("wrong.toml", '[[package]]\ntable = "public.paket"\nprefix = "p/"\ntitle = "nama"\n')
        self.assert_one_line_error(self.mapping_command("check", wrong), "has no column")
        self.assert_one_line_error(self.mapping_command("propose", "--from", self.path("none.toml")), "none.toml")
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
