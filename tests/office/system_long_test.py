#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: long
# Subjects: office/site
"""`init` and `doctor` on servers whose system gets in the way: the large disk is /home, and firewalld runs.

No list of writable folders opens anything below a hidden /home (src/core/namespace.c of
github.com/redhat-plumbers/systemd-rhel7). The firewalld here is Debian's. SELinux is only a getenforce that says so.
"""
import glob
import os
import re

from cluster import main, wait_for
from guide import Reader, accept_site
from office import ADDRESSES, OfficeTest
from roots import debian_root
from servers import Network, Server, Terminal

SYSTEMS = dict.fromkeys(ADDRESSES, "Debian 12")
DROP_IN = "/etc/systemd/system/kembard.service.d/kembar-data.conf"


class SystemTest(OfficeTest):
    def test_data_in_home_behind_firewalld(self):
        packages = self.make_packages(SYSTEMS)
        root = debian_root(["firewalld", *glob.glob(os.path.join(packages, "*.deb"))])
        self.network, self.servers, self.mailboxes = self.ended_later(Network()), {}, {}
        tebo, jambi = (self.add_server(name, Server(name, address, root, self.network, {"/mnt": packages}, True))
                       for name, address in ADDRESSES.items())
        Reader(self.servers, None).install(SYSTEMS)
        tebo.shell("apt-get install --yes --no-install-recommends firewalld; systemctl start firewalld")
        guarded = tebo.try_shell("firewall-cmd --state").code == 0
        jambi.write("/usr/sbin/getenforce", "#!/bin/sh\necho Enforcing\n")
        jambi.shell("chmod 755 /usr/sbin/getenforce; install -d -m 700 /home/budi")
        for data, why in (("/home/budi/kembar", "may not enter /home/budi"), ("/var/tmp/kembar", "cannot see")):
            self.assertIn(why, jambi.try_shell(f"kembarctl init --alone --data {data}").err)

        first = Terminal(tebo, "stty cols 300; kembarctl init --data /home/kembar")
        accept_site(first)
        if guarded:
            tebo.shell(first.expect(r"sudo firewall-cmd \S+ --add-port=7401/tcp && .*7401/tcp").group(0))
        code = first.expect(r"this code: +(\S+)\n").group(1)
        second = Terminal(jambi, f"kembarctl init --join {ADDRESSES['tebo']}:7401 --code {code} --data '/srv/a b/data'")
        accept_site(second)
        self.assertIn("ausearch", second.finish())
        first.finish()
        wait_for("the log to be protected", lambda: self.status(jambi)["state"] == "protected", poll_s=1)
        tebo.shell("test -f /home/kembar/CURRENT")
        self.assertIn("ausearch", jambi.shell("kembarctl doctor"))
        jambi.shell("systemctl is-active kembar-readiness.timer")
        tebo.shell(f"mv {DROP_IN} /root; systemctl daemon-reload")
        self.assertRegex(tebo.try_shell("kembarctl doctor").out, r"(?s)may not write to /home/kembar.*ProtectHome=no")
        tebo.shell(f"mv /root/kembar-data.conf {DROP_IN}; systemctl daemon-reload")

        if not guarded:
            self.skipTest("firewalld does not start on this kernel")
        doctor = "kembarctl --timeout 600 doctor"  # on a busy machine, firewall-cmd outlasts the usual deadline
        tebo.shell(re.search(r"sudo firewall-cmd.*7443/tcp", tebo.shell(f"COLUMNS=300 {doctor}")).group(0))
        self.assertNotIn("firewall", tebo.shell(f"firewall-cmd --reload; {doctor}"))
        tebo.shell("firewall-cmd --permanent --remove-port=7401/tcp")
        self.assertIn("will close port 7401", tebo.try_shell(doctor).out)
        tebo.shell("firewall-cmd --permanent --add-rich-rule='rule family=ipv4"
                   f" source address={ADDRESSES['jambi']} port port=7401 protocol=tcp accept'")
        self.assertNotIn("firewall", tebo.shell(f"firewall-cmd --reload; {doctor}"))


if __name__ == "__main__":
    main()
