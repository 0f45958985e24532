# SPDX-License-Identifier: Apache-2.0
"""The commands that the README, the install guide and the runbooks print. A test takes them from here:

    server.shell(printed(RUNBOOK, "kembarctl incident close *", N=4711))

printed_test.py looks for these calls, and fails if a page prints a command that no test takes.
"""
import fnmatch
import os
import re

from cluster import SOURCE

README, INSTALL, RUNBOOK, RUNBOOK_ID = "README.md", "docs/install.md", "docs/runbook.md", "docs/runbook.id.md"
PROGRAMS = ("kembar[a-z-]*|sudo|runuser|systemctl|journalctl|timedatectl|smartctl|apt|apt-get|dpkg|yum|dnf|rpm|tar|curl"
            "|export|install|touch|rm|cp|mv|mount|umount|chown|chmod|kill|vi|psql|createdb|dropdb|python3|git|cmake|ip")
# In running text, a command is a program with arguments, a script of the source tree, or a statement of SQL.
INLINE = re.compile(rf"([A-Z_]+=\S+ )*(\S*/)?({PROGRAMS}) .+|(deploy|tests)/\S+\.sh( .*)?"
                    r"|(SELECT|ALTER|CREATE|DROP|GRANT) .+")
BLOCK = re.compile(r"(?ms)^ *```(\w*)\n(.*?)^ *```")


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


def commands_of(page):
    with open(os.path.join(SOURCE, page), encoding="utf-8") as file:
        return commands_in(file.read())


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
