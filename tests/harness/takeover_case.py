# SPDX-License-Identifier: Apache-2.0
"""Common parts of the tests about `takeover`: two sites, each with a node, a PostgreSQL, a folder for the uploads and
one for the configuration. The office begins in Tebo. Jambi has no role, no database and no file.

All comparisons are the test's own.
"""
import grp
import hashlib
import os
import pwd
import shutil
import subprocess
import time
from unittest import mock

import pg_checksum
from cluster import Agent, die_with_parent, program, say, wait_for
from documents_case import MAPPING, read
from pg_case import DATABASE, OFTEN, LogTail, PgTest

USER, OTHER_USER = "daemon", "bin"
SCHEMA = """
CREATE TABLE paket (id serial PRIMARY KEY, nama text, diubah timestamp);
CREATE TABLE sesi (nama text);
CREATE FUNCTION cap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.diubah = now(); RETURN NEW; END';
CREATE TRIGGER cap BEFORE INSERT ON paket FOR EACH ROW EXECUTE PROCEDURE cap();
INSERT INTO paket (nama) SELECT 'Jalan 200 m² ' || n FROM generate_series(1, 50) n;
SELECT lo_from_bytea(7001, 'kontrak'), lo_from_bytea(7002, 'adendum'), lo_from_bytea(7003, 'rekap');
"""
OF_THE_ADMINISTRATOR = """
CREATE ROLE laporan LOGIN; CREATE ROLE pembaca; GRANT pembaca TO laporan; GRANT laporan TO kembar;
ALTER ROLE laporan SET datestyle TO 'SQL, DMY';
SELECT format('ALTER ROLE laporan IN DATABASE %I SET search_path TO arsip, public', current_database()) \\gexec
CREATE TABLE rekap (id int PRIMARY KEY); ALTER TABLE rekap OWNER TO laporan;
ALTER LARGE OBJECT 7003 OWNER TO laporan;
GRANT SELECT ON paket TO pembaca;
"""
RIGHTS = """
SELECT relname || ' ' || relowner::regrole || ' ' || has_table_privilege('pembaca', oid, 'SELECT') FROM pg_class
  WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'S')
UNION ALL SELECT oid || ' ' || lomowner::regrole FROM pg_largeobject_metadata
UNION ALL SELECT proname || ' ' || proowner::regrole FROM pg_proc WHERE proname = 'cap'
UNION ALL SELECT datdba::regrole || ' ' || encoding || ' ' || datcollate FROM pg_database
  WHERE datname = current_database()
UNION ALL SELECT concat_ws(' ', rolname, rolcanlogin, rolsuper, rolconfig, pg_has_role(oid, 'pembaca', 'member'),
  has_schema_privilege(oid, 'public', 'CREATE')) FROM pg_roles WHERE rolname IN ('epns', 'laporan', 'pembaca')
UNION ALL SELECT setconfig::text FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase
  WHERE datname = current_database() AND setrole <> 0
UNION ALL SELECT current_setting('timezone') ORDER BY 1
"""


def tree(root):
    """Owner, group, mode and content of a directory and of everything in it, by path; not what was set aside."""
    found = {}
    for at, folders, files in os.walk(root):
        folders[:] = [name for name in folders if not name.startswith(".kembar-aside")]
        for path in [at] + [os.path.join(at, name) for name in files if not name.startswith(".kembar-")]:
            facts = os.lstat(path)
            found[os.path.relpath(path, root)] = (
                pwd.getpwuid(facts.st_uid).pw_name, grp.getgrgid(facts.st_gid).gr_name, oct(facts.st_mode),
                None if path == at else hashlib.sha256(read(path)).hexdigest())
    return found


class Site:
    def __init__(self, case, name, **settings):
        self.name, self.server = name, case.start_server(name, **settings)
        self.dir, self.config_dir = case.path(f"{name}-uploads"), case.path(f"{name}-etc")
        self.agent = Agent("spse", self.config_dir)
        self.agent.config_path = os.path.join(self.config_dir, "agent.toml")
        self.env = {"TZ": case.ZONES[name]} if name in case.ZONES else {}
        self.agent.launcher = ["env", f"TZ={self.env['TZ']}"] if self.env else []
        case.agents.append(self.agent)

    def sums(self):
        return self.server.checksum(DATABASE), self.server.admin.rows(DATABASE, RIGHTS), tree(self.dir)

    def upload(self, path, content, user=USER, mode=0o600):
        """As the application: with its own user, and with no right for others."""
        subprocess.run(["sh", "-ec", 'umask 027; mkdir -p "$(dirname "$0")"; cat >"$0"; chmod "$1" "$0"',
                        os.path.join(self.dir, path), f"{mode:o}"], input=content, check=True,
                       user=USER, group=USER, extra_groups=[], cwd="/")
        shutil.chown(os.path.join(self.dir, path), user, user)


class TakeoverCase(PgTest):
    OFFICE = DATABASE
    CERTIFICATES = True
    TEBO_PROGRAMS = None  # the installed PostgreSQL
    MORE_SCHEMA = MORE_RULES = ""
    ZONES = {}  # of the servers, by site. Tebo's database is in Asia/Jakarta in any case.

    def setUp(self):
        super().setUp()
        if os.geteuid() != 0:
            self.skipTest("only root can give files away")
        os.chmod(self.folder, 0o755)
        _, self.random = self.seeded()
        self.bids = 0
        self.cluster = self.start_cluster("tebo", "jambi")
        self.tebo = Site(self, "tebo", programs=self.TEBO_PROGRAMS)
        self.jambi = Site(self, "jambi", timezone="UTC")
        for site in (self.tebo, self.jambi) if self.CERTIFICATES else ():  # as `init` leaves it
            shutil.copy(os.path.join(self.cluster.folder, "agent-other.pem"), f"{site.config_dir}/agent-spse.pem")
        self.open_office(self.tebo)

    def open_office(self, site):
        site.server.create_database(DATABASE)
        site.server.sql(DATABASE, SCHEMA + self.MORE_SCHEMA)
        site.server.admin.sql(DATABASE, OF_THE_ADMINISTRATOR)
        os.makedirs(f"{site.dir}/kosong/dalam")
        for path, mode in (("", 0o750), ("kosong", 0o2770), ("kosong/dalam", 0o2770)):
            shutil.chown(os.path.join(site.dir, path), USER, USER)
            os.chmod(os.path.join(site.dir, path), mode)
        site.upload("paket/1/penawaran.pdf", self.random.randbytes(1_200_000))
        site.upload("paket/2/laporan.pdf", b"of another user", OTHER_USER, 0o644)
        mapping = self.path("mapping.toml", '[[package]]\ntable = "public.paket"\nprefix = "paket/"\n' + MAPPING
                            + self.MORE_RULES)
        often = "".join(f"{key} = {value}\n" for key, value in OFTEN.items())
        agent = site.agent.write_sections(
            self.cluster, f'[postgres]\nname = "spse"\nmapping = "{mapping}"\n{often}exclude = ["public.temp_*"]\n'
            f'dsn = "{site.server.dsn(DATABASE, user="kembar", password="rahasia")}"\n'
            f'[documents]\nname = "file_prod"\ndir = "{site.dir}"\nsettle_ms = 200\n')
        agent.server, agent.database, agent.cluster = site.server, DATABASE, self.cluster
        agent.tail = LogTail(self.cluster)
        self.wait_captured(agent.start())
        for item in ("large-object/7003/0", "place/documents/file_prod/kosong/dalam"):
            wait_for(f"{item} to be recorded", lambda: agent.tail.update().latest.get(item))
        wait_for("the first copy to end", lambda: self.cluster.node_status("jambi")["data_until"], 60)
        self.wait_recorded(site)

    def store_bid(self, site):
        self.bids += 1
        site.upload(f"paket/{self.bids}/baru/penawaran.pdf", self.random.randbytes(5_000))
        site.server.sql(DATABASE, f"INSERT INTO paket (nama) VALUES ('Penawaran {self.bids}')")

    def wait_recorded(self, site, level=True):
        for what in (["postgres", "--dsn", site.server.dsn(DATABASE)], ["documents", "--dir", site.dir]):
            wait_for(f"the {what[0]} of {site.name} to be recorded",
                     lambda: self.cluster.try_ctl("compare", *what, "--as-of", "newest").code == 0, 60)
        if level:
            self.cluster.wait_level()

    def lose(self, site):
        site.agent.stop()
        self.cluster[site.name].kill9()

    def words(self, site, *more):
        return ["takeover", "--to", site.name, "--dsn", site.server.dsn("postgres"), "--dir", site.dir,
                "--config-dir", site.config_dir, "--no-start", *more]

    def take_over(self, site, *more, code=0):
        with mock.patch.dict(os.environ, site.env):
            done = self.cluster.try_ctl("--yes", "--output", "json", *self.words(site, *more), seconds=120)
        self.assertEqual(done.code, code, str(done))
        return done

    def kill_takeover(self, site, *more):
        """At a random moment of a random step."""
        step = f"[{self.random.randint(1, 6)}/6]"
        with subprocess.Popen([program("kembarctl"), "--node", self.cluster.addresses, "--yes",
                               *self.words(site, *more)], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              text=True, preexec_fn=die_with_parent, env=os.environ | site.env) as process:
            shown = ""
            while step not in shown:
                line = process.stderr.readline()
                self.assertTrue(line, f"it has ended before {step}:\n{shown}")
                shown += line
            time.sleep(self.random.random() ** 3)
            process.kill()
            say(f"to {site.name}: killed after {[*shown.splitlines(), *process.stderr][-1][:40].strip()}")

    def assert_has(self, site, sums):
        rows, rights, files = site.sums()
        self.assertEqual(pg_checksum.difference(sums[0], rows), [])
        self.assertEqual((rights, files), sums[1:])
        self.assertEqual(site.server.sql("postgres", "SELECT rolname FROM pg_roles WHERE rolname ~ 'takeover'"), "")

    def start_agent_of(self, site):
        """With the file that the takeover has written. Returns when it has recorded a bid."""
        site.agent.stop()
        site.agent.start(wait=False)
        self.store_bid(site)
        self.wait_recorded(site, level=False)

    def move_with_a_kill(self, old, new, lost):
        """The office moves, although the first command is killed. The other site then comes back."""
        self.store_bid(old)
        if lost:
            self.wait_recorded(old)
            self.lose(old)
        sums, options = old.sums(), ["--without", old.name] if lost else []
        self.kill_takeover(new, *options)
        done = self.take_over(new, *options).json()
        self.assertEqual((done["primary"], done["database"], done["dir"]), (new.name, DATABASE, new.dir))
        self.assert_has(new, sums)
        old.agent.stop()
        if lost:
            self.cluster[old.name].start()
        self.start_agent_of(new)
        self.cluster.wait_level()

    def make_standby(self, site, database):
        """As docs/more/warm-copies.md says: with a role of its own. Returns the sink's DSN."""
        if not site.server.sql("postgres", "SELECT 1 FROM pg_roles WHERE rolname = 'kembar_standby'"):
            site.server.sql("postgres", "CREATE ROLE kembar_standby LOGIN")
        site.server.sql("postgres", f"CREATE DATABASE {database} OWNER kembar_standby;"
                                    "GRANT SET ON PARAMETER session_replication_role TO kembar_standby")
        return site.server.dsn(database, user="kembar_standby")

    def start_warm_copies(self, site, database):
        """With the agent's user."""
        os.makedirs(site.dir)
        site.agent.write_sections(self.cluster, f'[sink]\ndsn = "{self.make_standby(site, database)}"\n'
                                                f'[documents_sink]\ndir = "{site.dir}"\n').start()
        wait_for("the warm copies to be filled", lambda: site.agent.get("/healthz")[1].count(": following") == 2, 60)
