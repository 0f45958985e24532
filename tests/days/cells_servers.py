# SPDX-License-Identifier: Apache-2.0
"""The cells of servers, services, clocks, the network and the mail."""
import os
import tempfile

from application import UPLOADS, USER
from cells import (SERVER_WORKS, SPSE_STAYS, SPSE_WORKS, alarm_or_safe, as_postgres, can, cells_in, only_stopped,
                   restart, sees)
from chaos_faults import FAKETIME
from cluster import wait_for
from office import ADDRESSES
from person import UNPLUG, flat
from roots import POSTGRES
from servers import must

CELLS = {}
cell = cells_in(CELLS)


def lose_power(day, server):
    """A UPS shuts the server down. It stays off until somebody waits for the power, or presses its button."""
    def switch_on():
        server.power_on()
        day.spse.start()

    day.spse.stop(server)
    server.shut_down()
    can(day, server, r"\bwait\b|(switch|turn|power) (\w+ ){0,2}on\b|start (the|its|that) server", switch_on,
        until_then=[r"\bpower (is|was|has) (only )?(cut|off|out|down|failed)|power (cut|outage|failure)",
                    r"server is (only |just )?(switched |turned |powered )?off\b"], afterwards=[SERVER_WORKS])
    day.alarm()


@cell
def server_stopped_in_tebo(day):
    day.morning()
    lose_power(day, day.tebo)


@cell
def server_stopped_in_jambi(day):
    day.morning()
    lose_power(day, day.jambi)


@cell
def server_rolled_back_in_jambi(day):
    """The data centre puts back a snapshot, so Jambi forgets what it has confirmed."""
    day.morning()
    snapshot = day.jambi.copy_disk(os.path.join(day.jambi.folder.name, "snapshot"))
    day.bids(5)
    day.safe_with_a_new_bid()
    day.jambi.put_disk(snapshot)
    day.jambi.power_on()
    sees(day, SERVER_WORKS, SPSE_WORKS, r"^(?!.*(SPSE|nobody|Tebo)).*(put back|rolled back|restored from|snapshot)")
    alarm_or_safe(day)


@cell
def server_cloned_in_tebo(day):
    """A copy of the virtual machine becomes the server for training. It has another address, and all of Kembar."""
    day.morning()
    tebo, folder = day.tebo, day.province.enter_context(tempfile.TemporaryDirectory(prefix="kembar-clone-"))
    copy = day.province.start("tebo", tebo.copy_disk(os.path.join(folder, "copy")), "10.1.0.9")
    day.province.servers["tebo"] = tebo
    is_a_copy = r"^(?!.*\b(no|not)\b).*(training|\bclone|\b(is|on) (only )?a copy)"
    sees(day, is_a_copy, SPSE_WORKS, r"^SPSE (has left|does not (work|run) (on|there))")
    day.person.old_server = copy
    day.person.places[r"source leave|on (the|that) (copy|clone)"] = copy
    day.person.chores[UNPLUG] = lambda *_: day.network.cut(copy)
    wait_for("PostgreSQL on the copy", lambda: copy.try_shell("pg_isready").code == 0)
    as_postgres(copy, "INSERT INTO content VALUES (999999999, 'latihan.pdf', 'Latihan.pdf', 1)")
    day.bids(3)
    alarm_or_safe(day)
    shown = flat(" ".join(one.shown for one in day.person.typed))
    assert "is from a copy" in shown, "the copy's edit is not listed"
    assert "too late" not in shown and "Next: give this list" not in shown, "the copy's edit is called a late bid"


def stop_node(day, server):
    """Somebody has stopped it for maintenance, and has forgotten it."""
    server.shell("systemctl stop kembard")
    sees(day, SERVER_WORKS, SPSE_WORKS, only_stopped("node|kembard|Kembar|service"))
    day.alarm()


@cell
def node_stopped_in_tebo(day):
    day.morning()
    stop_node(day, day.tebo)


@cell
def node_stopped_in_jambi(day):
    day.morning()
    stop_node(day, day.jambi)


@cell
def agent_stopped(day):
    """It was switched off for an upgrade of SPSE, and nobody has switched it on again."""
    day.morning()
    day.tebo.shell("systemctl disable --now kembar-agent")
    sees(day, SERVER_WORKS, SPSE_WORKS, SPSE_STAYS, only_stopped("agent"))
    day.alarm()


# ---- Clocks

CLOCK_FILE = "/etc/faketimerc"
CLOCK = {"LD_PRELOAD": FAKETIME, "FAKETIME_CACHE_DURATION": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
         "FAKETIME_FORCE_MONOTONIC_FIX": "0", "NO_FAKE_STAT": "1"}
TIMEDATECTL = f"""#!/bin/sh
case "$*" in
  *set-time\\ * | *set-ntp\\ true | *set-ntp\\ yes | *set-ntp\\ on | *set-ntp\\ 1) echo +0 >{CLOCK_FILE} ;;
  *) echo "Local time: $(date)" ;;
esac
"""


def start_with_a_wrong_clock(day, server, offset):
    """All servers share the kernel's clock. So libfaketime shifts the time of Kembar, of PostgreSQL and of `date`, and
    a stand-in for `timedatectl` takes that shift back. The times of files stay right."""
    variables = " ".join(f"{name}={value}" for name, value in CLOCK.items())
    for units in ("kembard", "kembar-"):
        folder = f"/etc/systemd/system/{units}.service.d"
        server.shell(f"mkdir -p {folder}; printf '[Service]\\nEnvironment={variables}\\n' >{folder}/clock.conf")
    server.write(f"/etc/postgresql/{POSTGRES}/main/environment",
                 "".join(f"{name} = '{value}'\n" for name, value in CLOCK.items()))
    shifted = f'#!/bin/sh\n{variables} exec "/usr/bin/${{0##*/}}" "$@"\n'
    for name in ("kembarctl", "kembar-certificates", "date", "timedatectl"):
        server.write(f"/usr/local/bin/{name}", TIMEDATECTL if name == "timedatectl" else shifted)
    server.shell(f"chmod 755 /usr/local/bin/*; echo {offset} >{CLOCK_FILE}; chmod 644 {CLOCK_FILE}")
    restart(day, server)
    other = "Jambi" if server is day.tebo else "Tebo"
    sees(day, SERVER_WORKS, SPSE_WORKS)
    can(day, server, r"\b(set|correct|fix|check|synchroni[sz]e) .*\b(clocks?|date|time)\b",
        lambda: server.shell(f"echo +0 >{CLOCK_FILE}"),
        until_then=[rf"^(?!.*{other}).*\b(clock|date|time)\b.* is (wrong|not right|off|behind|ahead)"])


@cell
def clock_rolled_back_in_tebo(day):
    """The battery of the board is empty, and the server starts ten years ago."""
    day.morning()
    start_with_a_wrong_clock(day, day.tebo, "-3650d")
    day.alarm()


@cell
def clock_moved_in_jambi(day):
    """The board has local time, which the server takes for UTC."""
    day.morning()
    start_with_a_wrong_clock(day, day.jambi, "+7h")
    alarm_or_safe(day)


# ---- The network and the mail

@cell
def link_port_refused(day):
    """A new firewall in Jambi drops the port of the link in both directions. Everything else passes."""
    def firewall(verb):
        for end in ("sport", "dport"):
            must(*day.jambi.place.enter, "ip", "rule", verb, "to", day.tebo.address, "ipproto", "tcp", end, "7401",
                 "prohibit")

    day.morning()
    firewall("add")
    sees(day, SERVER_WORKS, SPSE_WORKS)
    can(day, None, r"firewall|\b(open|unblock) .*\bport|port .*\bopen", lambda: firewall("delete"),
        until_then=[r"^(?!.*\b(no|not)\b).*(firewall|port .*(closed|blocked))"])
    day.alarm()


@cell
def link_full(day):
    """Other traffic leaves little of the link, just when a large bid comes."""
    day.morning()
    day.network.make_thin(day.jambi, "512kbit")
    day.tebo.shell(f"head -c 1000000 /dev/urandom >{UPLOADS}/{day.spse.folder}/gambar.zip", USER)
    sees(day, SERVER_WORKS, SPSE_WORKS, r"(line|link|network) is (only |just |too )?(slow|thin|busy)")
    alarm_or_safe(day)


@cell
def address_moved_in_tebo(day):
    """The office gets another provider."""
    day.morning()
    restart(day, day.tebo, lambda: day.network.readdress(day.tebo, "10.1.0.9"))
    day.person.words.update(OLD=ADDRESSES["tebo"], NEW=day.tebo.address)
    sees(day, SPSE_WORKS, r"^(?!.*(Jambi|PostgreSQL|database)).*((new|another) address|address has changed)")
    day.alarm()


@cell
def mail_server_stopped(day):
    """Both sites send through one provider. It is down when the weekly reports are due."""
    def start_mail():
        for server in (day.tebo, day.jambi):
            day.province.start_mail(server)
            wait_for("the mail server", lambda server=server: server.try_shell(
                "read -r greeting </dev/tcp/127.0.0.1/25").code == 0)

    day.morning()
    for server in (day.tebo, day.jambi):
        day.province.mailboxes[server].end()
        # A notifier without a memory sends its report at once. The service fails, because that is not delivered.
        server.shell("systemctl stop kembar-notify.timer kembar-notify; rm -f /var/lib/kembar/notify.json{,.tested}")
        server.shell("! systemctl start kembar-notify")
        server.shell("systemctl start kembar-notify.timer")
    sees(day, SERVER_WORKS, SPSE_WORKS)
    can(day, None, "mail server|SMTP", start_mail,
        until_then=[r"mail server (is|was|has) (only )?(stopped|down|not running|unreachable|not responding)"])
    day.alarm()
