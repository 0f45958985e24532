#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Each way into the build refuses a tool that is too old, with one message that says where to get a newer one."""
import os

from cluster import SOURCE, ClusterTest, main, run

CHECK = os.path.join(SOURCE, "deploy/toolchain.sh")


class ToolchainTest(ClusterTest):
    def tool(self, name, version):
        os.makedirs(self.path("bin"), exist_ok=True)
        path = self.path(f"bin/{name}", f"#!/bin/sh\necho '{version}'\n")
        os.chmod(path, 0o755)
        return path

    def test_versions_are_compared_as_numbers(self):
        for name, version, refusal in (
            ("g++", "g++ (Debian 12.2.0-14+deb12u1) 12.2.0", "GCC 16 or newer, but {} is 12.2.0"),
            ("g++", "g++ (GCC) 9.5.0", "GCC 16 or newer, but {} is 9.5.0"),
            ("g++", "g++ (GCC) 16.1.1 20260515 (Red Hat 16.1.1-2)", None),
            ("cmake", "cmake version 4.3.9", "CMake 4.4 or newer, but {} is 4.3.9"),
            ("cmake", "cmake version 4.10.0", None),
            ("clang++", "Debian clang version 14.0.6", "clang 22 or newer, but {} is 14.0.6"),
            ("clang++", "Debian clang version 22.1.8 (1~deb12u1)", None),
        ):
            with self.subTest(version):
                done = run(CHECK, "check", path := self.tool(name, version))
                if refusal:
                    self.assert_one_line_error(done, refusal.format(path), "hint: ", code=1)
                else:
                    self.assertEqual((done.code, done.err), (0, ""))
        self.assert_one_line_error(run(CHECK, "check", self.path("g++")), "is not installed", code=1)

    def test_the_commands_stop_before_they_install_or_compile(self):
        self.tool("g++", "g++ (Debian 12.2.0-14+deb12u1) 12.2.0")
        old = {"PATH": f"{self.path('bin')}:{os.environ['PATH']}", "KEMBAR_BIN": ""}
        for command in (["deploy/quickstart.sh", "--exit", "--dir", self.path("demo")], ["tests/run.sh"],
                        ["deploy/package.sh", self.path("packages")],
                        ["cmake", "--preset", "quickstart", "-B", self.path("build")]):
            with self.subTest(command[0]):
                done = run("env", "-C", SOURCE, *command, env=old)
                said = " ".join((done.out + done.err).split())
                self.assertEqual((done.code, said.count("error: ")), (1, 1), str(done))
                self.assertRegex(said, "error: Kembar needs GCC 16 or newer, .* deploy/toolchain.sh install")


if __name__ == "__main__":
    main()
