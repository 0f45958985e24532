# SPDX-License-Identifier: Apache-2.0
"""Reads the steps of the guide's pages for the disaster and for the way home, in either language.

A step begins with its number in bold. The words before a block of commands say where it is typed.
"""
import re

from printed import guide_page, text_of

DISASTER, WAY_HOME = 8, 9
LOST_MIRROR = (11, 2)  # the page and the place of "The mirror is lost", which guide_long_test.py follows
# The steps that takeover_long_test.py follows.
TYPED_STEPS = {(DISASTER, 2), (DISASTER, 3), (WAY_HOME, 1), (WAY_HOME, 3), (WAY_HOME, 4), (WAY_HOME, 5)}


def section(language, number, place=1):
    """The section at this place of that page."""
    return re.split(r"(?m)^## ", text_of(guide_page(number, language)))[place]


def commands(language, number, place=1):
    """The commands of a section, each with the number of its step, and the site at which it is typed."""
    found = []
    for step, text in re.findall(r"(?ms)^\*\*(\d)\. (.*?)(?=^\*\*\d\. |\Z)", section(language, number, place)):
        for before, block in re.findall(r"(?s)(.*?)\n```sh\n(.*?)\n```", text):
            site = re.search(r"(?:In|Di)\s+(Tebo|Jambi):$", before)
            assert site, f"the runbook does not say where this is typed: {block}"
            found += [(int(step), site.group(1).lower(), line) for line in block.split("\n")]
    return found
