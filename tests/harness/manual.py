# SPDX-License-Identifier: Apache-2.0
"""Follows the links of a manual, in the source tree or where it is installed."""
import glob
import os
import re


def without_code(path):
    with open(path, encoding="utf-8") as file:
        return re.sub(r"(?ms)^ *```.*?^ *```", "", file.read())


def anchors(path):
    headings = re.findall(r"(?m)^#+ (.*)", without_code(path))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def dead_links(top, pages):
    """The links of these pages that lead to no file below `top`, or to no heading."""
    dead, top = [], os.path.realpath(top)
    for page in pages:
        path = os.path.join(top, page)
        for target, anchor in re.findall(r"\]\(([^)#:]*)(?:#([^)]+))?\)", without_code(path)):
            file = os.path.realpath(os.path.join(os.path.dirname(path), target)) if target else path
            if not (file.startswith(top + "/") and os.path.exists(file)) or (anchor and anchor not in anchors(file)):
                dead.append((page, target, anchor))
    return dead


def faults_of_installed(folder, source):
    """What the installed manual lacks: a page of the source tree, the target of a link, or a page that a unit names."""
    pages = glob.glob("**/*.md", root_dir=folder, recursive=True)
    wanted = {"README.md", *glob.glob("docs/**/*.md", root_dir=source, recursive=True)}
    for unit in glob.glob(os.path.join(source, "deploy", "systemd", "*.service")):
        with open(unit, encoding="utf-8") as file:
            wanted.update(re.findall(r"file:///usr/share/doc/kembar-tools/(\S+)", file.read()))
    return sorted(wanted - set(pages)) + dead_links(folder, pages)
