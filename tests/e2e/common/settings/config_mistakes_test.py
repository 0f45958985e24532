#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""A configuration that cannot mean what it says fails --check. The program still starts with it, and raises an alarm
until the file is corrected."""
from cluster import ClusterTest, main, program, run, wait_for
from pg_case import PgTest

SITI = "spiffe://tebo.go.id/person/siti"
MAPPING = """[[package]]
table = "public.paket"
prefix = "paket/"
title = "PKT_NAMA"
value = "pkt_pagu "
[[member]]
table = "public.peserta"
column = "pkt_idd"
parent = "public.paket"
[[member]]
table = "public.tidak_ada"
column = "pkt_id"
parent = "public.paket"
"""


def entry(who, may="[]", more=""):
    return f'[[caller]]\nwho = "{who}"\nmay = {may}\n{more}\n'


def faults(daemon):
    """What --check wants to have fixed."""
    done = run(program(daemon.PROGRAM), "--config", daemon.config_path, "--check", "--json")
    found = {check["what"]: check["fault"] for check in done.json() if not check["ok"]}
    assert done.code == (1 if found else 0), str(done)
    return found


class NodeMistakes(ClusterTest):
    CERTIFICATES = True

    def test_access(self):
        cluster = self.make_cluster("tebo")
        node = cluster["tebo"]
        node.tls += f'access = "{self.path("access.toml")}"\n'
        cluster.configure()
        group = entry("spiffe://tebo.go.id/person/*", '["status", "read"]', 'logs = ["tebo"]')
        wrong = [(entry(who), "no certificate can have the name") for who in (
            SITI.replace("person", "persons"), SITI.replace("person/", ""), SITI + " ", "spiffe://*/person/siti",
            "spiffe://tebo.go.id/persons/*")]
        wrong += [(entry(SITI.replace("siti", "Siti")), "has capital letters"),
                  (group + entry(SITI), "an earlier entry"),
                  (entry(SITI, '["read"]') + entry(SITI), "an earlier entry"),
                  (entry(SITI, more='logs = ["tebo, bungo"]'), "no log can have the id")]
        for text, cause in wrong:
            self.path("access.toml", text)
            self.assertRegex(faults(node).get("access", ""), rf"access\.toml:\d+: caller\.\w+: .*{cause}", text)
        for text in (entry(SITI) + group + entry("spiffe://tebo*") + entry("*"),
                     entry(SITI, '["read"]', 'logs = ["tebo"]') + entry(SITI),
                     entry(SITI.replace("siti", "Siti"), '["read"]') + entry(SITI)):
            self.path("access.toml", text)
            self.assertEqual(faults(node), {}, text)

        self.path("access.toml", wrong[0][0])
        node.start()
        code, health = node.get("/healthz")
        self.assertEqual(code, 200)
        self.assertRegex(health, "critical: an entry of access.toml has no effect.*persons/siti")
        self.path("access.toml", entry(SITI))
        wait_for("the alarm to end", lambda: "access.toml" not in node.get("/healthz")[1])

    def test_node(self):
        node = self.make_cluster("tebo")["tebo"]
        node.tls = '[tls]\naccess = "access.toml"\n[[log]]\nid = "tebo "\nquota = "1GiB"\n'
        node.write_config([])
        self.assertRegex(faults(node)["names in the configuration"],
                         'log.id: no log can have the id "tebo ".*tls.access')
        node.start()
        self.assertIn("warning: a line of the configuration has no effect", node.get("/healthz")[1])

    def test_what_is_no_certificate(self):
        address = self.make_cluster("tebo").addresses
        for path, cause in ((self.folder, "cannot be read"), ("/dev/zero", "larger than 16 MiB")):
            done = run(program("kembarctl"), "--node", address, "--tls-cert", path, "--tls-ca", path, "status")
            self.assert_one_line_error(done, path, cause)

    def test_what_is_not_toml(self):
        for content, cause in (("a." * 400_000 + "a=1", "odd.toml:1: nested deeper"),
                               ("[node]\nname = “tebo”", "odd.toml:2: not TOML: it has curly"),
                               ("[node]\n".encode("utf-16"), "not UTF-8"),
                               ('# “.”\n[node]\nnam = "“' + "." * 99 + '"', "unknown key")):
            done = run(program("kembard"), "--config", self.path("odd.toml", content), "--print-config")
            self.assert_one_line_error(done, cause, code=1)


class MappingMistakes(PgTest):
    def test_columns_that_the_tables_lack(self):
        server = self.start_server()
        server.create_database("spse")
        server.sql("spse", "CREATE TABLE paket (pkt_id int PRIMARY KEY, pkt_nama text, pkt_pagu numeric);"
                           "CREATE TABLE peserta (id int PRIMARY KEY, pkt_id int);"
                           "INSERT INTO paket VALUES (1, 'Meja', 5)")
        cluster = self.start_cluster("tebo", "jambi")
        agent = self.make_agent(cluster, server, "spse", self.path("mapping.toml", MAPPING))
        self.assertRegex(faults(agent)["mapping"],
                         r'toml:4: .*"PKT_NAMA"; .*toml:5: .*"pkt_pagu "; .*toml:8: .*"pkt_idd"$')

        def alarms():
            return [alarm["id"] for alarm in cluster.status()["alarms"]]

        self.wait_captured(agent.start())
        wait_for("the alarm to reach the nodes", lambda: "mapping-mistaken" in alarms(), 60)
        self.path("mapping.toml", MAPPING.lower().replace('u "', 'u"').replace("idd", "id"))
        self.assertNotIn("mapping", faults(agent))
        agent.reload()
        wait_for("the alarm to end", lambda: "mapping-mistaken" not in alarms(), 60)
        wait_for("the title", lambda: "Meja" in [package["title"] for package in cluster.packages()])


if __name__ == "__main__":
    main()
