#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs tests/run.sh in a tiny project with real ctest, unittest and GoogleTest. Checks which tests each tier runs,
and how they are counted."""
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

TESTS = pathlib.Path(__file__).resolve().parent
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("KEMBAR_")}

PRESETS = """{"version": 6, "configurePresets": [
  {"name": "release", "generator": "Ninja"}, {"name": "quickstart", "generator": "Ninja"},
  {"name": "asan", "generator": "Ninja"}]}"""

PROJECT = """
cmake_minimum_required(VERSION 4.4)
project(tiny NONE)
enable_testing()
set(KEMBAR_ALL_TESTS ON)
set(Python3_EXECUTABLE "%(python)s")
%(kembar_long)s
foreach(target kembar-load kembar-bench kembar-sim kembar-mutants kembar-model unit_objects unit_chunks kembard
    kembarctl kembar-agent kembar-notify kembar-tables units fuzzers)
  add_custom_target(${target})
endforeach()
add_custom_target(kembar_grpc_pch COMMAND test ! -e ${PROJECT_SOURCE_DIR}/broken)
file(WRITE ${CMAKE_BINARY_DIR}/compile_commands.json "[]")
add_subdirectory(tests/e2e)
kembar_test(google ${PROJECT_SOURCE_DIR}/google --gtest_brief=1 --gtest_filter=-*Fails)
kembar_test(google_fails ${PROJECT_SOURCE_DIR}/google --gtest_brief=1 --gtest_filter=*Fails:*Skips)
kembar_test(missing ${PROJECT_SOURCE_DIR}/missing)
set_tests_properties(google google_fails missing PROPERTIES LABELS sim)
kembar_long(google_fails missing)
kembar_test(unit_tiny true)
kembar_test(tool true)
set_tests_properties(unit_tiny PROPERTIES LABELS unit)
set_tests_properties(tool PROPERTIES LABELS "unit;ci-only")
"""

GOOGLE = """
#include <gtest/gtest.h>
TEST(Disk, Passes) {}
TEST(Disk, Skips) { GTEST_SKIP() << "may not mount"; }
TEST(Disk, Fails) { EXPECT_EQ(1, 2) << "the sum is wrong"; }
"""

MANUAL = """
## Skipped cases
| `root's right`, `may not mount` | This is no reason: `no download`. |
| `no server`, `rounds` | |

## Another section
| `no download` | |
"""

HEAD = "import os, unittest, harness\nclass Case(unittest.TestCase):\n"
PASSES = "    def test_passes(self): print('noise ' * 1000, flush=True)\n"
SKIPS = "    def test_skips(self): print('noise', flush=True); self.skipTest(\"root's right is missing\")\n"
ALL_SKIP = "    @classmethod\n    def setUpClass(cls): raise unittest.SkipTest('no server')\n" + PASSES
ROUNDS = "    def test_rounds(self): self.skipTest('rounds ' + os.environ.get('KEMBAR_ROUNDS', 'all'))\n"
HANGS = "    def test_hangs(self): 'HANG' in os.environ and __import__('signal').pause()\n"
# An orphan uses half a second of CPU time. The test waits until it is gone, and uses next to none itself.
COMPUTES = """    def test_computes(self):
        import subprocess, sys, time
        busy = "import time\\nwhile time.process_time() < 0.5: pass"
        pid = int(subprocess.check_output(["sh", "-c", '"$0" -c "$1" & echo $!', sys.executable, busy]))
        while os.path.exists(f"/proc/{pid}"): time.sleep(0.05)
"""
TIERS = {"e2e/kill_primary_test.py": "both, in the first with KEMBAR_ROUNDS=5", "e2e/bench_test.py": "long",
         "office/slow_long_test.py": "long\n# Subjects: office/takeover"}
SCRIPTS = {
    "e2e/office/takeover/some_test.py": PASSES + SKIPS,
    "e2e/none_test.py": ALL_SKIP,
    "e2e/kill_primary_test.py": PASSES + ROUNDS,
    "e2e/bench_test.py": PASSES,
    "e2e/slow_long_test.py": PASSES + HANGS,
    "office/plain_test.py": COMPUTES,
    "office/slow_long_test.py": PASSES + "import pages\n",
    "life/unlisted_long_test.py": PASSES + "    def test_skips(self): self.skipTest('no download')\n",
    "formats/plain_test.py": PASSES,
    "formats/slow_long_test.py": SKIPS + "    def test_fails(self): self.fail('a row is lost')\n",
}


def ran(said):
    """The checks and the tests of a run, in the order of their start."""
    return re.findall(r"(?m)^(?:ran | +Start +\d+: )(.*)", said)


class Run(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cmake = (TESTS / "CMakeLists.txt").read_text()
        kembar_long = cmake[cmake.index("function(kembar_long)"):cmake.index("# Tests are optimised")]
        files = {
            "CMakePresets.json": PRESETS,
            "CMakeLists.txt": PROJECT % {"python": sys.executable, "kembar_long": kembar_long},
            "google.cc": GOOGLE,
            "deploy/install-deps.sh": '#!/bin/sh\necho "$*" >build-packages\n',
            **{f"tests/{name}.py": f"#!{sys.executable}\nimport sys\nprint('ran {name}', sys.argv[1])\n"
               for name in ("structure", "texts", "lint_scripts", "lint", "new_code")},
            "tests/harness/harness.py": '"""A docstring may name docs/guide.md."""\n',
            "tests/harness/pages.py": "PAGE = 'docs/guide.md'\n",
            "tests/e2e/CMakeLists.txt": re.sub(r"set\(short_list [^)]*", "set(short_list e2e_kill_primary_test",
                                               (TESTS / "e2e/CMakeLists.txt").read_text()),
            "docs/internals/testing.md": MANUAL,
            ".gitignore": "build*\n",
            **{f"tests/{name}": f"# Tier: {TIERS.get(name, 'long' if '_long' in name else 'first')}\n"
                                f"{HEAD}{cases}unittest.main()\n" for name, cases in SCRIPTS.items()},
        }
        for name, text in files.items():
            (cls.root / name).parent.mkdir(parents=True, exist_ok=True)
            (cls.root / name).write_text(text)
            (cls.root / name).chmod(0o755)
        for name in ("run.sh", "tally.py", "resume.py", "cpu_time.py", "../deploy/build.py"):
            shutil.copy(TESTS / name, cls.root / "tests" / name)
        subprocess.run(["git", "init", "--quiet"], cwd=cls.root, check=True)
        subprocess.run(["g++", "google.cc", "-o", "google", "-lgtest_main", "-lgtest"], cwd=cls.root, check=True)

    def check(self, arguments, code, last_line, *texts):
        done = subprocess.run([self.root / "tests/run.sh", *arguments.split()], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False,
                              env=ENVIRONMENT)
        self.assertEqual((done.returncode, done.stdout.splitlines()[-1]), (code, last_line), done.stdout)
        for text in texts:
            self.assertIn(text, done.stdout.split("=== done")[-1])
        return done.stdout

    def packages(self):
        return (self.root / "build-packages").read_text().strip()

    def test_the_bare_command_runs_the_short_list_and_names_the_rest(self):
        said = self.check("", 0, "5 passed, 0 failed, 2 skipped", "  5 more tests", "tests/run.sh --ci\n",
                          "tests/run.sh --long\n")
        self.assertEqual(ran(said), ["structure .", "texts .", "unit_tiny", "e2e_kill_primary_test", "google"])
        self.assertEqual(self.packages(), "test-short")
        self.assertCountEqual(self.check("--list", 0, "e2e_kill_primary_test").split(), ran(said)[2:])

    def test_ci_runs_the_short_list_first_and_then_all_the_rest_once(self):
        said = self.check("--ci", 0, "14 passed, 0 failed, 4 skipped")
        self.assertEqual(ran(said)[:7], ["structure .", "texts .", "unit_tiny", "e2e_kill_primary_test", "google",
                                         "new_code .", "lint_scripts ."])
        self.assertCountEqual(ran(said)[7:], ["e2e_some_test", "e2e_none_test", "office_plain_test",
                                              "formats_plain_test", "tool", "lint tidy", "lint gcc"])
        self.assertNotIn("leaves out", said)
        self.assertEqual(self.packages(), "test-short test-first lint-scripts lint-cpp")
        self.assertCountEqual(ran(self.check("-L unit sim e2e lint", 0, "14 passed, 0 failed, 4 skipped")), ran(said))
        self.assertCountEqual(self.check("--ci --list", 0, "lint").split(),
                              self.check("--list -L unit sim e2e lint", 0, "lint").split())

    def test_the_cpu_time_of_a_test_includes_its_orphans(self):
        said = self.check("office", 0, "2 passed, 0 failed, 1 skipped")
        self.assertGreaterEqual(float(re.search(r"([\d.]+) s CPU .* office_plain_test\n", said)[1]), 0.5)
        self.assertEqual(self.packages(), "test-short test-first")

    def test_skipped_cases_are_counted_with_their_reasons(self):
        self.check("-L e2e sim", 0, "5 passed, 0 failed, 4 skipped",
                   "SKIPPED: e2e_some_test: root's right is missing\n", "SKIPPED: e2e_none_test: no server\n",
                   "SKIPPED: google: may not mount\n", "SKIPPED: e2e_kill_primary_test: rounds 5\n")

    def test_ctest_reports_a_skip_and_does_not_hide_a_failure_behind_it(self):
        said = self.check("-L e2e sim", 0, "5 passed, 0 failed, 4 skipped")
        self.assertCountEqual(re.findall(r"- (\w+) \(Skipped\)", said),
                              ["e2e_some_test", "e2e_none_test", "google", "e2e_kill_primary_test"])
        said = self.check("-L sim --long", 1, "0 passed, 2 failed, 1 skipped")
        self.assertRegex(said, r"google_fails \.+\*\*\*Failed")

    def test_a_preset_takes_over_the_folder_of_a_plain_build(self):
        shutil.rmtree(self.root / "build", ignore_errors=True)
        subprocess.run(["cmake", "-B", "build", "-G", "Unix Makefiles"], cwd=self.root, check=True,
                       stdout=subprocess.DEVNULL)
        self.check("--long bench", 0, "1 passed, 0 failed, 0 skipped")

    def test_long_runs_the_second_tier_only(self):
        self.check("--long -L e2e", 1, "4 passed, 2 failed, 3 skipped", "FAILED: formats_slow_long_test\n",
                   "a row is lost", "SKIPPED: e2e_kill_primary_test_full: rounds all\n")

    def test_a_skip_fails_unless_the_manual_lists_its_reason(self):
        self.check("--long life", 1, "0 passed, 1 failed, 1 skipped", "this reason for a skip: no download\n")

    def test_a_subject_is_a_folder_or_a_test(self):
        self.check("takeover kill_primary", 0, "2 passed, 0 failed, 2 skipped")
        self.check("office nothing", 2, "error: unknown subject 'nothing' in this tier (hint: see tests/run.sh --help)")

    def test_the_list_has_only_names_and_a_word_must_select_some(self):
        self.assertEqual(self.check("--list tools/office/takeover/", 0, "e2e_some_test"), "e2e_some_test\n")
        self.assertEqual(self.check("--long --list takeover", 0, "office_slow_long_test"), "office_slow_long_test\n")
        for arguments in ("--long some", "some -L sim", "--list --long some"):
            self.check(arguments, 2, "error: unknown subject 'some' in this tier (hint: see tests/run.sh --help)")

    def test_the_second_tier_goes_on_until_a_program_or_a_test_changes(self):
        def started():
            said = self.check("--long bench slow_long", 1, "3 passed, 1 failed, 1 skipped")
            return {line.split()[-1] for line in said.splitlines() if " Start " in line} - {"formats_slow_long_test"}

        shutil.rmtree(self.root / "build/passed", ignore_errors=True)
        quick, hanging = {"e2e_bench_test", "office_slow_long_test"}, {"e2e_slow_long_test"}
        with subprocess.Popen([self.root / "tests/run.sh", "--long", "bench", "slow_long"], stdout=subprocess.PIPE,
                              text=True, env={**ENVIRONMENT, "HANG": "1"}, start_new_session=True) as run:
            passed = (line for line in run.stdout if " Passed " in line)
            self.assertEqual({next(passed).split()[3], next(passed).split()[3]}, quick)
            os.killpg(run.pid, signal.SIGTERM)
        self.assertEqual(started(), hanging)
        (self.root / "build/bin").mkdir(exist_ok=True)
        for changed, again in (("tests/e2e/bench_test.py", {"e2e_bench_test"}), ("build/bin/kembard", quick | hanging),
                               ("tests/harness/harness.py", quick | hanging),
                               ("docs/guide.md", {"office_slow_long_test"})):
            with open(self.root / changed, "a", encoding="utf-8") as file:
                file.write("\n")
            self.assertEqual(started(), again, changed)
        self.assertIn("0 left", self.check("--long bench", 0, "1 passed, 0 failed, 0 skipped"))

    def test_a_missing_program_has_failed(self):
        self.check("-L sim --long", 1, "0 passed, 2 failed, 1 skipped", "FAILED: missing", "the sum is wrong")

    def test_a_failed_build_is_counted(self):
        (self.root / "broken").touch()
        self.addCleanup((self.root / "broken").unlink)
        self.check("--long -L alone", 1, "0 passed, 1 failed, 0 skipped", "FAILED: build of preset quickstart")

    def test_a_label_without_tests_has_failed(self):
        self.check("-L fuzz", 1, "0 passed, 1 failed, 0 skipped", "FAILED: ctest")

    def test_wrong_labels_are_refused(self):
        self.check("--long -L unit", 2,
                   "error: unknown label 'unit' in this tier (hint: one of sim e2e sanitizer fuzz alone)")
        self.check("--ci --long", 2,
                   "error: --ci cannot be combined with --long or --coverage (hint: run them one after the other)")
        self.check("-L --long", 2, "error: -L needs a label (hint: see tests/run.sh --help)")


if __name__ == "__main__":
    unittest.main()
