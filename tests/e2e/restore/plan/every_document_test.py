#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: restore/changes restore/repair
"""An application edits its data. Then comes a mistake or an uneven attack, and a person types the printed commands.
Afterwards each row opens the file that was sent, or the output has named that file. No row is doubled, and no later
work is lost. The uploads that no row names come back too. The attack's own files stay out, or the output names them.

KEMBAR_SEED is the first seed, and KEMBAR_ROUNDS says how many run (36).
"""
import concurrent.futures
import os
import pathlib
import re
import time
import traceback

from cluster import main, say
from edited_office import EditedOffice, commands_in
from editing_application import PACKAGES
from pg_case import DATABASE, CaptureTest

ROUNDS, AT_ONCE = int(os.environ.get("KEMBAR_ROUNDS", 36)), 6
LOSING_EDITS = ("remove_attachment", "remove_file", "replace_file", "replace_attachment", "withdraw")
BURST, PAUSE_S = 104, 9  # enough files for an incident, and a pause that hides a few earlier ones from its estimate
COPIES_IN_TEXT = 20  # only the JSON names more


class Scenario:
    def __init__(self, office):
        self.office, self.random, self.app = office, office.random, office.install()
        for package in (*PACKAGES, *PACKAGES, None, None, None):
            self.app.upload(package, self.random.randint(1, 3))

    def edit(self, name, holder):
        self.office.transcript.append(f"{name}: {holder}")
        getattr(self.app, name)(holder)

    def work(self, holders, *more_edits):
        for holder in self.random.sample(holders, self.random.randint(1, 3)):
            forms = ["save_form"] if holder.package else []
            self.edit(self.random.choice([*LOSING_EDITS, "add_file", *forms, *more_edits]), holder)

    def succeed(self, *words):
        done = self.office.type(*words)
        assert done.code == 0, "the command has failed"
        return done

    def judge(self, expected, folder, excused=()):
        shown = self.app.shown()
        assert shown == expected, f"lost: {expected - shown}; doubled or returned unasked: {shown - expected}"
        wrong = [path for kind, _, path in shown
                 if kind == "file" and not self.app.opens(path, folder) and path not in excused]
        assert not wrong, f"these rows do not open the file that was sent: {wrong}"


class Mistake(Scenario):
    def run(self):
        office, app = self.office, self.app
        office.protect()
        self.work(app.holders, "send_again")
        office.wait_edits_recorded(app)
        bid, before = self.random.choice([one for one in app.holders if one.package]), app.shown()
        mistake = self.random.choice([*LOSING_EDITS, "save_form"])
        self.edit(mistake, bid)
        office.wait_edits_recorded(app)
        after = app.shown()
        self.work([one for one in app.holders if one.package != bid.package], "send_again")
        app.upload(bid.package, 1)
        office.wait_edits_recorded(app)
        # An undo refuses a transaction that has replaced rows by different ones. Then only the files can return.
        files_only = mistake == "replace_attachment"
        expected = app.shown() if files_only else app.shown() + before - after
        lost = sorted(path for kind, _, path in before - after if kind == "file")
        if files_only or (lost and self.random.random() < 0.5):
            self.follow_package_show(f"paket/{bid.package}", lost, files_only)
        else:
            self.follow_change_list(f"paket/{bid.package}")
        self.judge(expected, office.dir)

    def follow(self, words):
        text = self.succeed(*words).text
        if list(words[:2]) == ["restore", "package"]:  # it also offers documents that SPSE had removed on purpose
            text = re.sub(r"(?m)^\S+ was (removed|replaced) at .*(\n  .*)*", "", text)
        for further in commands_in(text):
            self.succeed(*further)

    def follow_package_show(self, package, lost, files_only):
        text = self.office.type("package", "show", package).text
        assert all(path in text for path in lost), f"it does not name {lost}"
        assert not files_only or "upload it again" in text, "it does not say that the rows stay as they are"
        for path in lost:
            if not self.app.opens(path, self.office.dir):
                # Files that were removed together share the commands below the last of them.
                below = re.search(re.escape(path) + r".*(?:\n\S+ was \w+ at .*)*((?:\n  .*)*)", text)[1]
                for words in commands_in(below) or commands_in(text)[-1:]:
                    self.follow(words)
            assert self.app.opens(path, self.office.dir), f"{path} is not back"

    def follow_change_list(self, package):
        changes = re.findall(r"(?m)^Change (\d+)", self.succeed("change", "list", "--package", package).text)
        assert changes, "it lists no change"
        self.follow(["change", "undo", max(changes, key=int), "--dsn", "DSN", "--dir", "DIR"])


class Attack(Scenario):
    def encrypt(self, paths):
        """A file may keep its size, and may get another name. Returns the new names."""
        share, growth, renamed = self.random.choice([0, 0.5, 1]), self.random.choice([0, 32]), []
        for path in paths:
            file = self.app.folder / path
            file.write_bytes(self.random.randbytes(len(self.app.sent[path]) + growth))
            if self.random.random() < share:
                renamed.append(f"{path}.locked")
                file.rename(self.app.folder / renamed[-1])
        self.office.transcript.append(f"encrypted {len(paths)}, renamed {len(renamed)}: {paths[:4]}")
        return renamed

    def attack(self, edits):
        """Returns the files that the ransomware has created."""
        office, app = self.office, self.app
        self.work(app.holders[:-1], *edits)
        office.wait_edits_recorded(app)
        self.before_attack = {*app.paths(), *app.unnamed}
        first = [one.paths[0] for one in self.random.sample(app.holders, self.random.randint(0, 4))]
        first += self.random.sample(app.unnamed, self.random.randint(0, len(app.unnamed)))
        created = self.encrypt(first)
        office.wait_edits_recorded(app)
        time.sleep(PAUSE_S if first else 0)
        created += self.encrypt(self.random.sample([path for path in app.paths() if path not in first], BURST))
        office.wait("the incident", office.last_good)
        (app.folder / "2026/README.txt").write_text("pay")
        self.work([one for one in app.holders if len(one.paths) < 10], *edits)
        later = [path for package in (self.random.choice(PACKAGES), None) for path in app.upload(package, 2).paths]
        office.wait_edits_recorded(app, deletions=False)
        created += self.encrypt(self.random.sample(later, self.random.randint(0, 2)))
        office.wait_edits_recorded(app, deletions=False)
        return [*created, "2026/README.txt"]

    def encrypt_before_it_is_read(self):
        """Returns the path of an upload of which the log has no good version."""
        self.office.agent.pause()
        paths = self.app.upload(self.random.choice([PACKAGES[1], None]), 1).paths
        self.encrypt(paths)
        self.office.agent.resume()
        self.office.wait_edits_recorded(self.app, deletions=False)
        return paths[0]

    def run(self):
        office, app = self.office, self.app
        app.upload(PACKAGES[0], BURST + 14 - len(app.paths()))
        for _ in range(3):
            app.upload_without_row()
        office.protect()
        # Without a hash, Kembar cannot tell new contents from damage. Only the JSON names each such file.
        as_json = self.random.random() < 0.5
        names_all = as_json or office.stated == "hash"
        created = self.attack(["send_again"] * 4 if names_all else [])
        doubtful = [] if office.stated == "hash" else sorted(app.resent)
        if names_all and self.random.random() < 0.5:
            doubtful.append(self.encrypt_before_it_is_read())
        expected, folder = app.shown(), self.random.choice([office.dir, f"{office.folder}/restored"])
        done = self.succeed(*["--output", "json"] * as_json, "restore", "documents", "--to", folder, "--overwrite",
                            "--as-of", "last-good-files")
        if all(app.opens(path, folder) for path in app.paths()):
            assert "Not everything comes back" not in done.text, "a complete restore reports a loss"
        assert "confirm-deletions" not in done.text, "it advises to confirm the ransomware's deletions"
        for words in commands_in(done.err):
            at = words.index("--path")
            removed = set(words[at + 1::2]) - self.before_attack
            assert not removed, f"it offers files that the application had removed before the attack: {removed}"
            damaged = [path for path in words[at + 1::2]
                       if path in (*app.paths(), *app.unnamed) and not app.opens(path, folder)]
            if damaged:
                self.succeed(*words[:at], *(word for path in damaged for word in ("--path", path)))
        # Being named excuses no other file, because the printed commands must repair those.
        named = [path for path in doubtful if re.search(re.escape(path) + r"(?!\.locked)", done.text)]
        self.judge(expected, folder, named)
        wrong = [path for path in app.unnamed if not app.opens(path, folder)]
        assert not wrong, f"these files without a row are not back: {wrong}"
        self.judge_copies(created, folder, done.text, as_json)

    def judge_copies(self, created, folder, text, as_json):
        """Those from before the estimated start are restored, so the output must name them. No other is restored."""
        office = self.office
        early = [path for path in created if office.newest[f"document/{path}"]["index"] <= office.last_good()]
        strays = [path for path in created
                  if path not in early and folder != office.dir and pathlib.Path(folder, path).exists()]
        assert not strays, f"the ransomware's files were restored: {strays}"
        unnamed = [path for path in early if path not in text]
        assert not unnamed or (not as_json and len(early) - len(unnamed) >= COPIES_IN_TEXT), (
            f"the ransomware's files were restored, and are not named: {unnamed}")


class EveryDocumentTest(CaptureTest):
    def passes(self, seed, server, cluster):
        with EditedOffice(seed, server, cluster, self.path(str(seed))) as office:
            try:
                (Attack if seed % 2 else Mistake)(office).run()
            except AssertionError:
                say("\n".join([f"--- KEMBAR_SEED={seed} KEMBAR_ROUNDS=1", *office.transcript,
                               office.agent.log_tail(5), traceback.format_exc(-2)]))
                return False
        return True

    def test_each_row_opens_the_file_that_was_sent(self):
        first, _ = self.seeded()
        server = self.start_server(max_replication_slots=4 * AT_ONCE, max_wal_senders=4 * AT_ONCE,
                                   max_connections=12 * AT_ONCE, fsync="off")
        server.create_database(DATABASE)  # and the roles
        failed = []
        # A node describes all its logs to each command, so each batch gets new nodes.
        for begin in range(first, first + ROUNDS, AT_ONCE):
            seeds = range(begin, min(begin + AT_ONCE, first + ROUNDS))
            cluster = self.make_cluster("tebo", "jambi", usual_times=True)
            cluster.start()
            with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
                passed = pool.map(lambda seed: self.passes(seed, server, cluster), seeds)
                failed += [seed for seed, has_passed in zip(seeds, passed) if not has_passed]
            cluster.stop()
            say(f"{seeds.stop - first} seeds have run, and {len(failed)} have failed")
        self.assertEqual(failed, [])


if __name__ == "__main__":
    main()
