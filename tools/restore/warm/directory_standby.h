// SPDX-License-Identifier: Apache-2.0
// directory_standby.h — keeps a directory equal to the documents of a log, as a warm standby:
// content, mode and time of each file.
//
// A file appears only when it is complete. If this site lacks chunks of a document, the old version
// stays in the directory; the document is counted and tried again. While an incident is open, the
// directory has the files of its last good recovery point, and takes only new ones.
//
// The *claim* is the file .kembar-sink. It locks the directory, and has the index that the standby
// has reached. After a crash, the standby does not read files whose size, mode and time are right,
// unless their record is newer than that index.
//
// Thread-safety: only one call of Run may be active. Any thread may call status().
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "tools/common/client/standby_base.h"
#include "tools/common/files/fetch.h"
#include "tools/common/files/options.h"
#include "tools/common/files/standby_claim.h"

namespace kembar::restore {

struct DirectoryStandbyStatus : client::StandbyStatus {
  uint64_t files = 0;    // how many files the source has in the log
  uint64_t pending = 0;  // how many of these files must still be written
  uint64_t written = 0;  // files that this process wrote
  uint64_t bytes = 0;    // the size of these files
  uint64_t deleted = 0;  // files that this process deleted
};

// The capture that the standby follows, and the node from which it reads.
struct FoundCapture {
  std::shared_ptr<client::NodeStubs> node;
  std::string log;
  std::string source;                        // "documents/NAME"
  std::function<Result<uint64_t>()> newest;  // asks for the index of the last committed record
};

// Returns the name of a captured directory in the log: `wanted`, or the only one. kNotFound: there
// is none. kInvalid: there are several, and `wanted` is empty.
Result<std::string> FindCapture(const v1::LogStatus& log, const std::string& wanted);

using Documents = std::map<std::string, files::PlacedDocument>;  // by path

// Decides what to do with one path. `wanted` is the document, `there` is the file; null: none. If
// size, mode and time match and the record is not after `checked`, the content is trusted.
enum class StandbyFileAction : uint8_t { kNothing, kWrite, kDelete };
StandbyFileAction StandbyFileActionFor(const files::PlacedDocument* wanted,
                                       const files::FileFacts* there, uint64_t checked);

class DirectoryStandby : public client::StandbyBase<DirectoryStandbyStatus> {
 public:
  // Called at the start, after every failure and every few minutes. It may choose another node.
  using FindFn = std::function<Result<FoundCapture>()>;

  DirectoryStandby(files::DirectoryStandbyOptions options, FindFn find)
      : options_(std::move(options)), find_(std::move(find)) {}

  // Runs until `stop`, or until an error that no retry can solve: the directory belongs to somebody
  // else or was detached from the standby, or it is not clear which capture is meant.
  Status Run(const std::stop_token& stop);

 private:
  class Session;

  const files::DirectoryStandbyOptions options_;
  const FindFn find_;
  files::ConfiguredTree directory_{options_.dir};
  bool owned_ = false;  // this process has worked in the directory
};

}  // namespace kembar::restore
