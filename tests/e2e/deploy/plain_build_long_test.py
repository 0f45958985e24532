#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The three plain CMake commands of CONTRIBUTING.md work in a fresh copy of the source, and run the short list."""
import json
import os
import pathlib
import shutil

from cluster import SOURCE, ClusterTest, main, run
from printed import printed

PAGE = "CONTRIBUTING.md"


class PlainBuildTest(ClusterTest):
    def setUp(self):
        super().setUp()
        self.source = pathlib.Path(self.folder, "source")
        shutil.copytree(SOURCE, self.source, symlinks=True,
                        ignore=lambda folder, names: [n for n in names if folder == SOURCE and n.startswith("build")])
        self.type(printed(PAGE, "cmake -B build"))

    def type(self, command):
        cores = str(os.cpu_count())
        done = run("env", "-C", self.source, "-u", "KEMBAR_BIN", "-u", "PYTHONPATH", "sh", "-c", command, seconds=5000,
                   env={"CMAKE_BUILD_PARALLEL_LEVEL": cores, "CTEST_PARALLEL_LEVEL": cores})
        self.assertEqual(done.code, 0, done)
        return done.out

    def names_of_tests(self, arguments):
        return [test["name"] for test in json.loads(self.type(f"ctest --show-only=json-v1 {arguments}"))["tests"]]

    def test_only_a_preset_adds_the_other_tests(self):
        self.type("cmake --preset release -B build-preset")
        short_list = self.names_of_tests("--test-dir build-preset -LE '^(long|ci-only)$'")
        self.assertIn("e2e_takeover_test", short_list)
        self.assertCountEqual(self.names_of_tests("--test-dir build"), short_list)
        self.assertIn("e2e_plain_build_long_test", self.names_of_tests("--test-dir build-preset"))

    def test_only_ci_and_the_developers_presets_stop_at_a_warning(self):
        def stops(configure):
            self.type(f"{configure} -B build-preset --fresh")
            return " -Werror " in (self.source / "build-preset/compile_commands.json").read_text()

        for configure in ("cmake", "cmake --preset release", "cmake --preset quickstart"):
            self.assertFalse(stops(f"env -u KEMBAR_WERROR {configure}"), configure)
        for configure in ("cmake --preset quick", "KEMBAR_WERROR=ON cmake --preset quickstart"):
            self.assertTrue(stops(configure), configure)

    def test_it_builds_and_passes(self):
        self.type(printed(PAGE, "cmake --build build"))
        self.assertIn("100% tests passed", self.type(printed(PAGE, "ctest --test-dir build")))


if __name__ == "__main__":
    main()
