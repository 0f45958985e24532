// SPDX-License-Identifier: Apache-2.0
// source_case.h — common parts of the tests of the source `documents`: a real directory, a node in
// memory, and the source on a thread of its own.
//
// Thread-safety: none; used by the test's thread.
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "tests/unit/assert_ok.h"
#include "tests/unit/common/files/fake_node.h"
#include "tools/agent/documents/source.h"
#include "tools/common/files/fetch.h"

namespace kembar::documents {

inline constexpr char kSourceMapping[] = R"(
[[document]]
path = "paket/{key}/**"
package = "paket/{key}"
)";

// Waits until the condition is true, for at most a minute.
template <class Predicate>
bool WaitUntil(const Predicate& predicate) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable nobody;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!predicate()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    nobody.wait_for(lock, std::chrono::milliseconds(10));
  }
  return true;
}

// Creates a directory below `root` with the longest allowed path, and in it a file and a directory
// whose paths are too long. Returns the path of the first directory.
inline std::string MakeTooLongPaths(const std::filesystem::path& root) {
  const std::string part(250, 'p');
  const std::string last(200, 'l');
  std::string path;
  Fd at(open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  for (int i = 0; i < 16; ++i) {
    mkdirat(at.get(), part.c_str(), 0755);
    at = Fd(openat(at.get(), part.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    path += (path.empty() ? "" : "/") + part;
  }
  const Fd file(openat(at.get(), last.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644));
  EXPECT_OK(file);
  EXPECT_EQ(mkdirat(at.get(), (last + "d").c_str(), 0755), 0);
  return path;
}

class SourceCase : public ::testing::Test {
 protected:
  SourceCase() {
    char name[] = "/tmp/kembar-source-XXXXXX";
    base_ = mkdtemp(name);
    root_ = base_ / "uploads";
    std::filesystem::create_directory(root_);
    options_.name = "uji";
    options_.dir = root_.string();
    options_.settle_ms = 100;
    options_.canary_every_s = 0;
  }
  ~SourceCase() override {
    Stop();
    std::error_code error;
    std::filesystem::remove_all(base_, error);
  }

  void Write(const std::string& path, const std::string& content) const {
    std::filesystem::create_directories((root_ / path).parent_path());
    std::ofstream(root_ / path, std::ios::binary) << content;
  }
  void Start() {
    Result<mapping::Mapping> mapping = mapping::Mapping::Parse(mapping_, "m");
    ASSERT_OK(mapping);
    source_ = std::make_unique<DocumentsSource>(options_, std::vector{node_.address()}, "",
                                                *std::move(mapping));
    source_->rows_until_us = rows_until_us_;
    thread_ = std::jthread([this](const std::stop_token& stop) { source_->Run(stop); });
  }
  void Stop() {
    if (thread_.joinable()) {
      thread_.request_stop();
      thread_.join();
    }
  }
  uint64_t LivingDocuments() const {
    const auto living = node_.Living();
    return static_cast<uint64_t>(std::count_if(living.begin(), living.end(), [](const auto& item) {
      return item.first.find(" document/") != std::string::npos;
    }));
  }
  // Waits until all files are in the log. `files` is their number.
  bool CaughtUp(uint64_t files) {
    return WaitUntil([&] {
      const SourceStatus status = source_->status();
      return status.files == files && status.pending == 0 && status.caught_up_us > 0 &&
             LivingDocuments() == files;
    });
  }
  // Appends the newest record of a file without a package again, with another ctime; 0: with none.
  std::string PutWithCtime(const std::string& path, int64_t ctime_ns) {
    Document document = *DecodeDocument(node_.Living().at("- document/" + path));
    document.ctime_ns = ctime_ns;
    node_.Put("-", "document/" + path, EncodeDocument(document));
    return EncodeDocument(document);
  }
  Result<std::vector<files::PlacedDocument>> List() {
    history::LogReader log(channels_.Get(node_.address()), "tebo");
    return files::ListDocuments(&log, {}, {});
  }

  std::filesystem::path base_;
  std::filesystem::path root_;
  std::string mapping_ = kSourceMapping;
  files::SourceOptions options_;
  fixture::FakeNode node_;
  client::ChannelPool channels_;
  std::function<std::optional<int64_t>()> rows_until_us_ = [] { return std::nullopt; };
  std::unique_ptr<DocumentsSource> source_;
  std::jthread thread_;
};

}  // namespace kembar::documents
