// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/suspects.h"

#include <algorithm>
#include <sstream>

#include "replicator/plan/file_version.h"
#include "replicator/schema/percent.h"

namespace kembar::files {
namespace {

// How many characters two paths share at their beginning and at their end.
int64_t LikenessOfPaths(const std::string& a, const std::string& b) {
  return (std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first - a.begin()) +
         (std::mismatch(a.rbegin(), a.rend(), b.rbegin(), b.rend()).first - a.rbegin());
}

}  // namespace

bool HasSizeAndTime(const KnownVersion& known, const FileFacts& facts) {
  return known.size == facts.size && HasTime(facts, known.mtime_ns);
}

// A write changes the mtime, and a failing disk does not. So only a new content under the old size
// and mtime is taken for damage. An unchanged ctime is the strongest sign of it.
ContentVerdict JudgeContent(const ContentEvidence& evidence) {
  const KnownVersion* const before = evidence.before;
  if (before == nullptr || before->sha256 == evidence.sha256 ||
      !HasSizeAndTime(*before, evidence.facts)) {
    return evidence.suspected ? ContentVerdict::kDoubtful : ContentVerdict::kSound;
  }
  if (evidence.suspected) {
    // It was reported before, so it stays out of the log. The exceptions: somebody has put a
    // recorded version back, or the name is new, and so the log has nothing better to keep.
    const bool put_back =
        evidence.earlier && (evidence.written || WentBack(*before, evidence.facts));
    return evidence.renamed || put_back ? ContentVerdict::kDoubtful : ContentVerdict::kDamaged;
  }
  // A file that was open may have been changed through a mapping of memory.
  if (evidence.earlier || before->open) return ContentVerdict::kSound;
  if (!evidence.renamed && IsUntouched(*before, evidence.facts)) return ContentVerdict::kDamaged;
  return evidence.written ? ContentVerdict::kSound : ContentVerdict::kDoubtful;
}

// Nobody knows the inode of a file that has left while the agent was stopped.
const KnownFile* FindFormerName(const std::vector<const KnownFile*>& vanished,
                                const std::string& path, const Digest& sha256,
                                const FileFacts& facts) {
  const auto equal = std::ranges::find_if(vanished, [&](const KnownFile* file) {
    return file->second.sha256 == sha256 && HasSizeAndTime(file->second, facts);
  });
  if (equal != vanished.end()) return *equal;
  const KnownFile* best = nullptr;
  for (const KnownFile* file : vanished) {
    const auto& [name, known] = *file;
    if (!HasSizeAndTime(known, facts)) continue;
    if (known.inode == facts.inode) return file;
    if (known.inode != 0) continue;
    if (best == nullptr || LikenessOfPaths(name, path) > LikenessOfPaths(best->first, path))
      best = file;
  }
  return best;
}

std::string EncodeSuspect(const SuspectContent& suspect) {
  return EncodePath(suspect.path) + " " + ToHex(suspect.sha256) + " " +
         std::to_string(suspect.mtime_ns) + " " + EncodePath(suspect.good.path) + " " +
         ToHex(suspect.good.sha256) + " " + std::to_string(suspect.good.index);
}

std::optional<SuspectContent> DecodeSuspect(std::string_view payload) {
  std::istringstream line{std::string(payload)};
  std::string name, hex, good_name, good_hex;
  int64_t mtime_ns = 0;
  uint64_t index = 0;
  if (!(line >> name >> hex >> mtime_ns >> good_name >> good_hex >> index)) return std::nullopt;
  const std::optional<std::string> path = DecodePath(name), good_path = DecodePath(good_name);
  const std::optional<Digest> sha256 = DigestFromHex(hex), good_sha256 = DigestFromHex(good_hex);
  if (!path || !good_path || !sha256 || !good_sha256) return std::nullopt;
  return SuspectContent{*path, *sha256, mtime_ns, {*good_path, index, *good_sha256}};
}

bool IsSuspectItem(std::string_view item) {
  return item.starts_with(kOfficePrefix) && item.contains("/suspect/");
}

Result<SuspectContents> SuspectContents::Read(history::LogReader* log) {
  SuspectContents all;
  const history::ListQuery query{kNoPackage, kOfficePrefix, {}, 1, /*with_payload=*/true};
  RETURN_IF_ERROR(log->List(query, [&all](const LoggedVersion& one) {
    const std::optional<SuspectContent> suspect = DecodeSuspect(one.payload);
    if (suspect && IsSuspectItem(one.item)) all.Add(*suspect);
    return Status();
  }));
  return all;
}

void SuspectContents::Add(const SuspectContent& suspect) {
  all_[{suspect.sha256, suspect.mtime_ns, suspect.path}] = suspect;
}

const SuspectContent* SuspectContents::Find(const std::string& path, const Digest& sha256,
                                            int64_t mtime_ns) const {
  auto at = all_.find({sha256, mtime_ns, path});
  if (at == all_.end()) at = all_.lower_bound({sha256, mtime_ns, std::string()});
  const bool found =
      at != all_.end() && at->second.sha256 == sha256 && at->second.mtime_ns == mtime_ns;
  return found ? &at->second : nullptr;
}

bool SuspectContents::HasPath(const std::string& path) const {
  return std::ranges::any_of(all_, [&path](const auto& one) { return one.second.path == path; });
}

std::set<std::string> SuspectContents::Recorded(const KnownFiles& known) const {
  std::set<std::string> files;
  for (const auto& [key, one] : all_) {
    const auto file = known.find(one.path);
    if (file != known.end() && file->second.sha256 == one.sha256 &&
        file->second.mtime_ns == one.mtime_ns)
      files.insert(one.path);
  }
  return files;
}

Result<bool> SuspectContents::TakeTrusted(history::LogReader* log,
                                          const std::vector<StatedFile>& stated,
                                          PlacedDocument* placed) const {
  const Document& file = placed->document;
  if (!Has(file)) return false;
  const TrustedVersion& good = Find(file.path, file.sha256, file.mtime_ns)->good;
  PlacedDocument trusted;
  const history::ListQuery query{.item_prefix = DocumentItem(EncodePath(good.path)),
                                 .as_of = history::AtIndex(good.index),
                                 .versions_max = history::kAllVersions,
                                 .with_payload = true,
                                 .deleted = true};
  RETURN_IF_ERROR(log->List(query, [&](const LoggedVersion& one) {
    const Result<Document> then = DecodeDocument(one.payload);  // a deletion has none
    if (then.ok() && then->sha256 == good.sha256 && one.index > trusted.index)
      trusted = {placed->package, one.index, *then, one.time_us};
    return Status();
  }));
  const auto fits = [&](const Document& one) { return MismatchOf(one, stated) == Flaw::kNone; };
  if (trusted.index == 0 || (fits(file) && !fits(trusted.document))) return false;
  trusted.document.path = file.path;
  trusted.document.mode = file.mode;
  *placed = std::move(trusted);
  return true;
}

}  // namespace kembar::files
