// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/proofs/proof_view.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "replicator/base/bytes.h"
#include "replicator/log/record_time.h"
#include "replicator/proof/story.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {
namespace {

// These have the order of their enums in story.h and links.h.
constexpr const char* kProofWays[] = {"own", "row", "attachment"};
constexpr const char* kProofEnds[] = {"", "replaced", "deleted", "withheld"};
constexpr const char* kProofStates[] = {"present", "deleted", "detached", "missing", "withheld"};

common::Json ProvenErasureJson(const proof::Verified& verified,
                               const proof::Verified::Erasure* found) {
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

common::Json ProvenVersionJson(const proof::Verified& verified, const proof::FileVersion& version) {
  const bool belongs = version.belongs_from != 0;
  const bool ended = version.end != proof::FileVersion::End::kNone;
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

common::Json ProvenDocumentJson(const proof::Verified& verified, const proof::FileStory& story) {
  const auto version = [&verified](const proof::FileVersion& one) {
    return ProvenVersionJson(verified, one);
  };
  return {{"path", story.item.substr(std::size(kDocumentPrefix) - 1)},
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

// Adds the package's title, and its items that are no documents, each with all its versions.
void AddProvenItems(const proof::Verified& verified, common::Json* json) {
  std::map<std::string_view, common::Json> versions;
  for (const RecordView& record : verified.entries) {
    if (record.package != verified.file->package) continue;
    if (!record.title.empty()) (*json)["title"] = std::string(record.title);
    if (IsDocument(record.item)) continue;
    common::Json one = {{"index", record.index},
                        {"time", JsonTime(RecordTime(record))},
                        {"held", JsonTime(verified.HeldUs(record.index))},
                        {"deleted", record.kind == RecordKind::kDelete},
                        {"source", std::string(record.source)},
                        {"sha256", ToHex(Sha256({record.payload}))}};
    common::SetPayload(std::string(record.payload), &one);
    versions[record.item].push_back(std::move(one));
  }
  common::Json items = common::Json::array();
  for (auto& entry : versions) {
    const common::Json& all = entry.second;
    const bool changed = std::any_of(all.begin(), all.end(), [&all](const common::Json& one) {
      return one["deleted"] == true || one["sha256"] != all.front()["sha256"];
    });
    items.push_back({{"item", std::string(entry.first)},
                     {"changed", changed},
                     {"versions", std::move(entry.second)}});
  }
  (*json)["items"] = std::move(items);
}

// An auditor files this text, so each time has its date.
std::string ProofTimestamp(const common::Json& time) {
  const Result<int64_t> us = ParseTime(time.is_string() ? time.get<std::string>() : "");
  return us.ok() ? TimestampText(*us, 0, ReaderLanguage()) : "?";
}

std::string ProofLine(size_t indent, MsgPattern pattern,
                      const std::vector<std::string>& values = {}) {
  return std::string(indent, ' ') + Printable(Fill(PatternIn(ReaderLanguage(), pattern), values)) +
         "\n";
}

std::string ProvenErasureText(const common::Json& erasure) {
  if (erasure.is_null()) return {};
  std::string text = ProofLine(
      4,
      erasure["proven"] == false
          ? MsgPattern("ATTENTION: the order {} of {} deletes this content, but these keys do "
                       "not show that two institutions have signed it.")
      : erasure["done"] == true
          ? MsgPattern("RELEASED by the order {} of {}. The content is gone, but its SHA-256 "
                       "still proves a copy.")
          : MsgPattern("All sites have agreed to delete this content, by the order {} of {}."),
      {erasure["order"], ProofTimestamp(erasure["ordered"])});
  text += ProofLine(6, MsgPattern("Reason: {}"), {erasure["reason"]});
  for (const common::Json& one : erasure["signed_by"]) {
    text += ProofLine(6, MsgPattern("Signed at {} by {}"), {one["site"], one["person"]});
  }
  return text;
}

std::string ProvenVersionText(const common::Json& version, size_t number) {
  std::string text = ProofLine(2, MsgPattern("Version {}, {}, received {}"),
                               {FormatCount(number), BytesText(version["size"], ReaderLanguage()),
                                ProofTimestamp(version["received"])});
  text += "    SHA-256 " + version["sha256"].get<std::string>() + "\n";
  text += ProofLine(4, MsgPattern("Both held it on {}."), {ProofTimestamp(version["held"])});
  if (version["in_package"].is_null()) {
    text += ProofLine(4, MsgPattern("Nothing shows that this version belonged to the package."));
  } else if (version["in_package"] != version["held"]) {
    text += ProofLine(4, MsgPattern("Both held it as a part of the package on {}."),
                      {ProofTimestamp(version["in_package"])});
  }
  if (version["row"].is_string())
    text += ProofLine(4, MsgPattern("It is the file of {}."), {version["row"]});
  if (version["unfinished"] == true)
    text += ProofLine(4, MsgPattern("It was still being written."));
  if (version["contradicted"] == true) {
    text += ProofLine(4, MsgPattern("DIFFERENT: the application has stated another size or hash."));
  }
  const std::string ended = ProofTimestamp(version["end_time"]);
  if (version["end"] == "replaced") text += ProofLine(4, MsgPattern("REPLACED on {}."), {ended});
  if (version["end"] == "deleted") text += ProofLine(4, MsgPattern("DELETED on {}."), {ended});
  return text + ProvenErasureText(version["released"]);
}

std::string ProvenDocumentText(const common::Json& document) {
  std::string text = "\n" + Printable(PercentToBytes(document["path"].get<std::string>())) + "\n";
  size_t number = 0;
  for (const common::Json& version : document["versions"])
    text += ProvenVersionText(version, ++number);
  if (document["state"] == "detached") {
    text += document["state_time"].is_null()
                ? ProofLine(2, MsgPattern("TAKEN OUT of the package."))
                : ProofLine(2, MsgPattern("TAKEN OUT of the package on {}."),
                            {ProofTimestamp(document["state_time"])});
  }
  if (document["state"] == "missing")
    text += ProofLine(2, MsgPattern("MISSING: the log lacks this file."));
  if (document["withheld"] != 0) {
    text += ProofLine(2, MsgPattern("WITHHELD: some of its records concern another package."));
  }
  return text;
}

std::string FileInProofText(const common::Json& file) {
  const std::string name = file["name"];
  if (file["belonged"] == false) {
    return file["matches"].empty()
               ? ProofLine(0,
                           MsgPattern("NOT PROVEN: the proof has no file with the content of {}."),
                           {name})
               : ProofLine(0,
                           MsgPattern("NOT PROVEN: nothing shows that {} belonged to the package."),
                           {name});
  }
  std::string text;
  for (const common::Json& match : file["matches"]) {
    if (match["in_package"].is_null()) continue;
    const std::vector<std::string> values = {
        name, FormatCount(match["version"]), FormatCount(match["versions"]),
        PercentToBytes(match[match["path"].is_null() ? "item" : "path"].get<std::string>()),
        ProofTimestamp(match["in_package"])};
    text += ProofLine(0, MsgPattern("Proven: {} is version {} of {} of {}. Both held it on {}."),
                      values);
    if (match["changed"] == true) {
      text += ProofLine(
          0, MsgPattern("ATTENTION: that document did not stay the same. Read its versions."));
    }
  }
  return text;
}

bool HasNotStayed(const common::Json& document) {
  return document["replaced"] == true || document["state"] != "present";
}

std::string ProofSummaryText(const common::Json& proof) {
  const auto count = [&proof](const char* list, const char* key, const common::Json& value) {
    const auto has = [&](const common::Json& one) { return one[key] == value; };
    return FormatCount(
        static_cast<uint64_t>(std::count_if(proof[list].begin(), proof[list].end(), has)));
  };
  std::string signers;
  for (const common::Json& name : proof["signers"]) {
    signers += (signers.empty() ? "" : ", ") + name.get<std::string>();
  }
  std::string text =
      ProofLine(0, MsgPattern("The proof holds. It is about the package {} in the log {}."),
                {proof["package"], proof["log"]});
  if (proof["title"].is_string()) text += Printable(proof["title"].get<std::string>()) + "\n";
  text += ProofLine(0, MsgPattern("Signed by: {}"), {signers});
  text += ProofLine(0, MsgPattern("Made by {} on {}."),
                    {proof["made_by"], ProofTimestamp(proof["made"])});
  text += ProofLine(
      0, MsgPattern("Documents: {}. Replaced: {}. Deleted: {}. Taken out: {}. Missing: {}."),
      {FormatCount(proof["documents"].size()), count("documents", "replaced", true),
       count("documents", "state", "deleted"), count("documents", "state", "detached"),
       count("documents", "state", "missing")});
  return text + ProofLine(0, MsgPattern("Rows and other items: {}. Changed or deleted: {}."),
                          {FormatCount(proof["items"].size()), count("items", "changed", true)});
}

std::string ChangedItemsText(const common::Json& items) {
  std::string text;
  for (const common::Json& item : items) {
    if (item["changed"] == false) continue;
    const common::Json& last = item["versions"].back();
    text += ProofLine(2,
                      last["deleted"] == true ? MsgPattern("{} was deleted on {}.")
                                              : MsgPattern("{} last changed on {}."),
                      {item["item"], ProofTimestamp(last["time"])});
  }
  if (text.empty()) return text;
  return "\n" +
         ProofLine(0, MsgPattern("These items have changed; --output json shows each version:")) +
         text;
}

std::string ProofLimitsText(const common::Json& proof) {
  std::string text = "\n" + ProofLine(0, MsgPattern("What this proof does not show:"));
  const auto add = [&text](MsgPattern pattern, const std::vector<std::string>& values = {}) {
    text += "- " + ProofLine(0, pattern, values);
  };
  add(MsgPattern(
          "That nothing was left out. Only {} vouches for that. Ask the other site for a proof, "
          "too."),
      {proof["made_by"]});
  add(MsgPattern("What happened after {}, or before Kembar received a file."),
      {ProofTimestamp(proof["until"])});
  add(MsgPattern("That the sites still have the files. They have signed the SHA-256 of each."));
  if (proof["institutions"] == false) {
    add(MsgPattern("That the sites belong to two institutions. Their keys name none."));
  }
  if (proof["unsigned"] != 0) {
    add(MsgPattern("{} newer {record|records} of this package. Two institutions had not signed "
                   "{it|them}."),
        {FormatCount(proof["unsigned"])});
  }
  if (proof["withheld"] != 0) {
    add(MsgPattern(
            "{} records that also concern another package. `prove --with-shared` includes them."),
        {FormatCount(proof["withheld"])});
  }
  if (proof["unreadable"] != 0) {
    add(MsgPattern(
            "{} {record|records} that the maker's disk has lost. {It|They} may belong to any "
            "package."),
        {FormatCount(proof["unreadable"])});
  }
  if (!proof["clock_jumps"].empty()) {
    add(MsgPattern(
            "The exact time of {} {record|records}, because the clock of the primary has jumped. "
            "Rely on the times when both institutions held them."),
        {FormatCount(proof["clock_jumps"].size())});
  }
  if (proof["after_loss"] == true)
    add(MsgPattern("The records that an operator has once given up as lost."));
  return text;
}

}  // namespace

common::Json ProofJson(const proof::Verified& verified) {
  const proof::ProofFile& file = *verified.file;
  std::set<std::string> signers;
  bool institutions = true;
  for (const proof::HeldCheckpoint& checkpoint : verified.checkpoints) {
    for (const GoodSignature& signature : checkpoint.signatures) {
      signers.insert(signature.key.name);
      institutions = institutions && !signature.key.Institution().empty();
    }
  }
  const auto document = [&verified](const proof::FileStory& story) {
    return ProvenDocumentJson(verified, story);
  };
  common::Json json = {
      {"holds", true},
      {"log", verified.origin.log},
      {"log_uuid", verified.origin.log_uuid},
      {"package", file.package},
      {"title", nullptr},
      {"made", JsonTime(static_cast<int64_t>(file.made_s) * 1'000'000)},
      {"made_by", verified.maker.name},
      {"signers", signers},
      {"institutions", institutions},
      {"until", JsonTime(verified.checkpoints.back().held_us)},
      {"unsigned", file.unsigned_records},
      {"unreadable", file.unreadable_records},
      {"withheld", file.withheld.size()},
      {"clock_jumps", verified.ClockJumps()},
      {"after_loss", verified.origin.loss_epoch != 0},
      {"checkpoints", common::ListOf(verified.checkpoints, ProvenCheckpointJson)},
      {"documents", common::ListOf(proof::FileStories(file.package, verified.entries), document)}};
  AddProvenItems(verified, &json);
  return json;
}

common::Json FileInProof(const common::Json& proof, const std::string& name, const Digest& sha256) {
  const std::string hash = ToHex(sha256);
  common::Json matches = common::Json::array();
  bool belonged = false;
  // `append --file` makes a file the payload of an item.
  for (const bool document : {true, false}) {
    for (const common::Json& one : proof[document ? "documents" : "items"]) {
      size_t number = 0;
      for (const common::Json& version : one["versions"]) {
        ++number;
        if (version["sha256"] != hash || (!document && version["deleted"] == true)) continue;
        const common::Json& in_package = version[document ? "in_package" : "held"];
        belonged = belonged || !in_package.is_null();
        matches.push_back({{"path", document ? one["path"] : common::Json()},
                           {"item", document ? common::Json() : one["item"]},
                           {"version", number},
                           {"versions", one["versions"].size()},
                           {"in_package", in_package},
                           {"changed", document ? HasNotStayed(one) : one["changed"] == true}});
      }
    }
  }
  return {{"name", name}, {"sha256", hash}, {"belonged", belonged}, {"matches", matches}};
}

std::string ProofText(const common::Json& proof) {
  std::string text = proof.contains("file") ? FileInProofText(proof["file"]) + "\n" : "";
  text += ProofSummaryText(proof);
  for (const common::Json& document : proof["documents"]) text += ProvenDocumentText(document);
  return text + ChangedItemsText(proof["items"]) + ProofLimitsText(proof);
}

}  // namespace kembar::ctl
