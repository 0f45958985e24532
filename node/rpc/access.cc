// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/access.h"

#include <absl/strings/ascii.h>
#include <grpc/grpc_security_constants.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <array>
#include <utility>

#include "node/service/clock.h"
#include "node/service/config_file.h"
#include "node/service/log.h"
#include "node/service/refusals.h"
#include "proto/wire/credentials.h"
#include "replicator/base/config_text.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

constexpr int64_t kLookEveryUs = 1'000'000;
constexpr size_t kVerdictsMax = 10'000;
constexpr std::array<std::string_view, 6> kRights = {"status",    "read",       "append",
                                                     "replicate", "administer", "report"};

// The right that each method needs. A new method must be named here before anybody can call it.
struct Methods {
  Right right;
  std::string_view service;
  std::vector<std::string_view> names;
};
const Methods kMethods[] = {
    {Right::kStatus, "/grpc.health.v1.Health/", {"Check", "Watch"}},
    {Right::kStatus, "/grpc.reflection.v1alpha.ServerReflection/", {"ServerReflectionInfo"}},
    {Right::kStatus, "/kembar.v1.Admin/", {"Status", "DialBack"}},
    {Right::kAppend, "/kembar.v1.Admin/", {"RaiseAlarms"}},
    {Right::kRead, "/kembar.v1.Admin/", {"ListQuarantine", "ReadQuarantine"}},
    {Right::kRead, "/kembar.v1.Log/", {"SourcePosition", "Read", "Watch"}},
    {Right::kRead,
     "/kembar.v1.Tender/",
     {"ListPackages", "ShowPackage", "PackageHistory", "Statement", "ListItems", "GetItem"}},
    // The hash of a record lets a caller test a guess of its content, so it needs the same right.
    {Right::kRead, "/kembar.v1.Tender/", {"Prove", "TreeProof"}},
    {Right::kRead, "/kembar.v1.Tender/", {"Space"}},  // it names files
    {Right::kRead, "/kembar.v1.Blob/", {"Get", "FirstUses"}},
    {Right::kRead, "/kembar.v1.Checkpoints/", {"Get"}},
    {Right::kAdminister, "/kembar.v1.Checkpoints/", {"RotateKeys", "Acknowledge"}},
    // A cancel only keeps data, so a person of the other site needs no grant for it.
    {Right::kStatus, "/kembar.v1.ContentRelease/", {"List", "Cancel"}},
    {Right::kAdminister, "/kembar.v1.ContentRelease/", {"Plan", "Sign"}},
    {Right::kAppend, "/kembar.v1.Log/", {"Append", "AppendStream"}},
    {Right::kAppend, "/kembar.v1.Blob/", {"Missing", "Put", "Ensure", "Abandon", "Needs"}},
    {Right::kReplicate, "/kembar.v1.Replication/", {"Link"}},
    {Right::kAdminister,
     "/kembar.v1.Admin/",
     {"CreateLog", "Fence", "Promote", "Approve", "PauseAppends", "ChangeConfig", "AppendNote",
      "Repair", "RemoveLog", "Verify"}},
};

// Applies the default rights, for a caller that the file does not name.
Verdict JudgeKind(const Identity& caller, Right right, const std::string& institution) {
  const bool own = caller.institution == institution;
  if (right == Right::kStatus) return {.allowed = true, .if_shared = !own};
  switch (caller.kind) {
    case Identity::Kind::kNode: return {right == Right::kReplicate};
    case Identity::Kind::kAgent:
      return {own && (right <= Right::kAppend || right == Right::kReport)};
    case Identity::Kind::kPerson: return {own && right != Right::kReplicate};
  }
  return {};
}

// A '*' at the end of a pattern stands for anything.
bool Fits(std::string_view pattern, std::string_view name) {
  if (!pattern.ends_with('*')) return pattern == name;
  return name.starts_with(pattern.substr(0, pattern.size() - 1));
}

// `granted` is a right as in the file: "read", "append", "append:postgres/*".
bool Grants(std::string_view granted, const Wish& wish) {
  if (wish.right == Right::kReport && granted == RightName(Right::kAppend)) return true;
  const size_t colon = granted.find(':');
  if (granted.substr(0, colon) != RightName(wish.right)) return false;
  return colon == granted.npos || wish.source.empty() ||
         Fits(granted.substr(colon + 1), wish.source);
}

Status CheckWho(const std::string& text) {
  if (text.starts_with("spiffe://") || text == "*") return {};
  return {Code::kInvalid, Msg("{} is not an identity", {Quoted(text)}),
          Msg("write e.g. \"spiffe://tebo.go.id/person/siti\"")};
}
Status CheckRight(const std::string& text) {
  constexpr std::string_view kAppendAs = "append:";
  if (text.starts_with(kAppendAs) && text.size() > kAppendAs.size()) return {};
  if (std::ranges::count(kRights, text) != 0) return {};
  return {Code::kInvalid, Msg("{} is not a right", {Quoted(text)}),
          DidYouMean(text, {kRights.begin(), kRights.end()})};
}
// Whether a certificate can have a name that fits the pattern.
bool CanFitIdentity(std::string_view pattern) {
  if (!pattern.ends_with('*')) return ParseIdentity(pattern).ok();
  pattern.remove_suffix(1);
  for (const std::string_view example :
       {"spiffe://a/node/a", "spiffe://a/agent/a", "spiffe://a/person/a"}) {
    for (size_t at = 0; at <= example.size(); ++at) {
      if (ParseIdentity(std::string(pattern).append(example.substr(at))).ok()) return true;
    }
  }
  return false;
}

bool CanFitLog(std::string_view pattern) {
  if (pattern == "*") return true;
  if (pattern.ends_with('*')) pattern.remove_suffix(1);
  return IsPlainName(pattern, kLogIdBytesMax);
}

constinit const ConfigRange kWho{.text = "an identity", .check = CheckWho};
constinit const ConfigRange kMay{.text = "a list of rights", .check = CheckRight};

}  // namespace

std::string_view RightName(Right right) { return kRights.at(static_cast<size_t>(right)); }

Result<Right> RightFor(std::string_view method) {
  for (const auto& [right, service, names] : kMethods) {
    if (!method.starts_with(service)) continue;
    if (std::ranges::count(names, method.substr(service.size())) != 0) return right;
  }
  return Status(Code::kNotFound, Msg("nobody may call {}", {method}));
}

std::string Wish::ToString() const {
  std::string text(RightName(right));
  if (!log.empty()) text += " log " + log;
  if (!source.empty()) text += " as " + source;
  return text;
}

Result<AccessRules> AccessRules::Parse(std::string_view text, const std::string& file) {
  ASSIGN_OR_RETURN(const ConfigFile toml, ConfigFile::Parse(text, file, {"[[caller]]"}));
  AccessRules rules;
  for (const ConfigSection& section : toml.All("caller")) {
    Entry entry;
    std::string until;
    RETURN_IF_ERROR(section.Read(
        {{"who", &entry.who, kWho, "the caller", "spiffe://tebo.go.id/person/siti"},
         {"may", &entry.may, kMay, "what the caller may do"},
         {"logs", &entry.logs, {.text = "a list of log ids"}, "on which logs"},
         {"until", &until, kAnyText, "the day on which that ends; empty: it does not end"},
         {"letter", &entry.letter, kAnyText, "the letter that grants these rights"}}));
    if (!until.empty()) {
      const Result<int64_t> time = ParseTime(until);
      if (!time.ok()) return section.Error("until", time.status().what());
      entry.until_us = *time;
    }
    rules.entries_.push_back(std::move(entry));
  }
  rules.mistake_ = rules.FindMistakes(toml.All("caller"));
  return rules;
}

Status AccessRules::FindMistakes(const std::vector<ConfigSection>& sections) const {
  std::map<std::string, std::vector<const Entry*>> by_who;
  for (const Entry& entry : entries_) by_who[entry.who].push_back(&entry);
  // Returns an earlier entry that decides in place of this one, and decides otherwise.
  const auto overruling = [&by_who](const Entry& entry) -> const Entry* {
    for (size_t size = 0; size <= entry.who.size() + 1; ++size) {
      const auto found =
          by_who.find(size > entry.who.size() ? entry.who : entry.who.substr(0, size) + "*");
      if (found == by_who.end()) continue;
      for (const Entry* earlier : found->second) {
        if (earlier >= &entry) break;
        if (earlier->may == entry.may && earlier->until_us == entry.until_us) continue;
        const auto decides = [earlier](const std::string& log) {
          return std::ranges::any_of(earlier->logs,
                                     [&log](const auto& one) { return Fits(one, log); });
        };
        // A refusal for every log is lost if a group's entry above it grants something on one.
        const bool lost_refusal = entry.may.empty() && !earlier->may.empty() &&
                                  earlier->who != entry.who && !entry.who.ends_with('*') &&
                                  std::ranges::count(entry.logs, "*") > 0;
        if (lost_refusal || std::ranges::all_of(entry.logs, decides)) return earlier;
      }
    }
    return nullptr;
  };
  ConfigMistakes mistakes;
  for (size_t i = 0; i < entries_.size(); ++i) {
    const Entry& entry = entries_[i];
    const auto add = [&](const char* key, const Msg& what, const Msg& hint) {
      mistakes.Add(sections[i].Error(key, what, hint));
    };
    const std::string lower = absl::AsciiStrToLower(entry.who);
    const bool limits_somebody = entry.may.empty() || lower.find("/person/") != lower.npos;
    if (!CanFitIdentity(entry.who)) {
      add("who", Msg("no certificate can have the name {}", {Quoted(entry.who)}),
          Msg("write spiffe://INSTITUTION/KIND/NAME; kinds are node, agent and person"));
    } else if (limits_somebody && !by_who.contains(lower)) {
      add("who",
          Msg("{} has capital letters, and does not apply to {}", {Quoted(entry.who), lower}),
          Msg("write it as the certificate does. If that has capitals, add an entry for {} too",
              {lower}));
    } else if (entry.logs.empty() && !entry.may.empty()) {
      add("logs", Msg("is empty, so nothing is granted"), Msg("name the logs, or remove the line"));
    } else if (const Entry* earlier = entry.logs.empty() ? nullptr : overruling(entry)) {
      add("who",
          Msg("an earlier entry for {} decides in place of this one for {}",
              {earlier->who, entry.who}),
          Msg("move this entry above it, because the first entry that fits decides"));
    }
    for (const std::string& log : entry.logs) {
      if (CanFitLog(log)) continue;
      add("logs", Msg("no log can have the id {}", {Quoted(log)}),
          Msg("write e.g. logs = [\"tebo\", \"bungo\"]"));
    }
  }
  return mistakes.status();
}

Status AccessRules::FindExcess(int64_t now_us) const {
  for (const Entry& entry : entries_) {
    const auto has = [&entry](Right right) {
      return std::ranges::count(entry.may, RightName(right)) > 0;
    };
    if (!has(Right::kAppend) || has(Right::kAdminister) || now_us >= entry.until_us) continue;
    // Somebody who is named by himself may have got this right for imports.
    if (entry.who.ends_with("/person/*")) {
      return {
          Code::kPrecondition,
          Msg("access.toml lets {} append data, and acknowledging alarms needs less", {entry.who}),
          Msg("unless they import files, write \"report\" for \"append\" in that entry")};
    }
    const std::string_view name =
        std::string_view(entry.who).substr(std::min(entry.who.size(), kIdentityScheme.size()));
    const Identity drill{std::string(name.substr(0, name.find('/'))), Identity::Kind::kAgent,
                         "drill"};
    const auto may_write_rows = [&](const std::string& log) {
      const Wish wish{.right = Right::kAppend, .log = log, .source = "postgres/"};
      return Judge(drill, wish, "", now_us).allowed;
    };
    if (!Fits(entry.who, drill.ToString()) || std::ranges::none_of(entry.logs, may_write_rows)) {
      continue;
    }
    return {Code::kPrecondition,
            Msg("access.toml lets {} write rows and documents, and a drill only reports",
                {drill.ToString()}),
            Msg("above the entry for {}, add one for {} with the same logs, and may = "
                "[\"status\", \"read\", \"report\"]",
                {entry.who, drill.ToString()})};
  }
  return {};
}

Result<AccessRules> AccessRules::Load(const std::string& file) {
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(file));
  return Parse(text, file);
}

Verdict AccessRules::Judge(const Identity& caller, const Wish& wish, const std::string& institution,
                           int64_t now_us) const {
  const std::string name = caller.ToString();
  bool named = false;
  for (const Entry& entry : entries_) {
    if (!Fits(entry.who, name)) continue;
    named = true;
    const auto has = [&wish](const std::string& log) { return Fits(log, wish.log); };
    if (!wish.log.empty() && std::ranges::none_of(entry.logs, has)) continue;
    const auto gives = [&wish](const std::string& granted) { return Grants(granted, wish); };
    const bool grants = now_us < entry.until_us && std::ranges::any_of(entry.may, gives);
    // If the wish names no log, a later entry may grant for another log what this one does not.
    const bool last = !wish.log.empty() || entry.logs == std::vector<std::string>{"*"};
    if (grants || last) return {grants, entry.letter};
  }
  return named ? Verdict() : JudgeKind(caller, wish.right, institution);
}

void Access::LookAgain() {
  if (MonoUs() < look_at_us_ && known_.size() < kVerdictsMax) return;
  look_at_us_ = MonoUs() + kLookEveryUs;
  known_.clear();
  if (file_.empty()) return;
  std::error_code error;
  const auto written = std::filesystem::last_write_time(file_, error);
  // A file that could not be read may be readable now without having been written.
  if (!error && written == written_ && trouble_.ok()) return;
  written_ = written;
  Result<AccessRules> rules = AccessRules::Load(file_);
  const Status before = std::exchange(trouble_, rules.status());
  if (rules.ok()) {
    rules_ = *std::move(rules);
    LogInfo("access_read file=\"{}\"", file_);
    if (!rules_.mistake().ok())
      LogError("access_mistaken error=\"{}\"", rules_.mistake().ToString());
  } else if (trouble_.message() != before.message()) {
    LogError("access_unchanged error=\"{}\"", trouble_.ToString());
  }
}

Status Access::trouble() {
  const MutexLock lock(&mutex_);
  LookAgain();
  return trouble_;
}

Status Access::mistake() {
  const MutexLock lock(&mutex_);
  LookAgain();
  return rules_.mistake();
}

Verdict Access::Judge(const Identity& caller, const Wish& wish) {
  const std::string key = caller.ToString() + " " + wish.ToString();
  const MutexLock lock(&mutex_);
  LookAgain();
  const auto known = known_.find(key);
  if (known != known_.end()) return known->second;
  return known_.emplace(key, rules_.Judge(caller, wish, institution_, WallUs())).first->second;
}

grpc::Status Access::Process(const InputMetadata& metadata, grpc::AuthContext* connection,
                             OutputMetadata* /*consumed*/, OutputMetadata* /*response*/) {
  const auto path = metadata.find(":path");
  const std::string method =
      path == metadata.end() ? "" : std::string(path->second.data(), path->second.size());
  const Result<Identity> caller = CertifiedPeer(*connection);
  if (!caller.ok()) {
    const auto was = connection->FindPropertyValues(GRPC_PEER_SPIFFE_ID_PROPERTY_NAME);
    ReportRefusal(Refused::kCall,
                  was.empty() ? "unknown" : std::string(was.front().data(), was.front().size()),
                  caller.status().message());
    return {grpc::StatusCode::UNAUTHENTICATED, caller.status().message()};
  }
  const Result<Right> right = RightFor(method);
  Verdict verdict = right.ok() ? Judge(*caller, {.right = *right}) : Verdict();
  if (!verdict.allowed && method.starts_with("/kembar.v1.Log/Append") && right.ok()) {
    verdict = Judge(*caller, {.right = Right::kReport});
  }
  if (verdict.allowed && *right == Right::kAdminister) {
    LogInfo("order caller={} method={} letter=\"{}\"", caller->ToString(), method, verdict.letter);
  }
  if (verdict.allowed) return grpc::Status::OK;
  const std::string needed(right.ok() ? RightName(*right) : "none");
  ReportRefusal(Refused::kCall, caller->ToString(), method + " needs the right " + needed);
  return {grpc::StatusCode::PERMISSION_DENIED,
          Msg("{} may not call {} here: it needs the right \"{}\" in the access.toml of this node",
              {caller->ToString(), method, needed})
              .English()};
}

}  // namespace kembar
