// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/proofs/proof_view.h"

#include <algorithm>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/items.h"
#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {
namespace {

using proof::FileStory, proof::FileVersion, proof::Verified;

// These have the order of their enums in story.h and links.h.
constexpr const char* kProofWays[] = {"own", "row", "attachment"};
constexpr const char* kProofEnds[] = {"", "replaced", "deleted", "withheld"};
constexpr const char* kProofStates[] = {"present", "deleted", "detached", "missing", "withheld"};

std::string ProvenPath(const std::string& item) {
  return item.substr(std::size(kDocumentPrefix) - 1);
}

common::Json ProvenErasureJson(const Verified& verified, const Verified::Erasure* found) {
  if (found == nullptr) return nullptr;
  const ErasureEntry* const erasure = &found->entry;
  return {{"order", erasure->id},
          {"reason", erasure->order.reason},
          {"ordered", common::TimeOrNull(verified.HeldUs(erasure->ordered.index))},
          {"proven", found->proven},
          {"done", erasure->Gone()},
          {"signed_by", common::ListOf(erasure->signatures, [](const auto& one) -> common::Json {
             return {{"site", one.first}, {"person", one.second.person}};
           })}};
}

// "Held" is the time since which two institutions have had a record. `belongs_from` is the record
// that gives the content to the package; 0: none does.
common::Json ProvenVersionJson(const Verified& verified, const FileVersion& version) {
  const bool belongs = version.belongs_from != 0;
  const bool ended = version.end != FileVersion::End::kNone;
  const Document& document = version.document;
  return {{"sha256", ToHex(document.sha256)},
          {"size", document.size},
          {"index", version.index},
          {"received", JsonTime(document.ReceivedUs(verified.AppendedUs(version.index)))},
          {"held", JsonTime(verified.HeldUs(version.index))},
          {"in_package", common::OrNull(belongs, JsonTime(verified.HeldUs(version.belongs_from)))},
          {"way", common::OrNull(belongs, kProofWays[static_cast<size_t>(version.way)])},
          {"row", common::OrNull(!version.row.empty(), version.row)},
          {"unfinished", document.open},
          {"contradicted", version.contradicted},
          {"end", common::OrNull(ended, kProofEnds[static_cast<size_t>(version.end)])},
          {"end_time", common::TimeOrNull(verified.AppendedUs(version.end_index))},
          {"released", ProvenErasureJson(verified, verified.ErasureOf(version.last_index))}};
}

common::Json ProvenDocumentJson(const Verified& verified, const FileStory& story) {
  const auto version = [&verified](const FileVersion& one) {
    return ProvenVersionJson(verified, one);
  };
  return {{"path", ProvenPath(story.item)},
          {"state", kProofStates[static_cast<size_t>(story.state)]},
          {"state_time", common::TimeOrNull(verified.AppendedUs(story.state_index))},
          {"replaced", story.replaced},
          {"withheld", story.withheld},
          {"versions", common::ListOf(story.versions, version)}};
}

common::Json ProvenCheckpointJson(const proof::HeldCheckpoint& one) {
  common::Json signatures = common::Json::array();
  for (const GoodSignature& signature : one.signatures) {
    const std::string institution = signature.key.Institution();
    signatures.push_back({{"site", signature.key.Site()},
                          {"institution", common::OrNull(!institution.empty(), institution)},
                          {"key", FormatNoteKey(signature.key)}});
  }
  return {{"size", one.checkpoint.size},
          {"root", ToHex(one.checkpoint.root)},
          {"held", JsonTime(one.held_us)},
          {"signatures", std::move(signatures)}};
}

common::Json ProvenItemJson(const Verified& verified, const proof::ItemStory& story) {
  const auto version = [&verified](const RecordView& record) {
    common::Json one = {{"index", record.index},
                        {"time", JsonTime(RecordTime(record))},
                        {"held", JsonTime(verified.HeldUs(record.index))},
                        {"deleted", record.kind == RecordKind::kDelete},
                        {"source", std::string(record.source)},
                        {"sha256", ToHex(Sha256({record.payload}))}};
    common::SetPayload(std::string(record.payload), &one);
    return one;
  };
  return {{"item", std::string(story.versions.front().item)},
          {"changed", story.changed},
          {"versions", common::ListOf(story.versions, version)}};
}

common::Json CheckedFileJson(const Verified& verified, const CheckedFile& file) {
  const auto match = [&verified](const proof::ContentMatch& one) -> common::Json {
    const bool document = IsDocument(one.item);
    return {{"path", document ? common::Json(ProvenPath(one.item)) : common::Json()},
            {"item", common::OrNull(!document, one.item)},
            {"version", one.version},
            {"versions", one.versions},
            {"in_package",
             common::OrNull(one.belongs_from != 0, JsonTime(verified.HeldUs(one.belongs_from)))},
            {"changed", one.changed}};
  };
  return {{"name", file.name},
          {"sha256", ToHex(file.sha256)},
          {"belonged", file.Belonged()},
          {"matches", common::ListOf(file.matches, match)}};
}

int64_t ProofMadeUs(const Verified& verified) {
  return static_cast<int64_t>(verified.file->made_s) * 1'000'000;
}

// An auditor files this text, so each time has its date. A record may state any number as a time,
// and one that RFC 3339 cannot express is shown as "?".
std::string ProofTimestamp(int64_t time_us) {
  return ParseTime(JsonTime(time_us)).ok() ? TimestampText(time_us, 0, ReaderLanguage()) : "?";
}
std::string ProofTimestampOrUnknown(int64_t time_us) {
  return time_us == 0 ? "?" : ProofTimestamp(time_us);
}

std::string ProofLine(size_t indent, MsgPattern pattern,
                      const std::vector<std::string>& values = {}) {
  return std::string(indent, ' ') + Printable(Fill(PatternIn(ReaderLanguage(), pattern), values)) +
         "\n";
}

std::string ProvenErasureText(const Verified& verified, const Verified::Erasure* found) {
  if (found == nullptr) return {};
  const ErasureEntry& erasure = found->entry;
  std::string text = ProofLine(
      4,
      !found->proven
          ? MsgPattern("ATTENTION: the order {} of {} deletes this content, but these keys do "
                       "not show that two institutions have signed it.")
      : erasure.Gone()
          ? MsgPattern("RELEASED by the order {} of {}. The content is gone, but its SHA-256 "
                       "still proves a copy.")
          : MsgPattern("All sites have agreed to delete this content, by the order {} of {}."),
      {erasure.id, ProofTimestampOrUnknown(verified.HeldUs(erasure.ordered.index))});
  text += ProofLine(6, MsgPattern("Reason: {}"), {erasure.order.reason});
  for (const auto& [site, signature] : erasure.signatures) {
    text += ProofLine(6, MsgPattern("Signed at {} by {}"), {site, signature.person});
  }
  return text;
}

std::string ProvenVersionText(const Verified& verified, const FileVersion& version, size_t number) {
  const Document& document = version.document;
  const int64_t held_us = verified.HeldUs(version.index);
  std::string text =
      ProofLine(2, MsgPattern("Version {}, {}, received {}"),
                {FormatCount(number), BytesText(document.size, ReaderLanguage()),
                 ProofTimestamp(document.ReceivedUs(verified.AppendedUs(version.index)))});
  text += "    SHA-256 " + ToHex(document.sha256) + "\n";
  text += ProofLine(4, MsgPattern("Both held it on {}."), {ProofTimestamp(held_us)});
  if (version.belongs_from == 0) {
    text += ProofLine(4, MsgPattern("Nothing shows that this version belonged to the package."));
  } else if (verified.HeldUs(version.belongs_from) != held_us) {
    text += ProofLine(4, MsgPattern("Both held it as a part of the package on {}."),
                      {ProofTimestamp(verified.HeldUs(version.belongs_from))});
  }
  if (!version.row.empty())
    text += ProofLine(4, MsgPattern("It is the file of {}."), {version.row});
  if (document.open) text += ProofLine(4, MsgPattern("It was still being written."));
  if (version.contradicted) {
    text += ProofLine(4, MsgPattern("DIFFERENT: the application has stated another size or hash."));
  }
  const std::string ended = ProofTimestampOrUnknown(verified.AppendedUs(version.end_index));
  if (version.end == FileVersion::End::kReplaced)
    text += ProofLine(4, MsgPattern("REPLACED on {}."), {ended});
  if (version.end == FileVersion::End::kDeleted)
    text += ProofLine(4, MsgPattern("DELETED on {}."), {ended});
  return text + ProvenErasureText(verified, verified.ErasureOf(version.last_index));
}

std::string ProvenDocumentText(const Verified& verified, const FileStory& document) {
  std::string text = "\n" + Printable(PercentToBytes(ProvenPath(document.item))) + "\n";
  size_t number = 0;
  for (const FileVersion& version : document.versions)
    text += ProvenVersionText(verified, version, ++number);
  if (document.state == FileStory::State::kDetached) {
    const int64_t since_us = verified.AppendedUs(document.state_index);
    text += since_us == 0 ? ProofLine(2, MsgPattern("TAKEN OUT of the package."))
                          : ProofLine(2, MsgPattern("TAKEN OUT of the package on {}."),
                                      {ProofTimestamp(since_us)});
  }
  if (document.state == FileStory::State::kMissing)
    text += ProofLine(2, MsgPattern("MISSING: the log lacks this file."));
  if (document.withheld != 0) {
    text += ProofLine(2, MsgPattern("WITHHELD: some of its records concern another package."));
  }
  return text;
}

std::string CheckedFileText(const Verified& verified, const CheckedFile& file) {
  const std::string& name = file.name;
  if (!file.Belonged()) {
    return file.matches.empty()
               ? ProofLine(0,
                           MsgPattern("NOT PROVEN: the proof has no file with the content of {}."),
                           {name})
               : ProofLine(0,
                           MsgPattern("NOT PROVEN: nothing shows that {} belonged to the package."),
                           {name});
  }
  std::string text;
  for (const proof::ContentMatch& match : file.matches) {
    if (match.belongs_from == 0) continue;
    const std::vector<std::string> values = {
        name, FormatCount(match.version), FormatCount(match.versions),
        PercentToBytes(IsDocument(match.item) ? ProvenPath(match.item) : match.item),
        ProofTimestamp(verified.HeldUs(match.belongs_from))};
    text += ProofLine(0, MsgPattern("Proven: {} is version {} of {} of {}. Both held it on {}."),
                      values);
    if (match.changed) {
      text += ProofLine(
          0, MsgPattern("ATTENTION: that document did not stay the same. Read its versions."));
    }
  }
  return text;
}

std::string ProofSummaryText(const ProofView& view) {
  using enum FileStory::State;
  const Verified& verified = view.verified;
  const auto count = [](const auto& stories, auto member, auto value) {
    return FormatCount(static_cast<uint64_t>(std::ranges::count(stories, value, member)));
  };
  const auto in_state = [&](auto state) { return count(view.documents, &FileStory::state, state); };
  std::string signers;
  for (const std::string& name : view.signers) signers += (signers.empty() ? "" : ", ") + name;
  std::string text =
      ProofLine(0, MsgPattern("The proof holds. It is about the package {} in the log {}."),
                {verified.file->package, verified.origin.log});
  if (!view.title.empty()) text += Printable(view.title) + "\n";
  text += ProofLine(0, MsgPattern("Signed by: {}"), {signers});
  text += ProofLine(0, MsgPattern("Made by {} on {}."),
                    {verified.maker.name, ProofTimestamp(ProofMadeUs(verified))});
  text += ProofLine(
      0, MsgPattern("Documents: {}. Replaced: {}. Deleted: {}. Taken out: {}. Missing: {}."),
      {FormatCount(view.documents.size()), count(view.documents, &FileStory::replaced, true),
       in_state(kDeleted), in_state(kDetached), in_state(kMissing)});
  return text + ProofLine(0, MsgPattern("Rows and other items: {}. Changed or deleted: {}."),
                          {FormatCount(view.items.size()),
                           count(view.items, &proof::ItemStory::changed, true)});
}

std::string ChangedItemsText(const std::vector<proof::ItemStory>& items) {
  std::string text;
  for (const proof::ItemStory& item : items) {
    if (!item.changed) continue;
    const RecordView& last = item.versions.back();
    text += ProofLine(2,
                      last.kind == RecordKind::kDelete ? MsgPattern("{} was deleted on {}.")
                                                       : MsgPattern("{} last changed on {}."),
                      {std::string(last.item), ProofTimestamp(RecordTime(last))});
  }
  if (text.empty()) return text;
  return "\n" +
         ProofLine(0, MsgPattern("These items have changed; --output json shows each version:")) +
         text;
}

std::string ProofLimitsText(const ProofView& view) {
  const Verified& verified = view.verified;
  const proof::ProofFile& file = *verified.file;
  std::string text = "\n" + ProofLine(0, MsgPattern("What this proof does not show:"));
  const auto add = [&text](MsgPattern pattern, const std::vector<std::string>& values = {}) {
    text += "- " + ProofLine(0, pattern, values);
  };
  add(MsgPattern(
          "That nothing was left out. Only {} vouches for that. Ask the other site for a proof, "
          "too."),
      {verified.maker.name});
  add(MsgPattern("What happened after {}, or before Kembar received a file."),
      {ProofTimestamp(verified.checkpoints.back().held_us)});
  add(MsgPattern("That the sites still have the files. They have signed the SHA-256 of each."));
  if (!view.institutions) {
    add(MsgPattern("That the sites belong to two institutions. Their keys name none."));
  }
  if (file.unsigned_records != 0) {
    add(MsgPattern("{} newer {record|records} of this package. Two institutions had not signed "
                   "{it|them}."),
        {FormatCount(file.unsigned_records)});
  }
  if (!file.withheld.empty()) {
    add(MsgPattern(
            "{} records that also concern another package. `prove --with-shared` includes them."),
        {FormatCount(file.withheld.size())});
  }
  if (file.unreadable_records != 0) {
    add(MsgPattern(
            "{} {record|records} that the maker's disk has lost. {It|They} may belong to any "
            "package."),
        {FormatCount(file.unreadable_records)});
  }
  if (const size_t jumps = verified.ClockJumps().size(); jumps != 0) {
    add(MsgPattern(
            "The exact time of {} {record|records}, because the clock of the primary has jumped. "
            "Rely on the times when both institutions held them."),
        {FormatCount(jumps)});
  }
  if (verified.origin.loss_epoch != 0)
    add(MsgPattern("The records that an operator has once given up as lost."));
  return text;
}

}  // namespace

bool CheckedFile::Belonged() const {
  return std::ranges::any_of(matches, [](const auto& one) { return one.belongs_from != 0; });
}

ProofView::ProofView(Verified holding)
    : verified(std::move(holding)),
      documents(proof::FileStories(verified.file->package, verified.entries)),
      items(proof::ItemStories(verified.file->package, verified.entries)) {
  for (const RecordView& record : verified.entries) {
    if (record.package == verified.file->package && !record.title.empty()) title = record.title;
  }
  for (const proof::HeldCheckpoint& checkpoint : verified.checkpoints) {
    for (const GoodSignature& signature : checkpoint.signatures) {
      signers.insert(signature.key.name);
      institutions = institutions && !signature.key.Institution().empty();
    }
  }
}

common::Json ProofView::Json() const {
  const auto document = [this](const FileStory& one) { return ProvenDocumentJson(verified, one); };
  const auto item = [this](const proof::ItemStory& one) { return ProvenItemJson(verified, one); };
  common::Json json = {{"holds", true},
                       {"log", verified.origin.log},
                       {"log_uuid", verified.origin.log_uuid},
                       {"package", verified.file->package},
                       {"title", common::OrNull(!title.empty(), title)},
                       {"made", JsonTime(ProofMadeUs(verified))},
                       {"made_by", verified.maker.name},
                       {"signers", signers},
                       {"institutions", institutions},
                       {"until", JsonTime(verified.checkpoints.back().held_us)},
                       {"unsigned", verified.file->unsigned_records},
                       {"unreadable", verified.file->unreadable_records},
                       {"withheld", verified.file->withheld.size()},
                       {"clock_jumps", verified.ClockJumps()},
                       {"after_loss", verified.origin.loss_epoch != 0},
                       {"checkpoints", common::ListOf(verified.checkpoints, ProvenCheckpointJson)},
                       {"documents", common::ListOf(documents, document)},
                       {"items", common::ListOf(items, item)}};
  if (file) json["file"] = CheckedFileJson(verified, *file);
  return json;
}

std::string ProofView::Text() const {
  std::string text =
      (file ? CheckedFileText(verified, *file) + "\n" : "") + ProofSummaryText(*this);
  for (const FileStory& document : documents) text += ProvenDocumentText(verified, document);
  return text + ChangedItemsText(items) + ProofLimitsText(*this);
}

Status ProofView::Error() const {
  if (!file || file->Belonged()) return {};
  return {Code::kNotFound,
          Msg("the proof does not show that this file belonged to {}", {verified.file->package})};
}

}  // namespace kembar::ctl
