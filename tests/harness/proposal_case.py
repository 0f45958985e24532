# SPDX-License-Identifier: Apache-2.0
"""An application whose mapping is proposed."""
import os
import pty
import subprocess
import urllib.parse

from cluster import PATIENCE, program, run, wait_for
from documents_case import DocumentsAgent, DocumentsCase, read, snapshot
from local_office import OFTEN_KEYS
from pg_case import DATABASE, CaptureTest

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

    def at_terminal(self, keys, *words):
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, keys)
        return subprocess.run([program("kembarctl"), *words, "--dir", self.uploads, "--dsn",
                               self.server.dsn(DATABASE, user="pembaca")], stdin=terminal, text=True, check=False,
                              capture_output=True, timeout=60 * PATIENCE)

    def confirmed(self, mapping):
        """Returns the mapping after a person has said yes to the packages that `mapping check` shows."""
        file = self.path("confirmed.toml", mapping)
        done = self.at_terminal(b"yes\n", "mapping", "check", file)
        self.assertIn("The mapping fits", done.stdout, done)
        return read(file).decode()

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

    def capture(self, mapping, state="complete"):
        self.cluster = self.start_cluster("tebo", "jambi")
        self.agent = DocumentsAgent("uji", self.path("agent"))
        self.agents.append(self.agent)
        self.agent.write_config(
            self.cluster, self.uploads, "canary_every_s = 0\n", mapping,
            f'[postgres]\nname = "uji"\ndsn = "{self.server.dsn(DATABASE, user="kembar")}"\n'
            f'mapping = "mapping.toml"\n{OFTEN_KEYS}').start()
        self.wait_incomplete(set(), state)

    def wait_incomplete(self, incomplete, others="complete"):
        wanted = {name: "incomplete" if name in incomplete else others for name in self.application.needs}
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
