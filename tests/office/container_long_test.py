#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: deploy
"""buildah makes the image of deploy/Containerfile, and runs the demo and a trial in it. debootstrap makes its base,
and this machine's micromamba the other image, so no registry of images is needed. The image gets the programs under
test, and compiles nothing."""
import json
import os
import shutil

from cluster import BIN, SOURCE, main, run
from roots import RELEASE, fetch, mirror
from trial_case import TrialCase

CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"


class Container(TrialCase):
    def buildah(self, *words):
        done = run("buildah", "--root", self.path("images"), "--runroot", self.path("state"), "--storage-driver", "vfs",
                   *words, seconds=900, env={"BUILDAH_ISOLATION": "chroot"})
        self.assertEqual(done.code, 0, str(done))
        return done.out.strip()

    def make_base(self):
        base = self.buildah("from", "scratch")
        root = self.buildah("mount", base)
        fetch("Debian", "unshare", "--mount", "debootstrap", "--variant=minbase", RELEASE, root, mirror())
        shutil.copy(self.path("unsafe-io", "force-unsafe-io\n"), root + "/etc/dpkg/dpkg.cfg.d")
        self.buildah("commit", "--rm", base, "localhost/base")

    def make_micromamba_image(self):
        image = self.buildah("from", "scratch")
        self.buildah("copy", image, shutil.which("micromamba"), "/bin/micromamba")
        self.buildah("copy", image, CERTIFICATES, CERTIFICATES)
        self.buildah("commit", "--rm", image, "localhost/micromamba")

    def test_the_demo_and_a_trial(self):
        if os.geteuid() != 0 or not shutil.which("buildah"):
            self.skipTest("an image needs root and buildah")
        self.make_base()
        self.make_micromamba_image()
        source = shutil.copytree(SOURCE, self.path("source"), symlinks=True, ignore=lambda folder, names: [
            name for name in names if folder == SOURCE and name.startswith(("build", "var", ".git", ".cache"))])
        os.mkdir(source + "/programs")
        for name in ("kembard", "kembarctl", "kembar-agent", "kembar-notify"):
            shutil.copy(os.path.join(BIN, name), source + "/programs")
        self.buildah("build", "--pull-never", "--build-arg", "BASE=localhost/base", "--build-arg",
                     "MICROMAMBA=localhost/micromamba", "--build-arg", "KEMBAR_BIN=programs",
                     "-t", "localhost/kembar", "-f", source + "/deploy/Containerfile", source)
        container = self.buildah("from", "--pull-never", "localhost/kembar")
        command = json.loads(self.buildah("inspect", container))["OCIv1"]["config"]["Entrypoint"]

        self.open_database()
        os.mkdir(self.dir)
        report = self.buildah("run", "-v", f"{self.uploads}:/uploads:ro", "-v", f"{self.dir}:/trial", container,
                              *command, "--dsn", self.dsn, "--uploads", "/uploads")
        self.assertRegex(report, r"(?s)36 of 36 rows.*24 of 24 files.*12 complete")
        self.assertTrue(os.path.exists(self.dir + "/var/mapping.toml"))
        self.assertRegex(self.buildah("run", container, *command, "--exit"), r"before 40, after 40, missing 0\Z")


if __name__ == "__main__":
    main()
