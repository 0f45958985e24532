// SPDX-License-Identifier: Apache-2.0
// recorder.h — records files in the log: first the contents, then the records, each exactly once
// (docs/internals/operating-rules.md, "Recording files").
//
// The recorder reads the documents of the log from the primary and keeps this list in memory. It
// numbers its batches after the last position that the primary has for this source. If a position
// is already taken, the list was out of date, and the recorder reads it again.
//
// Thread-safety: none; used by one thread. The stop token ends long calls.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "replicator/schema/missing_files.h"
#include "tools/agent/documents/fill_watch.h"
#include "tools/agent/documents/transfers.h"
#include "tools/agent/documents/uploader_name.h"
#include "tools/agent/documents/watcher.h"
#include "tools/common/client/claims.h"
#include "tools/common/files/known_files.h"
#include "tools/common/files/suspects.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/mapping/mapping.h"

namespace kembar::documents {

class Recorder {
 public:
  // An empty `log` means the only log. `source` is "documents/NAME". `mapping` must outlive this.
  Recorder(std::vector<std::string> nodes, std::string log, std::string source,
           files::UploadOptions upload, const mapping::Mapping* mapping, std::stop_token stop);

  // Reads the newest list of documents from the log. Call it again when loaded() is false.
  // `differs` is called with each version in the log that was not known, and each known file that
  // the log lacks.
  using DiffersFn =
      std::function<void(const std::string& path, const files::KnownVersion& file, bool in_log)>;
  Status Load(const DiffersFn& differs = {});
  bool loaded() const { return loaded_; }
  // The log is in a new epoch. Afterwards loaded() is false if it must be read again.
  Status CheckEpoch(uint64_t epoch, uint64_t before);
  // Whether a Load since the last call has found that the log lacks what it had acknowledged.
  bool TakeLoss() { return std::exchange(has_lost_, false); }
  const files::KnownFiles& known() const { return known_; }
  // Sets KnownVersion::pending, now and then, or `at_once`. Returns whether a fill has just ended.
  Result<bool> FollowFill(const files::Tree& tree, bool at_once = false);
  const std::optional<FillProgress>& fill() const { return fill_.progress(); }
  // The path has a file now. If it was pending and looks as in the log, it need not be read.
  void NoteThere(const std::string& path, const files::FileFacts& facts);
  // How many records of documents, of all sources, Load could not read.
  uint64_t unreadable() const { return unreadable_; }
  // The directories of this source where a file system is mounted, as the log knows them.
  const std::set<std::string>& mounts() const { return mounts_; }
  MissingState missing() const { return missing_; }
  // The items of the files that the log has, and that a takeover has not restored. There are none
  // once the log has a recovery point after that takeover.
  Result<std::set<std::string>> ReadLeftOut();
  // The package that a path belongs to now.
  std::string PackageOf(const std::string& path) const;

  // Sets KnownVersion::until_ns of a file. It is kept for as long as the log has this version.
  void SetUntil(const std::string& path, int64_t ctime_ns);
  // The same, if the file has exactly this ctime now. Then an older one has gone back.
  void SetCtime(const std::string& path, int64_t ctime_ns);
  void SetInode(const std::string& path, uint64_t inode);
  // Adds the files whose record has no ctime, and that once had another content with the same size
  // and time. Only reading shows which of the two the directory has. It does this once.
  Status FindLookalikes(std::set<std::string>* paths);

  // Whether a file must be recorded again although it has not changed: the mapping puts it into
  // another package, compares it by a hash that its record lacks, or its contents never arrived.
  bool IsOutdated(const std::string& path, const files::KnownVersion& known) const;

  // Notes which files a program has written. That counts until their content or deletion is
  // recorded. A version that is on its way to the log counts like one that is there.
  void NoteEvents(const files::Tree& tree, const std::vector<FileEvent>& events);
  void ForgetWrites(const Candidates& candidates, const std::map<std::string, int64_t>& vanished);
  // Whether this content of a known file is damage (JudgeContent). The log then remembers its hash.
  Result<bool> CheckForDamage(const std::string& path, const Digest& sha256,
                              const files::FileFacts& facts);
  // An earlier process has found this file damaged. If it has left no hash, the content that is
  // read next is taken for that damage, unless the file is repaired before.
  void RecallDamage(const std::string& path, int64_t ctime_ns);
  void NoteRepaired(const std::string& path) { unhashed_.erase(path); }
  const files::SuspectContents& suspects() const { return suspects_; }

  // Sends one slice of the ready `candidates`, and records the files of one slice that has arrived.
  // It takes a second or two. `is_open` says which files get Document::open. A new file may be
  // one of the `vanished` ones.
  //
  // Returns the results of the files that are done with. kOk: it is recorded. kNotFound: it does
  // not exist any more. kUnavailable: it changed while it was read; try again. kIo, kInvalid: it
  // cannot be read, for example because of permissions or a bad disk, or because it is too large.
  // kCorrupt: it is damaged, and KnownVersion::until_ns is the ctime with which it was read.
  // kExists: another directory has another file under this path. After an error, no file is done
  // with.
  using VanishedFiles = std::map<std::string, int64_t>;
  using IsOpenFn = std::function<bool(const std::string& path)>;
  Result<Outcomes> Record(const files::Tree& tree, Candidates* candidates, const IsOpenFn& is_open,
                          const VanishedFiles& vanished = {});
  // After kFull from Record: stops all transfers, and defers the ready files. Returns `why` with
  // the name of the largest one that was on its way.
  Status Defer(const Status& why, Candidates* candidates);
  // Now and then asks the sites for their free space, and resumes the files that fit.
  void OfferWhatFits(Candidates* candidates);
  // This agent was admitted as the writer of `dir`. `after_other_writer`: another agent may have
  // been the writer meanwhile, such as one on a clone of this machine.
  void BecomeWriter(const std::string& dir, bool after_other_writer);
  // Call it after each turn. The sites then delete the chunks for which no record will come.
  Status GiveUpLeftovers(const Candidates& candidates);
  const Transfers& transfers() const { return transfers_; }
  // Record syncs its files. Whoever records another change of the directory syncs it with this.
  DiskSync& disk() { return disk_; }
  // Records that these known files were deleted. A file that another directory still has stays.
  Status Delete(const std::vector<std::string>& paths);

  // Records an item that belongs to no package, such as the result of an audit.
  Status RecordFact(const std::string& item, const std::string& payload);
  Status RecordFacts(std::vector<v1::Draft> drafts);
  // Reads the payloads of such items as they were at Load, by the beginning of their names.
  Result<std::map<std::string, std::string>> ReadFacts(const std::string& prefix);
  // Records mounts(), as item mounts/SOURCE.
  Status RecordMounts(std::set<std::string> mounts);
  Status RecordMissing(MissingState missing);

  // Is called with the reason while an append waits for the log, and with OK when it has
  // succeeded. Set it before you record or delete anything.
  std::function<void(const Status&)> on_waiting;

 private:
  struct Batch {
    v1::AppendRequest request;
    std::vector<std::pair<std::string, std::optional<files::KnownVersion>>>
        changes;  // nullopt: deleted
    std::vector<files::SuspectContent> suspects;
  };

  // Calls `read` with the primary.
  Status ReadLog(const std::function<Status(history::LogReader*)>& read);
  Status ForEachLiving(const v1::AsOf& as_of, const std::string& package, const std::string& prefix,
                       const std::function<void(const LoggedVersion&)>& each);
  // The newest versions of a document, the newest first. A deletion is a Document without a path.
  Result<std::vector<Document>> ReadVersions(const std::string& package, const std::string& path);
  void Adopt(files::KnownFiles listed, const DiffersFn& differs);
  Status FindOtherDirectories();
  Result<std::optional<Document>> OfOtherDirectory(const std::string& path);
  Result<bool> LeaveToOther(const std::string& package, const std::string& path);
  Result<int64_t> ReceivedBefore(const Document& document);
  Status LoadMountsAndMissing(const v1::AsOf& as_of);
  Status LoadSuspects(const v1::AsOf& as_of);
  Result<bool> IsEarlierVersion(const files::KnownFile& file, const Digest& sha256);
  files::TrustedVersion LastTrusted(const files::KnownFile& file) const;
  // Adds a content that is newly suspected to `batch`.
  Result<files::ContentVerdict> Judge(const std::string& path, const Digest& sha256,
                                      const files::FileFacts& facts,
                                      const std::vector<const files::KnownFile*>& vanished,
                                      Batch* batch);
  Status AppendArrived(const VanishedFiles& vanished, std::vector<ReadFileVersion>* arrived,
                       Outcomes* outcomes);
  void Put(const Document& document, Batch* batch) const;
  Status Append(Batch batch);

  const std::string source_;
  const mapping::Mapping* const mapping_;
  const std::stop_token stop_;
  client::Cluster cluster_;
  client::PrimaryFollower follower_;
  client::ChunkClaims claims_;
  UploaderName uploader_;
  DiskSync disk_;
  Transfers transfers_;
  FillWatch fill_;
  int64_t ask_space_ns_ = 0;
  bool is_writer_ = false;  // OfferWhatFits was called. Another agent must give nothing up
  bool knows_lookalikes_ = false;
  bool loaded_ = false;
  bool has_lost_ = false;
  std::set<uint64_t> never_arrived_;  // records, as at Load
  uint64_t position_ = 0;
  v1::AsOf loaded_as_of_;
  files::KnownFiles known_;
  uint64_t known_at_ = 0;  // known_ is the state as of this record
  files::SuspectContents suspects_;
  std::set<std::string> written_;   // see NoteEvents
  std::set<std::string> unhashed_;  // see RecallDamage
  std::set<std::string> mounts_;
  MissingState missing_ = MissingState::kFew;
  uint64_t unreadable_ = 0;
  std::set<std::string> others_;  // the other directories of the log that are not retired
  // The package of each of their paths, at the time when they were listed.
  std::map<std::string, std::string> packages_of_others_;
};

}  // namespace kembar::documents
