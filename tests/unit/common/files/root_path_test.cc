// SPDX-License-Identifier: Apache-2.0
// root_path_test.cc — which symbolic links lead to a configured directory, and what a change of one
// does.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>

#include "tests/unit/agent/documents/source_case.h"
#include "tests/unit/assert_ok.h"
#include "tools/common/files/tree.h"

namespace kembar::files {
namespace {

constexpr uid_t kApplicationUser = 61'234;

class RootPathTest : public documents::SourceCase {
 protected:
  void SetUp() override {
    if (geteuid() != 0) GTEST_SKIP() << "only root can make the link of another user";
    std::filesystem::permissions(base_, std::filesystem::perms{0755});
    Own("uploads", kApplicationUser);
    Folder("secret", 0, 0700);
  }
  std::string In(const std::string& path) const { return base_ / path; }
  void Own(const std::string& path, uid_t user) const {
    ASSERT_EQ(lchown(In(path).c_str(), user, user), 0);
  }
  void Folder(const std::string& path, uid_t user, unsigned mode = 0755) const {
    std::filesystem::create_directory(In(path));
    std::filesystem::permissions(In(path), static_cast<std::filesystem::perms>(mode));
    Own(path, user);
  }
  void Link(const std::string& path, const std::string& target, uid_t user) const {
    std::filesystem::remove(In(path));
    std::filesystem::create_directory_symlink(target, In(path));
    Own(path, user);
  }
  Code CodeOfOpening(const std::string& path, bool create = false) const {
    return Tree::Open(In(path), create).status().code();
  }
};

TEST_F(RootPathTest, TheOperatorsLinksWork) {
  Link("absolute", In("secret"), 0);
  Link("relative", "uploads/../absolute/", 0);
  const Result<Tree> tree = Tree::Open(In("relative/./a/b"), /*create=*/true);
  ASSERT_OK(tree);
  EXPECT_EQ(tree->real_path(), std::filesystem::canonical(In("secret/a/b")));
}

TEST_F(RootPathTest, AUsersLinkLeadsOnlyToWhatHeHas) {
  Link("own", "uploads", kApplicationUser);
  EXPECT_EQ(CodeOfOpening("own"), Code::kOk);
  Folder("secret/his", kApplicationUser);
  Folder("others", kApplicationUser + 1);
  Link("of-root", "secret", 0);
  for (const char* target : {"secret", "secret/his", "others", "of-root", "uploads/..", "/"}) {
    Link("link", target, kApplicationUser);
    EXPECT_EQ(CodeOfOpening("link"), Code::kDenied) << target;
  }
  Link("link", "secret", kApplicationUser);
  Link("configured", "link", 0);
  EXPECT_EQ(CodeOfOpening("configured"), Code::kDenied) << "root's link leads to his";
  EXPECT_EQ(CodeOfOpening("link/new", /*create=*/true), Code::kDenied);
  EXPECT_FALSE(std::filesystem::exists(In("secret/new")));
}

TEST_F(RootPathTest, WhatIsNoDirectoryIsNotFound) {
  Write("file", "1");
  Link("loop", "loop", 0);
  Link("dangling", "nowhere", 0);
  for (const char* path : {"loop", "dangling", "uploads/file", "uploads/file/a"})
    EXPECT_EQ(CodeOfOpening(path, /*create=*/true), Code::kNotFound) << path;
  EXPECT_EQ(Tree::Open("").status().code(), Code::kNotFound);
}

TEST_F(RootPathTest, TheAgentRecordsNothingBehindAChangedLink) {
  Write("a", "1");
  Write("../secret/key", "2");
  Link("configured", "uploads", 0);
  options_.dir = In("configured");
  options_.reconcile_every_s = 1;
  Start();
  ASSERT_TRUE(CaughtUp(1));
  const auto blocked_by = [this](const std::string& words) {
    return documents::WaitUntil([&] {
      const documents::SourceStatus status = source_->status();
      return status.needs_operator && status.trouble.find(words) != std::string::npos;
    });
  };
  Link("configured", "secret", 0);
  EXPECT_TRUE(blocked_by("a symbolic link has changed"));
  Link("new", "secret", kApplicationUser);
  std::filesystem::rename(In("new"), In("configured"));
  EXPECT_TRUE(blocked_by("is not followed"));
  Stop();
  Start();
  EXPECT_TRUE(blocked_by("is not followed")) << "also after a restart";
  EXPECT_EQ(LivingDocuments(), 1U);
  Link("configured", "uploads", 0);
  Write("b", "3");
  ASSERT_TRUE(CaughtUp(2));
  EXPECT_TRUE(documents::WaitUntil([this] { return source_->status().trouble.empty(); }));
}

}  // namespace
}  // namespace kembar::files
