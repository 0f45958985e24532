# SPDX-License-Identifier: Apache-2.0
"""The committee's page of a node: its certificate and address, and a visitor who checks that certificate."""
import http.client
import os
import re
import ssl
import urllib.parse

from cluster import SOURCE, free_port, run


def make_certificate(node):
    done = run("env", "-C", node.folder, os.path.join(SOURCE, "deploy", "certificates.sh"), "page", "127.0.0.1")
    assert done.code == 0, str(done)


def add_page(node):
    """Adds [page] to the node's configuration. A node that runs takes it at once."""
    make_certificate(node)
    node.page_port = free_port()
    node.page = f"https://127.0.0.1:{node.page_port}"
    with open(node.config_path, "a", encoding="utf-8") as config:
        config.write(f'\n[page]\nlisten = "127.0.0.1:{node.page_port}"\ncertificate = "page.pem"\n')
    if node.running():
        node.reload()


class Visitor:
    def __init__(self, node, address="127.0.0.1", host="127.0.0.1"):
        self.host = host
        self.node, self.address, self.cookie, self.headers = node, address, "", {}

    def ask(self, path, form=None, method=None, **headers):
        """Returns (status, body), and keeps the headers of the answer."""
        trusted = ssl.create_default_context(cafile=os.path.join(self.node.folder, "page.pem"))
        connection = http.client.HTTPSConnection(self.host, self.node.page_port, context=trusted, timeout=60,
                                                 source_address=(self.address, 0))
        try:
            connection.request(method or ("GET" if form is None else "POST"), path,
                               form and urllib.parse.urlencode(form), {"Cookie": self.cookie, **headers})
            answer = connection.getresponse()
            self.headers = answer.headers
            return answer.status, answer.read().decode()
        finally:
            connection.close()

    def read(self, path):
        """The text of a page, without its tags."""
        return re.sub("<[^>]*>", "", self.ask(path)[1])

    def log_in(self, name, password, **more):
        """Returns the status: 303 if it has worked."""
        status, _ = self.ask("/", {"name": name, "password": password, **more})
        self.cookie = self.headers.get("Set-Cookie", "").split(";")[0]
        return status

    def is_in(self):
        return "type=password" not in self.ask("/")[1]


def committee_of(cluster):
    """Makes an account for all work units. Returns the function with which it reads a page of a site."""
    for node in cluster:
        add_page(node)
    password = cluster.ctl_json("account", "add", "panitia", "--all")["password"]
    cluster.wait_level()

    def page(site, path):
        visitor = Visitor(cluster[site])
        assert visitor.log_in("panitia", password) == 303
        return visitor.ask(path)[1]

    return page
