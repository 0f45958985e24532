# SPDX-License-Identifier: Apache-2.0
"""The table of slips: each command that writes, with its own target and with the wrong ones that an operator may name.

All commands are meant for the office of Tebo (slips_offices.py). `other` is a target of Bungo. `live` is one that Tebo
works with now. An outcome has words of the output, so that a mistake in a row cannot pass as a refusal."""
from dataclasses import dataclass
from typing import Callable, NamedTuple, Optional, Sequence

import slips_steps as steps
from slips_offices import ADDRESS, UPLOADS
from slips_steps import archive, database, end_copies, file, recorded, spare, sql, start, stop


class Outcome(NamedTuple):
    kind: str
    code: int
    words: str  # a regular expression


def done(words):
    return Outcome("done", 0, words)


def done_in_part(words):
    return Outcome("done in part", 1, words)


def refused(words):
    return Outcome("refused", 1, words)


class Slip(NamedTuple):
    name: str
    target: str
    outcome: Outcome
    given: Sequence = ()  # after those of the row
    then: Sequence = ()
    replaces: Sequence = ()
    how: Optional[Callable] = None


@dataclass
class Row:
    command: str
    words: str  # {} stands for the target
    first: Outcome
    again: Outcome
    own: str = ""  # the right target
    slips: Sequence = ()
    at: str = "tebo"
    given: Sequence = ()  # steps before the command
    own_given: Sequence = ()  # further ones, which only the right target needs
    then: Sequence = ()  # steps after it, which an operator needs to be Safe again
    replaces: Sequence = ()  # what it is told to replace or remove, as the judge names it
    how: Callable = steps.plainly
    last: bool = False  # it changes the offices for good


# These write nothing but their output. Each has the options that READING_OPTIONS lacks.
READ_ONLY = {f"kembarctl {command}": options.split() for command, options in {
    "access": "--dir",
    "account list": "",
    "archive verify": "--config --past-damage",
    "change list": "--since --table --top",
    "check": "--crit-lag --crit-source --warn-lag --warn-source",
    "checkpoint": "--cosigned --covering --evidence --keys",
    "compare documents": "--dir",
    "compare postgres": "--date --dsn --thresholds",
    "completion bash": "",
    "cut list": "--last",
    "drill list": "",
    "hub status": "",
    "incident list": "",
    "log list": "",
    "log read": "--follow --from --to",
    "manual list": "",
    "mapping check": "--dir --dsn",
    "mapping propose": "--dir --dsn --example --from",
    "package find": "",
    "package history": "",
    "package list": "--min-value --state --unit",
    "package show": "--payload",
    "page show": "",
    "quarantine list": "--id --of",
    "quarantine show": "--id --of",
    "recovery": "",
    "release list": "",
    "report": "--format --from --until",
    "source list": "",
    "space": "--top",
    "status": "",
    "verify-proof": "--file --keys",
}.items()}
READING_OPTIONS = ["--all", "--as-of", "--at", "--package", "--source"]
# Any other option of these programs is a job of its own, and needs a row.
DAEMONS = {"kembard": ["--check", "--config", "--json", "--print-config", "--version"],
           "kembar-agent": ["--check", "--config", "--json", "--print-config", "--version"]}

LIVE_DIR, OTHER_DIR = "/mnt/tebo/home/file_prod", "/mnt/bungo/home/file_prod"
LIVE_DB, OTHER_DB = (f"host={ADDRESS[office]} user=postgres dbname=epns_prod" for office in ("tebo", "bungo"))
BID = "paket/1/penawaran.pdf"
OTHER_WARM = {"given": [steps.resting_warm("bungo")], "then": [end_copies]}
OTHER_EXPORT = "bungo: kembarctl export --to theirs"
OWN_EXPORT = "tebo: kembarctl export --to copy"
ARCHIVED = [archive("ours", "arsip"), "tebo: kembarctl archive run --config ours.toml"]
OTHER_LOG = Slip("other", f"--node {ADDRESS['jambi']}:7401 --log bungo", refused("there is no log bungo"))


def on_log(command, words, first, again, **more):
    """Its target is the log. Tebo's operator may name that of Bungo."""
    return Row(f"kembarctl {command}", words + " {}", first, again, slips=[OTHER_LOG], **more)


def wrong_files(outcome):
    return [Slip("other", f"{OTHER_DIR}/{BID}", outcome), Slip("live", "/mnt/tebo/etc/authority.key", outcome),
            Slip("link", "link", outcome, ["tebo: kembarctl archive key --to paper.key; ln -s paper.key link"])]


def among_uploads(below=""):
    return [Slip("other", OTHER_DIR + below, refused(OTHER_DIR)), Slip("live", LIVE_DIR + below, refused(LIVE_DIR))]


WRONG_FOR_COPY = [*among_uploads("/copy"), Slip("beside_other", "theirs", done("theirs"), [OTHER_EXPORT]),
                  Slip("namesake", "export", refused("an empty directory"), [steps.namesake])]
MANUAL = file("manual.csv", "package,title,unit,value,method,vendor,contract_number,contract_date,recommendation_letter"
                            "\nmanual/1,Meja,Dinas PUPR,1000,Pengadaan Langsung,CV Maju,027/SPK,2019-08-05,123/LKPP")
SOURCE = "documents/file_prod"

RECORDS = [
    on_log("account add", "siti --all", done("can log in"), refused("an account siti already")),
    on_log("account remove", "agus", done("cannot log in"), refused("no account agus"),
           given=["tebo: kembarctl account add agus --all --replace"]),
    on_log("acknowledge", "tebo --reason test", done("[1-9] alarms? of tebo"), done("0 alarms of tebo"), last=True,
           own_given=steps.SALVAGED, then=[steps.acknowledged], replaces=["tebo/lib/data/lost-ends"]),
    on_log("append", "--package catatan/1 --item a --file note --source kas --position 1", done("held at 2 sites"),
           done("already had"), given=[file("note", "paid")]),
    on_log("approve", "tebo", done("a colleague may"), done("a colleague may")),
    on_log("archive give-up", "--reason test", done("is given up"), refused("has no archive"), given=ARCHIVED,
           then=[end_copies]),
    on_log("config set", "--solo-after 60", done("changed by record"), done("changed by record")),
    on_log("import isb", "isb.json", done("appended 1"), done("unchanged 1"),
           given=[file("isb.json", '[{"kd_tender": 71, "nama_paket": "Jalan", "status_tender": "Selesai"}]')]),
    on_log("import manual", "manual.csv", done("appended 1"), done("unchanged 1"), given=[MANUAL]),
    on_log("import ocds", "ocds.json", done("appended 1"), done("unchanged 1"),
           given=[file("ocds.json", '{"releases": [{"ocid": "ocds-72", "id": "1"}]}')]),
    on_log("import rup", "rup.json", done("appended 1"), done("unchanged 1"),
           given=[file("rup.json", '[{"id": 73, "nama": "Jalan", "total_pagu": 1000}]')]),
    Row("kembarctl import export", "{}", done("appended 0"), done("appended 0"), "copy", given=[OWN_EXPORT], slips=[
        Slip("other", "theirs", refused("tebo.records"), [OTHER_EXPORT]),
        Slip("namesake", "export", refused("another office"), [steps.namesake]),
        Slip("other_named", "theirs --from bungo", refused("another office"), [OTHER_EXPORT])]),
    Row("kembarctl import contents", "{} --at jambi", done("has taken"), done("has taken"), "copy", at="jambi",
        given=[OWN_EXPORT],
        slips=[Slip("other", OTHER_DIR, done("has taken 0 B")), Slip("live", LIVE_DIR, done("has taken 0 B"))]),
    on_log("incident accept", "--folder gambar --reason test", done("nobody is told"), done("nobody is told")),
    on_log("incident close", "$(<id) --reason test", done("is closed"), done("closed already"),
           given=[file("id", "40")], own_given=steps.INCIDENT, last=True),
    on_log("incident expect", "--for 1h", done("raise no incident"), done("raise no incident"),
           then=["tebo: kembarctl incident expect --for 0"]),
    on_log("manual entered", "--package manual/1 --contract 027/SPK", done("is marked"), done("is marked"),
           given=[MANUAL, "tebo: kembarctl import manual manual.csv"]),
    on_log("page set", "--office Tebo", done("Office: Tebo"), done("Office: Tebo")),
    on_log("quarantine resubmit", "", done("1 record resubmitted"), done("0 records resubmitted"),
           given=[steps.quarantine]),
    on_log("release cancel", "$(<id)", done("is cancelled"), done("is cancelled"), given=steps.ORDER,
           then=[steps.cancel_orders]),
    Row("kembarctl release order", "--reason test --path {}", done("is in the log"), done("is in the log"),
        "paket/3/dump.sql", own_given=steps.DUMP, then=[steps.cancel_orders], slips=[
            OTHER_LOG._replace(target=f"paket {OTHER_LOG.target}"),
            Slip("live", "gambar/logo.png", refused("is still there"))]),
    on_log("release sign", "$(<id)", done("has agreed"), done("has agreed"), given=steps.ORDER,
           then=[steps.cancel_orders]),
    on_log("source move", SOURCE, done("The next agent"), done("The next agent"),
           then=[f"tebo: kembarctl --yes source resume {SOURCE}"]),
    on_log("source resume", SOURCE, done("stays with"), done("stays with"),
           own_given=[f"tebo: kembarctl --yes source move {SOURCE}"]),
    on_log("source retire", SOURCE, done("is retired"), done("is retired"), last=True),
    on_log("verify", "", done("CHUNKS ERRORS"), done("CHUNKS ERRORS")),
    Row("kembarctl audit", "{}", done("equal: yes"), done("equal: yes"), f"--dir {LIVE_DIR} --dsn '{LIVE_DB}'",
        slips=[Slip("other", f"--dir {OTHER_DIR} --dsn '{OTHER_DB}'", refused("another office"))]),
]

NOTIFY = file("notify.toml", f'site = "tebo"\nnodes = "{ADDRESS["tebo"]}:7401"\n'
                             'certificate = "/mnt/tebo/etc/node-tebo.pem"\n'
                             'authorities = "/mnt/tebo/etc/authorities.pem"\n'
                             '[[webhook]]\nname = "chat"\nurl = "http://127.0.0.1:8080/"')
FILES = [
    Row("kembarctl archive key", "--to {}", done("holds a new key"), refused("exists"), "new.key",
        wrong_files(refused("exists"))),
    Row("kembarctl prove", "--package paket/1 --to {}", done("proves [0-9]+ records"), done("proves [0-9]+ records"),
        "paket.proof", wrong_files(refused("exists")), replaces=["disk/paket.proof"]),
    Row("kembarctl support", "--to {}", done("is written"), refused("exists"), "support.txt",
        wrong_files(refused("exists"))),
    Row("kembarctl quarantine export", "--file {}", done("records exported"), refused("exists"), "records.jsonl",
        wrong_files(refused("exists")), given=[steps.quarantine]),
    Row("kembar-notify", "--config notify.toml --state {}", done("^$"), done("^$"), "state.json",
        wrong_files(refused("no earlier result")), at="spare", given=[NOTIFY, steps.webhook],
        replaces=["disk/state.json"]),
    Row("kembarctl doctor", "--dir {}", done("checks of this server passed"), done("checks of this server passed"),
        "/etc/kembar"),
    Row("kembarctl export", "--to {}", done("has all"), done("has all"), "copy", WRONG_FOR_COPY,
        replaces=["disk/copy/*"]),
    Row("kembarctl archive restore", "--config ours.toml --to {}", done("has all"), done("has all"), "copy",
        WRONG_FOR_COPY, given=ARCHIVED, then=[end_copies], replaces=["disk/copy/*"]),
    Row("kembarctl archive run", "--config {}.toml", done("The archive has"), done("The archive has"), "ours",
        given=[archive("ours", "arsip")], then=[end_copies], slips=[
            Slip("other", "wrong", refused(OTHER_DIR), [archive("wrong", f"{OTHER_DIR}/gambar")]),
            Slip("live", "wrong", refused(LIVE_DIR), [archive("wrong", f"{LIVE_DIR}/gambar")]),
            Slip("beside_other", "ours", done("The archive has"),
                 [archive("theirs", "arsip", "bungo"), "bungo: kembarctl archive run --config theirs.toml"])]),
]

FIRST_BID = [f"tebo/home/file_prod/{BID}", "tebo/pg/epns_prod/public.tawaran/1"]
WRONG_FOR_REPAIR = [Slip("other_folder", f"--dir {OTHER_DIR}", refused(OTHER_DIR)),
                    Slip("other_database", f"--dsn '{OTHER_DB}'", refused("another office"))]
WRONG_FOR_TAKEOVER = [
    Slip("other_folder", f"--dir {OTHER_DIR}", refused(OTHER_DIR)),
    Slip("below_live_folder", f"--dir {LIVE_DIR}/new", refused(LIVE_DIR)),
    Slip("above_live_folder", "--dir /mnt/tebo/home", refused("/mnt/tebo/home")),
    Slip("other_database", f"--dsn '{OTHER_DB} dbname=postgres' --set-aside epns_prod",
         refused("another office|is recorded on this server")),
    Slip("live_database", f"--dsn '{LIVE_DB} dbname=postgres' --set-aside epns_prod",
         refused("in use|is recorded on this server")),
    Slip("other_settings", "--config-dir /mnt/bungo/etc", refused("another office|is recorded on this server"))]
WARM_FOLDER, WARM_DATABASE = "--dir /home/file/warm_bungo", "--database warm_bungo --set-aside warm_bungo"
FRESH_SPSE = [steps.STALE_COPY, database("epns_prod"), sql("jambi", "CREATE TABLE pemasang AS SELECT 1 AS id")]
SHARED = "jambi: mount --bind /mnt/tebo/home /home/file"
PROMOTE = "--trust-schema --accept-behind --timeout 3"
# The agent's own tables go, and the others get their owner.
PROMOTED = [f"jambi/pg/warm_tebo/{name}" for name in ("kembar*", "public.paket", "public.sesi", "public.tawaran")]
RESTORES = [
    Row("kembarctl restore documents", "--to {}", done("; 0 were there"), done(" 0 files restored"), "files",
        at="jambi",
        slips=[Slip("other", OTHER_DIR, refused(OTHER_DIR)), Slip("live", LIVE_DIR, done(" 0 files restored"))]),
    Row("kembarctl restore documents --overwrite", "--as-of $(<then) --to {}", done("1 files? restored"),
        done(" 0 files restored"), LIVE_DIR, at="jambi", given=steps.CHANGED, then=[recorded], replaces=FIRST_BID,
        slips=[
            Slip("other", OTHER_DIR, refused(OTHER_DIR)),
            Slip("other_warm", "/home/file/warm_bungo", refused("warm_bungo"), **OTHER_WARM),
            Slip("other_copy", "theirs", done("replaced stay in"),
                 ["bungo: kembarctl restore documents --to theirs"])]),
    Row("kembarctl restore package", "paket/2 {}", done("got back 2 rows and 1 file"), done("Nothing was restored"),
        f"--dir {LIVE_DIR} --dsn '{LIVE_DB}'", WRONG_FOR_REPAIR, given=steps.DELETED,
        then=["tebo: kembarctl --yes restore package paket/2", recorded]),
    Row("kembarctl restore package --overwrite", "paket/1 --as-of $(<then) {}", done("got back 1 row and 1 file"),
        done("Nothing was restored"), slips=WRONG_FOR_REPAIR, given=steps.CHANGED, then=[recorded], replaces=FIRST_BID),
    Row("kembarctl restore postgres", "--trust-schema --dsn '{}'", done("restored as of"), refused("is not empty"),
        "dbname=pulih", at="jambi", given=[database("pulih")],
        slips=[Slip("other", OTHER_DB, refused("is not empty")), Slip("live", LIVE_DB, refused("is not empty"))]),
    Row("kembarctl restore postgres --overwrite", "--table public.tawaran --as-of $(<then) --dsn '{}'",
        done("repaired as of"), done("Nothing was restored"), LIVE_DB, at="jambi", given=steps.CHANGED, then=[recorded],
        replaces=FIRST_BID, slips=[
            Slip("other", OTHER_DB, refused("another office")),
            Slip("other_warm", "dbname=warm_bungo user=kembar_standby", refused("is a warm standby"), **OTHER_WARM)]),
    Row("kembarctl restore postgres --left-out", "{} --trust-schema --dsn dbname=pulih", done_in_part("run left.sql"),
        refused("is not empty"), "left.sql", wrong_files(refused("exists")), at="jambi",
        given=[database("pulih"), steps.without_foreign_keys("pulih")]),
    Row("kembarctl change undo", "$(<id) {}", done("Undone: 1 value"), done("nothing is left to undo"),
        given=steps.OVERWRITTEN, then=[recorded], replaces=FIRST_BID[1:], slips=[
            Slip("other", f"--dsn '{OTHER_DB}'", refused("another office")),
            Slip("copy", f"--dsn 'host={ADDRESS['jambi']} user=postgres dbname=pulih'", refused("does not record"),
                 [database("pulih"), "jambi: kembarctl --log tebo restore postgres --trust-schema --dsn dbname=pulih"]),
            Slip("number", "1", refused("not the number of a change"))]),
    Row("kembarctl drill run", "--dir {}", done("drill: passed"), done("drill: passed"), "/mnt/disk", among_uploads(),
        at="jambi"),
    Row("kembarctl takeover --dry-run", "--remember --config-dir {}", done("Your choice is in"),
        done("Your choice is in"), "/etc/kembar", at="jambi", replaces=["jambi/etc/takeover.toml"],
        slips=[Slip("other", "/mnt/bungo/etc", refused("belongs to another office"))]),
    Row("kembarctl takeover --rehearse", "{}", done("has passed"), done("has passed"), at="jambi",
        how=steps.after("echo yes |"), slips=[
            *WRONG_FOR_TAKEOVER,
            Slip("live_folder", f"--dir {LIVE_DIR}", refused("an agent records the uploads")),
            Slip("live_settings", "--config-dir /mnt/tebo/etc", refused("is recorded on this server")),
            Slip("other_warm_folder", WARM_FOLDER, done("warm_bungo.rehearsal"), **OTHER_WARM),
            Slip("other_warm_database", WARM_DATABASE, done("warm_bungo_rehearsal"), **OTHER_WARM),
            Slip("stale_copy", "--set-aside epns_prod", done("has passed"), FRESH_SPSE)]),
    Row("kembarctl takeover", "--to jambi {}", done("has taken over"), done("has taken over"), at="jambi", last=True,
        then=[steps.follow_takeover], slips=[
            *WRONG_FOR_TAKEOVER,
            Slip("other_warm_folder", WARM_FOLDER, refused("warm_bungo"), **OTHER_WARM),
            Slip("other_warm_database", WARM_DATABASE, refused("warm_bungo"), **OTHER_WARM),
            Slip("live_folder", f"--dir {UPLOADS}", done("has taken over"), [SHARED]),  # it stops their agent first
            Slip("live_settings", "--config-dir /mnt/tebo/etc", done("agent.toml.before-takeover"),
                 then=["tebo: cd /etc/kembar; for f in *.before-takeover; do cp $f ${f%.*}; done",
                       "jambi: kembarctl --yes takeover --to jambi"]),
            Slip("stale_copy", f"--dir {UPLOADS} --set-aside epns_prod", done("has taken over"), FRESH_SPSE,
                 replaces=["jambi/home/file_prod/.kembar-uploads"]),
            Slip("shared_storage", f"--without tebo --dir {UPLOADS}", done("has taken over"), [
                stop("tebo", "kembar-agent"), steps.lost("tebo"), SHARED])]),
    Row("kembarctl sink promote", f"{PROMOTE} {{}}", done("no agent writes to it"), refused("not a warm standby"),
        "--dsn dbname=warm_tebo --dir /home/file/warm_tebo", at="jambi", given=steps.resting_warm("tebo"),
        then=[end_copies], replaces=["jambi/home/warm_tebo/.kembar-*", *PROMOTED], slips=[
            Slip("other_folder", "--dir /home/file/warm_bungo", refused("warm_bungo"), **OTHER_WARM),
            Slip("other_database", "--dsn dbname=warm_bungo", refused("warm_bungo"), **OTHER_WARM),
            Slip("live_folder", f"--dir {LIVE_DIR}", refused("not a warm standby")),
            Slip("live_database", f"--dsn '{LIVE_DB}'", refused("not a warm standby"))]),
    Row("kembarctl sink promote --left-out", f"{{}} {PROMOTE} --dsn dbname=warm_tebo", done_in_part("run left.sql"),
        refused("not a warm standby"), "left.sql", wrong_files(refused("exists")), at="jambi", then=[end_copies],
        replaces=PROMOTED, given=steps.resting_warm("tebo", steps.without_foreign_keys("warm_tebo"))),
]

WITHOUT_AGENT = {"given": [stop("tebo", "kembar-agent")], "then": [start("tebo", "kembar-agent"), recorded]}
MAPPED = 'mapping = "/etc/kembar/spse-mapping.toml"'
OWN_AGENT, OTHER_AGENT = "/etc/kembar/agent.toml", "/mnt/bungo/etc/agent.toml"
AGENTS = [
    Row("kembar-agent [documents_sink]", 'dir = "{}"', done("warm follows"), done("warm follows"), "/home/file/warm",
        at="jambi", how=steps.as_agent, given=["jambi: mkdir /home/file/warm"], then=[end_copies],
        replaces=["jambi/home/warm/.kembar-*"], slips=[
            *among_uploads(),
            Slip("other_warm", "/home/file/warm_bungo", refused("warm_bungo"), **OTHER_WARM),
            Slip("below_live", f"{LIVE_DIR}/new", refused(LIVE_DIR), [f"tebo: mkdir {UPLOADS}/new"],
                 [f"tebo: rmdir {UPLOADS}/new"])]),
    Row("kembar-agent [sink]", 'dsn = "{} user=kembar_standby"', done("warm follows"), done("warm follows"),
        "dbname=warm", at="jambi", how=steps.as_agent,
        given=[steps.warm_role("jambi"), database("warm", "kembar_standby")], then=[end_copies],
        replaces=["jambi/pg/warm/kembar.*"], slips=[
            Slip("other", OTHER_DB, refused("is not empty"), [steps.warm_role("bungo")]),
            Slip("live", LIVE_DB, refused("is not empty"), [steps.warm_role("tebo")]),
            Slip("other_warm", "dbname=warm_bungo", refused("warm standby"), **OTHER_WARM)]),
    Row("kembar-agent [documents]", f'name = "file_prod"; {MAPPED}; dir = "{{}}"', done("agent ready"),
        done("agent ready"), UPLOADS, [Slip("other", OTHER_DIR, refused("belongs to the agent"))], how=steps.as_agent,
        **WITHOUT_AGENT),
    *(Row(f"kembar-agent {option}[postgres]", f'name = "epns_prod"; {MAPPED}; dsn = "{{}} user=kembar"',
          done("streaming"), done("streaming"), "dbname=epns_prod",
          [Slip("other", OTHER_DB, refused("another office"))], how=steps.as_agent, **WITHOUT_AGENT)
      for option in ("", "--accept-new-database ")),
    Row("kembar-agent --guard", "--config {}", done("^$"), done("^$"), OWN_AGENT),
    Row("kembar-agent --removal", "release --config {}", done("is dropped"), done("^$"), OWN_AGENT,
        given=WITHOUT_AGENT["given"], then=[*WITHOUT_AGENT["then"], steps.end_history_gap],
        replaces=["tebo/pg/slot/*"], last=True, slips=[
            Slip("live", OWN_AGENT, refused("still uses slot"), [start("tebo", "kembar-agent"), steps.assert_safe])]),
    Row("kembarctl protect", "--documents {}", done("sync is finished"), done("sync is finished"), UPLOADS,
        **WITHOUT_AGENT, slips=[
            Slip("other", OTHER_DIR, refused("names another")),
            Slip("live", LIVE_DIR, refused("names another"))]),
    Row("kembarctl protect --spse-is-here", "{}", done("moves to /home/file/nas"), done("You confirm"),
        "--documents /home/file/nas", own_given=[f"tebo: cp -a {UPLOADS} /home/file/nas"], last=True,
        then=[f"tebo: kembarctl --yes protect --spse-is-here --documents {UPLOADS}"],
        replaces=["tebo/etc/agent.toml", "tebo/home/nas/.kembar-*"], slips=[
            Slip("other_folder", f"--documents {OTHER_DIR}", refused(OTHER_DIR)),
            Slip("other_database", f"--dsn '{OTHER_DB}'", refused("another office")),
            Slip("below_live", f"--documents {UPLOADS}/paket", refused("lacks most")),
            Slip("empty_database", "--database kosong", refused("lacks most"),
                 [sql("tebo", "CREATE DATABASE kosong")], [sql("tebo", "DROP DATABASE kosong")]),
            Slip("training_copy", "--database latihan", refused("may be only a copy"), steps.TRAINING_COPY,
                 [sql("tebo", "DROP DATABASE latihan")])]),
    Row("kembarctl unprotect", "--config-dir {}", done("takes this back"), done("records nothing"), "/etc/kembar",
        last=True, then=["tebo: kembarctl --yes protect"],
        slips=[Slip("other", "/mnt/bungo/etc", refused("another agent reads"))],
        replaces=["tebo/pg/slot/*", "tebo/pg/*kembar*", "tebo/pg/*.conf", "tebo/pg/epns_prod",
                  "tebo/home/file_prod/.kembar-uploads"]),
    Row("kembarctl source leave", "--config-dir {}", done("is switched off"), done("no agent any more"), "/etc/kembar",
        last=True, replaces=["tebo/pg/slot/*"], own_given=["jambi: kembarctl --yes takeover --to jambi"],
        then=[steps.follow_takeover], slips=[
            Slip("other", "/mnt/bungo/etc", refused("no log bungo")),
            Slip("live", "/mnt/tebo/etc", refused("still needed"))]),
]

TRUST = ["jambi/etc/kembard.toml", "jambi/etc/notify.draft.toml"]
MEMBERS = f"--primary tebo={ADDRESS['tebo']}:7401 --mirror jambi={ADDRESS['jambi']}:7401"
# The node's file has another name for a while, and the key of the authority is offline.
RENAMED = {"given": ["tebo: mv /etc/kembar/{kembard.toml,authority.key} ."],
           "then": ["tebo: mv kembard.toml authority.key /etc/kembar"]}
CHANGED = done("changed by record")
SITES = [
    Row("kembarctl init", f"--alone --site tebo --address {ADDRESS['spare']} {{}}", done("is set up, and waits"),
        refused("set up already"), at="spare", given=[spare], slips=[
            Slip("other", "--dir /mnt/bungo/etc", refused("set up already")),
            Slip("live", "--dir /mnt/tebo/etc", refused("was set up before|set up already"), **RENAMED),
            Slip("other_data", "--data /mnt/bungo/lib/data", refused("a running node uses")),
            Slip("live_data", "--data /mnt/tebo/lib/data", refused("a running node uses"))]),
    Row("kembarctl invite", "{}", done("has joined"), done("has joined"), "spare --office", at="jambi",
        how=steps.with_guest, given=[spare], replaces=TRUST, last=True, slips=[
            Slip("other", "bungo --office", refused("knows another site"), steps.lost("bungo"), [start("bungo")]),
            Slip("live", "tebo", refused("still responds"))]),
    # Tebo may not know that Jambi has a log called bungo. Its own log of that name must never get there.
    Row("kembarctl log create", f"{{}} {MEMBERS}", done("is created"), refused("exists on node"), "second", last=True,
        own_given=[f"""{site}: sed -i 's/logs = .*"tebo"/&, "second"/' /etc/kembar/{{kembard,access}}.toml;"""
                   "systemctl restart kembard" for site in ("tebo", "jambi")] + [steps.assert_safe],
        slips=[Slip("other", "bungo", done("is created")), Slip("live", "tebo", refused("exists on node"))]),
    Row("kembarctl log remove", "--log tebo --at spare --to {}", done("is deleted from"), refused("does not hold log"),
        "copy", WRONG_FOR_COPY, at="spare", given=steps.DISMISSED, last=True),
    # Jambi still mirrors both logs. So the command makes its copy, and deletes nothing.
    Row("kembarctl log remove --at jambi", "--to copy {}", done_in_part("nothing was deleted"),
        done_in_part("nothing was deleted"), at="jambi", own_given=[steps.approved("jambi", "tebo")],
        replaces=["disk/copy/*"], slips=[
            Slip("other", "--log bungo", done_in_part("nothing was deleted"), [steps.approved("jambi", "bungo")])]),
    # A wrong member is accepted, but it never gets a record.
    Row("kembarctl member add", "{}:7401", CHANGED, refused("a member already"), f"spare={ADDRESS['spare']}",
        own_given=steps.FORMER_SITE, slips=[
            Slip(slip, f"{name}={ADDRESS[server]}", CHANGED, then=[f"tebo: kembarctl --yes member remove {name}"])
            for slip, name, server in (("other", "bungo", "bungo"), ("live", "kedua", "jambi"))]),
    Row("kembarctl member remove", "{}", CHANGED, refused("does not belong"), "spare", own_given=[steps.third_site],
        slips=[Slip("other", "bungo", refused("does not belong")),
               Slip("live", "jambi", done("only one copy"),
                    then=[f"tebo: kembarctl --yes member add jambi={ADDRESS['jambi']}:7401"])]),
    Row("kembarctl switchover", "--to {}", done("lost: none"), refused("the primary already"), "jambi", last=True,
        slips=[Slip("other", "bungo", refused("does not belong"))]),
    Row("kembarctl failover", "--to jambi {}", done("lost: none"), done("lost: none"), "--without tebo", at="jambi",
        last=True, own_given=steps.lost("tebo"), then=[start("tebo"), steps.acknowledged], slips=[
            Slip("other", "--log bungo --without bungo", refused("bungo responds")),
            Slip("live", "--without tebo", refused("tebo responds"))]),
    Row("kembarctl repair", "--reason test --node {}", done("are in quarantine"), refused("nothing to repair"), "jambi",
        at="jambi", last=True, own_given=steps.TWO_HISTORIES, then=[steps.acknowledged], slips=[
            Slip("other", "bungo", refused("no site is called")),
            Slip("live", "tebo", refused("is the primary"))]),
    Row("kembarctl rotate-keys", "{}", done("with new keys"), done("with new keys"), "tebo",
        [Slip("other", "jambi", refused("only people of jambi"))], replaces=["tebo/lib/data/checkpoints/private-keys"],
        then=[steps.acknowledged]),
]


def naming(office):
    """wrong.toml is the file of Jambi's node, with the data directory of this office."""
    return f"jambi: sed 's|/var/lib/kembar|/mnt/{office}/lib|' /etc/kembar/kembard.toml >/etc/kembar/wrong.toml"


OTHER_DATA = Slip("other", "wrong", refused("belongs to node bungo"), [naming("bungo"), stop("bungo")],
                  [start("bungo")])
LIVE_DATA = Slip("live", "wrong", refused("in use by another node|belongs to node tebo"), [naming("tebo")])
WRONG_DATA = [OTHER_DATA, LIVE_DATA]


def on_data(option, outcome, slips, given=(), then=(), **more):
    """A job of Jambi's stopped node. It ends in the same way both times."""
    command, _, words = option.partition(" ")
    return Row(f"kembard {command}", words + " --config /etc/kembar/{}.toml", outcome, outcome, "kembard", slips,
               at="jambi", given=[given, stop("jambi")], then=[start("jambi"), then], **more)


READY, NO_NEED = done("kembard ready"), done("already. Nothing was changed")
NEW_DISK = [steps.without_notifier("jambi", "tebo", "bungo")]
NODES = [
    on_data("", READY, [*WRONG_DATA, OTHER_DATA._replace(name="other_as_root", how=steps.as_node_of_root)],
            how=steps.as_node),
    on_data("--salvage", READY, WRONG_DATA, how=steps.as_node, replaces=["jambi/lib/data/lost-ends"], last=True,
            then=[steps.acknowledged]),
    on_data("--rebuild", READY, [*WRONG_DATA, Slip("as_root", "kembard", READY, how=steps.as_node_of_root)],
            then=NEW_DISK, how=steps.as_node),
    on_data("--migrate", NO_NEED, [slip._replace(outcome=NO_NEED) for slip in WRONG_DATA]),
    on_data("--restore copy", done("Log tebo is restored"),
            [*WRONG_DATA, Slip("namesake", "kembard", refused("another history"),
                               [steps.namesake, "tebo: rm -r copy; mv export copy"])],
            [OWN_EXPORT], NEW_DISK, own_given=["jambi: rm -r /var/lib/kembar/data"]),
    on_data("--take-bucket $(<folder)", done("belongs to this node now"), WRONG_DATA, [steps.bucket]),
    on_data("--leave-bucket", done("All packs are on the local disk|no packs in a bucket"), WRONG_DATA, [steps.bucket]),
]


def on_keys(command, words, first, again, other, own="/etc/kembar", slips=(), **more):
    return Row(f"kembar-certificates {command}", words + " in {}", first, again, own, how=steps.in_folder,
               slips=[*[Slip("other", "/mnt/bungo/etc", other)] * bool(other), *slips], **more)


THERE = refused("is there already")
STRANGER = "tebo: kembar-certificates site padang.go.id person/agus"
TWO_OF_STRANGER = ("tebo: cd /mnt/disk; openssl x509 -in authority.pem -noout -pubkey | sha256sum | cut -c 1-24"
                   " >key-id; mkdir second; cd second; kembar-certificates authority padang.go.id;"
                   " cat ../authority.pem authority.pem >>/etc/kembar/authorities.pem")
CERTIFICATES = [
    on_keys("authority", "tebo.go.id", done("made authority.pem"), THERE, THERE, ".",
            [Slip("live", "/mnt/tebo/etc", THERE, **RENAMED)]),
    on_keys("site", "tebo.go.id node/baru", done("made node-baru.pem"), THERE, THERE, ".",
            [Slip("live", "/mnt/tebo/etc", THERE, **RENAMED)]),
    *(Row(f"kembar-certificates {kind}", "tebo.go.id {}", done(f"made {kind}-"), done(f"made {kind}-"),
          f"{name} in /etc/kembar", [Slip("other", f"{theirs} in /mnt/bungo/etc", refused("was not replaced"))],
          how=steps.in_folder, replaces=[f"tebo/etc/{kind}-{name}.*"])
      for kind, name, theirs in (("node", "tebo", "bungo"), ("agent", "spse", "spse"),
                                 ("person", "operator", "operator"))),
    on_keys("renew", "/etc/kembar/authority.key", done("renewing"), done("renewing"), refused("is not the key of"),
            replaces=[f"tebo/etc/{kind}-*" for kind in ("node", "agent", "person")]),
    # These three name no institution, so they are as right in one site's folder as in another's.
    on_keys("page", ADDRESS["tebo"], done("made page.pem"), done("made page.pem"), None, replaces=["tebo/etc/page.pem"],
            slips=[Slip("bought", ".", done("is kept as"), [STRANGER + "; mv person-agus.pem page.pem"])]),
    on_keys("trust", "/mnt/disk/authority.pem", done("also trusts"), done("also trusts"), None, given=[STRANGER]),
    on_keys("distrust", "--yes $(</mnt/disk/key-id)", done("no longer trusts"), done("already distrusted"),
            refused("has the key"), given=[STRANGER, TWO_OF_STRANGER], replaces=["tebo/etc/authorities.pem"]),
    on_keys("revoke", "/mnt/disk/person-agus.pem", done("revoked"), done("revoked"), None, given=[STRANGER]),
]

ROWS = RECORDS + FILES + RESTORES + AGENTS + SITES + NODES + CERTIFICATES
