#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""A hub of three nodes on one S3 server. The commands are those of docs/more/hub.md."""
import fnmatch
import json
import os
import pathlib
import re
import shlex
import shutil
import socket

from cluster import Agent, free_port, main, program, run, say, wait_for
from documents_case import snapshot
from hub_case import set_blobs, wait_all_sent
from init_case import CODE
from notify_case import MailServer
from printed import printed, text_of
from province_case import ProvinceCase
from proxy import Proxy
from s3_servers import start_s3
from waits import wait_no_difference

PAGE = "docs/more/hub.md"
FILES, FILE_BYTES = 20, 1_000_000
LINE_BYTES_PER_S = 60_000
OPERATOR = "operator@provinsi.go.id"
# The page gives the steps of a move in words.
MOVE = ("kembarctl --log tebo export --at hub1 --to /media/move",
        "kembarctl invite tebo",
        "kembarctl init --join 10.3.0.6:7402 --site tebo",
        "kembarctl --log tebo import contents /media/move --at hub2",
        "kembarctl invite hub2",
        "kembarctl init --join 10.3.0.5:7402 --site hub2 --institution provinsi.go.id",
        "kembarctl member remove hub1",
        "sed -i 's/10.3.0.5:7401/10.3.0.6:7401/g' /etc/kembar/*.toml",
        "kembarctl --tls-cert /etc/kembar/person-colleague.pem --log tebo approve hub1 --remove",
        "kembarctl --log tebo log remove --at hub1 --to /media/move")


def forget_peer(server, name):
    text, count = re.subn(rf'\[\[peer]]\nname = "{name}"\n.*\n.*\n', "", server.read("kembard.toml"))
    assert count == 1, text
    server.write("kembard.toml", text)


class HubNodesTest(ProvinceCase):
    def line(self, server, pattern):
        """A command of the move or of the page, with the addresses and folders of this test."""
        (command,) = fnmatch.filter(MOVE, pattern) or [printed(PAGE, pattern)]
        return self.localised(server, command)

    def localised(self, server, line):
        for old, new in {"10.3.0.5:7401": self.hub1.address, "10.3.0.6:7401": self.hub2.address,
                         "10.3.0.7:7401": self.hub3.address, "/media/move": self.path("move"),
                         "/etc/kembar": server.folder}.items():
            line = line.replace(old, new)
        return line

    def type(self, server, pattern, *more, code=0):
        words = shlex.split(self.line(server, pattern))[1:]
        saved = [option for option in server.saved() if option.split("=")[0] not in words]
        done = run(program("kembarctl"), *saved, *more, *words)
        self.assertIn(code, (None, done.code), str(done))
        return done

    def join_as_printed(self, host, guest):
        invite = shlex.split(self.line(host, f"kembarctl invite {guest.name}"))[1:]
        waiting = self.begin(host, "--output", "json", *invite, "--dir", host.folder, "--code", CODE)
        shown = json.loads(waiting.stdout.readline())
        line = re.sub(r"\S+:7402", shown["address"], self.line(guest, f"kembarctl init --join * --site {guest.name}*"))
        self.assertTrue(line.startswith(shown["command"].removeprefix("sudo ")), shown)
        self.finish(self.begin(guest, *line.split()[1:], "--code", CODE, "--dir", guest.folder))
        self.finish(waiting)

    def behind_proxy(self, server):
        """It listens on another port than it announces, so that its bytes can be counted."""
        host, port = server.address.split(":")
        inner = f"{host}:{free_port()}"
        server.own += ["--listen", inner]
        proxy = Proxy(port, inner, socket.create_server((host, int(port))))
        self.addCleanup(proxy.stop)
        return proxy

    def set_up_nodes(self):
        self.s3, self.mail = start_s3(self), self.serve(MailServer)
        self.s3.make_bucket("hub")
        words = shlex.split(self.line(self.hub2, "kembarctl init --hub --site hub2 *"))[1:]
        listed = re.search(r"(?m)^hub_nodes = .*\n", text_of(PAGE))[0]
        for node in (self.hub1, self.hub2, self.hub3):
            for name in ("authority.pem", "authority.key") if node is not self.hub1 else ():
                shutil.copy(f"{self.hub1.folder}/{name}", node.folder)
            self.finish(self.begin(node, *(word.replace("hub2", node.name) for word in words), *node.own,
                                   "--mail-server", f"localhost:{self.mail.port}"))
            if node is not self.hub1:
                os.remove(f"{node.folder}/authority.key")
            set_blobs(node, 'store = "s3"\nupload_after_s = 1\n' + self.s3.toml("hub"))
            node.write("kembard.toml",
                       node.read("kembard.toml").replace("[mirror]\n", "[mirror]\n" + self.localised(node, listed)))
            node.boot()

    def told_by(self, node):
        self.hub = node
        return self.mails()

    def write_upload(self, name, size):
        pathlib.Path(self.path("uploads"), name).write_bytes(os.urandom(size))

    def wait_uploads_recorded(self):
        wait_no_difference(self.tebo.ctl, "documents", "--dir", self.path("uploads"), poll_s=1)

    def open_offices(self):
        for node, office in ((self.hub1, self.tebo), (self.hub1, self.server("bungo")),
                             (self.hub2, self.server("kerinci"))):
            words = self.line(node, "kembarctl invite bungo *").replace("bungo", office.name).split()
            self.join(node, office, *words[3:])
            office.sees(office.name, office.name, node.name)
        os.makedirs(self.path("uploads"))
        for number in range(FILES):
            self.write_upload(f"{number}.pdf", FILE_BYTES)
        self.agent = Agent("spse", self.tebo.folder)
        self.addCleanup(self.agent.stop)
        self.agent.config_path = f"{self.tebo.folder}/agent.toml"
        self.tebo.write("agent.toml",
                        f'[agent]\nname = "spse"\nnodes = ["{self.tebo.own[-1]}", "{self.hub1.address}"]\n'
                        f'log = "tebo"\nhttp = "127.0.0.1:{self.agent.http_port}"\n'
                        f'[documents]\nname = "file_prod"\ndir = "{self.path("uploads")}"\nsettle_ms = 200\n'
                        '[tls]\ncertificate = "agent-spse.pem"\nauthorities = "authorities.pem"\n')
        self.agent.start()
        self.wait_uploads_recorded()

    def shares(self):
        rows = self.type(self.hub2, "kembarctl hub status", "--output", "json").json()
        return {row["log"]: row["node"] for row in rows if row["log"]}

    def fill_new_node(self):
        self.type(self.hub1, "* export *")
        self.write_upload("after-the-export.pdf", 5_000)
        self.join_as_printed(self.hub2, self.tebo)
        wait_for("the records", lambda: self.hub2.labelled("kembar_log_documents_missing", log="tebo"), poll_s=0.2)
        self.assertRegex(self.type(self.tebo, "* member remove *", code=1).err,
                         r"(?s)Warning: Hub2 (lacks the contents|has \d+ of).*only one copy.*not confirmed")
        self.type(self.hub2, "* import contents *")
        self.join_as_printed(self.hub1, self.hub2)
        wait_for("the end of the warning",
                 lambda: "Warning" not in self.type(self.tebo, "* member remove *", code=1).err)

    def leave_old_node(self):
        self.assertIn("members tebo, hub2", self.type(self.tebo, "* member remove *", "--yes").out)
        forget_peer(self.tebo, "hub1")
        self.assertEqual(run("sh", "-c", self.line(self.tebo, "sed *")).code, 0)
        self.tebo.reload()
        self.agent.stop()
        self.agent.start()
        self.hub1.write("kembard.toml", self.hub1.read("kembard.toml").replace(', "tebo"]', "]"))
        for node, peer in ((self.hub1, "tebo"), (self.hub1, "hub2"), (self.hub2, "hub1")):
            forget_peer(node, peer)
            node.reload()
        self.type(self.hub1, "* approve *")
        self.type(self.hub1, "* log remove *", "--yes")

    def test_an_office_moves_and_a_node_falls_silent(self):
        self.hub1, self.hub2, self.hub3, self.tebo = map(self.server, ("hub1", "hub2", "hub3", "tebo"))
        # Either end may dial.
        from_office = self.behind_proxy(self.tebo).backward, self.behind_proxy(self.hub2).forward
        self.set_up_nodes()
        self.open_offices()
        self.assertEqual(self.shares(), {"tebo": "hub1", "bungo": "hub1", "kerinci": "hub2"})
        self.assertRegex(self.type(self.hub3, "kembarctl log list").out, r"(?m)^tebo +hub1 ")
        self.assertRegex(self.type(self.hub3, "* --log tebo status").out, r"verdict\s+of\s+Hub1")
        self.type(self.hub1, "* verify *")
        self.assertIn("Weekly report: all is well", self.told_by(self.hub3)[OPERATOR])
        rights = self.tebo.read("access.toml")
        for direction in from_office:
            direction.bytes, direction.bytes_per_s = 0, LINE_BYTES_PER_S
        self.fill_new_node()
        self.assertNotIn("kerinci", str(self.told_by(self.hub1)))
        self.leave_old_node()
        sent = sum(direction.bytes for direction in from_office)
        say(f"{sent} bytes have left the office, which has {FILES * FILE_BYTES} bytes of documents")
        self.assertLess(sent, FILES * FILE_BYTES / 4)
        self.assertEqual(self.shares(), {"tebo": "hub2", "bungo": "hub1", "kerinci": "hub2"})
        self.assertEqual(self.tebo.read("access.toml"), rights)
        self.write_upload("after-the-move.pdf", 5_000)
        self.wait_uploads_recorded()
        status = self.tebo.status("tebo")
        self.assertEqual((status["state"], {node["name"] for node in status["nodes"]}), ("protected", {"tebo", "hub2"}))
        self.assertEqual({alarm["id"] for alarm in status["alarms"]}, {"no-notifier", "no-database"})
        self.assertRegex(self.type(self.hub2, "kembarctl hub status").out,
                         r"(?s)bungo +hub1 .*Next: kembarctl --node ")
        wait_all_sent(self.hub2)
        wait_for("the old packs to go", lambda: sum(self.s3.objects("hub").values()) < 1.1 * FILES * FILE_BYTES,
                 60, poll_s=1)

        self.hub1.kill9()
        self.assertRegex(self.type(self.hub2, "kembarctl hub status").out,
                         "^Critical: hub1 is not responding")
        self.assertIn("hub1", self.type(self.hub2, "* check --all", code=2).out)
        for node in (self.hub2, self.hub3):
            told = {address: text for address, text in self.told_by(node).items() if "node hub1" in text}
            self.assertEqual(set(told), {OPERATOR})
        self.tebo.kill9()
        done = self.hub2.ctl("--log", "tebo", "restore", "documents", "--to", self.path("restored"))
        self.assertEqual(done.code, 0, str(done))
        restored, uploads = ({name: file for name, file in snapshot(self.path(folder)).items() if b".pdf" in name}
                             for folder in ("restored", "uploads"))
        self.assertEqual((len(restored), restored), (FILES + 2, uploads))


if __name__ == "__main__":
    main()
