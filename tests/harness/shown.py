# SPDX-License-Identifier: Apache-2.0
"""The output that the guide shows, and whether a program prints it.

A block of text is the output of the last command before it. Each of its lines must be in the real output, in this
order. Line breaks, numbers, dates, codes and units may differ, and `…` stands for any text.
"""
import re

from printed import BLOCK, commands_in, guide_page, text_of

VARYING = [r"\d+ [A-Z][a-z]{2} \d{4}", r"\w{4}(?:-\w{4}){2,3}", r"[0-9a-f]{12}", r"\d(?:[\d.,:]*\d)?", r"WIB|UTC",
           r"(?<=\d )(?:ms|s|min|detik|menit)", r"(?<=\d )(?:[kMGT]?B|[KMGT]iB)"]
PART = re.compile("(…)|" + "|".join(rf"\b({kind})\b" for kind in VARYING) + "|.")


def one_line(text):
    return " ".join(re.sub(r"\x1b\[[0-9;]*[a-zA-Z]", "", text).split())


def pattern_of(line):
    def part(match):
        return f"(?:{['.*?', *VARYING][match.lastindex - 1]})" if match.lastindex else re.escape(match[0])

    return re.compile(rf"(?<!\S){PART.sub(part, one_line(line))}(?!\S)")


def missing_line(block, real):
    """The first line of the block that the real output lacks, or None."""
    real, place = one_line(real), 0
    for line in block.splitlines():
        if line.strip() not in ("", "…"):
            if not (found := pattern_of(line).search(real, place)):
                return line
            place = found.end()
    return None


def outputs_in(text):
    """Each command with a block of its output."""
    return [(before[-1], block[2]) for block in BLOCK.finditer(text)
            if block[1] == "text" and (before := commands_in(text[:block.start()]))]


class Screen:
    """Keeps what commands have printed, and compares the guide with it."""

    def __init__(self, language):
        self.language, self.printed = language, {}

    def note(self, command, real):
        self.printed.setdefault(command, []).append(real)
        return real

    def differences(self, number, only=None):
        """The outputs of a page that no run of their command has printed."""
        found = []
        for command, block in outputs_in(text_of(guide_page(number, self.language))):
            runs = self.printed.get(command, [])
            if only in (None, command) and all(missing_line(block, real) for real in runs):
                found.append(f"`{command}` has not printed {missing_line(block, runs[-1])!r}, but:\n{runs[-1]}"
                             if runs else f"nobody has typed `{command}`")
        return found
