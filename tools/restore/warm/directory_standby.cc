// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/warm/directory_standby.h"

#include <absl/strings/str_join.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <set>
#include <utility>

#include "node/service/clock.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/erased_contents.h"
#include "tools/common/client/ignored.h"
#include "tools/common/client/read_incidents.h"
#include "tools/common/client/reader.h"
#include "tools/common/files/suspects.h"
#include "tools/common/history/log_reader.h"
#include "tools/restore/files/restore.h"
#include "tools/restore/warm/standby_scrubber.h"

namespace kembar::restore {
namespace {

// How long a session lasts. The next one compares the whole directory with the log again.
constexpr client::Millis kSession{600'000};
constexpr int64_t kTryAgainNs = 10 * kSecondNs;

// Deletes a file, and the directories above it that are empty then: their names may be needed for
// files, and the log does not know directories.
Status DeleteFile(const files::Tree& tree, std::string path) {
  for (int flags = 0; !path.empty(); flags = AT_REMOVEDIR, path = files::ParentOf(path)) {
    const Result<Fd> parent = tree.OpenParent(path);
    if (parent.status().code() == Code::kNotFound) return {};
    RETURN_IF_ERROR(parent.status());
    if (unlinkat(parent->get(), files::FileName(path).c_str(), flags) == 0) continue;
    return flags != 0 || errno == ENOENT ? Status()
                                         : SystemError(Msg("delete {}", {EncodePath(path)}));
  }
  return {};
}

}  // namespace

Result<std::string> FindCapture(const v1::LogStatus& log, const std::string& wanted) {
  std::vector<std::string> found;
  for (const v1::SourceStatus& source : log.sources()) {
    if (!source.source().starts_with(kDocumentsSources)) continue;
    if (source.source() == wanted) return wanted;
    if (!source.retired()) found.push_back(source.source());
  }
  const std::string names = absl::StrJoin(found, ", ");
  if (!wanted.empty()) {
    return Status(
        Code::kNotFound, Msg("log {} has no source {}", {log.log(), wanted}),
        names.empty() ? Msg("no directory was captured into it yet") : Msg("it has {}", {names}));
  }
  if (found.size() == 1) return found.front();
  if (found.empty()) {
    return Status(Code::kNotFound, Msg("no directory was captured into log {} yet", {log.log()}),
                  Msg("is kembar-agent running with [documents] where the files are?"));
  }
  return Status(Code::kInvalid,
                Msg("log {} has several captured directories: {}", {log.log(), names}),
                Msg("choose one with documents_sink.source"));
}

StandbyFileAction StandbyFileActionFor(const files::PlacedDocument* wanted,
                                       const files::FileFacts* there, uint64_t checked) {
  if (wanted == nullptr)
    return there == nullptr ? StandbyFileAction::kNothing : StandbyFileAction::kDelete;
  const bool same = there != nullptr && LooksRestored(*there, wanted->document);
  return same && wanted->index <= checked ? StandbyFileAction::kNothing : StandbyFileAction::kWrite;
}

// A session lists the log's documents once, and then follows the log until something fails.
class DirectoryStandby::Session {
 public:
  Session(DirectoryStandby* standby, StandbyScrubber* reader, std::stop_token stop)
      : standby_(standby), reader_(*reader), facts_(standby->facts_), stop_(std::move(stop)) {}

  Status Run() {
    RETURN_IF_ERROR(Begin());
    const client::Deadline end = client::Deadline::After(kSession);
    while (!stop_.stop_requested() && !list_again_ && !end.expired() &&
           !standby_->has_better_node()) {
      RETURN_IF_ERROR(Apply());
      RETURN_IF_ERROR(Follow());
    }
    return {};
  }

 private:
  Status Incurable(const Status& status, const Msg& hint) {
    standby_->incurable_ = true;
    return {status.code(), Msg("{}: {}", {standby_->options_.dir, status.what()}), hint};
  }

  std::string Owner() const { return found_.log + " " + found_.source; }

  Result<files::StandbyClaim> LockDirectory(const files::Tree& tree) {
    Result<files::StandbyClaim> claim = files::StandbyClaim::Lock(tree);
    if (claim.status().code() == Code::kNotFound) {
      if (standby_->owned_) {
        return Incurable(
            {Code::kPrecondition, Msg("it was taken away from the agent")},
            Msg("stop the agent of this warm standby; a new one begins with an empty directory"));
      }
      claim = files::StandbyClaim::Make(tree, Owner());
      if (claim.status().code() == Code::kExists) {
        return Incurable(claim.status(),
                         Msg("a warm standby needs a directory of its own that is empty"));
      }
    }
    RETURN_IF_ERROR(claim.status().Prepend(Msg::Plain(standby_->options_.dir)));
    const std::string& owner = claim->state().owner;
    if (!owner.empty() && owner != Owner()) {
      return Incurable({Code::kExists, Msg("it follows {}, not {}", {owner, Owner()})},
                       Msg("a warm standby needs a directory of its own that is empty"));
    }
    standby_->owned_ = true;
    return claim;
  }

  // Lists the log and the directory, and checks every path of both.
  Status Begin() {
    Result<FoundCapture> found = standby_->find_();
    standby_->incurable_ = found.status().code() == Code::kInvalid;
    RETURN_IF_ERROR(found.status());
    found_ = *std::move(found);
    ASSIGN_OR_RETURN(const files::Tree tree, standby_->directory_.Open());
    asked_us_ = WallUs();
    ASSIGN_OR_RETURN(seen_, found_.newest());
    uint64_t applied = 0;
    {
      ASSIGN_OR_RETURN(const files::StandbyClaim claim, LockDirectory(tree));
      applied = claim.state().index;
    }
    facts_.found_empty = applied == 0;
    if (seen_ < applied) {  // otherwise newer files would seem to be deleted
      return {Code::kUnavailable,
              Msg("the directory is at record {}, but this node holds the log only up to {}",
                  {applied, seen_})};
    }
    v1::AsOf as_of;
    as_of.set_index(seen_);
    ASSIGN_OR_RETURN(incidents_,
                     client::ReadIncidentRegistry(found_.node.get(), found_.log, as_of));
    RETURN_IF_ERROR(NoteIncidents(tree, applied));
    if (last_good_ != 0) as_of.set_index(last_good_);
    history::LogReader reader(found_.node, found_.log);
    ASSIGN_OR_RETURN(
        std::vector<files::PlacedDocument> documents,
        files::ListDocuments(&reader, as_of, {.source = found_.source, .stop = stop_}));
    ASSIGN_OR_RETURN(suspects_, files::SuspectContents::Read(&reader));
    for (files::PlacedDocument& placed : documents) Remember(std::move(placed));
    if (last_good_ != 0) RETURN_IF_ERROR(TakeNewFiles());
    const auto clean = [](const std::string&, int fd) { RemoveUnfinished(fd); };
    const files::TreeScan scan = tree.Scan("", {.skip = files::IsOwnFile, .entered = clean});
    for (const auto& [path, facts] : scan.files) changed_.insert(path);
    reader_.Plan(tree, documents_, scan, WallNs() / kSecondNs);
    if (facts_.in_sync_us == 0) facts_.state = "filling";
    facts_.source = found_.source;
    standby_->Publish();
    return {};
  }

  // Looks at the incidents that have begun or ended since the directory got record `applied`. A
  // damaged file may have the size and time of the good one, so their contents are compared.
  Status NoteIncidents(const files::Tree& tree, uint64_t applied) {
    last_good_ = LastGoodIndex(incidents_.Open());
    uint64_t trusted = applied;
    for (const Incident& incident : incidents_.All()) {
      if (!incident.end && incident.index > applied) goes_back_ = true;
      if (!incident.end || incident.end->index <= applied) continue;
      trusted = std::min(trusted, incident.last_good_index);
    }
    if (trusted == applied) return {};
    ASSIGN_OR_RETURN(files::StandbyClaim claim, LockDirectory(tree));
    return Stand(trusted, &claim);
  }

  // Reads the records after the last good record.
  Status TakeNewFiles() {
    auto request = client::RequestFor<v1::ReadRequest>(found_.log);
    request.set_from(last_good_);
    request.set_to(seen_);
    const auto take = [this](const v1::Record& record) {
      if (record.index() > last_good_ && client::IsCountedItem(record)) TakeDocument(record);
      return !stop_.stop_requested();
    };
    return client::ReadRecords(found_.node.get(), request, client::Deadline::Never(), take);
  }

  // Lets the scrubber read on. A file with a new record may rightly have another content, so only
  // the others are reported as damaged.
  void ReadAgain(const files::Tree& tree) {
    for (const std::string& path : reader_.Continue(tree, documents_, WallNs() / kSecondNs)) {
      if (!damaged_.insert(path).second || !changed_.insert(path).second) continue;
      standby_->on_note(false, EncodePath(path) + " is not as in the log, and is written again");
    }
  }

  // The folder may have the suspect content, which has the same size and time.
  Status TakeTrusted(files::PlacedDocument* placed) {
    history::LogReader log(found_.node, found_.log);
    ASSIGN_OR_RETURN(const bool taken, suspects_.TakeTrusted(&log, {}, placed));
    if (taken && damaged_.insert(placed->document.path).second)
      standby_->on_note(true, EncodePath(placed->document.path) + " keeps its trusted version");
    return {};
  }

  // Updates all changed files to match the log.
  Status Apply() {
    ASSIGN_OR_RETURN(const files::Tree tree, standby_->directory_.Open());
    if (has_applied_) ReadAgain(tree);
    ASSIGN_OR_RETURN(files::StandbyClaim claim, LockDirectory(tree));
    if (MonoNs() >= try_again_ns_) {
      for (const auto& [path, why] : refused_) changed_.insert(path);
      try_again_ns_ = MonoNs() + kTryAgainNs;
    }
    std::vector<files::PlacedDocument> writes;
    for (const std::string& path : changed_) {
      const Result<files::FileFacts> there = tree.Stat(path);
      if (there.status().code() == Code::kIo) return there.status();
      refused_.erase(path);
      const auto wanted = documents_.find(path);
      if (wanted != documents_.end()) RETURN_IF_ERROR(TakeTrusted(&wanted->second));
      const files::PlacedDocument* const document =
          wanted == documents_.end() ? nullptr : &wanted->second;
      // 0 makes the content of a damaged file be compared, whatever its size and time are.
      const uint64_t checked = damaged_.erase(path) > 0 ? 0 : claim.state().index;
      const StandbyFileAction task =
          StandbyFileActionFor(document, there.ok() ? &*there : nullptr, checked);
      if (task == StandbyFileAction::kWrite) writes.push_back(wanted->second);
      if (task == StandbyFileAction::kDelete) {
        RETURN_IF_ERROR(DeleteFile(tree, path));
        ++facts_.deleted;
      }
    }
    changed_.clear();
    const Status written = Write(tree, std::move(writes), &claim);
    const Status noted = reader_.Save(tree);  // also the damage that could not be repaired
    RETURN_IF_ERROR(written.ok() ? noted : written);
    RETURN_IF_ERROR(Stand(seen_, &claim));
    goes_back_ = false;
    has_applied_ = true;
    ReportApplied();
    return {};
  }

  // Writes the oldest records first, so that the claim can record the progress.
  Status Write(const files::Tree& tree, std::vector<files::PlacedDocument> writes,
               files::StandbyClaim* claim) {
    if (writes.empty()) return {};
    std::ranges::sort(writes, {}, &files::PlacedDocument::index);
    RETURN_IF_ERROR(Stand(writes.front().index - 1, claim));
    facts_.pending = writes.size();
    standby_->Publish();
    std::map<uint64_t, std::string> absent;
    const auto count = [&](const files::PlacedDocument& placed,
                           const Result<bool>& written) -> Status {
      if (written.status().code() == Code::kNotFound) {
        absent[placed.index] = placed.document.path;
        refused_[placed.document.path] =
            Msg("this site does not hold all of its content").English();
      } else if (!written.ok()) {
        refused_[placed.document.path] = written.status().message();
      } else if (*written) {
        ++facts_.written;
        facts_.bytes += placed.document.size;
      }
      if (written.ok()) {
        RETURN_IF_ERROR(
            reader_.NoteRestored(tree, placed.document, *written, WallNs() / kSecondNs));
      } else {
        damaged_.insert(placed.document.path);  // the file that stays may look like the right one
      }
      --facts_.pending;
      standby_->Publish();
      return Stand(placed.index, claim);
    };
    client::Fetcher fetcher(found_.log, {found_.node}, client::Fetcher::kSilence, stop_);
    RETURN_IF_ERROR(RestoreEach(&fetcher, writes, tree, {.overwrite = true, .sync = false}, count));
    return absent.empty() ? Status() : ForgetErased(absent);
  }

  // A standby that is held at an earlier point may want a content that was erased. It does not wait
  // for it, and keeps no other version under its name.
  Status ForgetErased(const std::map<uint64_t, std::string>& absent) {
    ASSIGN_OR_RETURN(const ErasedContents erased,
                     client::ReadErasedContents({found_.node}, found_.log));
    for (const auto& [put, path] : absent) {
      if (!erased.anywhere.contains(put)) continue;
      refused_.erase(path);
      documents_.erase(path);
      changed_.insert(path);
    }
    return {};
  }

  // Notes in the claim that the records up to `index` are applied, except for `waiting` files.
  Status Stand(uint64_t index, files::StandbyClaim* claim) const {
    return claim->Write({.index = index, .waiting = refused_.size(), .owner = Owner()});
  }

  void ReportApplied() {
    facts_.files = documents_.size();
    facts_.pending = 0;
    facts_.refused = refused_.size();
    facts_.why_refused =
        refused_.empty() ? ""
                         : EncodePath(refused_.begin()->first) + ": " + refused_.begin()->second;
    facts_.applied_index = seen_;
    facts_.last_good_index = last_good_;
    facts_.in_sync_us = asked_us_;
    standby_->PublishFollowing(standby_->options_.dir + " follows " + found_.source + " of log " +
                               found_.log + " from index " + std::to_string(seen_));
  }

  // Reads the records that the node has. If it has no new ones, watches the log for a second.
  Status Follow() {
    const int64_t asked_us = WallUs();
    ASSIGN_OR_RETURN(const uint64_t newest, found_.newest());
    const bool behind = newest < seen_;  // the node is catching up, so it knows nothing new
    const client::Deadline end = client::Deadline::After(kWatch);
    auto request = client::RequestFor<v1::ReadRequest>(found_.log);
    request.set_from(seen_ + 1);
    const auto take = [&](const v1::Record& record) {
      Take(record);
      const bool enough = end.expired() || stop_.stop_requested();
      return !list_again_ && !(enough && record.batch_end());
    };
    client::NodeStubs* const node = found_.node.get();
    Status status =
        newest > seen_
            ? client::ReadRecords(node, request, client::Deadline::After(kWatchLongest), take)
            : client::WatchRecords(node, request, end, take);
    if (!status.ok() && status.code() != Code::kTimeout) return status;
    if (seen_ >= newest && !behind) asked_us_ = asked_us;
    return {};
  }

  void Take(const v1::Record& record) {
    // After a failover that lost records, the log may also differ before this record.
    const uint64_t before = std::exchange(epoch_, record.epoch());
    if (before != 0 && before != record.epoch()) list_again_ = true;
    seen_ = record.index();
    if (!client::IsCountedItem(record)) return;
    if (files::IsSuspectItem(record.item())) list_again_ = true;
    if (record.kind() == v1::RECORD_KIND_PUT && record.package() == kNoPackage &&
        record.item().starts_with(kIncidentItems)) {
      incidents_.Take(record.item(), record.payload(), record.index(), RecordTime(record),
                      record.source());
      if (LastGoodIndex(incidents_.Open()) != last_good_) list_again_ = true;
    }
    TakeDocument(record);
  }

  // While an incident is open, only new files are taken, and those that were unfinished.
  void TakeDocument(const v1::Record& record) {
    const ItemName name = ParseItem(record.item());
    if (name.kind != ItemKind::kDocument) return;
    if (record.kind() == v1::RECORD_KIND_PUT) {
      // The capture raises an alarm when a record cannot be read.
      Result<Document> document = DecodeDocument(record.payload());
      if (!document.ok() || (!document->source.empty() && document->source != found_.source))
        return;
      if (files::PosesAsUpload(record.package(), record.item(), *document)) return;
      const auto kept = last_good_ == 0 ? documents_.end() : documents_.find(document->path);
      if (kept == documents_.end() ||
          (kept->second.document.open && kept->second.index > last_good_)) {
        Remember({record.package(), record.index(), *std::move(document)});
      } else if (goes_back_) {
        damaged_.insert(kept->first);
      }
      return;
    }
    if (last_good_ != 0) return;
    const std::optional<std::string> path = DecodePath(name.key);
    if (!path) list_again_ = true;  // the name contains only the hash of a long path
    const auto known = path ? documents_.find(*path) : documents_.end();
    // A document that moves to another package is deleted in the old one.
    if (known == documents_.end() || known->second.package != record.package()) return;
    documents_.erase(known);
    changed_.insert(*path);
  }

  void Remember(files::PlacedDocument placed) {
    const std::string& path = *changed_.insert(placed.document.path).first;
    documents_[path] = std::move(placed);
  }

  DirectoryStandby* const standby_;
  StandbyScrubber& reader_;
  DirectoryStandbyStatus& facts_;
  const std::stop_token stop_;
  FoundCapture found_;
  Documents documents_;   // the log's documents as of seen_
  uint64_t seen_ = 0;     // the last record that was read
  uint64_t epoch_ = 0;    // the epoch of that record; 0: none was read yet
  int64_t asked_us_ = 0;  // at this time, the log ended at seen_ or before
  bool list_again_ = false;
  bool has_applied_ = false;
  files::SuspectContents suspects_;
  IncidentRegistry incidents_;
  uint64_t last_good_ = 0;         // of the open incidents; 0: none is open
  bool goes_back_ = false;         // the directory may have versions after last_good_
  std::set<std::string> damaged_;  // the files that may have such a version, or damage
  std::set<std::string> changed_;  // paths that Apply must check
  // Files that cannot be written or deleted, with the reasons. They are retried regularly.
  std::map<std::string, std::string> refused_;
  int64_t try_again_ns_ = 0;                      // the next retry, by the steady clock
};

Status DirectoryStandby::Run(const std::stop_token& stop) {
  StandbyScrubber reader;  // a large file may need more than one session
  return KeepTrying(stop, [&] { return Session(this, &reader, stop).Run(); });
}

}  // namespace kembar::restore
