// SPDX-License-Identifier: Apache-2.0
#include "tools/office/move/doubt_evidence.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/health/alarms/place_alarms.h"
#include "replicator/health/conditions/condition_table.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/log/record.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/items.h"
#include "tools/common/history/captured.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/target/database.h"
#include "tools/common/target/evidence.h"
#include "tools/office/site/local_postgres.h"

namespace kembar::office {
namespace {

// `first_record` gets the record of the first bid that has only one half.
Status ReadUnmatchedFiles(history::LogReader* log, const common::LogView& view,
                          DoubtEvidence* evidence, uint64_t* first_record) {
  const auto take_file = [evidence](const history::Version& record) -> Result<bool> {
    if (IsDocument(record.item))
      evidence->files.push_back(record.item.substr(sizeof kDocumentPrefix - 1));
    return true;
  };
  // A folder's capture doubts the database, and the reverse. So the evidence is in the reports of
  // the captures of the other kind.
  for (const PartProof& witness : view.captures) {
    if (witness.name.starts_with(kDatabaseSources) ==
        evidence->source.starts_with(kDatabaseSources))
      continue;
    ASSIGN_OR_RETURN(const auto report, log->Get(kNoPackage, kProgressPrefix + witness.name, {}));
    if (!report) continue;
    const SourceDoubt doubt = DecodeCaptureReport(report->payload).value_or(CaptureReport{}).doubt;
    evidence->unmatched += doubt.unmatched;
    if (doubt.unmatched != 0) *first_record = doubt.from;
    evidence->whole_bids_again = evidence->whole_bids_again || doubt.whole_bids_again;
    for (const uint64_t index : doubt.file_records)
      RETURN_IF_ERROR(log->Read(index, index, take_file));
    if (doubt.file_records.empty() || doubt.unmatched <= doubt.file_records.size()) continue;
    ASSIGN_OR_RETURN(const WriterItems writer, common::ReadWriterItems(log, witness.name));
    if (!writer.claim || !writer.claim->instance.place.starts_with('/')) continue;
    evidence->listings.push_back("find -H " + ShellWord(writer.claim->instance.place) +
                                 " -type f -newerct @" +
                                 std::to_string(doubt.since_us / 1'000'000 - 1));
  }
  return {};
}

// The items of the files that this record names, or of their folder.
Result<std::vector<std::string>> FilesNamedByRecord(history::LogReader* log,
                                                    const history::Version& record) {
  if (record.deleted) return std::vector<std::string>();
  if (record.item.starts_with(kAttachmentPrefix)) {
    ASSIGN_OR_RETURN(const Attachment row, DecodeAttachment(record.payload));
    return std::vector{row.document.value_or(row.folder)};
  }
  if (!record.item.starts_with(kRowPrefix)) return std::vector<std::string>();
  ASSIGN_OR_RETURN(const auto row,
                   log->Get(record.package, record.item, history::AtIndex(record.index)));
  return row ? row->documents : std::vector<std::string>();
}

// A few of the files that the recorded folder lacks suffice to recognise the new folder.
Status SearchLocalFolders(history::LogReader* log, uint64_t first_record,
                          const std::filesystem::path& recorded, DoubtEvidence* evidence) {
  constexpr uint64_t kRecordsMax = 500;
  std::set<std::string> missing;
  const auto take_record = [&](const history::Version& record) -> Result<bool> {
    ASSIGN_OR_RETURN(const std::vector<std::string> items, FilesNamedByRecord(log, record));
    for (const std::string& item : items) {
      if (!IsDocument(item)) continue;
      const std::string path = PercentToBytes(item.substr(sizeof kDocumentPrefix - 1));
      std::error_code unreadable;
      if (!std::filesystem::exists(recorded / path, unreadable)) missing.insert(path);
    }
    return missing.size() < SourceDoubt::kFilesMax;
  };
  RETURN_IF_ERROR(log->Read(first_record, first_record + kRecordsMax, take_record));
  if (missing.empty()) return {};
  ASSIGN_OR_RETURN(const FolderSearch search, FindFoldersWith({missing.begin(), missing.end()}));
  evidence->files_sought = missing.size();
  evidence->folders = search.folders;
  if (search.cut_short && search.folders.empty())
    evidence->unknown.push_back(Msg("not all folders of this server could be searched"));
  return {};
}

// It reads only the catalog, Kembar's own tables and the list of sessions.
Status ExamineLocalDatabase(history::LogReader* log, const std::set<TableName>& recorded,
                            const std::string& agent_name, DatabaseInUse* one) {
  ASSIGN_OR_RETURN(const auto connection, ConnectToLocal(one->database));
  RETURN_IF_ERROR(connection->Execute("SET statement_timeout = '10s'"));
  ASSIGN_OR_RETURN(const auto sessions, postgres::ReadSessions(connection.get()));
  std::set<std::string> roles;
  for (const postgres::Session& session : sessions) {
    if (session.database != one->database.name || !session.is_client ||
        SeemsOwn(session, {.agent = agent_name}))
      continue;
    ++one->sessions;
    roles.insert(session.role);
  }
  one->roles = Join({roles.begin(), roles.end()}, ", ");
  if (one->is_recorded) return {};
  ASSIGN_OR_RETURN(const postgres::Rows tables,
                   connection->Query("SELECT schemaname, tablename FROM pg_catalog.pg_tables"
                                     " WHERE NOT pg_catalog.pg_is_in_recovery()"));
  const auto shared = std::ranges::count_if(tables, [&recorded](const auto& row) {
    return recorded.contains({postgres::Text(row[0]), postgres::Text(row[1])});
  });
  if (2 * shared <= std::ssize(recorded)) return {};
  ASSIGN_OR_RETURN(const common::TargetInspection inspection,
                   common::InspectDatabase(log, connection.get(), one->database.name));
  one->fits = !inspection.warm && inspection.target_office != common::TargetOffice::kAnotherOffice;
  one->is_ours = inspection.target_office == common::TargetOffice::kThisOffice;
  return {};
}

// A server or a database that admits nobody must not hide the others.
Status ReadLocalDatabases(history::LogReader* log, const common::PostgresConfig& own,
                          DoubtEvidence* evidence) {
  ASSIGN_OR_RETURN(const history::CapturedDatabase captured,
                   history::ReadCaptured(log, v1::AsOf(), evidence->source));
  std::set<TableName> recorded;
  for (const auto& [table, shape] : captured.tables) {
    if (!history::IsOwn(table)) recorded.insert(table);
  }
  const std::optional<std::string> own_port = LocalPortOf(own.dsn);
  const std::string own_name = postgres::KeywordsOf(own.dsn)["dbname"];
  for (const std::string& port : LocalPostgresPorts()) {
    const Result<std::vector<FoundDatabase>> found = ListDatabases({port});
    if (!found.ok()) {
      evidence->unknown.push_back(found.status().what());
      continue;
    }
    for (const FoundDatabase& database : *found) {
      DatabaseInUse one{.database = database,
                        .is_recorded = port == own_port && database.name == own_name};
      const Status examined = ExamineLocalDatabase(log, recorded, own.application_name, &one);
      if (!examined.ok()) evidence->unknown.push_back(examined.what());
      if (one.sessions > 0 || (examined.ok() && (one.is_recorded || one.fits)))
        evidence->databases.push_back(std::move(one));
    }
  }
  return {};
}

Msg UnmatchedText(const DoubtEvidence& evidence) {
  if (evidence.unmatched == 0) return {};
  if (!evidence.source.starts_with(kDatabaseSources)) {
    return Msg("This folder lacks the files of at least {} new {bid|bids}.", {evidence.unmatched}) +
           "\n";
  }
  Msg text;
  if (evidence.whole_bids_again) text += Msg("Whole bids arrive in this database again.") + "\n";
  text += Msg(IsUnmatchedCountExact(evidence.unmatched)
                  ? MsgPattern("It has no rows for {} {file|files}:")
                  : MsgPattern("It has no rows for at least {} files:"),
              {evidence.unmatched}) +
          "\n";
  for (const std::string& file : evidence.files)
    text += "  " + Msg::Plain(PlainLine(PercentToBytes(file))) + "\n";
  if (evidence.unmatched > evidence.files.size())
    text += "  " + Msg("and at least {} more", {evidence.unmatched - evidence.files.size()}) + "\n";
  if (!evidence.listings.empty())
    text += Msg("To list all uploads since the first of them, type on SPSE's server:") + "\n";
  for (const std::string& command : evidence.listings) text += "  " + Msg::Plain(command) + "\n";
  return text;
}

Msg DatabaseInUseText(const DatabaseInUse& one) {
  const Msg sessions =
      one.sessions == 0 ? Msg("no session")
                        : Msg("{} {session|sessions} of {}", {one.sessions, PlainLine(one.roles)});
  return Msg(one.is_recorded ? MsgPattern("{} at port {}, which Kembar records: {}")
             : one.fits      ? MsgPattern("{} at port {}, which has SPSE's tables: {}")
                             : MsgPattern("{} at port {}: {}"),
             {PlainLine(one.database.name), one.database.port, sessions});
}

Msg FoundFoldersText(const DoubtEvidence& evidence) {
  if (evidence.files_sought == 0) return {};
  Msg text =
      Msg("Kembar has searched this server for {} of the missing files:", {evidence.files_sought}) +
      "\n";
  if (evidence.folders.empty()) text += "  " + Msg("none of them was found") + "\n";
  for (const FolderWithFiles& one : evidence.folders)
    text += "  " + Msg("{} has {} of them", {PlainLine(one.path), one.files}) + "\n";
  return text;
}

}  // namespace

std::vector<DoubtEvidence> GatherDoubtEvidence(const client::LogHandle& handle,
                                               const common::LogView& view,
                                               const common::AgentConfig* own) {
  std::set<std::string> doubted;
  for (const common::AlarmRow& row : view.alarms) {
    if (row.alarm && row.alarm->condition == Condition::kSourceInDoubt)
      doubted.insert(row.alarm->source);
  }
  std::vector<DoubtEvidence> all;
  for (const std::string& source : doubted) {
    DoubtEvidence& evidence = all.emplace_back(DoubtEvidence{source});
    const auto note = [&evidence](const Status& read) {
      if (!read.ok()) evidence.unknown.push_back(read.what());
    };
    const auto log = history::OpenLog(handle);
    uint64_t first_record = 0;
    note(log.ok() ? ReadUnmatchedFiles(log->get(), view, &evidence, &first_record) : log.status());
    if (evidence.unmatched == 0 && evidence.unknown.empty())
      evidence.unknown.push_back(Msg("the agent has not reported which bids are affected"));
    if (!log.ok() || own == nullptr) continue;
    if (own->postgres && own->postgres->Source() == source)
      note(ReadLocalDatabases(log->get(), *own->postgres, &evidence));
    if (own->documents && own->documents->options.Source() == source && first_record != 0)
      note(SearchLocalFolders(log->get(), first_record, own->documents->options.dir, &evidence));
  }
  return all;
}

// Neither sign suffices alone: a training instance has sessions, and an old copy has a canary.
std::vector<NextStep> StepsToLikelyPlaces(const DoubtEvidence& evidence) {
  if (evidence.whole_bids_again) return {};
  const auto signs = [](const DatabaseInUse& one) {
    return (one.sessions > 0 ? 1 : 0) + (one.is_ours ? 1 : 0);
  };
  int most = 0;
  for (const DatabaseInUse& one : evidence.databases) {
    if (one.fits) most = std::max(most, signs(one));
  }
  const bool recorded_is_used = std::ranges::any_of(
      evidence.databases, [](const auto& one) { return one.is_recorded && one.sessions > 0; });
  std::vector<NextStep> steps;
  for (const DatabaseInUse& one : evidence.databases) {
    if (!one.fits || signs(one) < most || (recorded_is_used && one.sessions == 0)) continue;
    const auto& [name, port] = one.database;
    steps.push_back({.when = Msg("SPSE's configuration names the database {} at port {}",
                                 {PlainLine(name), port}),
                     .text = Msg("tell Kembar"),
                     .command = "kembarctl protect --spse-is-here --database " + ShellWord(name) +
                                " --port " + ShellWord(port)});
  }
  for (const FolderWithFiles& one : evidence.folders) {
    steps.push_back(
        {.when = Msg("SPSE's configuration names the folder {}", {PlainLine(one.path)}),
         .text = Msg("tell Kembar"),
         .command = "kembarctl protect --spse-is-here --documents " + ShellWord(one.path)});
  }
  return steps;
}

void AddLikelyPlaces(const DoubtEvidence& evidence, std::vector<NextStep>* steps) {
  const StepRow& moved = evidence.source.starts_with(kDatabaseSources)
                             ? condition_table::kDatabaseMoved
                             : condition_table::kFolderMoved;
  const auto general = std::ranges::find(*steps, moved.command, &NextStep::command);
  if (general == steps->end()) return;
  std::vector<NextStep> likely = StepsToLikelyPlaces(evidence);
  for (NextStep& step : likely) {
    step.at = general->at;
    step.page = general->page;
  }
  steps->insert(general, likely.begin(), likely.end());
}

Msg DoubtEvidenceText(const DoubtEvidence& evidence) {
  Msg text = Msg("The alarm source-in-doubt is open for {}.", {evidence.source}) + "\n" +
             UnmatchedText(evidence) + FoundFoldersText(evidence);
  if (!evidence.databases.empty())
    text += Msg("Databases on this server, without Kembar's own sessions:") + "\n";
  for (const DatabaseInUse& one : evidence.databases) text += "  " + DatabaseInUseText(one) + "\n";
  for (const Msg& why : evidence.unknown)
    text += Msg("This evidence is incomplete: {}.", {why}) + "\n";
  return text;
}

common::Json DoubtEvidenceJson(const DoubtEvidence& evidence) {
  common::Json databases = common::Json::array(), files = common::Json::array(),
               folders = common::Json::array();
  for (const DatabaseInUse& one : evidence.databases) {
    databases.push_back({{"database", one.database.name},
                         {"port", one.database.port},
                         {"sessions", one.sessions},
                         {"recorded", one.is_recorded}});
  }
  for (const std::string& file : evidence.files)
    files.push_back(common::JsonPath(PercentToBytes(file)));
  for (const FolderWithFiles& one : evidence.folders)
    folders.push_back({{"folder", common::JsonPath(one.path)}, {"files", one.files}});
  return {{"source", evidence.source},
          {"unmatched", common::OrNull(evidence.unmatched != 0, evidence.unmatched)},
          {"files", std::move(files)},
          {"databases", std::move(databases)},
          {"folders", std::move(folders)},
          {"complete", evidence.unknown.empty()}};
}

}  // namespace kembar::office
