#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""An office whose PostgreSQL runs on another server follows "Install by hand", is Safe, and can be taken over."""
import unittest

from cluster import main, say, wait_for
from machine import CODE
from printed import BLOCK, INSTALL, printed, text_of
from slips_offices import ADDRESS, APPLICATION, PG_CTL, POSTGRES, UPLOADS, offices_of_test

PASSWORD = "sandi-agen"
BIDS = "SELECT * FROM tawaran ORDER BY id"


def block_with(words):
    """The lines that the page tells its reader to put into a file."""
    [block] = [text for _, text in BLOCK.findall(text_of(INSTALL[-1])) if words in text]
    return block.replace("10.1.0.6", ADDRESS["spare"]).replace("PASSWORD", PASSWORD)


def append(server, path, text):
    server.type(f"cat >>{path} <<'END'\n{text}END")


class RemotePostgresTest(unittest.TestCase):
    def setUp(self):
        self.offices = offices_of_test(self.addCleanup)
        self.offices.empty_disk()
        self.jambi, self.tebo, self.database = map(self.offices.add_server, ("jambi", "tebo", "spare"))
        self.jambi.type(POSTGRES)
        self.database.type(f"{POSTGRES}{APPLICATION}\ncp -a {UPLOADS} /mnt/tebo/home; rm -r {UPLOADS};"
                           f"sed -i '/^wal_level/d' /srv/pg/postgresql.conf; sed -i /^host/d /srv/pg/pg_hba.conf;"
                           f"{PG_CTL} restart")
        self.tebo.login = "cd /mnt/disk; "
        self.tebo.type("usermod --home /var/lib/kembar kembar")  # as the installers create it

    def type(self, line):
        said = self.tebo.type(line)
        say(f"{line}\n{said}")

    def join(self):
        waiting = self.tebo.begin(f"kembarctl init --address {ADDRESS['tebo']} --code {CODE}")
        self.assertTrue(waiting.says(CODE), waiting.said)
        self.jambi.type(self.jambi.joining(f"{ADDRESS['tebo']}:7401"))
        say(waiting.succeed())
        for site in ("tebo", "jambi"):
            self.offices.do_without_notifier(site, "tebo")

    def follow_the_page(self):
        self.type(printed(INSTALL, "kembarctl protect --database - *") + " --yes")
        self.database.type(f"psql -v ON_ERROR_STOP=1 <<'END'\n{printed(INSTALL, 'CREATE ROLE *')}\n"
                           f"ALTER ROLE kembar PASSWORD '{PASSWORD}';\nEND")
        append(self.database, "/srv/pg/pg_hba.conf", block_with("host epns_prod"))
        self.database.type(f"{PG_CTL} restart")
        self.tebo.type("install -o kembar -m 600 /dev/null /var/lib/kembar/.pgpass")
        append(self.tebo, "/var/lib/kembar/.pgpass", block_with(":5432:"))
        append(self.tebo, "/etc/kembar/agent.toml", block_with("[postgres]"))
        self.type(printed(INSTALL, "kembarctl mapping propose --example *", TITLE="road 2 of spare"))
        self.type(printed(INSTALL, "systemctl restart kembar-agent"))
        self.type(printed(INSTALL, "kembarctl protect") + " --yes")

    def test_the_page_leads_to_safe_and_to_a_takeover(self):
        self.join()
        self.follow_the_page()
        self.database.sql("INSERT INTO tawaran VALUES (4, 1, 'after the initial sync')")
        wait_for("the bid", lambda: "public.tawaran/4" in str(self.jambi.ask("package show paket/1 --at jambi")))
        wait_for("Safe", lambda: self.tebo.ask("status")["safe"], 120, poll_s=0.5)
        self.type("kembarctl status; kembarctl package list")

        # Root has no password of its own for that server.
        bids = self.database.sql(BIDS)
        self.database.sql("DELETE FROM tawaran WHERE paket_id = 2; DELETE FROM paket WHERE id = 2")
        wait_for("the deletion", lambda: "deleted" in self.tebo.begin("kembarctl package show paket/2").end()[1])
        self.type("kembarctl --yes restore package paket/2")
        self.assertEqual(self.database.sql(BIDS), bids)
        compare = f"kembarctl compare postgres --as-of newest --dsn 'host={ADDRESS['spare']} dbname=epns_prod'"
        wait_for("the log to equal the database", lambda: self.tebo.works(compare), poll_s=0.5)

        self.offices.remove_server("tebo")
        self.offices.remove_server("spare")
        say(self.jambi.type(f"kembarctl --yes takeover --to jambi --without tebo --dir {UPLOADS}"))
        self.assertEqual(self.jambi.sql(BIDS), bids)
        self.assertEqual(self.jambi.type(f"cat {UPLOADS}/paket/3/penawaran.pdf"), "bid 3 of spare\n")


if __name__ == "__main__":
    main()
