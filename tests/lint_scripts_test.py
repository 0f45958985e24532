#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs lint_scripts.py on small repositories, and checks which files each linter reads."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parent / "lint_scripts.py"
UNTYPED = "def twice(number):\n    return 2 * number\n"
UNQUOTED = "#!/bin/sh\nrm $1\n"


class LintScripts(unittest.TestCase):
    def lint(self, files):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "--quiet", root], check=True)
        for name, text in {"tests/lint_exempt.txt": "deploy/old.py\ndeploy/old.sh\n", **files}.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        done = subprocess.run([sys.executable, SCRIPT, root], stdout=subprocess.PIPE, text=True, check=False)
        return done.returncode, done.stdout

    def test_exempt_files_are_not_read_and_tests_need_no_types(self):
        files = {"deploy/old.py": "import os\n", "deploy/old.sh": UNQUOTED, "tests/e2e/harness.py": UNTYPED,
                 "tests/tally_test.py": UNTYPED + "\n\n# " + "x " * 58 + "xx\n", "notes": "rm $1\n"}
        self.assertEqual(self.lint(files), (0, "files read: flake8 2, mypy 0, shellcheck 0\n"))

    def test_each_linter_fails_the_check(self):
        for name, text, finding in (
            ("tests/e2e/new_test.py", "# " + "x " * 59 + "x\n", "E501"),
            ("deploy/new.sh", UNQUOTED, "SC2086"),
            ("deploy/with space.postinst", UNQUOTED, "SC2086"),
            ("tools/kembar-new", "#!/usr/bin/env python3\n" + UNTYPED, "no-untyped-def"),
        ):
            with self.subTest(name):
                code, output = self.lint({name: text})
                self.assertEqual(code, 1, output)
                self.assertRegex(output, f"{name}:.*{finding}")


if __name__ == "__main__":
    unittest.main()
