#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Runs .ci/release in a tiny tree. Scripts stand in for deploy/package.sh, apt-get, curl and gh, so it needs no
network."""
import hashlib
import os
import pathlib
import tarfile

from cluster import SOURCE, ClusterTest, main, run

TREE = {
    ".ci/release": pathlib.Path(SOURCE, ".ci/release").read_text(encoding="utf-8"),
    "CMakeLists.txt": "project(kembar VERSION 1.2.3 LANGUAGES CXX)\n",
    "CHANGELOG.md": "## 1.2.3\n",
    "deploy/portable/sources.sh": pathlib.Path(SOURCE, "deploy/portable/sources.sh").read_text(encoding="utf-8"),
    "deploy/package.sh": '#!/bin/sh\nmkdir -p "$1"; printf new >"$1/kembar-node_1.2.3.deb"\n'
                         'tar -czf "$1/kembar-portable-1.2.3.tar.gz" opt\n',
    "opt/kembar/share/licenses/README": "Text.\n\nPACKAGE SOURCE=VERSION\nlibc6 glibc=2.36-9\nlibgmp10 gmp=2:6.2\n",
    "opt/kembar/share/licenses/gcc-runtime/README": "Text.\nSource: https://gnu.example/gcc-16.2.0.tar.xz\n",
    "bin/curl": '#!/bin/sh\nfor url; do :; done; touch "$3/${url##*/}"\n',
    "bin/apt-get": '#!/bin/sh\nfor word; do case $word in [a-z]*=*) touch "$word.dsc";; esac; done\n',
    "deploy/install-deps.sh": "#!/bin/sh\n",
    "bin/gh": '#!/bin/sh\nprintf "%s\\n" "$@"\n',
    "build/release/kembar-node_1.2.2.deb": "old",
}


class ReleaseScriptTest(ClusterTest):
    def setUp(self):
        super().setUp()
        for name, text in TREE.items():
            os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
            os.chmod(self.path(name, text), 0o755)

    def release(self, *words, **env):
        return run(self.path(".ci/release"), *words, env={"PATH": f"{self.path('bin')}:{os.environ['PATH']}", **env})

    def test_the_release_gets_the_new_installers_and_their_checksums(self):
        self.assertEqual(self.release("build", "v1.2.3").code, 0)
        folder = pathlib.Path(self.path("build/release"))
        names = ["kembar-library-sources-1.2.3.tar", "kembar-node_1.2.3.deb", "kembar-portable-1.2.3.tar.gz"]
        self.assertEqual((folder / "SHA256SUMS").read_text(encoding="ascii").splitlines(),
                         [f"{hashlib.sha256((folder / name).read_bytes()).hexdigest()}  {name}" for name in names])
        with tarfile.open(folder / names[0]) as sources:
            self.assertEqual(sources.getnames()[2:],
                             ["sources/gcc-16.2.0.tar.xz", "sources/glibc=2.36-9.dsc", "sources/gmp=2:6.2.dsc"])
        self.assertCountEqual(self.release("publish", "v1.2.3").out.partition("--")[0].split(), [
            "release", "create", "v1.2.3", *(f"build/release/{name}" for name in ("SHA256SUMS", *names))])
        self.path("build/release/kembar-node_1.2.3.deb", "changed")
        refused = self.release("publish", "v1.2.3")
        self.assertEqual((refused.code, "create" in refused.out), (1, False), str(refused))

    def test_the_notes_name_an_attestation_only_if_there_is_one(self):
        self.assertEqual(self.release("build", "v1.2.3").code, 0)
        self.assertIn("gh attestation verify", self.release("publish", "v1.2.3", ATTESTED="true").out)
        private = self.release("publish", "v1.2.3", ATTESTED="false").out
        self.assertIn("sha256sum --check", private)
        self.assertNotIn("attest", private)

    def test_nothing_is_published_without_the_sources(self):
        self.path("bin/apt-get", '#!/bin/sh\ncase $* in *update) ;; *) exit 100;; esac\n')
        self.assert_one_line_error(self.release("build", "v1.2.3"), "source package is missing", code=1)
        self.assertNotIn("create", self.release("publish", "v1.2.3").out)

    def test_nothing_is_published_without_the_source_of_the_runtime(self):
        self.path("bin/curl", "#!/bin/sh\nexit 22\n")
        self.assert_one_line_error(self.release("build", "v1.2.3"), "source of GCC", code=1)
        self.assertNotIn("create", self.release("publish", "v1.2.3").out)

    def test_the_tag_must_fit_the_version_and_the_changelog(self):
        self.assert_one_line_error(self.release("build", "v1.2.4"), "v1.2.4", "1.2.3", code=1)
        self.path("CHANGELOG.md", "## Unreleased\n")
        self.assert_one_line_error(self.release("build", "v1.2.3"), "CHANGELOG.md", code=1)


if __name__ == "__main__":
    main()
