# SPDX-License-Identifier: Apache-2.0
"""Unpacks the example of what a release has stored beside a log."""
import json
import os
import tarfile

from archive_case import Archive
from documents_case import read
from freeze import HERE
from proof_case import ProofCase

BID, PASSWORD = b"penawaran\n" * 1000, "sandi panitia 2019"


class OffsiteCase(ProofCase):
    def unpack(self, commit):
        """Returns the archive, whose folder has the whole example, and what the release said about it."""
        archive = Archive(self.path(commit), 'directory = "disk"\n')
        with tarfile.open(os.path.join(HERE, f"{commit}-offsite.tar.xz")) as example:
            example.extractall(archive.folder)
        return archive, json.loads(read(f"{archive.folder}/said.json"))
