// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/folder.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>
#include <unordered_map>

#include "replicator/base/escape.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/common/files/canary.h"
#include "tools/common/files/standby_claim.h"
#include "tools/common/settings/agent_file.h"
#include "tools/common/settings/running_daemons.h"
#include "tools/common/settings/writer_instance.h"
#include "tools/common/target/evidence.h"
#include "tools/common/target/uploads_mark.h"

namespace kembar::common {
namespace {

using files::FileFacts, files::PlacedDocument, files::Tree;

constexpr size_t kFilesSampled = 48;

uint64_t TimesApartNs(int64_t a, int64_t b) {
  return static_cast<uint64_t>(std::max(a, b)) - static_cast<uint64_t>(std::min(a, b));
}

bool AreTimesNear(int64_t a, int64_t b) { return TimesApartNs(a, b) <= files::kCoarseNs; }

// A large file is not read. Its size and time must do.
bool HoldsVersion(const Tree& tree, const std::string& path, const FileFacts& facts,
                  const Document& version) {
  constexpr uint64_t kReadBytesMax = 4 << 20;
  if (facts.size != version.size) return false;
  Document there;
  return facts.size <= kReadBytesMax && files::ReadContent(tree, path, nullptr, &there).ok()
             ? there.sha256 == version.sha256
             : AreTimesNear(facts.mtime_ns, version.mtime_ns);
}

// Two agents may write the same text in the same second. A copy keeps the time, or cuts it to whole
// seconds, or gets a later one.
bool IsSameCanary(const std::string& text, const FileFacts& facts, const Document& version) {
  constexpr uint64_t kFinestNs = 1'000;
  return Sha256({text}) == version.sha256 &&
         (TimesApartNs(facts.mtime_ns, version.mtime_ns) < kFinestNs ||
          facts.mtime_ns % kSecondNs == 0 || !AreTimesNear(facts.mtime_ns, version.mtime_ns));
}

std::filesystem::path ResolvedFolder(const std::string& dir) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::absolute(dir, error);
  if (const auto real = std::filesystem::weakly_canonical(path, error); !error) path = real;
  return (path / "").parent_path();
}

class FolderInspector {
 public:
  FolderInspector(history::LogReader* log, const std::vector<PlacedDocument>* recorded)
      : log_(log), recorded_(recorded) {}

  Result<TargetInspection> Inspect(const std::string& dir) {
    RETURN_IF_ERROR(ReadLog());
    RETURN_IF_ERROR(FindAgents());
    std::filesystem::path path = ResolvedFolder(dir);
    TargetInspection own;
    // The command itself says why a folder cannot be opened.
    if (const Result<Tree> tree = Tree::Open(dir); tree.ok()) {
      ASSIGN_OR_RETURN(own, InspectInside(*tree));
    }
    while (own.occupant != Occupant::kInUse && path.has_relative_path()) {
      path = path.parent_path();
      RETURN_IF_ERROR(TakeIfInUse(Tree::Open(path), &own));
    }
    return own;
  }

 private:
  Status ReadLog() {
    if (log_ == nullptr) return {};
    ASSIGN_OR_RETURN(instances_, ReadWriterInstances(log_, kDocumentsSources));
    for (const RecordedWriterInstance& one : instances_) {
      if (one.present && (since_ == 0 || one.index < since_)) since_ = one.index;
    }
    if (recorded_ == nullptr) return {};
    for (const PlacedDocument& placed : *recorded_) {
      const Document& document = placed.document;
      if (placed.index > since_ && document.ctime_ns != 0 && document.size > 0)
        by_ctime_.emplace(document.ctime_ns, &document);
    }
    return {};
  }

  // An agent often has no right to write a canary. On its own machine, its process tells of it.
  Status FindAgents() {
    for (const RunningDaemon& daemon : RunningDaemons("kembar-agent")) {
      if (std::error_code error; !std::filesystem::is_regular_file(daemon.config, error)) continue;
      const Result<AgentFile> file = ReadAgentFile(daemon.config);
      struct stat facts {};
      if (!file.ok() || file->documents.empty() ||
          ::stat(daemon.Sees(file->documents).c_str(), &facts) != 0)
        continue;
      ASSIGN_OR_RETURN(const bool known, KnowsAgent(daemon.process, *file));
      if (!known) strange_agents_.emplace(Tree::Id(facts.st_dev, facts.st_ino), daemon.config);
    }
    return {};
  }

  // The agent has claimed the source, or has told the log that it may not record.
  Result<bool> KnowsAgent(int process, const AgentFile& file) const {
    if (log_ == nullptr || (!file.config.log.empty() && file.config.log != log_->name()))
      return false;
    const auto is_its = [&](const RecordedWriterInstance& one) {
      return (one.instance.system == self_.system && one.instance.pid == process) ||
             (one.instance.machine == self_.machine && one.instance.place == file.documents);
    };
    // The agents of the first releases made no claims.
    if (instances_.empty() || std::ranges::any_of(instances_, is_its)) return true;
    const std::string item = RefusedItem(file.config.documents->options.Source(),
                                         {.machine = self_.machine, .place = file.documents});
    ASSIGN_OR_RETURN(const ItemVersions refusals, ReadEvidence(log_, kNoPackage, item, 1));
    return !refusals.empty();
  }

  TargetInspection InspectionOf(const Tree& tree, const FolderSigns& signs) const {
    TargetInspection inspection = JudgeFolderSigns(signs);
    inspection.place = tree.real_path();
    if (strange_agents_.contains(tree.id())) inspection.agent = strange_agents_.at(tree.id());
    inspection.mark = inspection.warm       ? files::kClaimFile
                      : signs.strange_agent ? kUploadsMark
                                            : kCanaryFile;
    return inspection;
  }

  // A folder around the target, or in it, counts only if somebody uses it.
  Status TakeIfInUse(const Result<Tree>& tree, TargetInspection* inspection) const {
    if (!tree.ok() || inspection->occupant == Occupant::kInUse) return {};
    ASSIGN_OR_RETURN(const FolderSigns signs, ReadMarks(*tree));
    if (JudgeFolderSigns(signs).occupant != Occupant::kInUse) return {};
    *inspection = InspectionOf(*tree, signs);
    inspection->nested = true;
    return {};
  }

  Result<TargetInspection> InspectInside(const Tree& tree) const {
    ASSIGN_OR_RETURN(FolderSigns signs, ReadMarks(tree));
    TargetInspection inspection = InspectionOf(tree, signs);
    // Two logs may have the same name, so the mark of a warm standby does not tell whose it is.
    const bool is_identified = log_ == nullptr || signs.had_writer ||
                               signs.canary == CanarySign::kCurrent ||
                               signs.canary == CanarySign::kEarlier;
    if (is_identified && (recorded_ == nullptr || inspection.occupant == Occupant::kInUse))
      return inspection;
    std::set<std::string> marked;
    const files::TreeScan scan = ScanForMarks(tree, &marked);
    RETURN_IF_ERROR(Sample(tree, scan, /*compares=*/!is_identified, &signs));
    const auto [in_place, elsewhere] = FindOriginals(tree, scan);
    const bool only_a_part = elsewhere && !in_place && !signs.is_read;
    signs.is_read = signs.is_read || in_place || elsewhere;
    inspection = InspectionOf(tree, signs);
    inspection.nested = only_a_part && inspection.occupant == Occupant::kInUse;
    if (recorded_ == nullptr) return inspection;
    for (const auto& [path, facts] : scan.directories) {
      if (strange_agents_.contains({facts.device, facts.inode})) marked.insert(path);
    }
    for (const std::string& path : marked)
      RETURN_IF_ERROR(TakeIfInUse(tree.Subtree(path), &inspection));
    return inspection;
  }

  files::TreeScan ScanForMarks(const Tree& tree, std::set<std::string>* marked) const {
    constexpr size_t kEnoughForSample = 50'000;
    size_t seen = 0;
    const auto skip = [&](const std::string& path) {
      const std::string name = files::FileName(path);
      if (name != path &&
          (name == kCanaryFile || name == kUploadsMark || name == files::kClaimFile))
        marked->insert(files::ParentOf(path));
      return files::IsOwnFile(path) || path == "lost+found" ||
             (recorded_ == nullptr && ++seen > kEnoughForSample);
    };
    return tree.Scan("", {.skip = skip});
  }

  // The signs that need no scan.
  Result<FolderSigns> ReadMarks(const Tree& tree) const {
    const std::string marked = LogOfUploads(tree);
    const bool has_our_mark = log_ != nullptr && marked == log_->name();
    FolderSigns signs{.strange_agent = strange_agents_.contains(tree.id()) ||
                                       (!marked.empty() && !has_our_mark)};
    if (const auto claim = files::StandbyClaim::Peek(tree)) {
      signs.warm = true;
      signs.warm_of_other_log =
          log_ != nullptr && !claim->owner.empty() && !claim->owner.starts_with(log_->name() + " ");
    }
    RETURN_IF_ERROR(ReadCanary(tree, &signs));
    // All file systems give their roots the same few numbers.
    constexpr uint64_t kRootInodesMax = 256;
    // An instance is one claim of an agent. Its `object` is "DEVICE:INODE" of its folder, and
    // `system` identifies one boot. `present`: the source is still read there.
    const std::string inode = ":" + std::to_string(tree.id().second);
    for (const auto& [instance, index, claim_id, present] : instances_) {
      if (!instance.object.ends_with(inode)) continue;
      const bool same_boot = !instance.system.empty() && instance.system == self_.system;
      const bool here = (same_boot || instance.machine == self_.machine) &&
                        instance.object == std::to_string(tree.id().first) + inode;
      // A new folder may get the inode of a deleted one, and a cloned machine has the same inodes.
      const bool runs = here && same_boot && !HasEnded(instance, self_);
      // The same inode on another machine or device may be a network mount. That needs a second
      // sign.
      const bool mounted = !here && tree.id().second > kRootInodesMax;
      signs.had_writer |= runs || (here && (same_boot || signs.canary == CanarySign::kNone));
      signs.is_read |= present && (runs || (mounted && signs.canary == CanarySign::kCurrent) ||
                                   ((mounted || here) && has_our_mark));
    }
    size_t left = kFilesSampled;
    for (auto one = by_ctime_.begin(); one != by_ctime_.end() && left > 0; ++one, --left) {
      const Document& document = *one->second;
      const Result<FileFacts> facts = tree.Stat(document.path);
      signs.is_read =
          signs.is_read || (facts.ok() && IsOriginal(tree, document.path, *facts, document));
    }
    return signs;
  }

  Status ReadCanary(const Tree& tree, FolderSigns* signs) const {
    constexpr size_t kCanaryBytesMax = 512;
    constexpr int64_t kCachedUs = 120'000'000;  // a client of NFS may show an old file so long
    FileFacts facts;
    const Result<Fd> file = tree.OpenFile(kCanaryFile, &facts);
    const Result<std::string> text =
        file.ok() ? ReadToEnd(file->get(), kCanaryFile, kCanaryBytesMax) : file.status();
    if (!text.ok() || !text->starts_with(kDocumentsSources)) return {};
    // The text is "SOURCE SECONDS", with the time at which it was written.
    const int64_t written_s = std::strtoll(text->c_str() + (text->rfind(' ') + 1), nullptr, 10);
    if (written_s <= 0 || written_s > files::kTimeLimitNs / kSecondNs) return {};
    // The agent renames the file at once. A copy has a later ctime, or another time than its text.
    constexpr uint64_t kRenamedNs = 250'000'000, kClocksApartNs = 600'000'000'000;
    signs->canary_made_here = TimesApartNs(facts.ctime_ns, facts.mtime_ns) < kRenamedNs &&
                              TimesApartNs(facts.mtime_ns, written_s * kSecondNs) < kClocksApartNs;
    signs->canary = CanarySign::kAhead;
    if (log_ == nullptr) return {};
    ASSIGN_OR_RETURN(const ItemVersions canaries,
                     ReadCanaries(log_, DocumentItem(kCanaryFile), written_s * 1'000'000));
    // Versions come newest first. One is current if the present writer has recorded it, and all
    // newer ones of its source are so recent that a cache may still hide them.
    bool current = true;
    for (const history::Version& version : canaries) {
      const Result<Document> canary = DecodeDocument(version.payload);
      if (!canary.ok()) continue;
      current = current && version.index > since_;
      if (IsSameCanary(*text, facts, *canary)) {
        // The present writer may lack the right to renew the canary of an earlier one.
        const bool is_last = &version == &canaries.front();
        signs->canary = current || is_last ? CanarySign::kCurrent : CanarySign::kEarlier;
        signs->is_read = current && (canary->ctime_ns == 0 ? signs->canary_made_here
                                                           : canary->ctime_ns == facts.ctime_ns);
        break;
      }
      if (canary->mtime_ns > facts.mtime_ns) signs->canary = CanarySign::kStrange;
      if (text->starts_with(canary->source + " "))
        current = current && WallUs() - version.time_us < kCachedUs;
    }
    return {};
  }

  Status Sample(const Tree& tree, const files::TreeScan& scan, bool compares,
                FolderSigns* signs) const {
    constexpr uint32_t kVersionsMax = 16;
    const size_t step = scan.files.size() / kFilesSampled + 1;
    size_t number = 0;
    for (const auto& [path, facts] : scan.files) {
      if (number++ % step != 0) continue;
      ++signs->sampled;
      if (!compares) continue;
      ASSIGN_OR_RETURN(const ItemVersions versions,
                       ReadEvidence(log_, "", DocumentItem(EncodePath(path)), kVersionsMax));
      bool known = false, original = false;
      for (const history::Version& version : versions) {
        const Result<Document> document = DecodeDocument(version.payload);
        if (!document.ok()) continue;
        known = known || HoldsVersion(tree, path, facts, *document);
        if (!IsOriginal(tree, path, facts, *document)) continue;
        original = true;
        signs->is_read |= version.index > since_;
      }
      signs->known += known;
      signs->originals += original;
      signs->contrary += !known && !versions.empty();
    }
    return {};
  }

  // Whether this is the very file that was recorded. A copy has another ctime, unless it is part
  // of a snapshot of the disk.
  static bool IsOriginal(const Tree& tree, const std::string& path, const FileFacts& facts,
                         const Document& document) {
    return facts.ctime_ns == document.ctime_ns && facts.mtime_ns == document.mtime_ns &&
           files::FileName(path) == files::FileName(document.path) &&
           HoldsVersion(tree, path, facts, document);
  }

  // Whether the tree has a file that the present writer has read: at its path, or at another one.
  std::pair<bool, bool> FindOriginals(const Tree& tree, const files::TreeScan& scan) const {
    bool in_place = false, elsewhere = false;
    for (const auto& [path, facts] : scan.files) {
      for (auto [one, end] = by_ctime_.equal_range(facts.ctime_ns); one != end; ++one) {
        bool& found = one->second->path == path ? in_place : elsewhere;
        found = found || IsOriginal(tree, path, facts, *one->second);
      }
      if (in_place) break;
    }
    return {in_place, elsewhere};
  }

  history::LogReader* const log_;
  const std::vector<PlacedDocument>* const recorded_;  // null: nothing below the folder counts
  const WriterInstance self_ = InstanceOfThisProcess();
  std::vector<RecordedWriterInstance> instances_;
  std::map<Tree::Id, std::string> strange_agents_;  // their configurations, by their folders
  uint64_t since_ = 0;  // the later records were read where the present writer reads
  std::unordered_multimap<int64_t, const Document*> by_ctime_;  // those of `recorded_`
};

}  // namespace

Result<TargetInspection> InspectFolder(history::LogReader* log, const std::string& dir) {
  return FolderInspector(log, nullptr).Inspect(dir);
}

Result<TargetInspection> InspectFolderTree(history::LogReader* log, const std::string& dir,
                                           const std::vector<PlacedDocument>& recorded) {
  return FolderInspector(log, &recorded).Inspect(dir);
}

Result<bool> IsPathOfRunningAgent(history::LogReader* log, const std::string& dir) {
  ASSIGN_OR_RETURN(const std::vector<RecordedWriterInstance> instances,
                   ReadWriterInstances(log, kDocumentsSources));
  const WriterInstance self = InstanceOfThisProcess();
  return std::ranges::any_of(instances, [&](const RecordedWriterInstance& one) {
    return one.present && !self.system.empty() && one.instance.system == self.system &&
           !HasEnded(one.instance, self) &&
           ResolvedFolder(one.instance.place) == ResolvedFolder(dir);
  });
}

Status FolderRefusal(const TargetInspection& inspection, const std::string& dir) {
  const bool other = inspection.target_office == TargetOffice::kAnotherOffice;
  const Msg why =
      inspection.occupant != Occupant::kInUse
          ? Msg("the files in {} are not those of this office", {dir})
      : inspection.warm
          ? (other ? Msg("{} is the warm standby of another office", {inspection.place})
                   : Msg("an agent keeps a warm standby in {}", {inspection.place}))
      : other ? Msg("the agent of another office records the uploads in {}", {inspection.place})
              : Msg("an agent records the uploads in {}", {inspection.place});
  const std::string mark = inspection.place + "/" + inspection.mark;
  return {Code::kPrecondition, Msg("{} cannot be used: {}", {dir, why}),
          !other ? Msg("choose a folder outside it")
          : inspection.agent.empty()
              ? Msg("check the folder and --log; only if no other office needs it: rm {}",
                    {ShellWord(mark)})
              : Msg("check the folder and --log; that agent runs with {}", {inspection.agent})};
}

Status CheckFolderIsUnused(history::LogReader* log, const std::string& dir) {
  ASSIGN_OR_RETURN(TargetInspection inspection, InspectFolder(log, dir));
  if (log == nullptr) inspection.target_office = TargetOffice::kUnknown;
  return inspection.occupant == Occupant::kInUse ? FolderRefusal(inspection, dir) : Status();
}

Status CheckFolderForStandby(history::LogReader* log, const std::string& dir) {
  ASSIGN_OR_RETURN(const TargetInspection inspection, InspectFolder(log, dir));
  const bool is_own = inspection.warm && !inspection.nested &&
                      inspection.target_office == TargetOffice::kThisOffice;
  if (is_own || inspection.occupant != Occupant::kInUse) return {};
  return {Code::kInvalid, FolderRefusal(inspection, dir).what(),
          Msg("a warm standby needs a directory of its own that is empty")};
}

Result<TargetInspection> InspectFolderToRepair(history::LogReader* log, const std::string& dir) {
  ASSIGN_OR_RETURN(TargetInspection inspection, InspectFolder(log, dir));
  if (inspection.target_office == TargetOffice::kAnotherOffice)
    return FolderRefusal(inspection, dir);
  return inspection;
}

}  // namespace kembar::common
