# SPDX-License-Identifier: Apache-2.0
"""The operator. He is the same on all days, and knows nothing of Kembar.

He reads `status` and `doctor`, and does each step whose condition holds. `knows` has the conditions that hold today,
and `truths` has patterns of further ones. `chores` has what his hands do when a step says so. He types only what Kembar
prints, or what stands in a section of the guide. A command that is refused spoils the day.
"""
import collections
import dataclasses
import json
import re
import time

from application import PASSWORD, UPLOADS
from cluster import PATIENCE, say
from guide import enter_address
from hardware import SECOND_DISK
from office import ADDRESSES, DebianPostgres
from printed import MOVE, printed, text_of
from sites import OFFLINE
from roots import POSTGRES
from servers import Terminal
from spse import install_spse

LOOK_EVERY_S, READS_S, LASTS_S, GIVES_UP_S = 3, 6, 45 * PATIENCE, 200 * PATIENCE
SCREEN_LINES, DOCTOR_ROUNDS = 24, 5
ANSWERS = {r"Type (?!the |yes)([\w/-]+) to [^:]*: ": r"\1", r"Type yes(, no or later| or no): ": "yes",
           r"Enter (new password.*|it again): ": PASSWORD, r"\]: ": "", r"Type the id (\d+) to go on: ": r"\1"}
ONLY_READS = re.compile(r"kembarctl (status|doctor|space|report|\w+ (list|show))|--dry-run|journalctl")
ELSEWHERE = re.compile(r"Run this on (\S+):")
DOCTOR = re.compile(r"(sudo )?kembarctl doctor")
HINT = re.compile(r"^error: .*hint: .*?((?:sudo|runuser|timedatectl|systemctl|kembar[\w-]+) "
                  r"""(?:"[^"]*"|'[^']*'|[^();])*)\)?$""")
HINT_OF_LACK = re.compile(r"(?m)^ +hint:\s+((?:sudo|runuser|systemctl|kembarctl) .*)")
UNKNOWN_CAUSE = ["documents were deleted in SPSE, or you do not know the cause"]
FILLER = "/var/log/huge.log"
# These words of a step ask for a chore that some days replace.
MOUNT, UNPLUG = "mount it", "unplugged|off the network"
MAKE_ROOM = r"make room|(?:^|: |, |and |or )free (?:\w+ ){0,2}space|enlarge"


@dataclasses.dataclass
class Typed:
    line: str
    shown: str
    spse_ran: bool  # it had been started again by then


def flat(text):
    """Without the breaks that a terminal needs."""
    return " ".join(text.replace("\\\n", " ").split())


def hint_in(error):
    """The command with which its hint ends; None: there is none."""
    found = HINT.search(flat(error))
    return found and found[1]


class Person:
    def __init__(self, province):
        self.province, self.servers, self.spse, self.began = province, province.servers, None, time.monotonic()
        self.knows = {"the committees have the list", "the change was agreed", "you have not made that file yet",
                      "no note of the status names rows that SPSE misses"}
        self.words = {"TEXT": "'as agreed'", "/DISK": OFFLINE}  # for the words in capitals
        self.typed, self.moments, self.unplugged, self.old_server, self.spse_ran = [], [], set(), None, False
        self.new_address = None  # of a server that he buys
        self.misread = lambda text: text
        self.before_new_steps = lambda: None  # the judge looks at a failure before he repairs it
        self.truths, self.chores = [], self._usual_chores()
        self.places = {}  # a step with these words is meant for this server, which is no site
        self._deeds, self._lasts, self._consulted, self._judged = 0, False, [], set()

    # ---- Typing

    def _begin(self, server, line):
        for word, value in self.words.items():
            line = re.sub(rf"(?:(?<!\w)|(?<=\\b)){word}\b", lambda _, value=value: value, line)
        return line, Terminal(server, f"stty cols 80 rows {SCREEN_LINES}; PAGER=cat; export PAGER; {line}")

    def _end(self, server, line, terminal, answers=None):
        site = re.search(r"--(?:to|node) (\w+)", line)
        asks_site = r"(primary\s+to\s+continue|site to repair): "
        answers = {**(answers or {}), asks_site: site[1] if site else server.host, **ANSWERS}
        shown = re.sub(r"(?m)^.*\r|\x1b\[K", "", terminal.finish(None, answers=answers))
        say(f"{time.monotonic() - self.began:4.0f} s  {server.name}# {line}\n{shown}")
        self.typed.append(Typed(line, shown, self.spse_ran))
        if DOCTOR.fullmatch(line) and hint_in(shown):  # to name a fault is its work
            return self.type(server, hint_in(shown))
        is_done = terminal.process.returncode == 0 or ONLY_READS.search(line) or ELSEWHERE.search(flat(shown))
        assert is_done and not re.search(r"(?m)^error:", shown), f"`{line}` was refused: {flat(shown)[-400:]}"
        return shown

    def type(self, server, line):
        """He also does what the command then asks of him."""
        line, terminal = self._begin(server, line)
        if line.startswith("kembarctl invite"):
            return self._invite(server, line, terminal)
        shown = self._end(server, line, terminal)
        if found := ELSEWHERE.search(flat(shown)):
            self._work_elsewhere(found[1], shown)
            shown = self._end(server, *self._begin(server, line))
            assert not ELSEWHERE.search(flat(shown)), f"what `{line}` has asked for was not enough"
        if "has taken over." in shown:
            self._finish_takeover(server, shown)
        if "--dry-run" in line and (found := HINT_OF_LACK.search(re.sub(r" \\\n +", " ", shown))):
            self.type(server, found[1])
        if "package show" in line and (found := re.search(r"Next: (sudo kembarctl .*)", flat(shown))):
            self.type(server, found[1])
        return shown

    def _work_elsewhere(self, address, shown):
        machine = next(one for one in (*self.province.machines, *self.servers.values()) if one.address == address)
        for line in re.findall(r"(?m)^ +((?:sudo|runuser) (?:.*\\\n)*.*)", shown):
            self.type(machine, line)
        if "restart PostgreSQL there" in flat(shown):
            machine.shell(f"systemctl restart {DebianPostgres.service}")

    def _invite(self, server, line, terminal):
        found = terminal.expect(r"Type (\w+) to continue: |sudo (kembarctl init --join .*)\n")
        if found[1]:
            terminal.answer("", found[1] + "\n")
            found = terminal.expect(r"()sudo (kembarctl init --join .*)\n")
        code, guest = terminal.expect(r"\b\w{4}-\w{4}-\w{4}\b")[0], self.servers[line.split()[2]]
        self._end(guest, *self._begin(guest, found[2]), answers={"other site shows: ": code})
        self.knows -= {"the server is lost", "the server is lost, and is no hub", "the server is new"}
        return self._end(server, line, terminal)

    def _finish_takeover(self, server, shown):
        screen = "\n".join(shown.splitlines()[-SCREEN_LINES:])
        assert "has taken over." in screen and "Start SPSE" in screen, "the last screen lacks the result or a step"
        self.spse.stop()
        if self.spse.server is not server:
            self.old_server = self.spse.server
        tasks = shown.partition("Only people can do the rest:")[2].replace("\\\n", "")
        if "Type the commands above" in tasks:
            above = shown.rpartition("second terminal")[2].replace("\\\n", "")
            tasks += "".join(dict.fromkeys(re.findall(r"\n +(?:sudo )?kembarctl restore .*", above)))
        for line in re.findall(r"(?m)^ +((?:sudo|runuser|kembarctl) .*)", tasks):
            self.type(self.old_server if "source leave" in line else server, line)
        self.knows -= {"the database is lost, and cannot be repaired", "SPSE's server is new",
                       "SPSE needs the lost rows",
                       "that is SPSE's server, and an old state was put back"}
        self.spse.start(server)
        self.spse_ran = True

    # ---- The work of his hands

    def unplug(self, server):
        self.province.network.cut(server)
        self.unplugged.add(server)
        if server is self.spse.server:
            self.spse.stop()

    def buy(self, site):
        install_spse(self.province.buy(site, self.new_address))

    def _empty_postgres(self, server):
        server.shell(f"pg_dropcluster {POSTGRES} main; pg_createcluster --start {POSTGRES} main")

    def _mount(self, server):
        server.shell(f"mount --bind {SECOND_DISK} {UPLOADS}")
        self.knows.discard("the disk of the uploads is not mounted")

    def _correct_address(self, page):
        site, server = next(one for one in self.servers.items() if one[1].address != ADDRESSES[one[0]])
        other = next(name for name in self.servers if name != site)
        self.words.update(OLD=ADDRESSES[site], NEW=server.address)
        assert page == f"{MOVE}#an-address-changes", page
        for pattern in ("sed -i *OLD*", "systemctl restart kembard", "systemctl try-restart kembar-agent"):
            self.type(server, printed(MOVE, pattern))
        self.type(self.servers[other], printed(MOVE, "kembarctl invite *").replace("tebo", site))
        self.knows.discard("the server has a new address")

    def _usual_chores(self):
        """By the words of a step. Each gets that step, and the server that it names."""
        def stop_spse_in(step, _):
            self.spse.stop(self.servers[re.search(r"stop SPSE in (\w+)", step["text"])[1].lower()])

        return {"^stop SPSE(?! in )|while SPSE is stopped": lambda *_: self.spse.stop(),
                "stop SPSE in ": stop_spse_in,
                "stop it at the other site|stop any other SPSE": lambda *_: self.spse.stop_others(),
                UNPLUG: lambda *_: self.unplug(self.spse.server),
                "install a new one|install Kembar": lambda step, _: self.buy(step["command"].split()[2]),
                "start an empty PostgreSQL": lambda _, server: self._empty_postgres(server),
                MOUNT: lambda _, server: self._mount(server),
                "start SPSE again": lambda *_: self.spse.start(),
                MAKE_ROOM: lambda _, server: server.shell(f"rm -f {FILLER}"),
                "switch it on": lambda *_: self.switch_on(self.old_server),
                "enter the receivers": lambda _, server: enter_address(server, "/etc/kembar/notify.toml"),
                "correct it at both sites": lambda step, _: self._correct_address(step["page"])}

    def _server_of(self, step, desk):
        words = " ".join(step[key] or "" for key in ("when", "text", "command"))
        if place := next((server for pattern, server in self.places.items() if re.search(pattern, words)), None):
            return place
        if step["command"] and re.search("that old server|agent off there", step["text"]):
            assert self.old_server, f"there is no old server: {words}"
            return self.old_server
        return self.servers.get(step["at"], desk)

    def _do(self, step, desk):
        command, server = step["command"], self.servers.get(step["at"], desk)
        for pattern, do in list(self.chores.items()):
            if re.search(pattern, step["text"]):
                self._deeds += 1
                do(step, server)
        if not command:
            return
        server = self._server_of(step, desk)
        if server.machine is None:
            assert ONLY_READS.search(command), f"`{command}` cannot be typed, because {server.name} is off"
        elif DOCTOR.fullmatch(command):
            self._consult(server, command)
        else:
            self._deeds += 1
            self._type_step(server, command)

    def _type_step(self, server, command):
        if "PACKAGE" in command:
            listed = [one.shown for one in self.typed if "package list" in one.line][-1]
            for package in dict.fromkeys(re.findall(r"paket/\d+", listed)):
                self.type(server, command.replace("PACKAGE", package))
        else:
            self.type(server, command)

    def switch_on(self, server):
        if server in self.unplugged:
            self.unplugged.remove(server)
            self.province.network.mend(server)
            server.power_on()

    # ---- Reading

    def desks(self):
        """The servers at which he can type, beginning with SPSE's."""
        running = [one for one in self.servers.values() if one.machine is not None and one not in self.unplugged]
        return sorted(running, key=lambda one: one is not self.spse.server)

    def read(self, server):
        """The steps that `status` shows there; none: it says Safe. An error has its hint as the only step."""
        done = server.try_shell("kembarctl --output json status")
        if not done.out.lstrip().startswith("{") or "next" not in done.json():
            return [{"when": None, "at": None, "text": "", "command": hint_in(done.err), "page": None}]
        status = json.loads(self.misread(done.out))
        assert status["safe"] == (not status["next"]), f"the verdict does not fit the steps: {status}"
        if status["safe_until"]:
            self.moments.append((time.time(), status["safe_until"]))
        return self._compare_with_truths(status["next"])

    def _compare_with_truths(self, steps):
        self.knows.update(when for step in steps
                          if (when := step["when"]) and any(re.search(truth, when) for truth in self.truths))
        return steps

    def forget(self, *truths):
        """These are not true any more."""
        self.truths = [truth for truth in self.truths if truth not in truths]
        self.knows -= {when for when in self.knows if any(re.search(truth, when) for truth in truths)}

    def look(self):
        return next(((desk, steps) for desk in self.desks() if (steps := self.read(desk))), (None, []))

    def _stand_on(self, shown, steps):
        pasted = self.misread(re.sub(r" \\\n +", " ", shown))  # a shell joins only these lines
        return all(step["command"] in pasted for step in steps if step["command"])

    def _follow(self, desk, steps, lasts):
        shown = self._status(desk)
        if not self._stand_on(shown, steps):
            return False  # it has just changed
        screen = "\n".join(shown.splitlines()[-SCREEN_LINES:])
        assert re.search(r"(?ms)^(Critical|Warning|Unknown): .*^Next: |^Safe: |^error: ", screen), "too many steps"
        self._lasts = lasts
        self._do_those_that_hold(steps, desk)
        return True

    def _do_those_that_hold(self, steps, desk):
        """Returns them."""
        chosen, done = False, []
        for step in steps:
            after_a_while = {"it lasts", "nothing can bring it back, and the committee knows",
                             *([] if chosen else ["none of this is so"])}
            if step["page"]:
                assert_section(step["page"])
            if step["when"] in {None, *self.knows, *([] if chosen else UNKNOWN_CAUSE),
                                *(after_a_while if self._lasts else [])}:
                chosen = chosen or step["when"] is not None
                self._do(step, desk)
                done.append(step)
        return done

    def _consult(self, server, line):
        """He types `doctor`, and follows its steps. He goes on while it has faults and gives new steps."""
        if server in self._consulted:
            return  # its steps have sent him back, and he types it again after them
        self._consulted.append(server)
        followed = []
        for _ in range(DOCTOR_ROUNDS):
            shown, done = self.type(server, line), server.try_shell("kembarctl --output json doctor")
            answer = json.loads(self.misread(done.out)) if done.out.lstrip().startswith("{") else {}
            steps = self._compare_with_truths(answer.get("next", []))
            if not steps or steps in followed or (followed and not answer["faults"]):
                break
            if self._stand_on(shown, steps):  # otherwise it has just changed
                followed.append(steps)
                if not self._follow_doctor(server, steps) or not answer["faults"]:
                    break
        self._consulted.pop()

    def _follow_doctor(self, server, steps):
        """Returns whether he has done anything."""
        deeds, done = self._deeds, self._do_those_that_hold(steps, server)
        leads_back = any(DOCTOR.fullmatch(step["command"] or "") and self._server_of(step, server) is server
                         for step in done)
        assert self._deeds > deeds or not leads_back, f"a circle: doctor in {server.host} only says doctor: {steps}"
        return self._deeds > deeds

    def _status(self, desk):
        shown = Terminal(desk, "stty cols 80; kembarctl status").finish(None)
        say(f"{time.monotonic() - self.began:4.0f} s  {desk.name}# kembarctl status\n{shown}")
        self.typed.append(Typed("kembarctl status", shown, self.spse_ran))
        return shown

    def _follow_another_desk(self, desk, steps, followed):
        """Returns the steps that he has followed; none: no other desk has different ones."""
        for other in self.desks():
            theirs = other is not desk and self.read(other)
            if theirs and theirs != steps and self._follow(other, theirs, followed[str(theirs)] > 0):
                return theirs
        return []

    def work(self, until=None):
        """Until `status` says Safe at each site, or until he has typed a command with these words. He needs some
        seconds to read, and gives a step time to take effect. If it has none, the other desk has its turn."""
        seen, since, followed, gives_up = None, 0, collections.Counter(), time.monotonic() + GIVES_UP_S
        first = len(self.typed)
        while not (until and any(until in one.line for one in self.typed[first:])):
            desk, steps = self.look()
            if not steps and not until:
                return
            if (desk, steps) != seen:
                seen, since, due, in_vain = (desk, steps), time.monotonic(), time.monotonic() + READS_S, False
            if time.monotonic() > gives_up:
                raise AssertionError("the steps lead nowhere: " + flat(self._status(desk or self.desks()[0])))
            commands = tuple(step["command"] for step in steps)
            if steps and time.monotonic() >= due and commands not in self._judged:
                self._judged.add(commands)
                began = time.monotonic()
                self.before_new_steps()
                since, gives_up = (moment + time.monotonic() - began for moment in (since, gives_up))
                continue  # the steps may have changed meanwhile
            if steps and time.monotonic() >= due:
                done = in_vain and self._follow_another_desk(desk, steps, followed)
                if not done and self._follow(desk, steps, time.monotonic() - since > LASTS_S):
                    done = steps
                if done:
                    followed[str(done)] += 1
                    in_vain = done is steps
                    says_nothing = not any(step["text"] or step["command"] for step in done)
                    due = time.monotonic() + (READS_S if says_nothing else LASTS_S)
                    if followed[str(done)] == 1:
                        gives_up = time.monotonic() + GIVES_UP_S
            time.sleep(LOOK_EVERY_S)


def assert_section(page):
    file, anchor = page.split("#")
    titles = re.findall(r"(?m)^## (.*)", text_of(file))
    assert anchor in [re.sub(r"[^\w-]", "", title.lower().replace(" ", "-")) for title in titles], f"no {page}"
