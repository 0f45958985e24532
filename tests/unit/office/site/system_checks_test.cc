// SPDX-License-Identifier: Apache-2.0
// system_checks_test.cc — what `init` and `doctor` make of the answers of systemd, firewalld and
// SELinux.
#include "tools/office/site/system_checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"
#include "tools/office/site/daemons.h"
#include "tools/office/site/firewall.h"
#include "tools/office/site/service_folders.h"

namespace kembar::office {
namespace {

// The names are those of src/core/dbus-execute.c, and the meanings those of src/core/namespace.c,
// in github.com/redhat-plumbers/systemd-rhel7.
TEST(ServiceFolders, NameTheLinesThatAUnitLacks) {
  using Lines = std::vector<std::string>;
  const std::string old = "PrivateTmp=yes\nProtectHome=yes\nProtectSystem=full\n";
  const std::string hard = "ProtectHome=yes\nProtectSystem=strict\nReadWritePaths=/var/lib/kembar";
  EXPECT_EQ(*LinesToReach(old, "/srv/kembar"), Lines());
  EXPECT_EQ(*LinesToReach(old, "/homes/kembar"), Lines());
  EXPECT_EQ(*LinesToReach(old, "/home/kembar"), Lines{"ProtectHome=no"});
  EXPECT_EQ(*LinesToReach(old + "ReadWriteDirectories=/home/kembar\n", "/home/kembar"),
            Lines{"ProtectHome=no"});
  EXPECT_EQ(*LinesToReach(old, "/usr/local/k"), Lines{"ReadWriteDirectories=-/usr/local/k"});
  EXPECT_EQ(*LinesToReach(old + "ReadWriteDirectories=-/usr/local\n", "/usr/local/k"), Lines());
  EXPECT_EQ(*LinesToReach(hard, "/var/lib/kembar/data"), Lines());
  EXPECT_EQ(*LinesToReach(hard, "/var/lib/kembar2"),
            Lines{"ReadWriteDirectories=-/var/lib/kembar2"});
  EXPECT_EQ(*LinesToReach(hard, "/home/a b"),
            (Lines{"ProtectHome=no", "ReadWriteDirectories=\"-/home/a b\""}));
  EXPECT_EQ(*LinesToReach(hard + " \"-/srv/a b\"", "/srv/a b"), Lines());
  EXPECT_THAT(LinesToReach(old, "/var/tmp/k").status().message(),
              ::testing::HasSubstr("cannot see"));
  EXPECT_THAT(LinesToReach(hard, "/srv/%h").status().message(),
              ::testing::HasSubstr("cannot name"));
}

// The layout is that of print_zone_info in src/firewall/command.py of
// github.com/firewalld/firewalld.
TEST(Firewall, KnowsEachWayInWhichAZoneOpensAPort) {
  const auto lets_in = [](const std::string& lines, const std::string& zone = "public") {
    const std::string zones =
        "docker (active)\n  target: ACCEPT\n  interfaces: docker0\n  sources: \n\n"
        "public (default, active)\n  interfaces: eth0\n  sources: \n";
    return ZonesLetIn(zones + lines, zone, 7401, [](const std::string& service) {
      return service == "lpse" ? "80/tcp 7401/tcp" : "22/tcp";
    });
  };
  const std::string rule = "  rich rules: \n\trule family=\"ipv4\" source address=\"10.2.0.5\" ";
  EXPECT_TRUE(lets_in("", "docker"));
  for (const std::string& open : std::vector<std::string>{
           "  ports: 80/tcp 7401/tcp\n", "  ports: 7400-7500/tcp\n", "  services: ssh lpse\n",
           "vpn (active)\n  target: ACCEPT\n  sources: 10.2.0.0/24\n", rule + "accept\n",
           rule + "port port=\"7401\" protocol=\"tcp\" accept\n",
           rule + "service name=\"lpse\" accept\n"}) {
    EXPECT_TRUE(lets_in(open)) << open;
  }
  for (const std::string& closed : std::vector<std::string>{
           "", "  ports: 7401/udp 17401/tcp 7402-7500/tcp\n", "  services: ssh\n",
           "  source-ports: 7401/tcp\n", "work\n  sources: \n  ports: 7401/tcp\n",
           rule + "port port=\"7401\" protocol=\"tcp\" reject\n",
           rule + "port port=\"22\" protocol=\"tcp\" accept\n",
           rule + "protocol value=\"icmp\" accept\n"}) {
    EXPECT_FALSE(lets_in(closed)) << closed;
  }
}

// The reference policy gives bin_t to /opt/(.*/)?bin(/.*)?. What another type does to a service is
// told in thomaspowell.com/2026/04/03/the-selinux-203-exec-systemd.
TEST(Selinux, AProgramWithAForeignLabelIsAFault) {
  const CheckResult usual = JudgeSelinux("/opt/kembar/bin/kembard", "system_u:object_r:bin_t:s0");
  EXPECT_OK(usual.result);
  EXPECT_THAT(usual.warning.ToString(), ::testing::HasSubstr("ausearch"));
  EXPECT_THAT(JudgeSelinux("/opt/kembar/bin/kembard", "unconfined_u:object_r:admin_home_t:s0")
                  .result.ToString(),
              ::testing::HasSubstr("sudo restorecon -R /opt/kembar"));
}

TEST(WhyNotRunning, PassesOnWhatSystemdSaysOrThatItCouldNotBeAsked) {
  const Status killed = WhyNotRunning("kembard", UnitFacts{.result = "oom-kill"}, false);
  EXPECT_THAT(killed.message(), ::testing::HasSubstr("oom-kill"));
  EXPECT_EQ(killed.command(), "sudo systemctl restart kembard");
  const Status no_bus(Code::kIo, Msg::Plain("Failed to connect to bus"));
  const Status unknown = WhyNotRunning("kembard", no_bus, false);
  EXPECT_THAT(unknown.message(), ::testing::HasSubstr("Failed to connect to bus"));
  EXPECT_EQ(unknown.command(), "");
}

}  // namespace
}  // namespace kembar::office
