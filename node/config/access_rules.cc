// SPDX-License-Identifier: Apache-2.0
#include "node/config/access_rules.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <set>

#include "replicator/base/config_text.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

constexpr std::array<std::string_view, 6> kRights = {"status",    "read",       "append",
                                                     "replicate", "administer", "report"};

// Applies the default rights, for a caller that the file does not name.
AccessDecision JudgeKind(const Identity& caller, Right right, const std::string& institution) {
  const bool own = caller.institution == institution;
  if (right == Right::kStatus) return {.allowed = true, .if_shared = !own};
  switch (caller.kind) {
    case Identity::Kind::kNode: return {right == Right::kReplicate};
    case Identity::Kind::kAgent:
      // In the order of Right, `<= kAppend` means status, read and append.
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
bool Grants(std::string_view granted, const AccessRequest& request) {
  if (request.right == Right::kReport && granted == RightName(Right::kAppend)) return true;
  const size_t colon = granted.find(':');
  if (granted.substr(0, colon) != RightName(request.right)) return false;
  return colon == granted.npos || request.source.empty() ||
         Fits(granted.substr(colon + 1), request.source);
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
// A pattern with '*' is tried with each ending of a valid name, since it may stop anywhere in one.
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

std::string AccessRequest::ToString() const {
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
    // The patterns that cover `who` are each of its prefixes with '*', and last `who` itself.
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
    std::string lower = entry.who;
    for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    // Names are case-sensitive. If an entry misses by its capitals, the caller may keep his default
    // rights. That matters for a refusal, and for a person, who may administer by default.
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
      const AccessRequest request{.right = Right::kAppend, .log = log, .source = "postgres/"};
      return Judge(drill, request, "", now_us).allowed;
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

AccessDecision AccessRules::Judge(const Identity& caller, const AccessRequest& request,
                                  const std::string& institution, int64_t now_us) const {
  const std::string name = caller.ToString();
  bool named = false;
  for (const Entry& entry : entries_) {
    if (!Fits(entry.who, name)) continue;
    named = true;
    const auto has = [&request](const std::string& log) { return Fits(log, request.log); };
    if (!request.log.empty() && std::ranges::none_of(entry.logs, has)) continue;
    const auto gives = [&request](const std::string& granted) { return Grants(granted, request); };
    const bool grants = now_us < entry.until_us && std::ranges::any_of(entry.may, gives);
    // If the wish names no log, a later entry may grant for another log what this one does not.
    const bool last = !request.log.empty() || entry.logs == std::vector<std::string>{"*"};
    if (grants || last) return {grants, entry.letter};
  }
  return named ? AccessDecision() : JudgeKind(caller, request.right, institution);
}

std::vector<std::string> AccessRules::Granted(const Identity& caller, const std::string& log,
                                              const std::string& institution,
                                              int64_t now_us) const {
  const auto allows = [&](Right right, const std::string& source) {
    return Judge(caller, {right, log, source}, institution, now_us).allowed;
  };
  std::vector<std::string> granted;
  for (size_t i = 0; i < kRights.size(); ++i) {
    if (allows(static_cast<Right>(i), "*")) granted.emplace_back(kRights.at(i));
  }
  if (allows(Right::kAppend, "*")) return granted;
  for (const Entry& entry : entries_) {
    for (const std::string& right : entry.may) {
      const size_t colon = right.find(':');
      if (colon == right.npos || std::ranges::count(granted, right) > 0) continue;
      if (allows(Right::kAppend, right.substr(colon + 1))) granted.push_back(right);
    }
  }
  return granted;
}

// No real name contains '*'. So a pattern, taken as a name, stands for all names that fit it and
// fit no longer pattern.
std::vector<EffectiveRights> AccessRules::RightsOf(const std::string& callers_institution,
                                                   const std::string& institution,
                                                   int64_t now_us) const {
  using Kind = Identity::Kind;
  std::vector<EffectiveRights> all;
  for (const Kind kind : {Kind::kPerson, Kind::kAgent, Kind::kNode}) {
    const std::string prefix = Identity{callers_institution, kind, ""}.ToString();
    std::set<std::string, std::greater<>> names = {"*"};  // the more specific one first
    for (const Entry& entry : entries_) {
      if (entry.who.starts_with(prefix) && CanFitIdentity(entry.who))
        names.insert(entry.who.substr(prefix.size()));
    }
    for (const std::string& name : names) {
      const std::string who = prefix + name;
      AccessRules fitting;  // a hub has thousands of entries
      std::set<std::string, std::greater<>> logs;
      for (const Entry& entry : entries_) {
        if (!Fits(entry.who, who)) continue;
        fitting.entries_.push_back(entry);
        logs.insert(entry.logs.begin(), entry.logs.end());
      }
      if (logs.empty()) logs = {"*"};
      for (const std::string& log : logs) {
        all.push_back(
            {who, log,
             fitting.Granted({callers_institution, kind, name}, log, institution, now_us)});
      }
    }
  }
  return all;
}

bool AccessRules::NamesInstitution(const std::string& institution) const {
  const std::string prefix = std::string(kIdentityScheme) + institution + "/";
  return std::ranges::any_of(entries_,
                             [&](const Entry& one) { return one.who.starts_with(prefix); });
}

}  // namespace kembar
