# SPDX-License-Identifier: Apache-2.0
"""The commands that the manual prints. A test takes them from here:

    server.shell(printed(RUNBOOK, "kembarctl incident close *", N=4711))

printed_test.py looks for these calls, and fails if a page prints a command that no test takes.
"""
import fnmatch
import glob
import os
import re

from cluster import SOURCE

PAGES = range(1, len(glob.glob("docs/guide/[0-9]*.md", root_dir=SOURCE)) + 1)
PROGRAMS = ("kembar[a-z-]*|sudo|runuser|systemctl|journalctl|timedatectl|smartctl|apt|apt-get|dpkg|yum|dnf|rpm|tar|gpg"
            "|curl|export|install|touch|rm|cp|mv|mount|umount|chown|chmod|kill|vi|psql|createdb|dropdb|python3|git"
            "|cmake|ip")
# In running text, a command is a program with arguments, a script of the source tree, or a statement of SQL.
INLINE = re.compile(rf"([A-Z_]+=\S+ )*(\S*/)?({PROGRAMS}) .+|(deploy|tests)/\S+\.sh( .*)?"
                    r"|(SELECT|ALTER|CREATE|DROP|GRANT) .+")
BLOCK = re.compile(r"(?ms)^ *```(\w*)\n(.*?)^ *```")


def guide_page(number, language="en"):
    (page,) = glob.glob(f"docs/guide/{'' if language == 'en' else language + '/'}{number:02}-*.md", root_dir=SOURCE)
    return page


README = "README.md"
INSTALL = (*map(guide_page, PAGES[:7]), "docs/more/installers.md#Install by hand")
RUNBOOK = tuple(map(guide_page, PAGES[7:]))  # the pages for a bad day
MOVE, QUARANTINE = "docs/more/move.md", "docs/reference/kembarctl.md#Quarantine"
PROOF, DOCUMENTS, RESTORE = "docs/auditor/proof.md", "docs/more/documents.md", "docs/more/restore.md"
NOTIFY = "docs/more/notify.md"


def text_of(page):
    """A whole file, or for `PATH#Heading` only that section."""
    path, _, heading = page.partition("#")
    with open(os.path.join(SOURCE, path), encoding="utf-8") as file:
        text = file.read()
    return text.split(f"\n## {heading}\n")[1].split("\n## ")[0] if heading else text


def commands_in(text):
    """Each line of a block of shell, each block of SQL, and each command in the running text, in their order."""
    found = []
    for match in re.finditer(BLOCK.pattern + r"|`([^`]+)`", text):
        language, block, span = match.groups()
        assert language != "", f"a block must name its language, so that its commands are found: {block}"
        if language == "sh":
            found += [re.sub(r"\s+#.*", "", line).strip() for line in block.splitlines()]
        elif language == "sql":
            found.append(block)
        elif span and INLINE.fullmatch(span := " ".join(span.split())):
            found.append(span)
    return [command for command in found if command]


def commands_of(pages):
    """The commands of one page, or of several."""
    pages = [pages] if isinstance(pages, str) else pages
    return [command for page in pages for command in commands_in(text_of(page))]


def printed(page, pattern, replace=None, **values):
    """The one command of the page that fits the pattern. `values` are what a reader types for the page's words in
    capitals. `replace` maps other texts, for a test that has no server of its own and so needs other paths."""
    found = {command for command in commands_of(page) if fnmatch.fnmatchcase(command, pattern)}
    assert len(found) == 1, f"{page} must print one command like {pattern!r}, and prints {sorted(found)}"
    command = found.pop()
    for old, new in [(rf"\b{word}\b", value) for word, value in values.items()] + [
            (re.escape(text), value) for text, value in (replace or {}).items()]:
        command, count = re.subn(old, lambda _, new=new: str(new), command)
        assert count, f"{command!r} has no {old}"
    return command
