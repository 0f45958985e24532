#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
"""The packages. Two machines are installed from Debian's three and joined as the guide says, and come to
"protected"; an upgrade, a removal and a purge keep the tender data. The three portable ones have the same content, set
themselves up, and have units that systemd 219 can read.

Each machine is a view of this one (machine.py). portable_long_test.py tries other systems.
"""
import glob
import os
import re
import shlex
import tempfile
import unittest

from cluster import SOURCE, run, wait_for
from machine import ADDRESSES, Machine, connect, make_packages
from manual import faults_of_installed

SERVICES = ["kembard.service", "kembar-agent.service", "kembar-guard.service", "kembar-notify.service",
            "kembar-drill.service", "kembar-archive.service"]
ENABLED = ("kembard kembar-agent kembar-guard.timer kembar-notify.timer kembar-drill.timer kembar-archive.timer"
           " kembar-readiness.timer")
# The directives that our units may use. Each is in src/core/load-fragment-gperf.gperf.m4 of CentOS 7's systemd 219
# (github.com/redhat-plumbers/systemd-rhel7). Look there before you add one, and read in src/core/execute.c what it
# does. PermissionsStartOnly is left out: there it lifts the user, but not the hidden folders.
SYSTEMD_219 = {
    "Unit": "Description Documentation Wants After RequiresMountsFor ConditionPathExists",
    "Service": "Type User SuccessExitStatus"
               " ExecStart ExecReload StandardOutput StandardError Restart RestartSec WatchdogSec"
               " TimeoutStartSec TimeoutStopSec LimitNOFILE Nice IOSchedulingClass UMask PrivateTmp ProtectSystem"
               " ProtectHome InaccessibleDirectories CapabilityBoundingSet AmbientCapabilities",
    "Timer": "OnCalendar AccuracySec RandomizedDelaySec Persistent",
    "Install": "WantedBy"}
# Values that it ignores or misreads. Prefixes of commands other than - and @ came later, too.
NOT_IN_219 = r"=(infinity|strict|tmpfs)$|^Exec\w+=[+!:]"
# `systemd-analyze security` calls these 2.0 to 2.3; the worst is 10. Agent and guard may read every file, and see the
# real /tmp, where the socket of PostgreSQL may be.
EXPOSURE_MAX = dict.fromkeys(SERVICES, 20) | {"kembar-agent.service": 23, "kembar-guard.service": 22,
                                              "kembar-archive.service": 22}


class PackageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory(prefix="kembar-packages-")
        cls.addClassCleanup(folder.cleanup)
        cls.packages = folder.name
        make_packages(cls.packages, "debian tar deb rpm")

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="kembar-package-")
        self.addCleanup(folder.cleanup)
        self.machines = []
        for name in ADDRESSES:
            self.machines.append(Machine(name, os.path.join(folder.name, name), self.packages))
            self.addCleanup(self.machines[-1].end)
        connect(*self.machines)

    def join(self):
        """Here people would type the code. Without systemd, the test starts the nodes."""
        tebo, jambi = self.machines
        # Somebody has mistyped the domain, and given up.
        given_up = tebo.try_shell("mkdir -p /etc/kembar && cd /etc/kembar && kembar-certificates authority teboo.go.id")
        self.assertEqual(given_up.code, 0, str(given_up))
        waiting = tebo.start_init()
        wait_for("tebo to wait for jambi", lambda: tebo.try_shell("ss -ltn | grep :7401").code == 0)
        wrong = jambi.try_shell(f"kembarctl init --join {ADDRESSES['tebo']}:7401 --site jambi"
                                " --institution jambi.go.id --code 2222-2222-2222")
        self.assertIn("this is not the code", wrong.err)
        joining = jambi.start_init("--join", f"{ADDRESSES['tebo']}:7401")
        told = joining.communicate(timeout=60)[0]
        self.assertEqual(joining.returncode, 0, told)
        wait_for("tebo to be configured",
                 lambda: tebo.try_shell("test -f /etc/kembar/kembard.toml").code == 0)
        for machine in self.machines:
            machine.start_kembard()
        told = waiting.communicate(timeout=120)[0]
        self.assertEqual(waiting.returncode, 0, told)
        self.assertIn("tebo and jambi are joined", told)

    def make_newer_packages(self):
        """The same content under a higher version, in the folder `newer`."""
        os.mkdir(os.path.join(self.packages, "newer"))
        for package in glob.glob(os.path.join(self.packages, "*.deb")):
            name = os.path.basename(package).split("_")[0]
            if name == "kembar-portable":
                continue
            done = run("bash", "-ec", f"""
                cd {shlex.quote(self.packages)}
                dpkg-deb -R {shlex.quote(package)} unpacked
                sed -i 's/^Version: .*/Version: 9.0-1/' unpacked/DEBIAN/control
                dpkg-deb -Znone -b unpacked newer/{name}.deb
                rm -r unpacked""")
            self.assertEqual(done.code, 0, str(done))

    def check_installed(self, machine, package):
        version = machine.shell("dpkg-query -W -f '${Version}' " + package)
        self.assertEqual(machine.shell("kembard --version"), f"kembard {version.split('-')[0]}\n")
        self.assertEqual(machine.shell("stat -c '%U %a' /var/lib/kembar"), "kembar 700\n")
        machine.shell("man --where kembard kembar-agent kembar-notify kembarctl")
        machine.shell("source /usr/share/bash-completion/completions/kembarctl"
                      " && complete -p kembarctl")
        self.assertEqual(machine.shell(f"systemctl is-enabled {ENABLED}").split(), ["enabled"] * len(ENABLED.split()))
        machine.shell("test -f /usr/share/doc/kembar-node/examples/notify.toml")
        self.assertNotIn("postgresql ", machine.shell("dpkg-query -W -f '${Depends} ${Recommends} ' " + package))
        for service in SERVICES:
            machine.shell(f"systemd-analyze security --offline=yes --threshold={EXPOSURE_MAX[service]}"
                          f" /lib/systemd/system/{service}")
            machine.shell(f"systemd-analyze verify /lib/systemd/system/{service}")

    def test_installed_upgraded_removed_and_purged(self):
        tebo, jambi = self.machines
        tebo.shell("dpkg -i /mnt/*.deb")  # Debian's packages come before the portable one
        self.assertEqual(tebo.shell("readlink -f $(command -v kembard)"), "/usr/bin/kembard\n")
        jambi.shell("dpkg -i /mnt/kembar-{node,agent,tools}_*.deb")
        self.join()
        self.check_installed(tebo, "kembar-node")
        tebo.wait_protected()
        for machine in self.machines:
            wait_for("doctor to miss the data", lambda machine=machine: re.match(
                r"Warning: not protected yet.*\nAll \d+ checks", machine.shell("kembarctl doctor")))
        # A person's certificate that ends is noticed before no command works any more.
        tebo.shell("cd /etc/kembar && kembar-certificates person tebo.go.id lama 20")
        for command in ("check", "status", "doctor"):
            warned = tebo.try_shell(f"kembarctl --tls-cert /etc/kembar/person-lama.pem {command}")
            self.assertRegex(warned.out, r"expires\s+in\s+(19|20)\s+days")
        tebo.shell("cp /usr/share/doc/kembar-node/examples/notify.toml /etc/kembar")
        told = tebo.try_shell("kembar-notify --test")
        self.assertIn("e-mail to lpse@tebokab.go.id, kominfo@tebokab.go.id could not be delivered",
                      told.err)
        # The node shows what was not delivered, also if its data is not directly in the folder of the services.
        tebo.stop_kembard()
        tebo.shell("mkdir /srv/disk && mv /var/lib/kembar/data /srv/disk"
                   " && sed -i 's|/var/lib/kembar/data|/srv/disk/data|' /etc/kembar/kembard.toml")
        tebo.start_kembard()
        tebo.wait_protected()
        self.assertEqual(tebo.try_shell("kembar-notify", "kembar").code, 1)
        wait_for("the alarm", lambda: "could not be delivered" in jambi.shell("kembarctl --output json status"))
        tebo.shell("echo kept | kembarctl append --package tender/1 --item note --file -")

        # `init` has given the people of both sites the rights that the runbook needs. They type KEMBAR_NODE first.
        both = f"export KEMBAR_NODE={ADDRESSES['jambi']}:7401,{ADDRESSES['tebo']}:7401; "
        for machine, to in ((tebo, "jambi"), (jambi, "tebo")):
            machine.shell(f"{both} kembarctl verify; kembarctl quarantine list; kembarctl --yes switchover --to {to}")
            machine.wait_protected()

        # As the timer's service does it. What the log holds of databases, drill_test.py tries.
        as_drill = "setpriv --reuid=kembar-drill --regid=kembar-drill --clear-groups "
        self.assertIn("\nUser=kembar-drill\n", jambi.shell("cat /lib/systemd/system/kembar-drill.service"))
        keys = jambi.try_shell(as_drill + "grep -rls 'PRIVATE KEY' /etc/kembar /var/lib/kembar")
        self.assertEqual(keys.out.split(), ["/etc/kembar/agent-drill.pem"])
        drill = as_drill + "kembarctl --output json drill run"
        self.assertEqual(jambi.shell(drill + " --due").strip(), "[]")
        self.assertIn('"result":"passed"', jambi.shell(drill))

        self.make_newer_packages()
        for machine in self.machines:
            machine.stop_kembard()  # prerm does it where systemd runs
            machine.shell("dpkg -i /mnt/newer/*.deb")
            machine.start_kembard()
        jambi.wait_protected()
        self.assertIn("tender/1", jambi.shell("kembarctl package list --at jambi"))

        jambi.stop_kembard()
        jambi.shell("dpkg --remove kembar-node kembar-agent kembar-tools")
        jambi.shell("test -f /etc/kembar/kembard.toml && test ! -e /usr/bin/kembard"
                    " && cp /etc/kembar/*.toml /root")
        purged = jambi.shell("dpkg --purge kembar-node kembar-agent kembar-tools")
        self.assertIn("The tender data stays in /var/lib/kembar.", purged)
        jambi.shell("test ! -e /etc/kembar/kembard.toml")
        jambi.shell("dpkg -i /mnt/newer/*.deb"
                    " && cp /root/{kembard,kembarctl,access}.toml /etc/kembar")
        jambi.start_kembard()
        tebo.wait_protected()
        self.assertIn("tender/1", jambi.shell("kembarctl package list --at jambi"))

    def test_the_portable_packages_have_the_same_content_with_licences(self):
        tebo = self.machines[0]
        tebo.shell("mkdir /t /d /r && tar -xf /mnt/kembar-portable-*.tar.gz -C /t && dpkg -x /mnt/*portable*.deb /d"
                   " && cat /mnt/*.rpm | rpm2archive -n - | tar -x -C /r && diff -r /t /d && diff -r /t /r")
        self.assertIn("glibc=2.", tebo.shell("cat /t/opt/kembar/share/licenses/README"))
        tebo.shell("test -x /t/opt/kembar/share/kembar/kembar_read.py")
        tebo.shell("cd /t/opt/kembar/share/licenses && ls {libc6,openssl,libpq5}/copyright common-licenses/LGPL-2.1")
        runtime = tebo.shell("cd /t/opt/kembar/share/licenses/gcc-runtime && cat README copyright")
        self.assertRegex(runtime, r"(?s)\nSource: \S+/gcc-[\d.]+\.tar\.xz\n.*GCC RUNTIME LIBRARY EXCEPTION")
        self.assertNotRegex(tebo.shell("rpm -qp --requires --provides /mnt/*.rpm"), r"\.so|python|Zstd")

    def test_each_installer_has_a_manual_whose_links_work(self):
        for unpack, prefix in (("dpkg-deb -x {}/kembar-tools_*.deb .", "usr"),
                               ("dpkg-deb -x {}/kembar-portable_*.deb .", "opt/kembar"),
                               ("rpm2archive - <$(echo {}/*.rpm) | tar -xz ./opt/kembar/share", "opt/kembar")):
            with self.subTest(unpack), tempfile.TemporaryDirectory(prefix="kembar-manual-") as root:
                done = run("env", "-C", root, "bash", "-ec", unpack.format(self.packages), seconds=120)
                self.assertEqual(done.code, 0, str(done))
                self.assertEqual(faults_of_installed(f"{root}/{prefix}/share/doc/kembar-tools", SOURCE), [])

    def test_the_portable_deb_sets_itself_up_and_leaves_the_data(self):
        tebo = self.machines[0]
        tebo.shell("dpkg -i /mnt/kembar-portable_*.deb")
        self.check_installed(tebo, "kembar-portable")
        # An upgrade enables nothing that the administrator has disabled.
        tebo.shell("systemctl disable kembar-drill.timer && dpkg -i /mnt/kembar-portable_*.deb")
        self.assertEqual(tebo.try_shell("systemctl is-enabled kembar-drill.timer").out, "disabled\n")
        # The system's openssl is not used, and an error of ours is shown.
        tebo.shell("rm /usr/bin/openssl && cd /etc/kembar && kembar-certificates site tebo.go.id node/tebo")
        wrong = tebo.try_shell("cd /etc/kembar && kembar-certificates node tebo.go.id tebo soon")
        self.assertEqual(wrong.code, 1)
        self.assertRegex(wrong.err, "error: openssl x509 failed: .*soon")
        tebo.shell("touch /var/lib/kembar/kept && dpkg --purge kembar-portable")
        tebo.shell("test -f /var/lib/kembar/kept && test -f /etc/kembar/node-tebo.pem")
        self.assertEqual(tebo.shell("find /opt /usr/bin /usr/share/doc /usr/share/man/man[18] /usr/lib/systemd/system"
                                    " /etc/systemd -maxdepth 3 -name 'kembar*'"), "")

    def test_with_selinux_no_unit_mounts_over_a_password_file(self):
        """SELinux does not run here. The server has only its configuration."""
        tebo = self.machines[0]
        tebo.shell("tar -xf /mnt/kembar-portable-*.tar.gz -C /; mkdir -p /etc/selinux")
        units = {mode: tebo.shell(f"echo SELINUX={mode} >/etc/selinux/config; /opt/kembar/bin/kembar-setup >&2;"
                                  "cat /usr/lib/systemd/system/kembar*.d/*") for mode in ("disabled", "enforcing")}
        four = "-/etc/shadow -/etc/shadow- -/etc/gshadow -/etc/gshadow- "
        self.assertNotIn("shadow", units["enforcing"])
        self.assertEqual(units["enforcing"], units["disabled"].replace(four, ""))
        if not os.path.exists("/sys/fs/selinux/enforce"):
            self.assertEqual(units["disabled"].count(four), 3)

    def test_an_old_systemd_gets_only_what_it_knows(self):
        tebo = self.machines[0]
        tebo.shell("mv /usr/bin/systemctl /usr/bin/systemctl.new && cat >/usr/bin/systemctl <<'END'\n#!/bin/sh\n"
                   'if [ "$1" = --version ]; then echo systemd 219; else exec systemctl.new "$@"; fi\nEND\n'
                   "chmod +x /usr/bin/systemctl && tar -xf /mnt/kembar-portable-*.tar.gz -C /")
        self.assertIn("kembarctl init", tebo.shell("/opt/kembar/bin/kembar-setup"))
        units = tebo.shell("find /usr/lib/systemd/system/kembar* -type f").split()
        self.assertEqual(len(units), len(glob.glob(os.path.join(SOURCE, "deploy", "systemd", "kembar*"))), units)
        for unit in units:
            for line in tebo.shell(f"grep -v -e '^#' -e '^$' {unit}").splitlines():
                if line.startswith("["):
                    known = SYSTEMD_219[line.strip("[]")].split()
                    continue
                self.assertIn(line.split("=")[0], known, unit)
                self.assertNotRegex(line, NOT_IN_219, unit)
        # The check of the readiness sees what root sees by hand.
        self.assertNotRegex(tebo.shell("cat /usr/lib/systemd/system/kembar-readiness.service"),
                            "(?m)^(User|Protect|Private|Inaccessible|Capability)")
        agent = tebo.shell("cat /usr/lib/systemd/system/kembar-agent.service")
        self.assertIn("\nAmbientCapabilities=CAP_DAC_READ_SEARCH CAP_LEASE\n", agent)
        self.assertIn("\nExecStart=/opt/kembar/bin/kembar-agent ", agent)


if __name__ == "__main__":
    unittest.main()
