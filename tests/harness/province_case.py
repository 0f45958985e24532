# SPDX-License-Identifier: Apache-2.0
"""A hub and its offices, set up by `init` and `invite`, with certificates and agents."""
import functools
import os
import pathlib
import re

from cluster import Agent, accept_lack, program, run, wait_for
from init_case import InitCase
from notify_case import MailServer, NotifyCase

OPERATOR = "operator@provinsi.example"
FILE_BYTES = 20_000
BY_PATH = '[[document]]\npath = "paket/{key}/**"\npackage = "paket/{key}"\n'


def official(name):
    return f"kepala@{name}.example"


def by_log(metrics, name, label=""):
    found = re.findall(rf'^kembar_log_{name}{{log="([^"]+)"{label}}} (\S+)', metrics, re.M)
    return {log: float(value) for log, value in found}


class ProvinceCase(InitCase):
    serve = NotifyCase.serve

    def open_hub(self):
        """Its node does not run yet."""
        self.mail = self.serve(MailServer)
        self.hub = self.server("hub")
        self.finish(self.begin(self.hub, "init", "--hub", "--site", "hub", "--institution", "provinsi.go.id",
                               *self.mail_options(OPERATOR), *self.hub.own))
        return self.hub

    def mail_options(self, address):
        return ["--mail-to", address, "--mail-server", f"localhost:{self.mail.port}"]

    def admit(self, name, *options):
        """A new office with one bid. Its agent does not run yet."""
        office = self.server(name)
        own = office.own
        office.own = own + self.mail_options(f"it@{name}.example")
        self.join(self.hub, office, "--office", *options)
        office.own = own
        office.uploads = self.path(f"uploads-{name}")
        self.upload(office, "penawaran.pdf")
        return office

    def upload(self, office, name, size=FILE_BYTES):
        folder = pathlib.Path(office.uploads, "paket", "1")
        folder.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(os.urandom(size))

    def record(self, office, sections="", mapping=""):
        """Starts the agent for the uploads, and for what `sections` name. Both sites accept the lack of a database."""
        office.agent = Agent("spse", office.folder)
        self.addCleanup(office.agent.stop)
        office.agent.config_path = f"{office.folder}/agent.toml"
        office.write("mapping.toml", mapping + BY_PATH)
        office.write("agent.toml",
                     f'[agent]\nname = "spse"\nnodes = ["{office.address}", "{self.hub.address}"]\n'
                     f'log = "{office.name}"\nhttp = "127.0.0.1:{office.agent.http_port}"\n{sections}'
                     f'[documents]\nname = "file_prod"\ndir = "{office.uploads}"\nmapping = "mapping.toml"\n'
                     '[tls]\ncertificate = "agent-spse.pem"\nauthorities = "authorities.pem"\n')
        office.agent.start()
        for site in () if "[postgres]" in sections else (office, self.hub):
            accept_lack(functools.partial(site.ctl, "--log", office.name), site.name)
        return office

    def safe_at_hub(self):
        return {log for log, safe in by_log(self.hub.get("/metrics")[1], "safe").items() if safe}

    def wait_safe_at_hub(self, *offices, seconds=90):
        """Until the hub calls exactly these safe."""
        names = {office.name for office in offices}
        wait_for(f"the hub to call {names} safe", lambda: self.safe_at_hub() == names, seconds, poll_s=0.3)

    def at_hub(self, *words):
        return run(program("kembarctl"), *self.hub.saved(), *words, seconds=120)

    def mails(self, code=0):
        """One run of the hub's timer. Returns the text that each address gets."""
        self.mail.letters.clear()
        done = run(program("kembar-notify"), "--config", f"{self.hub.folder}/notify.toml",
                   "--state", f"{self.hub.folder}/notify.json", env={"KEMBAR_LANG": "en", "no_proxy": "*"}, seconds=90)
        self.assertEqual(done.code, code, str(done))
        return {address: f"To: {mail['To']}\n{mail.get_content()}" for to, mail in self.mail.letters for address in to}
