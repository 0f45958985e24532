// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/authors.h"

#include <algorithm>

#include "replicator/schema/erasure_order.h"
#include "replicator/schema/items.h"
#include "replicator/schema/other_data.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

constexpr std::string_view kAgentSources = "agent/";
constexpr std::string_view kImportedPeople = "import/kembarctl/";
constexpr std::string_view kOutsidePackages = "-";

constexpr unsigned kByCapture = kByDatabase | kByDirectory;
constexpr unsigned kByPeople = kByPerson | kByImportedPerson;
// Those who append a record of another source again, by `resubmit` or `import export`.
constexpr unsigned kByRepeater = kByPeople | kByResubmission;
constexpr unsigned kByAnybody = 2 * kByProgram - 1;

constexpr MsgPattern kWhoDatabase("the capture of a database");
constexpr MsgPattern kWhoDirectory("the capture of a directory");
constexpr MsgPattern kWhoCapture("the capture that it names");
constexpr MsgPattern kWhoAgent("the agent that it names");
constexpr MsgPattern kWhoCaptureAgent("the agent of the capture that it names");
constexpr MsgPattern kWhoPerson("a person");
constexpr MsgPattern kWhoReporter("a person, a drill or an archive");
constexpr MsgPattern kWhoBringsData("a capture, an import, a person or another program");

// A capture puts only rows and documents into packages, so only their rules hold `anywhere`.
// An index knows what counts. So a table that lets more count needs a new format of the index, too.
std::vector<ItemRule> RulesOfData() {
  return {{.name = "rows",
           .prefixes = {kRowPrefix},
           .authors = kByDatabase | kByRepeater,
           .who = kWhoDatabase,
           .anywhere = true},
          {.name = "other parts of a database",
           .prefixes = {kTablePrefix, kSequencePrefix, kLargeObjectPrefix, kPayloadPartPrefix},
           .authors = kByDatabase | kByRepeater,
           .who = kWhoDatabase},
          {.name = "transactions",
           .prefixes = {kTransactionPrefix, kTransactionPartPrefix},
           .authors = kByDatabase | kByRepeater,
           .who = kWhoCapture,
           .about = About::kRest},
          {.name = "attachments",
           .prefixes = {kAttachmentPrefix},
           .authors = kByDatabase | kByRepeater,
           .who = kWhoDatabase},
          {.name = "SQL of the schema",
           .prefixes = {kSchemaPrefix},
           .authors = kByDatabase,
           .who = kWhoDatabase},
          // A path that is too long has only its hash in the name.
          {.name = "files of contracts",
           .prefixes = {"document/manual/", "document/~"},
           .authors = kByDirectory | kByImport | kByRepeater,
           .needs = WriteNeeds::kAppend,
           .who = kWhoDirectory,
           .anywhere = true},
          {.name = "documents",
           .prefixes = {kDocumentPrefix},
           .authors = kByDirectory | kByRepeater,
           .who = kWhoDirectory,
           .anywhere = true},
          {.name = "facts of a capture",
           .prefixes = {kIdentityPrefix, kMappingPrefix, kMountsPrefix, kAuditPrefix},
           .authors = kByCapture | kByRepeater,
           .who = kWhoCapture,
           .about = About::kRest},
          {.name = "the office",
           .prefixes = {kOfficePrefix, kPlacePrefix},
           .authors = kByCapture | kByRepeater,
           .who = kWhoCapture,
           .about = About::kBeforePath},
          {.name = "progress",
           .prefixes = {kProgressPrefix, kTroublePrefix},
           .authors = kByCapture | kByAgent | kByRepeater,
           .who = kWhoCaptureAgent,
           .about = About::kRest,
           .any_agent = true},
          {.name = "warm standbys",
           .prefixes = {kStandbyPrefix},
           .authors = kByAgent | kByPeople,
           .who = kWhoAgent,
           .about = About::kAgent}};
}

std::vector<ItemRule> RulesOfWriters() {
  const auto row = [](std::string_view name, std::string_view word, unsigned authors,
                      WriteNeeds needs, MsgPattern who) {
    return ItemRule{name, {kWriterPrefix}, authors, needs, who, About::kBeforeWord, word};
  };
  ItemRule refusal =
      row("refused writers", "", kByAgent | kByPeople, WriteNeeds::kCapture, kWhoCaptureAgent);
  refusal.prefixes = {kRefusedPrefix};
  ItemRule move = row("moving a source", "/move", kByPeople, WriteNeeds::kOrder, kWhoPerson);
  move.expires = true;
  return {refusal,
          move,
          row("stopping a source", "/stop", kByPeople, WriteNeeds::kOrder, kWhoPerson),
          row("flushing a source", "/flush", kByPeople, WriteNeeds::kOrder, kWhoPerson),
          row("claims", "/claim", kByCapture | kByPeople, WriteNeeds::kCapture, kWhoCapture),
          row("questions and replies", "", kByAgent | kByPeople, WriteNeeds::kCapture,
              kWhoCaptureAgent)};
}

// None of these may be repeated, because an order names records by their indices.
std::vector<ItemRule> RulesOfErasures() {
  return {{.name = "ordering an erasure",
           .prefixes = {kErasurePrefix},
           .authors = kByPerson,
           .needs = WriteNeeds::kOrder,
           .who = kWhoPerson,
           .expires = true},
          {.name = "signing or cancelling an erasure",
           .prefixes = {kErasureSignedPrefix, kErasureCancelledPrefix},
           .authors = kByPerson,
           .needs = WriteNeeds::kReport,
           .who = kWhoPerson,
           .expires = true},
          {.name = "the end of an erasure",
           .prefixes = {kErasureDonePrefix},
           .authors = kByProgram,
           .needs = WriteNeeds::kAppend,
           .who = MsgPattern("the primary"),
           .expires = true}};
}

// They change what the office is told, or who may see its tenders, and raise no alarm.
std::vector<ItemRule> RulesOfOffice() {
  std::vector<ItemRule> rules = {
      {.name = "incidents",
       .prefixes = {kIncidentPrefix, kExpiryPrefix},
       .authors = kByAgent | kByPeople,
       .who = kWhoCaptureAgent,
       .about = About::kAfterNumber},
      {.name = "rules for incidents",
       .prefixes = {kIncidentWatchPrefix},
       .authors = kByAgent | kByPeople,
       .who = kWhoCaptureAgent,
       .about = About::kRest},
      {.name = "ending an incident",
       .prefixes = {kIncidentEndPrefix},
       .authors = kByAgent | kByPeople,
       .needs = WriteNeeds::kOrder,
       .who = MsgPattern("a person, or the agent of the capture that it names"),
       .about = About::kAfterNumber},
      {.name = "accepting deletions",
       .prefixes = {kIncidentAcceptPrefix},
       .authors = kByCapture | kByAgent | kByPeople,
       .needs = WriteNeeds::kOrder,
       .who = kWhoCaptureAgent,
       .about = About::kRest},
      {.name = "expecting a loss",
       .prefixes = {kIncidentExpectPrefix},
       .authors = kByPeople,
       .needs = WriteNeeds::kOrder,
       .who = kWhoPerson,
       .expires = true},
      {.name = "accepting clean-ups",
       .prefixes = {kRoutinePrefix},
       .authors = kByPeople,
       .needs = WriteNeeds::kOrder,
       .who = kWhoPerson},
      {.name = "retiring a source",
       .prefixes = {kRetiredPrefix},
       .authors = kByRepeater,
       .needs = WriteNeeds::kOrder,
       .who = kWhoPerson},
      {.name = "the page",
       .prefixes = {kAccountPrefix, kPageSettingsItem},
       .authors = kByPerson,
       .needs = WriteNeeds::kOrder,
       .who = kWhoPerson}};
  for (ItemRule& rule : rules) rule.of_office = true;
  return rules;
}

std::vector<ItemRule> RulesOfReports() {
  return {
      {.name = "acknowledgements",
       .prefixes = {kAcknowledgedPrefix},
       .authors = kByPeople,
       .needs = WriteNeeds::kReport,
       .who = kWhoPerson},
      {.name = "drills and archives",
       .prefixes = {kDrillPrefix, kReadinessPrefix, kArchivePrefix},
       .authors = kByJob | kByPeople,
       .needs = WriteNeeds::kReport,
       .who = kWhoReporter},
      {.name = "other data of packages",
       .prefixes = {kManualPrefix, kEnteredPrefix},
       .authors = kByAnybody & ~unsigned{kByAgent},
       .needs = WriteNeeds::kAppend,
       .who = kWhoBringsData,
       .anywhere = true},
      // A newer agent may write kinds that this release does not know.
      {.name = "other items", .prefixes = {}, .authors = kByAnybody, .needs = WriteNeeds::kAppend}};
}

// These three prefixes mean something only before the name of a table. The others are claimed
// whole, because released programs take what a node lists under them: any "transaction/…" outside
// packages would be a marker for them.
bool LacksItsTableName(std::string_view item) {
  if (item.starts_with(kRowPrefix)) return !IsRowItem(item);
  return (item.starts_with(kTablePrefix) || item.starts_with(kSequencePrefix)) &&
         !HasFormOfTableName(item.substr(item.find('/') + 1));
}

// Whether `part` is one or more whole parts of `path`.
bool HasParts(std::string_view path, std::string_view part) {
  return ("/" + std::string(path) + "/").find("/" + std::string(part) + "/") != std::string::npos;
}

// The capture that an item is about. With kBeforePath and kAgent, all that follows the prefix.
std::string_view SubjectOfItem(const ItemRule& rule, std::string_view item) {
  const auto prefix = std::ranges::find_if(
      rule.prefixes, [item](std::string_view one) { return item.starts_with(one); });
  if (rule.about == About::kNothing || prefix == rule.prefixes.end()) return {};
  const std::string_view rest = item.substr(prefix->size());
  if (rule.about == About::kAfterNumber) return rest.substr(rest.find('/') + 1);
  return rule.about == About::kBeforeWord ? rest.substr(0, rest.rfind('/')) : rest;
}

// In format 1 a directory's capture said which documents a row needs. The conversion has written
// the row again in the place of such a record, and so under that source.
bool MayBeConvertedRow(std::string_view source, std::string_view item) {
  return source.starts_with(kDocumentsSources) && item.starts_with(kRowPrefix);
}

bool CountsByRule(const ItemRule& rule, std::string_view source, std::string_view item) {
  if (MayBeConvertedRow(source, item)) return true;
  const Author author = AuthorOf(source);
  if ((rule.authors & author) == 0) return false;
  if (rule.about == About::kNothing || (author & (kByCapture | kByAgent)) == 0) return true;
  const std::string_view subject = SubjectOfItem(rule, item);
  if (author == kByAgent) {
    const std::string_view agent = source.substr(kAgentSources.size());
    if (rule.about == About::kAgent) return HasParts(subject, agent);
    return rule.any_agent || HasParts(agent, subject);
  }
  if (rule.about != About::kBeforePath) return subject == source;
  return subject == source || subject.starts_with(std::string(source) + "/");
}

// Empty: the source has no certificate in its name.
std::string InstitutionOfAuthor(std::string_view source) {
  const Result<Identity> who =
      ParseIdentity(source.substr(std::min(source.size(), source.find(kIdentityScheme))));
  return who.ok() ? who->institution : "";
}

Status LacksRightToWrite(const KnownCaller& caller, std::string_view item, const Msg& right) {
  return {Code::kDenied,
          Msg("{} may not append {}: that needs {}", {caller.who.ToString(), item, right}),
          Msg("ask whoever keeps this node's access.toml")};
}

Status CheckAdministers(const KnownCaller& caller, std::string_view item) {
  if (caller.who.kind == Identity::Kind::kPerson && caller.administers) return {};
  return LacksRightToWrite(caller, item, Msg("a person with the right \"administer\""));
}

// Any other node judges by itself whether the person is one of its own.
Status CheckAcknowledger(const KnownCaller& caller, std::string_view item) {
  if (caller.who.institution == caller.node.institution) {
    const std::string_view key = item.substr(item.find('/', sizeof kAcknowledgedPrefix - 1) + 1);
    return key.starts_with("accepted/") ? CheckAdministers(caller, item) : Status();
  }
  if (!item.starts_with(AcknowledgedItem(caller.node.name, ""))) return {};
  return {Code::kDenied,
          Msg("only people of {} can end the alarms of {}",
              {caller.node.institution, caller.node.name}),
          Msg("somebody of that site types this command")};
}

// The source of an agent's reports has a name of the agent's own choice, which proves nothing.
Status CheckProgram(const KnownCaller& caller, const ItemRule& rule, std::string_view source,
                    std::string_view item) {
  if (MayBeConvertedRow(source, item)) return CheckAdministers(caller, item);
  if (AuthorOf(source) != kByAgent) return {};
  const std::string subject(SubjectOfItem(rule, item));
  if (rule.about == About::kAgent) {
    if (subject.starts_with(caller.who.institution + "/")) return {};
    return LacksRightToWrite(caller, item, Msg("an agent of the institution that it names"));
  }
  if (!subject.empty() && caller.may_append_as(subject)) return {};
  return LacksRightToWrite(caller, item, Msg("the right \"append:{}\"", {subject}));
}

}  // namespace

Author AuthorOf(std::string_view source) {
  if (source.starts_with(kDatabaseSources)) return kByDatabase;
  if (source.starts_with(kDocumentsSources)) return kByDirectory;
  if (source.starts_with(kAgentSources)) return kByAgent;
  const bool imported = source.starts_with(kImportedPeople);
  if (imported || source.starts_with(kPersonSource)) {
    source.remove_prefix(imported ? kImportedPeople.size() : sizeof kPersonSource - 1);
    const Author person = imported ? kByImportedPerson : kByPerson;
    if (!source.starts_with(kIdentityScheme)) return person;
    const Result<Identity> who = ParseIdentity(source);
    return who.ok() && who->kind == Identity::Kind::kPerson ? person : kByJob;
  }
  if (source.starts_with("quarantine/")) return kByResubmission;
  return source.starts_with(kImportSources) || source.starts_with("manual/") ? kByImport
                                                                             : kByProgram;
}

std::span<const ItemRule> ItemRules() {
  // It is never destroyed, because other threads may read it while the program ends.
  static const std::vector<ItemRule>* const rules = [] {
    auto* const all = new std::vector<ItemRule>(RulesOfData());
    for (const auto& more :
         {RulesOfWriters(), RulesOfErasures(), RulesOfOffice(), RulesOfReports()}) {
      all->insert(all->end(), more.begin(), more.end());
    }
    return all;
  }();
  return *rules;
}

const ItemRule& RuleOf(std::string_view package, std::string_view item) {
  const std::span<const ItemRule> rules = ItemRules();
  const bool outside = package == kOutsidePackages;
  // The last two rows: "other data of packages", and outside the packages "other items".
  const ItemRule& other = rules[rules.size() - (outside ? 1 : 2)];
  if (LacksItsTableName(item)) return other;
  for (const ItemRule& rule : rules) {
    if (!outside && !rule.anywhere) continue;
    for (const std::string_view prefix : rule.prefixes) {
      if (item.starts_with(prefix) && item.ends_with(rule.word)) return rule;
    }
  }
  return other;
}

bool CountsFrom(std::string_view source, std::string_view package, std::string_view item) {
  if (source.starts_with(kDatabaseSources) && item.starts_with(kRowPrefix)) return true;  // most
  return source.empty() || CountsByRule(RuleOf(package, item), source, item);
}

std::string AuthorName(std::string_view source) {
  if (source.starts_with(kPersonSource))
    return std::string(source.substr(sizeof kPersonSource - 1));
  if (source.starts_with(kImportedPeople)) {
    return std::string(source.substr(kImportedPeople.size())) + " (import)";
  }
  const bool agent = source.starts_with(kAgentSources);
  return std::string(agent ? source.substr(0, source.find('/', kAgentSources.size())) : source);
}

Status CheckAuthor(const KnownCaller* caller, std::string_view source, std::string_view package,
                   std::string_view item) {
  const ItemRule& rule = RuleOf(package, item);
  if (!CountsByRule(rule, source, item)) {
    return {Code::kDenied,
            Msg("only {} may append {}, and the source {} is not that", {rule.who, item, source}),
            Msg("docs/auditor/security.md says who may write what")};
  }
  if (caller == nullptr) return {};
  // A warm standby only reads, so its sign of life is a report, too.
  if (caller->only_reports && rule.needs != WriteNeeds::kReport && rule.about != About::kAgent) {
    return LacksRightToWrite(*caller, item, Msg("more than the right \"report\""));
  }
  // A warm standby is the business of the institution that keeps it.
  const std::string own_standbys =
      std::string(kRetiredPrefix) + kStandbyPrefix + caller->who.institution + "/";
  if (rule.of_office && caller->who.kind == Identity::Kind::kPerson &&
      !item.starts_with(own_standbys))
    RETURN_IF_ERROR(caller->in_charge());
  // Such a source speaks in the name of somebody else.
  if (source.starts_with(kImportedPeople) || AuthorOf(source) == kByResubmission) {
    return CheckAdministers(*caller, item);
  }
  if (rule.needs == WriteNeeds::kReport && item.starts_with(kAcknowledgedPrefix)) {
    return CheckAcknowledger(*caller, item);
  }
  if (rule.needs == WriteNeeds::kReport || rule.needs == WriteNeeds::kAppend) return {};
  return caller->who.kind == Identity::Kind::kPerson ? CheckAdministers(*caller, item)
                                                     : CheckProgram(*caller, rule, source, item);
}

bool MayRepeat(std::string_view source, std::string_view again, std::string_view package,
               std::string_view item) {
  const ItemRule& rule = RuleOf(package, item);
  if (rule.expires || !CountsFrom(source, package, item) || !CountsFrom(again, package, item)) {
    return false;
  }
  // An import keeps the author. What is resubmitted becomes the word of whoever does that.
  if (source == again || AuthorOf(again) != kByPerson) return true;
  const bool acknowledges = package == kOutsidePackages && item.starts_with(kAcknowledgedPrefix);
  if (rule.needs != WriteNeeds::kOrder && !acknowledges) return true;
  // An order or an acknowledgement must have come from a person. An acknowledgement holds for one
  // institution only. An order must not gain or lose a certificate's authority.
  if (AuthorOf(source) != kByPerson) return false;
  const std::string before = InstitutionOfAuthor(source), now = InstitutionOfAuthor(again);
  return acknowledges ? before == now : before.empty() == now.empty();
}

}  // namespace kembar
