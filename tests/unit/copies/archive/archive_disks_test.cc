// SPDX-License-Identifier: Apache-2.0
// archive_disks_test.cc — which disk a directory is, and which report belongs to it.
// tests/e2e/copies/archive/archive_disks_long_test.py mounts real ones.
#include <gtest/gtest.h>

#include "node/service/data_mount.h"
#include "tests/unit/assert_ok.h"
#include "tools/copies/archive/disks.h"

namespace kembar::archive {
namespace {

TEST(ArchiveDisks, AFolderThatSystemdMountsOnItselfIsNoDisk) {
  const std::string mountinfo =
      "20 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
      "21 20 8:17 / /no-such/my\\040usb rw - vfat /dev/sdb1 rw\n"
      "22 21 8:17 /kembar /no-such/my\\040usb/kembar rw - vfat /dev/sdb1 rw\n"
      "23 20 8:1 /no-such/plain /no-such/plain rw - ext4 /dev/sda1 rw\n"
      "24 20 8:1 /elsewhere /no-such/bound rw - ext4 /dev/sda1 rw\n";
  EXPECT_EQ(MountPointOf("/no-such/my usb", mountinfo), "/no-such/my usb/");
  EXPECT_EQ(MountPointOf("/no-such/my usb/kembar/", mountinfo), "/no-such/my usb/");
  EXPECT_EQ(MountPointOf("/no-such/my usb2", mountinfo), "/");
  EXPECT_EQ(MountPointOf("/no-such/plain", mountinfo), "/");
  EXPECT_EQ(MountPointOf("/no-such/bound/a", mountinfo), "/no-such/bound/");
}

TEST(ArchiveDisks, WhatLiesUnderADiskIsRefused) {
  const auto passes = [](const std::string& was, const std::string& path, const std::string& now) {
    const ArchiveReport report{.name = "disk", .disk = "aaaaaa", .mount_point = was};
    return CheckDiskIsThere({report}, {.place = path, .path = path, .mount_point = now}).ok();
  };
  EXPECT_FALSE(passes("/media/usb/", "/media/usb/", "/"));
  EXPECT_FALSE(passes("/media/usb/", "/media/usb/kembar/", "/media/"));
  EXPECT_TRUE(passes("/media/usb/", "/media/usb/kembar/", "/media/usb/"));
  EXPECT_TRUE(passes("/media/usb/", "/srv/arsip/", "/")) << "another directory";
  EXPECT_TRUE(passes("/", "/srv/arsip/", "/")) << "a plain folder";
  EXPECT_TRUE(passes("/", "/srv/arsip/", "/srv/arsip/")) << "it has got a disk";
}

TEST(ArchiveDisks, AReportWithoutAMountPointKnowsThatThereWasAnArchive) {
  const ArchiveReport old{.name = "disk", .place = "/usb", .records = 5};
  ArchiveDirectoryFacts now{
      .place = "/usb", .path = "/usb/", .mount_point = "/", .on_own_disk = true};
  EXPECT_FALSE(CheckDiskIsThere({old}, now).ok());
  now.has_archive = true;
  EXPECT_OK(CheckDiskIsThere({old}, now));
  now = {.place = "/usb", .path = "/usb/", .mount_point = "/usb/"};
  EXPECT_OK(CheckDiskIsThere({old}, now)) << "a new disk";
  EXPECT_EQ(ReportOfDisk({old}, "disk", "aaaaaa").records, 5U);
}

TEST(ArchiveDisks, EachHasItsReportAndWaitsItsTurn) {
  const std::vector<ArchiveReport> known = {
      {.name = "disk", .written_us = 1, .overdue_s = 20, .disk = "aaaaaa"},
      {.name = "disk-bbbbbb", .written_us = 2, .overdue_s = 10, .disk = "bbbbbb"}};
  EXPECT_EQ(ReportOfDisk({}, "disk", "aaaaaa").name, "disk");
  EXPECT_EQ(ReportOfDisk(known, "disk", "aaaaaa").name, "disk");
  EXPECT_EQ(ReportOfDisk(known, "disk", "").name, "disk-bbbbbb");
  EXPECT_TRUE(WaitingTheirTurn(known, known[1]).empty());
  ArchiveReport third = ReportOfDisk(known, "disk", "cccccc");
  EXPECT_EQ(third.name, "disk-cccccc");
  third.overdue_s = 10;
  const std::vector<ArchiveReport> others = WaitingTheirTurn(known, third);
  ASSERT_EQ(others.size(), 2U);
  for (const ArchiveReport& other : others) EXPECT_EQ(other.overdue_s, 30);
}

}  // namespace
}  // namespace kembar::archive
