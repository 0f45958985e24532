// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/archive_reader.h"

#include <algorithm>
#include <optional>
#include <set>

#include "tools/copies/archive/in_order.h"

namespace kembar::archive {
namespace {

// Each needs twice the memory of its pack.
constexpr size_t kStepsReadAtOnce = 3;

// Whether a second try would give the same error.
bool IsAboutTheObject(const Status& status) {
  return status.code() == Code::kNotFound || status.code() == Code::kIo;
}

}  // namespace

Result<ArchiveReader> ArchiveReader::Open(ObjectStore* store, const ArchiveKey* key,
                                          const std::string& log) {
  ArchiveReader archive_reader(store, key, log);
  const auto take = [&](const std::string& object) {
    const std::optional<StepName> step = ParseHeadObject(*key, object);
    if (step) archive_reader.tree_.Add(*step);
    return step.has_value();
  };
  for (const uint8_t format : kArchiveFormats) {
    RETURN_IF_ERROR(archive_reader.ListFolder(HeadsFolder(LogFolder(*key, log, format)), take));
  }
  return archive_reader;
}

Status ArchiveReader::ListPacks() {
  std::set<std::string> packs, folders;
  for (const auto& entry : tree_.by_id()) {
    packs.insert(PackObject(*key_, entry.second));
    folders.insert(PacksFolder(entry.second.folder));
  }
  for (const std::string& pack : packs) versions_.erase(pack);
  packs_listed_ = true;
  const auto take = [&packs](const std::string& object) { return packs.contains(object); };
  for (const std::string& folder : folders) RETURN_IF_ERROR(ListFolder(folder, take));
  return {};
}

Status ArchiveReader::ListFolder(const std::string& prefix,
                                 const std::function<bool(const std::string&)>& take) {
  RETURN_IF_ERROR(store_->ListVersions(prefix, [&](const ObjectInfo& one) {
    if (take(one.name.key)) versions_[one.name.key].push_back(one);
    return Status::Ok();
  }));
  // A server lists the newest version first, and may give the same time for several.
  for (auto& [object, versions] : versions_) {
    if (!object.starts_with(prefix)) continue;
    std::ranges::reverse(versions);
    std::ranges::stable_sort(versions, {}, &ObjectInfo::modified_us);
  }
  return {};
}

std::span<const ObjectInfo> ArchiveReader::VersionsOf(const std::string& object) const {
  const auto found = versions_.find(object);
  if (found == versions_.end()) return {};
  return found->second;
}

int64_t ArchiveReader::StoredUs(const StepName& step) const {
  const std::span<const ObjectInfo> versions = VersionsOf(HeadObject(step));
  return versions.empty() ? 0 : versions.front().modified_us;
}

// The age of a version is not enough to tell, because a server may change it with the lock.
Result<std::array<std::vector<ObjectName>, 2>> ArchiveReader::OwnVersions(
    const StepName& step) const {
  const std::array versions = {VersionsOf(HeadObject(step)), VersionsOf(PackObject(*key_, step))};
  std::array<std::vector<ObjectName>, 2> own;
  std::optional<StepHead> head;
  if (versions[0].size() > 1 || versions[1].size() > 1) {
    Result<StepHead> read = ReadHead(step);
    if (read.status().code() != Code::kCorrupt) {
      ASSIGN_OR_RETURN(head, std::move(read));
    }
  }
  for (const size_t which : {size_t{0}, size_t{1}}) {
    const bool is_pack = which == 1;
    for (const ObjectInfo& version : versions[which]) {
      // A single version needs no test. Without a readable head, all versions count as ours.
      if (head && versions[which].size() > 1) {
        if (version.size > (is_pack ? PackObjectBytesMax(head->blocks) : kHeadBytesMax)) continue;
        const uint64_t size = is_pack ? PackBeginningBytes(head->blocks) : kHeadBytesMax;
        const Result<std::string> bytes = store_->Get(version.name, {.size = size});
        // A version that cannot be read now may be the right one.
        if (bytes.ok() &&
            !(is_pack ? BeginsPack(*key_, step, *bytes) : OpenHead(*key_, step, *bytes).ok())) {
          continue;
        }
      }
      own[which].push_back(version.name);
    }
  }
  return own;
}

uint64_t ArchiveReader::FirstIncomplete(const StepChain& chain) const {
  if (!packs_listed_) return chain.first_missing;
  for (const StepName& step : chain.steps) {
    if (chain.first_missing != 0 && step.number > chain.first_missing) break;
    if (VersionsOf(PackObject(*key_, step)).empty()) return step.number;
  }
  return chain.first_missing;
}

Result<bool> ArchiveReader::TryVersions(const std::string& object, uint64_t bytes_max,
                                        const std::function<bool(std::string_view)>& use) const {
  Status unread;
  for (const ObjectInfo& version : VersionsOf(object)) {
    if (version.size > bytes_max) continue;
    const Result<std::string> bytes = store_->Get(version.name, {.size = bytes_max});
    if (bytes.ok() && use(*bytes)) return true;
    if (unread.ok() && !past_errors_ && !IsAboutTheObject(bytes.status())) unread = bytes.status();
  }
  RETURN_IF_ERROR(unread);
  return false;
}

Result<StepHead> ArchiveReader::ReadHead(const StepName& step) const {
  Result<StepHead> head = Status(Code::kCorrupt, Msg("its head is missing"));
  const auto open = [&](std::string_view object) {
    if (Result<StepHead> opened = OpenHead(*key_, step, object);
        opened.ok() || head.status().code() != Code::kUnimplemented) {
      head = std::move(opened);
    }
    return head.ok();
  };
  RETURN_IF_ERROR(TryVersions(HeadObject(step), kHeadBytesMax, open).status());
  if (head.ok()) return head;
  // A newer format counts as damage. Otherwise one forged head would stop every restore.
  const Status why = head.status();
  return AtStep(step.number, Status(Code::kCorrupt, why.what(), why.advice()));
}

Result<ArchiveStep> ArchiveReader::ReadStep(const StepName& name, const Wanted& wanted) const {
  ArchiveStep step;
  step.name = name;
  Result<StepHead> head = ReadHead(name);
  if (head.status().code() == Code::kCorrupt) {
    step.damage = head.status();
    return step;
  }
  ASSIGN_OR_RETURN(step.head, std::move(head));
  const std::vector<PackBlock>& blocks = step.head.blocks;
  step.contents.resize(blocks.size());
  if (wanted && !wanted(step.head)) return step;
  const std::string pack = PackObject(*key_, name);
  const auto open = [&](std::string_view object) {
    return OpenPack(*key_, name, blocks, object, &step.contents);
  };
  ASSIGN_OR_RETURN(const bool whole, TryVersions(pack, PackObjectBytesMax(blocks), open));
  Result<std::vector<std::string_view>> frames = FramesOf(step.head, step.contents);
  Status damage = frames.status();
  if (frames.ok()) step.frames = *std::move(frames);
  if (!whole) {
    damage = {Code::kCorrupt,
              VersionsOf(pack).empty() ? Msg("its pack is missing") : Msg("its pack is damaged")};
  }
  step.damage = AtStep(name.number, damage);
  return step;
}

Status ArchiveReader::ReadSteps(std::span<const StepName> names, const Wanted& wanted,
                                const std::function<Status(const ArchiveStep&)>& each) const {
  InOrder<Result<ArchiveStep>> reading;
  const auto read_ahead = [&] {
    for (; !names.empty() && reading.size() < kStepsReadAtOnce; names = names.subspan(1)) {
      reading.Start([this, &wanted, name = &names.front()] { return ReadStep(*name, wanted); });
    }
  };
  for (read_ahead(); !reading.empty();) {
    ASSIGN_OR_RETURN(const ArchiveStep step, reading.Next());
    read_ahead();
    RETURN_IF_ERROR(each(step));
  }
  return {};
}

Result<Digest> ArchiveReader::RootAt(const StepChain& chain, uint64_t records) const {
  // Look for the first step that reaches so far.
  size_t low = 0;
  for (size_t high = chain.steps.size() - 1; low < high;) {
    const size_t middle = low + (high - low) / 2;
    ASSIGN_OR_RETURN(const StepHead head, ReadHead(chain.steps[middle]));
    if (head.after.size() < records) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  const auto inside = [records](const StepHead& head) { return head.after.size() != records; };
  ASSIGN_OR_RETURN(const ArchiveStep step, ReadStep(chain.steps[low], inside));
  if (step.damage.ok() && !inside(step.head)) return step.head.after.Root();
  merkle::Frontier tree = step.head.before;
  for (const std::string_view frame : step.frames) {
    if (tree.size() < records) AddToTree(frame, &tree);
  }
  if (tree.size() == records) return tree.Root();
  return Status(Code::kCorrupt, Msg("record {} cannot be read", {records}));
}

Status ListHeads(ObjectStore* store, const ArchiveKey& key,
                 const std::function<Status(const StepName&, const ObjectInfo&)>& each) {
  for (const uint8_t format : kArchiveFormats) {
    RETURN_IF_ERROR(store->ListVersions(TopFolder(format), [&](const ObjectInfo& one) {
      const std::optional<StepName> step = ParseHeadObject(key, one.name.key);
      return step ? each(*step, one) : Status();
    }));
  }
  return {};
}

Result<std::vector<std::string>> FindLogs(ObjectStore* store, const ArchiveKey& key) {
  std::set<std::string> logs;
  std::set<std::string> named;           // the folders whose log is known
  std::map<std::string, Status> unread;  // by folder
  Status newer;
  RETURN_IF_ERROR(ListHeads(store, key, [&](const StepName& step, const ObjectInfo& one) {
    if (named.contains(step.folder) || one.size > kHeadBytesMax) return Status();
    const Result<std::string> object = store->Get(one.name, {.size = kHeadBytesMax});
    // Any other head of the log has its name too. If that one fails as well, the server does.
    if (object.status().code() == Code::kUnavailable) {
      return unread.emplace(step.folder, object.status()).second ? Status() : object.status();
    }
    if (!object.ok()) return Status();
    const Result<StepHead> head = OpenHead(key, step, *object);
    if (head.status().code() == Code::kUnimplemented) newer = head.status();
    if (!head.ok()) return Status();
    logs.insert(head->log);
    named.insert(step.folder);
    unread.erase(step.folder);
    return Status();
  }));
  if (!unread.empty()) return unread.begin()->second;
  if (logs.empty()) RETURN_IF_ERROR(newer);
  return std::vector(logs.begin(), logs.end());
}

Status AtStep(uint64_t number, const Status& status) {
  return status.Prepend(Msg("step {}", {number}));
}

Status WithNextHint(const Status& error, const Msg& hint) {
  return error.WithHint(error.advice().empty() ? hint : error.advice() + "; " + hint);
}

}  // namespace kembar::archive
