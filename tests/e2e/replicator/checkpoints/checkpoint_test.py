# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""Signed checkpoints between real nodes (docs/auditor/proof.md). OpenSSL's own program checks the signatures."""
import base64
import hashlib
import os
import shutil
import stat
from unittest import mock

from cluster import LOG, SOURCE, ClusterTest, main, run, wait_for
from interfaces import assert_keys_kept

ED25519_DER = bytes.fromhex("302a300506032b6570032100")
TEBO, JAMBI = "tebo.go.id", "jambi.go.id"


class CheckpointCase(ClusterTest):
    def alarms(self, node):
        """The ids of the alarms that this node raises."""
        return {line.split('id="')[1].split('"')[0] for line in self.cluster[node].get("/metrics")[1].split("\n")
                if line.startswith("kembar_alarm{")}

    def cosigned(self, *nodes):
        """Waits until these nodes hold a cosigned note of all records, and returns their number."""
        def level():
            last = self.cluster.status()["last_index"]
            return all(self.cluster[node].metric("kembar_log_cosigned_index") == last for node in nodes) and last

        self.cluster.wait_level()
        return wait_for(f"a cosigned checkpoint of all records at {nodes}", level)

    def append(self, item):
        done = self.cluster.append(item, item)
        self.assertEqual(done.code, 0, str(done))
        return done.json()["index"]

    def signers(self, note, keys):
        """The name and the type of each key that has signed the note. A wrong signature fails."""
        text, lines = note.split("\n\n")
        found = set()
        for line in lines.splitlines():
            dash, name, encoded = line.split(" ")
            signature, message = base64.b64decode(encoded), text + "\n"
            typed = next(base64.b64decode(key.split("+", 2)[2]) for key in keys.split()
                         if key.startswith(f"{name}+{signature[:4].hex()}+"))
            self.assertEqual((dash, signature[:4]), ("—", hashlib.sha256(f"{name}\n".encode() + typed).digest()[:4]))
            if typed[0] == 4:
                message = f"cosignature/v1\ntime {int.from_bytes(signature[4:12], 'big')}\n{message}"
            done = run("openssl", "pkeyutl", "-verify", "-rawin", "-pubin", "-keyform", "DER",
                       "-inkey", self.path("key.der", ED25519_DER + typed[1:]), "-in", self.path("message", message),
                       "-sigfile", self.path("signature", signature[-64:]))
            self.assertEqual(done.code, 0, str(done))
            found.add((name, typed[0]))
        return found

    def checkpoint(self, *options):
        return self.cluster.ctl("checkpoint", *options).out


class CheckpointTest(CheckpointCase):
    def test_old_notes_outlive_restarts_new_keys_and_a_rebuild(self):
        self.cluster = self.start_cluster("tebo", "jambi")
        tebo, jambi = self.cluster
        bid = self.append("bid")
        self.assertEqual(self.cosigned("tebo", "jambi"), bid)
        early, keys = self.checkpoint(), self.checkpoint("--keys")
        self.assertRegex(early, rf"^kembar/{LOG}/[-0-9a-f]+\n{bid}\n")
        self.assertEqual(self.signers(early, keys), {("tebo", 1), ("tebo", 4), ("jambi", 4)})
        self.assertEqual(self.checkpoint("--at", "jambi"), early)
        self.assertEqual(len(keys.split()), 4)
        private = os.path.join(tebo.data, "checkpoints", "private-keys")
        self.assertEqual(stat.S_IMODE(os.stat(private).st_mode), 0o600)
        self.assert_one_line_error(self.cluster.try_ctl("checkpoint", "--covering", bid + 1), "no mirror has cosigned")
        self.assert_one_line_error(self.cluster.try_ctl("checkpoint", "--keys", "--evidence"), "exclude", code=2)
        self.assert_one_line_error(self.cluster.try_ctl("rotate-keys", "padang"), "padang")

        self.cluster.ctl("support", "--to", self.path("support.txt"), "--dir", tebo.folder)
        with open(private, encoding="ascii") as secret, open(self.path("support.txt"), encoding="utf-8") as support:
            seeds, told = [line.split()[1] for line in secret if not line.startswith("name")], support.read()
        self.assertEqual([seed in told for seed in seeds], [False, False])

        new = [key for node in ("tebo", "jambi") for key in self.cluster.ctl_json("rotate-keys", node)["keys"]]
        for node in self.cluster:
            node.kill9()
        self.cluster.start()
        self.append("later")
        self.cosigned("tebo", "jambi")
        self.assertEqual(len(self.signers(self.checkpoint(), "\n".join(new))), 3)
        for node in ("tebo", "jambi"):
            self.assertEqual(sorted(self.checkpoint("--keys", "--at", node).split()), sorted(keys.split() + new))
            self.assertEqual(self.checkpoint("--covering", bid, "--at", node), early)

        jambi.terminate()
        jambi.start("--rebuild")
        self.append("last")
        self.cosigned("tebo", "jambi")
        self.assertEqual(self.checkpoint("--covering", bid, "--at", "jambi"), early)
        self.assertEqual(len(self.checkpoint("--keys", "--at", "jambi").split()), 10)
        wait_for("no alarm", lambda: not self.alarms("tebo") | self.alarms("jambi"))

    def test_a_signature_that_is_not_durable_does_not_leave_its_node(self):
        self.cluster = self.start_cluster("tebo", "jambi")
        tebo, jambi = self.cluster
        before = self.cosigned("tebo", "jambi")
        jambi.terminate()
        blocked = os.path.join(jambi.data, "checkpoints")
        if run("mount", "--bind", "-o", "ro", blocked, blocked).code != 0:
            self.skipTest("a folder can be made read-only by root only")
        self.addCleanup(run, "umount", "-l", blocked)
        jambi.start()
        last = self.append("appends do not wait for signatures")
        wait_for("jambi to cosign in its memory", lambda: jambi.metric("kembar_log_signed_index") >= last)
        self.assertNotEqual(self.cluster.try_ctl("checkpoint", "--covering", last).code, 0)
        self.assertEqual(tebo.metric("kembar_log_cosigned_index"), before)
        wait_for("jambi to log the fault", lambda: "signing_fails" in jambi.log_tail(100))
        self.assertEqual(run("umount", blocked).code, 0)
        self.cosigned("tebo", "jambi")

    def test_a_primary_with_an_old_disk_shows_two_histories(self):
        self.cluster = self.make_cluster("tebo", "jambi")
        tebo, jambi = self.cluster
        self.cluster.start()
        self.cluster.create_log("tebo", "--yes", "--mode", "max-performance")
        self.cosigned("tebo", "jambi")
        tebo.terminate()
        shutil.copytree(tebo.data, self.path("old"))
        tebo.start()
        self.append("the true bid")
        size = self.cosigned("tebo", "jambi")
        true = self.checkpoint()

        self.cluster.stop()
        tebo.wipe()
        os.rename(self.path("old"), tebo.data)
        tebo.start()
        self.append("another bid")
        self.append("and more")
        wait_for("tebo to sign", lambda: tebo.metric("kembar_log_signed_index") > size)
        jambi.start()
        wait_for("the alarm", lambda: "two-histories" in self.alarms("jambi"))
        jambi.kill9()
        jambi.start()
        wait_for("the alarm after a restart", lambda: "two-histories" in self.alarms("jambi"))
        [found] = self.cluster.ctl_json("checkpoint", "--evidence")
        assert_keys_kept("evidence", "checkpoint --evidence", [found])
        self.assertEqual((found["found_by"], found["primary"], found["first"]), ("jambi", "tebo", true))
        self.assertEqual(found["second"].split("\n")[:2], true.split("\n")[:2])
        self.assertNotEqual(found["second"].split("\n")[2], true.split("\n")[2])
        self.assertIn(("tebo", 1), self.signers(found["second"], self.checkpoint("--keys")))
        self.assertEqual(self.checkpoint("--at", "jambi"), true)

        # The runbook's way out. It ends the alarm, and keeps the evidence.
        self.cluster.failover("jambi", options=["--accept-loss"])
        wait_for("tebo to follow", lambda: self.cluster.try_ctl("--yes", "repair", "--node", "tebo").code == 0)
        self.cosigned("tebo", "jambi")
        self.assertIn("/after-loss/", self.checkpoint().split("\n")[0])
        self.assertEqual(self.checkpoint("--evidence", "--at", "jambi"), true + "\n" + found["second"])
        # If Tebo has heard the new primary before its repair, it has found the same fork from its side.
        for other in self.cluster.ctl_json("checkpoint", "--evidence", "--at", "tebo"):
            self.assertEqual((other["primary"], other["second"].split("\n")[:3]), ("jambi", true.split("\n")[:3]))
        for node in ("tebo", "jambi"):
            self.cluster.ctl("acknowledge", node)
        wait_for("no alarm", lambda: not self.alarms("tebo") | self.alarms("jambi"))


class TwoInstitutionsTest(CheckpointCase):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, KEMBAR_TLS_CA=self.path("authorities.pem")))
        self.cluster = self.make_cluster("tebo", "jambi")
        authorities = ""
        for node, institution in zip(self.cluster, (TEBO, JAMBI)):
            done = run("env", "-C", node.folder, os.path.join(SOURCE, "deploy", "certificates.sh"), "site", institution,
                       f"node/{node.name}", "person/staff")
            self.assertEqual(done.code, 0, str(done))
            with open(os.path.join(node.folder, "authority.pem"), encoding="ascii") as file:
                authorities += file.read()
            access = self.path("access.toml", "".join(
                f'[[caller]]\nwho = "spiffe://{who}/person/*"\nmay = ["status", "read", "append", "administer"]\n'
                for who in (TEBO, JAMBI)))
            node.tls = (f'[tls]\ncertificate = "{node.folder}/node-{node.name}.pem"\naccess = "{access}"\n'
                        f'authorities = "{self.path("authorities.pem")}"\n')
        self.path("authorities.pem", authorities)
        self.cluster.configure()
        self.cluster.start()
        self.act_for("tebo")
        self.cluster.create_log("tebo")

    def act_for(self, site):
        os.environ["KEMBAR_TLS_CERT"] = os.path.join(self.cluster[site].folder, "person-staff.pem")

    def changed_at(self):
        """The sites with the alarm. A node judges an epoch before it shows that it has cosigned it."""
        self.cosigned("tebo", "jambi")
        return [node.name for node in self.cluster if "primary-changed" in self.alarms(node.name)]

    def fail_over_while_tebo_is_away(self):
        self.cluster["tebo"].kill9()
        self.cluster.failover("jambi", "tebo")
        self.cluster["tebo"].start()
        wait_for("tebo to be a member again", lambda: "left-out" not in self.alarms("jambi"))

    def test_a_change_of_the_primary_needs_an_order(self):
        self.assertEqual(self.changed_at(), [])
        self.assertEqual(self.signers(self.checkpoint(), self.checkpoint("--keys")),
                         {(f"{TEBO}/tebo", 1), (f"{TEBO}/tebo", 4), (f"{JAMBI}/jambi", 4)})
        self.assertEqual(self.cluster.ctl("checkpoint", "--keys").err, "")
        self.assertEqual(self.cluster.ctl("checkpoint", "--keys", "--at", "jambi").err,
                         f"note: keys of {TEBO}/tebo are listed on the word of jambi\n")
        self.assert_one_line_error(self.cluster.try_ctl("rotate-keys", "jambi"), f"only people of {JAMBI}")
        self.fail_over_while_tebo_is_away()
        self.assertEqual(self.changed_at(), [])
        self.cluster.ctl("--yes", "switchover", "--to", "tebo")
        self.assertEqual(self.changed_at(), [])

        self.act_for("jambi")
        self.fail_over_while_tebo_is_away()
        self.assertEqual(self.changed_at(), ["tebo"])
        self.assertIn("nobody of this site has ordered that", self.cluster.try_ctl("status").out.replace("\n", " "))
        self.assert_one_line_error(self.cluster.try_ctl("acknowledge", "tebo"), f"only people of {TEBO}")
        self.cluster["tebo"].kill9()
        self.cluster["tebo"].start()
        self.assertEqual(self.changed_at(), ["tebo"])
        self.act_for("tebo")
        self.assertIn("primary-changed", self.cluster.ctl("--output", "json", "acknowledge", "tebo").out)
        self.assertEqual(self.changed_at(), [])

        self.act_for("jambi")
        self.cluster.ctl("--yes", "switchover", "--to", "tebo")
        self.assertEqual(self.changed_at(), ["tebo"])


if __name__ == "__main__":
    main()
