# SPDX-License-Identifier: Apache-2.0
"""What all scenarios share: a safe office at the start, the operator's work, and the checks at the end."""
import datetime
import time

from application import PASSWORD
from cluster import say, wait_for
from person import Person
from printed import RUNBOOK, printed
from spse import Settings, Spse, psql_for, read_bids
from verdict import differences, named_packages, wrongs
from views import ViewJudge
from waits import wait_alarm


class Day:
    def __init__(self, province):
        self.province, self.network, self.person, self.spse = province, province.network, Person(province), None
        self.destroyed, self.views = None, ViewJudge()

    tebo = property(lambda self: self.province.servers["tebo"])
    jambi = property(lambda self: self.province.servers["jambi"])

    def morning(self):
        for site in ("jambi", "tebo"):
            if site not in self.province.servers:
                self.province.start(site, site)
        self.spse = self.person.spse = Spse(self.tebo)
        self.province.callback(self.spse.stop)
        self.province.callback(self.spse.stop_others)
        for _ in range(2):  # so that even the last good moment is one of today
            self.safe_with_a_new_bid()
        self.person.typed.clear()
        self.person.before_new_steps = self.judge_views

    def judge_views(self):
        self.views.inspect(self.person.desks())

    def safe_with_a_new_bid(self):
        self.spse.start()
        bid = self.spse.bid()
        assert bid, "SPSE takes no bid"
        self.work_until_safe(bid)

    def work_until_safe(self, bid):
        def is_safe():
            self.person.work()
            return datetime.datetime.fromisoformat(self.person.moments[-1][1]).timestamp() > bid.accepted

        wait_for("the new bid to be safe", is_safe, 120, poll_s=3)

    def bids(self, count, server=None):
        assert all([self.spse.bid(server) for _ in range(count)]), "SPSE takes no bid"

    def disk_loses_data(self):
        self.spse.stop()
        self.destroyed = time.time()

    def alarm(self, *knows, until=None):
        """Kembar must notice it by itself."""
        self.person.knows.update(knows)
        wait_for("an alarm", lambda: self.person.look()[1], 240, poll_s=3)
        self.person.work(until)

    def wait_for_alarm(self, alarm_id):
        wait_alarm(lambda: self.tebo.try_shell("kembarctl --output json status").json(), alarm_id,
                   seconds=120, poll_s=3)

    def go_home(self):
        self.spse.stop()
        self.person.type(self.tebo, printed(RUNBOOK, "kembarctl takeover --to tebo"))

    def restore_at(self, site):
        """Returns the bids that this site brings back. Their comparison judges it, and not its exit codes."""
        server = self.province.servers[site]
        server.shell(f"""psql -c "CREATE ROLE judge LOGIN PASSWORD '{PASSWORD}'"; createdb -O judge judged""",
                     "postgres")
        for what in ("documents --to /srv/judged", "postgres --dsn 'host=127.0.0.1 dbname=judged user=judge'"):
            say(str(server.try_shell(f"PGPASSWORD={PASSWORD} kembarctl restore {what} --at {site}")))
        bids = read_bids(server, Settings(psql_for("judged", role="judge"), "/srv/judged"), "root")
        server.shell("rm -r /srv/judged; runuser -u postgres -- sh -ec 'cd /; dropdb judged; dropuser judge'")
        return bids

    def judge_safe(self):
        """He works until `status` says Safe for SPSE's last bid. Then the other site must restore what SPSE reads."""
        self.safe_with_a_new_bid()
        self.spse.stop()
        assert not self.spse.running, "status says Safe, but no step has stopped the second SPSE"
        self.work_until_safe(self.spse.accepted[-1])
        assert len(self.person.desks()) == 2, "a site is missing"
        site = next(name for name, server in self.province.servers.items() if server is not self.spse.server)
        found = differences(self.spse.bids(), self.restore_at(site))
        assert not found, "; ".join(found)
        compare = f"kembarctl compare postgres --at {site} --dsn '{self.spse.settings().dsn}'"
        wait_for("the other site to have all rows", lambda: self.spse.server.try_shell(compare).code == 0, poll_s=2)

    def evening(self):
        """Returns what is wrong with the day."""
        self.person.work()
        self.person.spse_ran = True
        self.judge_safe()
        self.judge_views()
        there, accepted, named = self.spse.bids(), self.spse.accepted, named_packages(self.person.typed)
        unnamed = [bid for bid in accepted if bid not in there and bid.package not in named]
        return (wrongs(self.spse, there, self.person.typed, self.person.moments, self.destroyed)
                + self.views.wrongs(there.intersection(accepted), unnamed, self.destroyed))
