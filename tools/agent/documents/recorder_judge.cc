// SPDX-License-Identifier: Apache-2.0
// recorder_judge.cc — the part of the Recorder that gathers the evidence for JudgeContent, and
// keeps the suspected contents in the log.
#include <algorithm>
#include <utility>

#include "replicator/log/record.h"
#include "tools/agent/documents/recorder.h"
#include "tools/common/mapping/office.h"

namespace kembar::documents {
namespace {

std::string SuspectsPrefix(const std::string& source) {
  return mapping::OfficeItem(source) + "/suspect/";
}

}  // namespace

Status Recorder::LoadSuspects(const v1::AsOf& as_of) {
  files::SuspectContents listed;
  const auto take = [&listed](const LoggedVersion& version) {
    if (const auto suspect = files::DecodeSuspect(version.payload)) listed.Add(*suspect);
  };
  RETURN_IF_ERROR(ForEachLiving(as_of, kNoPackage, SuspectsPrefix(source_), take));
  suspects_ = std::move(listed);
  return {};
}

void Recorder::NoteEvents(const files::Tree& tree, const std::vector<FileEvent>& events) {
  const auto is_another_file = [&](const std::string& path) {
    const auto known = known_.find(path);
    const auto sent = transfers_.finished().find(path);
    const bool travels = sent != transfers_.finished().end();
    if (!travels && known == known_.end()) return false;
    const Result<files::FileFacts> facts = tree.Stat(path);
    return facts.ok() && facts->inode != (travels ? sent->second : known->second.inode);
  };
  for (const FileEvent& event : events) {
    // A file system gives the inode of a deleted file to the next one.
    if (event.kind == FileEvent::Kind::kRemoved) SetInode(event.path, 0);
    if (event.kind == FileEvent::Kind::kWritten) written_.insert(event.path);
    if (event.kind != FileEvent::Kind::kMoved) continue;
    std::set<std::string> moved;
    if (is_another_file(event.path)) moved.insert(event.path);
    for (auto at = written_.lower_bound(event.from);
         !event.from.empty() && at != written_.end() && at->starts_with(event.from); ++at) {
      if (files::IsBelow(*at, event.from)) moved.insert(event.path + at->substr(event.from.size()));
    }
    written_.merge(moved);
  }
}

void Recorder::ForgetWrites(const Candidates& candidates,
                            const std::map<std::string, int64_t>& vanished) {
  std::erase_if(written_, [&](const std::string& path) {
    return !candidates.Has(path) && !transfers_.finished().contains(path) &&
           !vanished.contains(path);
  });
}

void Recorder::RecallDamage(const std::string& path, int64_t ctime_ns) {
  SetUntil(path, ctime_ns);
  if (!suspects_.HasPath(path)) unhashed_.insert(path);
}

Result<bool> Recorder::CheckForDamage(const std::string& path, const Digest& sha256,
                                      const files::FileFacts& facts) {
  Batch batch;
  ASSIGN_OR_RETURN(const files::ContentVerdict verdict, Judge(path, sha256, facts, {}, &batch));
  // A doubt goes into the log together with its version.
  if (verdict != files::ContentVerdict::kDamaged) return false;
  if (!batch.suspects.empty()) RETURN_IF_ERROR(Append(std::move(batch)));
  return true;
}

Result<bool> Recorder::IsEarlierVersion(const files::KnownFile& file, const Digest& sha256) {
  const files::KnownVersion& known = file.second;
  const files::SuspectContent* const newest =
      suspects_.Find(file.first, known.sha256, known.mtime_ns);
  if (newest != nullptr && newest->good.sha256 == sha256) return true;
  ASSIGN_OR_RETURN(const std::vector<Document> versions, ReadVersions(known.package, file.first));
  // An old content under a newer time is damage: the disk has lost a write.
  return std::ranges::any_of(versions, [&](const Document& version) {
    return version.sha256 == sha256 && version.mtime_ns == known.mtime_ns;
  });
}

files::TrustedVersion Recorder::LastTrusted(const files::KnownFile& file) const {
  const auto& [path, known] = file;
  const files::SuspectContent* const newest = suspects_.Find(path, known.sha256, known.mtime_ns);
  return newest != nullptr ? newest->good : files::TrustedVersion{path, known_at_, known.sha256};
}

Result<files::ContentVerdict> Recorder::Judge(const std::string& path, const Digest& sha256,
                                              const files::FileFacts& facts,
                                              const std::vector<const files::KnownFile*>& vanished,
                                              Batch* batch) {
  if (files::IsOwnFile(path)) return files::ContentVerdict::kSound;
  const auto own = known_.find(path);
  const files::KnownFile* const before = own != known_.end() && HasSizeAndTime(own->second, facts)
                                             ? &*own
                                             : FindFormerName(vanished, path, sha256, facts);
  const files::SuspectContent* const suspect = suspects_.Find(path, sha256, facts.mtime_ns);
  // No event ties the two names if the file was moved into a folder that had no watch yet.
  const bool written =
      written_.contains(path) || (before != nullptr && written_.contains(before->first));
  files::ContentEvidence evidence{.sha256 = sha256,
                                  .facts = facts,
                                  .before = before != nullptr ? &before->second : nullptr,
                                  .renamed = before != nullptr && before->first != path,
                                  .written = written,
                                  .suspected = suspect != nullptr};
  files::TrustedVersion good = suspect != nullptr ? suspect->good : files::TrustedVersion();
  if (before != nullptr && before->second.sha256 != sha256) {
    good = LastTrusted(*before);
    ASSIGN_OR_RETURN(evidence.earlier, IsEarlierVersion(*before, sha256));
    // An earlier process has found damage here, and left no hash. Nothing else explains this
    // content, so it is taken for that damage.
    if (unhashed_.contains(path) && !evidence.written && !evidence.earlier)
      evidence.suspected = true;
  }
  const files::ContentVerdict verdict = JudgeContent(evidence);
  // A suspect content is recorded once for each path.
  if (verdict == files::ContentVerdict::kSound || (suspect != nullptr && suspect->path == path))
    return verdict;
  batch->suspects.push_back({path, sha256, facts.mtime_ns, std::move(good)});
  const std::string payload = EncodeSuspect(batch->suspects.back());
  *batch->request.add_drafts() = client::MakeDraft(
      v1::RECORD_KIND_PUT, kNoPackage, SuspectsPrefix(source_) + ToHex(Sha256({payload})), payload);
  return verdict;
}

}  // namespace kembar::documents
