# SPDX-License-Identifier: Apache-2.0
"""Damage inside the packs of a node."""
import glob
import os

from documents_case import read


def packs(node):
    return glob.glob(os.path.join(node.data, "blobs", "packs", "*", "*.pack"))


def flip_inside(path, content):
    """Flips one bit in the middle of `content`, which is somewhere in the file."""
    at = read(path).find(content)
    assert at >= 0, f"{path} does not hold it"
    with open(path, "r+b") as file:
        file.seek(at + len(content) // 2)
        byte = file.read(1)[0]
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte ^ 0x10]))
