# SPDX-License-Identifier: Apache-2.0
"""A real application in the place of SPSE: Debian's Redmine with PostgreSQL. An issue stands for a tender package.

People use it through its own pages and its REST API. `faults` lists each request that failed. Its configuration is the
one that Debian's installer has written.
"""
import base64
import contextlib
import hashlib
import http.client
import json
import os
import re
import shlex
import threading
import time
import urllib.parse

from cluster import wait_for
from office import DebianPostgres, OfficeTest
from roots import FRESH_REDMINE, debian_root, redmine_root
from waits import is_safe_after, wait_safe_after

USER, DATABASE, UPLOADS = "www-data", "redmine_default", "/var/lib/redmine/default/files"
PORT, ADMIN_PASSWORD = 9292, "sandi-admin-5502"
ARCHIVE = "arsip"  # the folder to which the administrator moves old uploads
MAPPING = """[[package]]
table = "public.issues"
prefix = "paket/"
title = "subject"

[[member]]
table = "public.journals"
column = "journalized_id"
parent = "public.issues"
where = "journalized_type"
is = "Issue"

[[member]]
table = "public.attachments"
column = "container_id"
parent = "public.issues"
where = "container_type"
is = "Issue"

[[files]]
table = "public.attachments"
number = "id"
path = "{disk_directory}/{disk_filename}"
size = "filesize"
hash = "digest"
algorithm = "sha256"

[[attachment]]
table = "public.attachments"
column = "id"

[[member]]
table = "public.watchers"
column = "watchable_id"
parent = "public.issues"
where = "watchable_type"
is = "Issue"
"""


class RedminePostgres(DebianPostgres):
    """Gives a server of Redmine's root a cluster of its own, with what Redmine's installer puts into it."""

    def install(self, server):
        server.shell("pg_createcluster --start 15 main")
        server.shell(f"sed '/^CREATE ROLE postgres;/d' {FRESH_REDMINE} | psql -Xq -v ON_ERROR_STOP=1", "postgres")


class Redmine:
    """`bids` has the SHA-256 of each document that people have attached and not deleted, by issue and by its number."""
    typed_folder = UPLOADS

    def __init__(self, server, programs):
        self.server, self.psql = server, f"{programs}/psql"
        self.faults, self.requests, self.uploads, self.bids, self.recent = [], 0, 0, {}, []
        self._cookie, self._thread, self._stop, self._turn = "", None, threading.Event(), threading.RLock()

    def setting(self, key):
        """A value of this server's database.yml."""
        text = self.server.shell("cat /etc/redmine/default/database.yml")
        return re.search(rf"(?m)^ +{key}: *[\"']?(.*?)[\"']?$", text).group(1)

    def sql(self, script):
        """As a job of the administrator runs it: with Redmine's own user, role and password."""
        login = shlex.join([f"PGUSER={self.setting('username')}", f"PGPASSWORD={self.setting('password')}"])
        return self.server.shell(
            f"env {login} {self.psql} -XAtq -v ON_ERROR_STOP=1 -h localhost {DATABASE} <<'END'\n{script}\nEND", USER)

    def serve(self):
        """Debian leaves the choice of the web server to the administrator."""
        self.server.shell(f"systemd-run --unit redmine --uid {USER} --working-directory /usr/share/redmine"
                          f" --setenv REDMINE_INSTANCE=default puma -e production -b tcp://127.0.0.1:{PORT}")

        def listens():
            assert self.server.try_shell("systemctl is-active redmine").code == 0, self.server.shell(
                "journalctl -n 40 -u redmine")
            return self.server.shell(f"ss -Hltn sport = {PORT}")

        wait_for("Redmine to listen", listens, 300, poll_s=1)

    def shut_down(self):
        self.server.shell("systemctl stop redmine")

    def _request(self, method, path, body, headers):
        with self._turn, contextlib.closing(http.client.HTTPConnection("localhost", PORT)) as connection:
            connection.sock = self.server.connect(PORT)
            connection.request(method, path, body, headers)
            answer = connection.getresponse()
            content = answer.read()
            self.requests += 1
        assert answer.status < 400, f"{method} {path}: {answer.status} {content[:300]!r}"
        return answer, content

    def _page(self, method, path, body=None):
        answer, content = self._request(method, path, body, {
            "Cookie": self._cookie, "Content-Type": "application/x-www-form-urlencoded"})
        self._cookie = answer.getheader("Set-Cookie", self._cookie).split(";")[0]
        return answer.status, content.decode()

    def _submit(self, page, target, fields):
        """Opens a page as a browser does, and sends its form. Redmine answers a good one with a redirect."""
        token = re.search(r'name="csrf-token" content="(.*?)"', self._page("GET", page)[1]).group(1)
        status, text = self._page("POST", target, urllib.parse.urlencode({"authenticity_token": token, **fields}))
        assert status == 302, f"{target} has refused the form: {re.findall('flash.*|errorExplanation.*', text)}"

    def log_in(self, password=ADMIN_PASSWORD):
        self._cookie = ""
        self._submit("/login", "/login", {"username": "admin", "password": password})

    def api(self, method, path, body=None):
        """Sends bytes as they are, and anything else as JSON. Returns the bytes of the answer."""
        raw = isinstance(body, bytes)
        return self._request(method, path, body if raw or body is None else json.dumps(body), {
            "Authorization": "Basic " + base64.b64encode(f"admin:{ADMIN_PASSWORD}".encode()).decode(),
            "Content-Type": "application/octet-stream" if raw else "application/json"})[1]

    def install(self):
        """What the administrator does on the first day."""
        self.serve()
        self.log_in("admin")
        self._submit("/my/password", "/my/password",
                     {"password": "admin", "new_password": ADMIN_PASSWORD, "new_password_confirmation": ADMIN_PASSWORD})
        self._submit("/settings?tab=api", "/settings/edit?tab=api", {"settings[rest_api_enabled]": "1"})
        self.add_project("tender")

    def add_project(self, name):
        self.api("POST", "/projects.json", {"project": {"name": name, "identifier": name}})

    def delete_project(self, name, issues):
        self.api("DELETE", f"/projects/{name}.json")
        for issue in issues:
            del self.bids[issue]

    def upload(self, size):
        """The file belongs to nothing until somebody attaches it. Returns its entry for that, and its SHA-256."""
        content = os.urandom(size)
        name = f"Dokumen Penawaran {self.uploads}.pdf"
        answer = json.loads(self.api("POST", "/uploads.json?filename=" + urllib.parse.quote(name), content))
        self.uploads += 1
        return answer["upload"], hashlib.sha256(content).hexdigest()

    def add_issue(self, sizes, project="tender"):
        """A tender with documents of these sizes. Returns its number."""
        uploads = [self.upload(size) for size in sizes]
        issue = json.loads(self.api("POST", "/issues.json", {"issue": {
            "project_id": project, "subject": f"Pembangunan jalan desa {self.uploads}", "watcher_user_ids": [1],
            "uploads": [{"token": entry["token"]} for entry, _ in uploads]}}))["issue"]["id"]
        self.bids[issue] = {entry["id"]: digest for entry, digest in uploads}
        return issue

    def delete_document(self, issue):
        self.api("DELETE", f"/attachments/{self.bids[issue].popitem()[0]}.json")

    def downloads(self):
        """What Redmine gives for each document of `bids`, in the same form."""
        return {issue: {number: hashlib.sha256(self.api("GET", f"/attachments/download/{number}")).hexdigest()
                        for number in documents} for issue, documents in self.bids.items()}

    def path_of(self, issue):
        return UPLOADS + "/" + self.sql("SELECT disk_directory || '/' || disk_filename FROM attachments"
                                        f" WHERE container_id = {issue} ORDER BY id LIMIT 1").strip()

    def move_to_archive(self):
        """The administrator moves the folders of the years, and tells Redmine where they are."""
        with self._turn:
            self.sql(f"BEGIN; UPDATE attachments SET disk_directory = '{ARCHIVE}/' || disk_directory;\n"
                     f"\\! cd {UPLOADS} && mkdir -p {ARCHIVE} && mv 2* {ARCHIVE}\nCOMMIT")
            assert self.server.shell(f"ls {UPLOADS}") == ARCHIVE + "\n", "the folders were not moved"

    def _round(self, number):
        """A new tender, and one other thing. The documents are about half of what a line of 1 Mbit/s carries."""
        self.recent.append(self.add_issue([3_000_000 if number % 18 == 4 else 250_000, 40_000]))
        kind = number % 6
        if kind == 0:
            self.api("PUT", f"/issues/{self.recent[0]}.json", {"issue": {"notes": "Jadwal diubah", "status_id": 2}})
        elif kind == 1:
            self.delete_document(self.recent[-1])  # the wrong file, which is noticed at once
        elif kind == 2:
            self.log_in()
        elif kind == 3:
            self.api("DELETE", f"/issues/{self.recent[0]}.json")
            del self.bids[self.recent.pop(0)]
        elif kind == 4:
            self.upload(60_000)  # its form is never sent
        else:
            self.delete_document(self.recent[-3])

    def _work(self):
        number = 0
        while not self._stop.is_set():
            try:
                with self._turn:
                    self._round(number)
            except (AssertionError, OSError, http.client.HTTPException) as error:
                self.faults.append(repr(error))
            number += 1
            self._stop.wait(8)

    def start(self):
        """People begin to work. They change only the tenders that they have made."""
        self._stop.clear()
        self._thread = threading.Thread(target=self._work)
        self._thread.start()

    def stop(self):
        self._stop.set()
        if self._thread:
            self._thread.join()

    def paused(self):
        """For `with`: nobody else sends a request, as during a restart that was announced."""
        return self._turn


class RedmineTest(OfficeTest):
    application_class = Redmine
    redmine_at = ("tebo",)  # any other site has the plain root

    def root_of(self, site, packages):
        return (redmine_root if site in self.redmine_at else debian_root)(packages)

    def open_redmine(self):
        self.open_office(RedminePostgres(), {"tebo": "Debian 12", "jambi": "Debian 12"})
        for site in set(self.redmine_at) - {"tebo"}:
            RedminePostgres().install(self.servers[site])

    def assert_safe_now(self, server):
        """The other site gets all that was written before, and the next status is Safe too."""
        now = time.time()
        wait_safe_after(lambda: self.status(server), now, 150, poll_s=2)
        self.assertTrue(is_safe_after(self.status(server), now), server.try_shell("kembarctl status").out)

    def rights_of_uploads(self):
        return self.tebo.shell(f"ls -ld {UPLOADS} | cut -c 1-11; find {UPLOADS} -printf '%y %u %g %m\\n' | sort -u")

    def give_mapping(self, text=MAPPING):
        """The operator writes the rules by hand, and reloads the agent, as docs/reference/mapping.md says. His packages
        are the issues."""
        self.tebo.write("/etc/kembar/spse-mapping.toml", text)
        self.tebo.shell("kembarctl mapping check /etc/kembar/spse-mapping.toml; systemctl reload kembar-agent")

    def mail(self, site):
        return [message["text"] for message in self.mailboxes[site].messages()]

    def mail_since(self, counts):
        return {site: self.mail(site)[counts[site]:] for site in self.servers}

    def mail_counts(self):
        return {site: len(self.mail(site)) for site in self.servers}
