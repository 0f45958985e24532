# SPDX-License-Identifier: Apache-2.0
"""Reads the commands of the guide's page "Install", and types them as they are printed.

The numbered sections are the way from the packages to a protected office. The words before a block of commands say
where it is typed. Section 1 has a table instead, with one command for each kind of system.
"""
import re

from cluster import wait_for
from printed import INSTALL, NOTIFY, guide_page, printed, text_of
from servers import Terminal
from shown import Screen

TYPED_SECTIONS = (2, 4, 5)
PLACES = {"in tebo:": ["tebo"], "in jambi:": ["jambi"], "at both sites:": ["tebo", "jambi"],
          "di tebo:": ["tebo"], "di jambi:": ["jambi"], "di kedua lokasi:": ["tebo", "jambi"]}
YES = {"en": "yes\n", "id": "ya\n"}


def sections(language="en"):
    """The text of each numbered section, by its number."""
    found = re.findall(r"^## (\d)\. (.*?)(?=^## |\Z)", text_of(guide_page(3, language)), re.M | re.S)
    return {int(number): text for number, text in found}


def install_command(system):
    return re.search(rf"^\| {re.escape(system)} \| `(.*?)` \|$", sections()[1], re.M).group(1)


def commands(number, language="en"):
    """The commands of a section, each with the site at which it is typed."""
    found = []
    for before, block in re.findall(r"(.*?)\n```sh\n(.*?)\n```", sections(language)[number], re.S):
        sites = [sites for words, sites in PLACES.items() if " ".join(before.lower().split()).endswith(words)]
        assert sites, f"the guide does not say where this is typed: {block}"
        found += [(site, line) for site in sites[0] for line in block.split("\n")]
    assert found, f"section {number} of the guide has no commands"
    return found


def receivers_of(site):
    """The answers to the questions of `init` about the alarm emails."""
    return {r"(by commas|dipisahkan koma), .*: ": f"piket@{site}.example", r"Mail server .*\]: ": ""}


class Reader:
    """The person who follows the guide. `typed` lists the commands of each site, `shown` what each has printed."""

    def __init__(self, servers, application, language="en"):
        self.servers, self.application, self.language = servers, application, language
        self.typed, self.shown, self.screen = {site: [] for site in servers}, {}, Screen(language)
        self.first_init = ""  # what `init` has printed in Tebo

    def _type(self, site, line):
        self.typed[site].append(line)
        return Terminal(self.servers[site], f"export KEMBAR_LANG={self.language}; {line}")

    def _finish(self, terminal, site, line, answers=None):
        self.shown[site, line] = self.screen.note(line, terminal.finish(answers=answers))

    def install(self, systems, for_drills=False):
        """`systems` says for each site which row of the table is its system."""
        lines = {site: install_command(system) for site, system in systems.items()}
        if for_drills:
            lines["jambi"] += " " + re.search(r"add the word `(\w+)`", sections()[1]).group(1)
        for terminal in [self._type(site, line) for site, line in lines.items()]:
            terminal.finish()

    def set_up(self, mail=True):
        """Accepts each proposal of `init` that is right, and reads the code to the other site. Without `mail`, it
        names no receivers."""
        first, second = commands(2, self.language)
        tebo = self._type(*first)
        accept_site(tebo)
        code = tebo.expect(r"(?:this code|kode ini): +(\S+)\n").group(1)
        jambi = self._type(*second)
        accept_site(jambi, "jambi" if self.servers["jambi"].host == self.servers["tebo"].host else "")
        jambi.answer("(Code that the other site shows|Kode yang .*): ", code + "\n")
        self._finish(jambi, *second, receivers_of("jambi") if mail else None)
        tebo.answer(r"(SPSE's database|Database SPSE).*\]: ", "\n")
        tebo.answer(r"(SPSE's uploads|unggahan SPSE).*: ", self.application.typed_folder + "\n")
        tebo.expect("SPSE has no database during this restart|SPSE tidak dapat mengakses database")
        with self.application.paused():
            tebo.answer("(Type yes or no|Ketik ya atau tidak): ", YES[self.language])
            tebo.expect("PostgreSQL (runs again|berjalan lagi)")
        self._finish(tebo, *first, receivers_of("tebo") if mail else None)
        self.first_init = self.shown[first]

    def add_receivers(self, *sites):
        """Step 3, for servers that were set up without receivers."""
        for site in sites:
            self.servers[site].shell(printed(NOTIFY, "install *"))
            enter_address(self.servers[site], printed(NOTIFY, "vi *").split()[1])
            self.type(site, printed(INSTALL, "runuser * kembar-notify --test"))

    def follow(self, number):
        """Types the commands of a section."""
        for site, line in commands(number, self.language):
            self.type(site, line)

    def type(self, site, line):
        """It must succeed."""
        wait_for(f"`{line}` to succeed", lambda: self._succeeds(site, line), 60)

    def _succeeds(self, site, line):
        """False: it has failed in a way for which the guide says to type it again."""
        terminal = self._type(site, line)
        try:
            self._finish(terminal, site, line)
        except AssertionError:
            if not re.search(r"not\s+(captured\s+completely|finished)|belum\s+(terekam\s+lengkap|selesai)",
                             terminal.shown):
                raise
        return (site, line) in self.shown


def enter_address(server, path):
    text, changes = re.subn(r"(?m)^to = .*", f'to = ["piket@{server.name}.example"]', server.shell(f"cat {path}"))
    assert changes == 1, text
    server.write(path, text)


def accept_site(terminal, name=""):
    terminal.answer(r"(This site|Nama lokasi).*\]: ", name + "\n")
    for question in ("Domain ", "(Address for the other site|Alamat untuk)"):
        terminal.answer(question + r".*\]: ", "\n")
