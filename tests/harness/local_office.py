# SPDX-License-Identifier: Apache-2.0
"""An office on this machine, which a test composes of an application, a link and two sites:

    class MyTest(PgTest):
        def test_it(self):
            office = Office(self, Bids(), proxied_link(self, 500_000), tebo=Site(self, "tebo", zone="Asia/Makassar"))
            office.start_split_agents()
            wait_mirrored(office.cluster)
            office.lose_tebo()
            office.take_over(office.jambi, "--without", "tebo")

The office begins in Tebo. Jambi has no role, no database and no file. All comparisons are the test's own.
"""
import grp
import hashlib
import os
import pwd
import shlex
import shutil
import subprocess
import time
from unittest import mock

import pg_checksum
from cluster import Agent, die_with_parent, program, say, wait_for
from documents_case import read
from office_applications import USER
from office_links import direct_link
from pg_case import DATABASE, OFTEN, LogTail
from pg_server import PgServer

OFTEN_KEYS = "".join(f"{key} = {value}\n" for key, value in OFTEN.items())
QUICK_KEYS = "settle_ms = 200\n"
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


def require_root(test):
    """Also opens the test's folder to the application's user."""
    if os.geteuid() != 0:
        test.skipTest("only root can give files away")
    os.chmod(test.folder, 0o755)


def attach(agent, cluster, server):
    """Tells `wait_captured` what this agent captures, and gives the agent its `tail` of the log."""
    agent.server, agent.database, agent.cluster, agent.tail = server, DATABASE, cluster, LogTail(cluster)


class Site:
    """A PostgreSQL with the plain roles of the guide, an agent, and folders for the uploads and the configuration.
    `zone` is that of the server, and `settings` are those of PostgreSQL. The office sets `cluster`."""

    def __init__(self, test, name, agent="spse", zone=None, database=True, programs=None, **settings):
        self.name, self.server, self.cluster = name, None, None
        if database:
            self.server = PgServer(name, settings, programs, DATABASE)
            test.servers.append(self.server)
            self.server.start()
        self.dir, self.config_dir = test.path(f"{name}-uploads"), test.path(f"{name}-etc")
        self.agent = Agent(agent, self.config_dir)
        self.agent.config_path = os.path.join(self.config_dir, "agent.toml")
        self.env = {"TZ": zone} if zone else {}
        self.agent.launcher = ["env", f"TZ={zone}"] if zone else []
        test.agents.append(self.agent)

    def create_database(self, schema):
        self.server.create_database(DATABASE)
        self.sql(schema)

    def sql(self, text):
        return self.server.sql(DATABASE, text)

    def rows_to_compare(self):
        return ["postgres", "--dsn", self.server.dsn(DATABASE)]

    def files_to_compare(self):
        return ["documents", "--dir", self.dir]

    def sums(self):
        """The rows, the rights and the files of the application `Tenders`."""
        return self.server.checksum(DATABASE), self.server.admin.rows(DATABASE, RIGHTS), tree(self.dir)

    def upload(self, path, content, user=USER, mode=0o600):
        """As the application: with its own user, and with no right for others."""
        subprocess.run(["sh", "-ec", 'umask 027; mkdir -p "$(dirname "$0")"; cat >"$0"; chmod "$1" "$0"',
                        os.path.join(self.dir, path), f"{mode:o}"], input=content, check=True,
                       user=USER, group=USER, extra_groups=[], cwd="/")
        shutil.chown(os.path.join(self.dir, path), user, user)


class Office:
    """Installs the application in Tebo, unless that site has no database. It starts no agent."""

    def __init__(self, test, application, link=None, tebo=None, jambi=None):
        if application.NEEDS_ROOT:
            require_root(test)
        self.test, self.application = test, application
        _, self.random = test.seeded()
        self.link = link or direct_link(test)
        self.cluster = self.link.cluster
        self.tebo, self.jambi = tebo or Site(test, "tebo"), jambi or Site(test, "jambi", timezone="UTC")
        self.files_agent = Agent("files", self.tebo.config_dir)
        self.takeover_options, self.takeover_login = [], {}  # of each `takeover`, and of its DSN
        for site in (self.tebo, self.jambi):
            site.cluster = self.cluster
            attach(site.agent, self.cluster, site.server)
            if self.cluster.agent_tls:  # as `init` leaves it
                shutil.copy(os.path.join(self.cluster.folder, "agent-other.pem"), f"{site.config_dir}/agent-spse.pem")
        if self.tebo.server:
            application.install(self)

    # -- agents

    def mapping_key(self):
        """Writes the application's rules. Returns the line of agent.toml that names their file."""
        return f'mapping = "{self.test.path("mapping.toml", self.application.rules)}"\n'

    def rows_section(self, keys=OFTEN_KEYS, password="rahasia"):
        agent = self.tebo.agent
        agent.dsn = self.tebo.server.dsn(DATABASE, user="kembar", **({"password": password} if password else {}))
        return f'[postgres]\nname = "{agent.name}"\ndsn = "{agent.dsn}"\n{self.mapping_key()}{keys}'

    def files_section(self, keys=QUICK_KEYS, name="file_prod"):
        return f'[documents]\nname = "{name}"\ndir = "{self.tebo.dir}"\n{keys}'

    def start_agent(self, *sections):
        return self.tebo.agent.write_sections(self.cluster, "".join(sections)).start()

    def start_split_agents(self, documents="", rows=True):
        """Rows and files get an agent each, so either can fall behind. `documents`: more lines of that section."""
        self.tebo.agent.write_sections(self.cluster, self.rows_section())
        if rows:
            self.tebo.agent.start()
        self.test.agents.append(self.files_agent)
        self.files_agent.write_sections(self.cluster, self.files_section(
            f"{self.mapping_key()}{QUICK_KEYS}canary_every_s = 1\n{documents}")).start()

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

    # -- commands

    def ask(self, *words, code=0):
        done = self.cluster.try_ctl("--output", "json", *words, seconds=120)
        self.test.assertEqual(done.code, code, str(done))
        return done.json()

    def drill(self, code):
        return self.ask("drill", "run", "--at", "jambi", "--dir", self.test.folder, code=code)

    def statement(self):
        return self.cluster.try_ctl("--output", "json", "report").json()["statement"]

    def type_all(self, commands):
        for command in commands:
            name, *words = shlex.split(command)
            self.test.assertEqual(name, "kembarctl")
            self.cluster.ctl(*words)

    # -- takeovers

    def lose(self, site):
        site.agent.stop()
        self.cluster[site.name].kill9()

    def lose_tebo(self):
        """After Jambi has got all that the agents have sent."""
        self.files_agent.stop()
        self.tebo.agent.stop()
        self.cluster.wait_level()
        self.lose(self.tebo)

    def words(self, site, *more):
        return ["takeover", "--to", site.name, "--dsn", site.server.dsn("postgres", **self.takeover_login), "--dir",
                site.dir, "--config-dir", site.config_dir, "--no-start", *self.takeover_options, *more]

    def take_over(self, site, *more, code=0):
        with mock.patch.dict(os.environ, site.env):
            done = self.cluster.try_ctl("--yes", "--output", "json", *self.words(site, *more), seconds=120)
        self.test.assertEqual(done.code, code, str(done))
        return done

    def dry_run(self, *more):
        return self.cluster.try_ctl("--output", "json", *self.words(self.jambi, "--dry-run", *more)).json()

    def wait_loss(self, kind):
        wait_for(kind, lambda: kind in [one["kind"] for one in self.dry_run()["losses"]], 90, poll_s=1)

    def interrupt_takeover(self, site, *more):
        """It fails to write the configuration, when the database has got the office's name."""
        folders = [f"{site.config_dir}/spse-mapping.toml{end}" for end in ("", ".before-takeover")]
        for folder in folders:
            os.makedirs(f"{folder}/in-the-way")
        self.test.assertIn("[5/6]", self.take_over(site, *more, code=1).err)
        for folder in folders:
            shutil.rmtree(folder)

    def kill_takeover(self, site, *more):
        """At a random moment of a random step."""
        step = f"[{self.random.randint(1, 6)}/6]"
        with subprocess.Popen([program("kembarctl"), "--node", self.cluster.addresses, "--yes",
                               *self.words(site, *more)], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              text=True, preexec_fn=die_with_parent, env=os.environ | site.env) as process:
            shown = ""
            while step not in shown:
                line = process.stderr.readline()
                self.test.assertTrue(line, f"it has ended before {step}:\n{shown}")
                shown += line
            time.sleep(self.random.random() ** 3)
            process.kill()
            say(f"to {site.name}: killed after {[*shown.splitlines(), *process.stderr][-1][:40].strip()}")

    def assert_has(self, site, sums):
        rows, rights, files = site.sums()
        self.test.assertEqual(pg_checksum.difference(sums[0], rows), [])
        self.test.assertEqual((rights, files), sums[1:])
        roles = site.server.sql("postgres", "SELECT rolname FROM pg_roles WHERE rolname ~ 'takeover'")
        self.test.assertEqual(roles, "")
