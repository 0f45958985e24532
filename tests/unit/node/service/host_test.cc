// SPDX-License-Identifier: Apache-2.0
// Hints name the packages and services of the system that they are shown on.
#include "node/service/host.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace kembar {
namespace {

class HostSystemTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }

  HostSystem With(std::initializer_list<const char*> files) {
    for (const char* file : files) {
      const std::filesystem::path path = root_ + file;
      std::filesystem::create_directories(path.parent_path());
      std::ofstream(path).put('\n');
    }
    return HostSystem(root_);
  }

  std::string root_ = testing::TempDir() + "kembar-host-XXXXXX";
};

TEST_F(HostSystemTest, AProgramThatCannotBeLookedAtIsNotCalledMissing) {
  const HostSystem host = With({"/usr/pgsql-15/README"});
  std::filesystem::create_symlink("bin", root_ + "/usr/pgsql-15/bin");  // ELOOP, also for root
  EXPECT_EQ(host.PostgresFolder("initdb"), "/usr/pgsql-15/bin");
  EXPECT_EQ(With({"/usr/pgsql-10/bin/initdb"}).PostgresFolder("initdb"), "/usr/pgsql-10/bin");
}

TEST_F(HostSystemTest, CentOs7WithPostgres10) {
  const HostSystem host = With({"/usr/bin/yum", "/usr/lib/systemd/system/postgresql-10.service",
                                "/usr/pgsql-10/bin/initdb", "/usr/pgsql-10/bin/pg_dump",
                                "/usr/pgsql-9.6/bin/pg_dump", "/etc/pki/tls/certs/ca-bundle.crt"});
  EXPECT_EQ(host.InstallPostgresClient(10), "yum install postgresql10");
  EXPECT_EQ(host.InstallPostgresServer(10), "yum install postgresql10-server");
  EXPECT_EQ(host.PostgresService(10), "postgresql-10");
  EXPECT_EQ(host.PostgresService(), "postgresql-10");
  EXPECT_EQ(host.PostgresFolder("initdb"), "/usr/pgsql-10/bin");
  EXPECT_EQ(host.PostgresProgram("pg_dump"), "/usr/pgsql-10/bin/pg_dump");
  EXPECT_EQ(host.SystemCaFile(), "/etc/pki/tls/certs/ca-bundle.crt");
}

TEST_F(HostSystemTest, AlmaWithItsOwnPostgres) {
  const HostSystem host = With({"/usr/bin/yum", "/usr/bin/dnf", "/usr/bin/initdb",
                                "/usr/lib/systemd/system/postgresql.service"});
  EXPECT_EQ(host.InstallPostgresServer(), "dnf install postgresql-server");
  EXPECT_EQ(host.PostgresService(13), "postgresql");
  EXPECT_EQ(host.PostgresFolder("initdb"), "/usr/bin");
}

TEST_F(HostSystemTest, DebianWithTwoServersAndANewerClient) {
  const HostSystem host =
      With({"/etc/debian_version", "/usr/bin/dnf", "/usr/lib/postgresql/9.6/bin/initdb",
            "/usr/lib/postgresql/15/bin/initdb", "/usr/lib/postgresql/17/bin/psql"});
  EXPECT_EQ(host.InstallPostgresClient(17), "apt install postgresql-client-17");
  EXPECT_EQ(host.InstallPostgresServer(), "apt install postgresql");
  EXPECT_EQ(host.PostgresService(15), "postgresql");
  EXPECT_EQ(host.PostgresFolder("initdb"), "/usr/lib/postgresql/15/bin");
  EXPECT_EQ(host.PostgresFolder("pg_dump"), "");
  EXPECT_EQ(host.PostgresProgram("pg_dump"), "pg_dump");
}

TEST(InstalledTest, AProgramIsFoundBesideThisOneOrLeftToThePath) {
  const std::filesystem::path self = std::filesystem::read_symlink("/proc/self/exe");
  EXPECT_EQ(InstalledProgram(self.filename()), self);
  EXPECT_EQ(InstalledProgram("no-such-program"), "no-such-program");
  EXPECT_EQ(InstalledFile("a.toml"), self.parent_path().parent_path() / "share/kembar/a.toml");
}

}  // namespace
}  // namespace kembar
