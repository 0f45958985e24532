// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/target_state_report.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <utility>

#include "replicator/base/config_text.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/log/record.h"
#include "replicator/schema/missing_files.h"
#include "replicator/schema/takeover_note.h"
#include "tools/common/files/pending_files.h"
#include "tools/common/files/trace.h"
#include "tools/common/history/captured.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/settings/writer_instance.h"
#include "tools/common/target/database.h"
#include "tools/common/target/evidence.h"
#include "tools/common/target/folder.h"
#include "tools/common/target/identity.h"
#include "tools/common/target/start_facts.h"

namespace kembar::common {
namespace {

// Reads the evidence that a database and a folder (each a "place") have in common. A "claim" is the
// item that names the one agent which writes a source; a "move" is an order that lets another agent
// take it. A takeover writes the same "mark" into its move and into the place that it has restored.
class SourceInspector {
 public:
  struct Place {
    std::string name, object;  // as in a WriterInstance
    std::string of_agent;      // where this server's agent reads the source; empty: it does not
    std::string mark;
  };

  SourceInspector(history::LogReader* log, const TargetStateQuery& question)
      : log_(log), question_(question) {}

  Status Read(const Place& place) {
    ASSIGN_OR_RETURN(items_, ReadWriterItems(log_, question_.source));
    ASSIGN_OR_RETURN(signs.move, ReadMove());
    const WriterInstance self = WriterInstanceAt(place),
                         writer = items_.claim.value_or(WriterClaim()).instance;
    const bool same_boot = (!self.system.empty() && writer.system == self.system) ||
                           IsInstanceOfProcess(writer, question_.agent_process);
    read_here_ = same_boot && (writer.place == self.place || writer.object == self.object);
    signs.has_agent = read_here_ || NameOnePlace(place.of_agent, place.name, is_database());
    if (signs.move != MoveSign::kNone && items_.move) {
      mark_ = items_.move->mark;
      signs.marked = mark_.empty() ? question_.in_journal : mark_ == place.mark;
    }
    if (!signs.has_agent || signs.move == MoveSign::kOffered) return {};
    ASSIGN_OR_RETURN(signs.is_writer, read_here_ ? Result<bool>(true) : WouldBeWriter(place));
    return signs.is_writer ? ReadIncidents() : Status();
  }

  // The state that the place must have at least.
  v1::AsOf expected() const {
    return signs.marked && IndexInMark(mark_) != 0 ? history::AtIndex(IndexInMark(mark_))
                                                   : v1::AsOf();
  }
  // Whether the owner and the end of the place could still change the answer.
  bool NeedsMore() const {
    return signs.filled && JudgeTargetState(signs) != TargetState::kOwnResult;
  }
  TargetStateReport Inspect() const {
    return {JudgeTargetState(signs), signs.has_agent, signs.is_writer, signs.move, read_here_,
            IndexInMark(mark_)};
  }

  TargetStateEvidence signs;
  std::optional<IncidentKind> stopping;  // the open incident that stops the capture

 private:
  bool is_database() const { return question_.source.starts_with(kDatabaseSources); }

  // It has the name of the place as the claim spells it.
  WriterInstance WriterInstanceAt(const Place& place) const {
    const WriterClaim claim = items_.claim.value_or(WriterClaim());
    WriterInstance instance = InstanceOfThisProcess();
    instance.place = place.name;
    instance.object = place.object;
    for (const WriterInstance* const other : {&claim.former, &claim.instance}) {
      if (NameOnePlace(other->place, place.name, is_database())) instance.place = other->place;
    }
    return instance;
  }

  // The orders of a takeover do not count, because it can be given up.
  Result<bool> WouldBeWriter(const Place& place) {
    WriterApplicant agent{.instance = WriterInstanceAt(place), .trace = SourceTrace::kContinues};
    if (items_.claim && HasEnded(items_.claim->instance, agent.instance))
      agent.claimant = Liveness::kGone;
    const WriterDecision ruling = JudgeApplicant({.claim = items_.claim}, agent, /*now_us=*/0);
    if (ruling != WriterDecision::kAsk) return ruling == WriterDecision::kGoOn;
    ASSIGN_OR_RETURN(const bool lives, question_.writer_answers());
    // After a reboot, the agent of this server may have claimed the source meanwhile.
    ASSIGN_OR_RETURN(items_, ReadWriterItems(log_, question_.source));
    read_here_ =
        items_.claim && IsInstanceOfProcess(items_.claim->instance, question_.agent_process);
    return !lives || read_here_;
  }

  Result<MoveSign> ReadMove() const {
    if (!items_.move || items_.move->plain) return MoveSign::kNone;
    // A move names the claim that it replaces, so another id means that an agent has used it.
    const bool is_taken = items_.move->of != items_.id();
    const std::string& source = question_.source;
    ASSIGN_OR_RETURN(const auto order,
                     log_->Get(kNoPackage, WriterItemName(source, WriterItem::kMove), {}));
    const std::string site = order ? TakeoverNoteIn(order->payload).site : "";
    if (!order || (site.empty() ? !question_.in_journal : site != question_.site))
      return MoveSign::kNone;
    if (!is_taken) return MoveSign::kOffered;
    const std::string item =
        is_database() ? TransactionItem(source, true) : kProgressPrefix + source;
    ASSIGN_OR_RETURN(const auto last, log_->Get(kNoPackage, item, {}));
    if (!last || last->index < order->index) return MoveSign::kCopying;
    if (is_database()) return MoveSign::kNone;
    const CaptureReport report = DecodeCaptureReport(last->payload).value_or(CaptureReport{});
    // The folder is copied once its recovery point, `behind_ms` before the report, is after the
    // move.
    const bool copied =
        report.until_us != 0 && report.behind_ms < (last->time_us - order->time_us) / 1'000;
    return copied ? MoveSign::kNone : MoveSign::kCopying;
  }

  Status ReadIncidents() {
    ASSIGN_OR_RETURN(const IncidentRegistry registry, history::ReadIncidents(log_, {}));
    for (const Incident& one : registry.Open(question_.source)) {
      if (StopsCapture(one.kind)) stopping = one.kind;
      signs.log_keeps_more |= one.held > 0;
    }
    ASSIGN_OR_RETURN(const auto missing,
                     log_->Get(kNoPackage, MissingFilesItem(question_.source), {}));
    signs.log_keeps_more |= missing && DecodeMissingState(missing->payload) == MissingState::kHeld;
    return {};
  }

  history::LogReader* const log_;
  const TargetStateQuery& question_;
  WriterItems items_;
  std::string mark_;  // of the move
  bool read_here_ = false;
};

// ---- A database ---------------------------------------------------------------------------------

// The agent may run with a file that this command does not know.
Result<PostgresConfig> CaptureOfDatabase(const TargetStateQuery& question,
                                         postgres::Connection* inside) {
  const auto& known = question.agent.postgres;
  if (known && known->Source() == question.source) return *known;
  PostgresConfig config;
  config.name = question.source.substr(question.source.find('/') + 1);
  ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(inside));
  for (const postgres::Slot& slot : slots) {
    if (!slot.here || slot.temporary || slot.plugin != postgres::kOutputPlugin) continue;
    if (config.slot.empty() || SeemsOwn(slot, {})) config.slot = slot.name;
    if (SeemsOwn(slot, {})) break;
  }
  return config;
}

// A copy can pass the log's last LSN with transactions of its own. A peek does not move the slot.
void PeekAtLastTransaction(const PostgresConfig& config, postgres::Connection* inside,
                           DatabaseEnd* end) {
  const capture::Marker& marker = end->start.marker;
  if (end->start.slot != StartFacts::Slot::kUsable || end->start.confirmed >= marker.lsn ||
      marker.xid == 0 || !marker.last)
    return;
  const Result<postgres::Value> found = inside->QueryValue(
      "SELECT 1 FROM pg_logical_slot_peek_binary_changes($1, $2::pg_lsn, NULL, 'proto_version', "
      "'1',"
      " 'publication_names', $3) WHERE lsn = $2::pg_lsn AND xid = $4::xid LIMIT 1",
      {config.slot, capture::FormatLsn(marker.lsn), postgres::QuoteIdent(config.publication),
       std::to_string(marker.xid)});
  end->stream_unread = !found.ok();  // above all, an agent holds the slot
  end->start.diverged = found.ok() && !*found;
}

// The log is read first, because a working server is ahead of it.
Result<EndSign> ReadDatabaseEnd(history::LogReader* log, const PostgresConfig& config,
                                postgres::Connection* inside, const SourceInspector& inspector) {
  history::Version last;
  for (const bool whole : {true, false}) {
    ASSIGN_OR_RETURN(auto one, log->Get(kNoPackage, TransactionItem(config.Source(), whole), {}));
    if (one && one->index > last.index) last = *std::move(one);
  }
  ASSIGN_OR_RETURN(const auto recorded,
                   log->Get(kNoPackage, kIdentityPrefix + config.Source(), {}));
  ASSIGN_OR_RETURN(const postgres::SystemIdentity server, IdentityOfServer(inside));
  DatabaseEnd end{.same_machine = inspector.Inspect().read_here};
  ASSIGN_OR_RETURN(end.start,
                   ReadStartFacts({config, inside, log, last.index},
                                  DecodeIdentity(recorded ? recorded->payload : ""), server));
  ASSIGN_OR_RETURN(end.start.marker, capture::DecodeMarker(last.payload));
  end.start.has_state = true;
  end.start.open = inspector.stopping;
  PeekAtLastTransaction(config, inside, &end);
  return JudgeDatabaseEnd(end);
}

Status ReadInsideDatabase(history::LogReader* log, const TargetStateQuery& question,
                          const std::string& name, const ConnectInside& connect,
                          SourceInspector* inspector) {
  TargetStateEvidence& signs = inspector->signs;
  ASSIGN_OR_RETURN(const auto inside, connect());
  RETURN_IF_ERROR(inside->Execute("SET lock_timeout = '5s'"));
  ASSIGN_OR_RETURN(const PostgresConfig config, CaptureOfDatabase(question, inside.get()));
  ASSIGN_OR_RETURN(const bool emptied, IsEmptied(inside.get(), config));
  signs.filled = !emptied;
  ASSIGN_OR_RETURN(const bool has_tables, HasAnyTable(inside.get()));
  bool lacks_tables = false;
  if (!has_tables && (signs.marked || !emptied)) {
    ASSIGN_OR_RETURN(const auto logged,
                     history::ReadCaptured(log, inspector->expected(), question.source));
    lacks_tables = !std::ranges::all_of(logged.tables,
                                        [](const auto& one) { return history::IsOwn(one.first); });
    // A takeover's result is rightly empty if the log had no tables of the application either.
    if (signs.marked) signs.filled = !lacks_tables;
  }
  if (!inspector->NeedsMore()) return {};
  if (!question.target_office) {
    ASSIGN_OR_RETURN(const TargetInspection owner, InspectDatabase(log, inside.get(), name));
    signs.target_office = owner.target_office;
  }
  if (!signs.is_writer) return {};
  ASSIGN_OR_RETURN(signs.end, ReadDatabaseEnd(log, config, inside.get(), *inspector));
  // The slot outlives dropped tables, and a stopped agent has not seen them go.
  if (lacks_tables) signs.end = EndSign::kLacked;
  return {};
}

// ---- A folder -----------------------------------------------------------------------------------

bool HasAnyUpload(const files::Tree& tree) {
  bool found = false;
  const auto skip = [&](const std::string& path) {
    if (found || files::IsOwnFile(path) || path == "lost+found") return true;
    found = tree.Stat(path).ok();
    return found;
  };
  tree.Scan("", {.skip = skip});
  return found;
}

// Without the files that are still on their way into this folder.
Result<files::KnownFiles> ReadLoggedFiles(const client::LogHandle& handle, const files::Tree& tree,
                                          const std::string& source, const v1::AsOf& as_of) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  history::LogReader log(node, handle.log());
  ASSIGN_OR_RETURN(const WriterItems writer, ReadWriterItems(&log, source));
  const auto pending = files::PendingFiles::OfFolder(writer, tree);
  files::KnownFiles known;
  const auto take = [&](const files::PlacedDocument& one) {
    if (pending && pending->Has(one)) return;
    known[one.document.path] = files::KnownFrom(one.package, one.document, one.time_us * 1'000);
  };
  RETURN_IF_ERROR(files::ForEachDocument(&log, as_of, {.source = source}, take, nullptr));
  return known;
}

EndSign ReadFolderEnd(const files::Tree& tree, files::KnownFiles known) {
  FolderEnd end{.by_canary = files::TraceOfDirectory(tree, known, {})};
  known.erase(kCanaryFile);
  end.by_files = files::TraceOfDirectory(tree, known, {});
  end.logged = known.size();
  if (end.by_files == SourceTrace::kNone) {
    for (const auto& [path, file] : known) end.found += tree.Stat(path).ok() ? 1U : 0U;
  }
  return JudgeFolderEnd(end);
}

}  // namespace

bool IsLocalDsn(const std::string& dsn) {
  const std::string host = postgres::KeywordsOf(dsn)["host"];
  return host.empty() || host.starts_with('/') || IsLoopback(host);
}

bool NameOnePlace(const std::string& a, const std::string& b, bool is_database) {
  if (a.empty() || b.empty()) return false;
  if (!is_database) return std::filesystem::path(a) / "" == std::filesystem::path(b) / "";
  std::map<std::string, std::string> one = postgres::KeywordsOf(a), other = postgres::KeywordsOf(b);
  const auto agrees = [&](const char* key) {
    return one[key].empty() || other[key].empty() || one[key] == other[key];
  };
  return agrees("port") && agrees("dbname");
}

Result<TargetStateReport> ReadDatabaseTargetState(const client::LogHandle& handle,
                                                  const TargetStateQuery& question,
                                                  postgres::Connection* server,
                                                  const std::string& name,
                                                  const ConnectInside& connect) {
  ASSIGN_OR_RETURN(const auto reader, history::OpenLog(handle));
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   server->Query("SELECT extract(epoch FROM pg_postmaster_start_time()),"
                                 " EXISTS (SELECT FROM pg_database WHERE datname = $1)",
                                 {name}));
  SourceInspector::Place place{server->where(), postgres::Text(rows.at(0)[0]) + " " + name};
  postgres::AppendOption("dbname", name, &place.name);
  if (const auto& own = question.agent.postgres; own && own->Source() == question.source)
    place.of_agent = own->dsn;
  ASSIGN_OR_RETURN(place.mark, ReadTakeoverMark(server, name));
  SourceInspector inspector(reader.get(), question);
  RETURN_IF_ERROR(inspector.Read(place));
  inspector.signs.target_office = question.target_office.value_or(TargetOffice::kUnknown);
  inspector.signs.filled = rows[0][1] == "t";
  if (!inspector.signs.filled) return inspector.Inspect();
  const Status inside =
      ReadInsideDatabase(reader->Strict().get(), question, name, connect, &inspector);
  TargetStateReport inspection = inspector.Inspect();
  if (inside.ok() || !(inspection.is_writer || inspector.signs.marked)) return inspection;
  // A takeover must be able to replace a database that is too damaged to be inspected.
  handle.audience()->Warn(inside);
  inspection.state = TargetState::kUndetermined;
  return inspection;
}

Result<TargetStateReport> ReadFolderTargetState(const client::LogHandle& handle,
                                                const TargetStateQuery& question,
                                                const std::string& dir) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  const Result<files::Tree> tree = files::Tree::Open(dir);
  SourceInspector::Place place{dir};
  if (const auto& own = question.agent.documents; own && own->options.Source() == question.source)
    place.of_agent = own->options.dir;
  if (tree.ok()) {
    place.object = std::to_string(tree->id().first) + ":" + std::to_string(tree->id().second);
    place.mark = files::ReadTakeoverMark(*tree);
  }
  SourceInspector inspector(log.get(), question);
  RETURN_IF_ERROR(inspector.Read(place));
  if (!tree.ok()) {  // the command itself says why a folder cannot be opened
    TargetStateReport inspection = inspector.Inspect();
    if (tree.status().code() != Code::kNotFound) inspection.state = TargetState::kUndetermined;
    return inspection;
  }
  TargetStateEvidence& signs = inspector.signs;
  signs.filled = HasAnyUpload(*tree);
  if (!signs.filled && (signs.marked || signs.is_writer)) {
    ASSIGN_OR_RETURN(const auto logged,
                     ReadLoggedFiles(handle, *tree, question.source, inspector.expected()));
    // An empty folder is not absent if the log has no file but the canary either.
    signs.filled = logged.size() == logged.count(kCanaryFile);
  }
  if (!inspector.NeedsMore()) return inspector.Inspect();
  ASSIGN_OR_RETURN(const TargetInspection owner,
                   question.target_office
                       ? TargetInspection{.target_office = *question.target_office}
                       : InspectFolder(log.get(), dir));
  signs.target_office = owner.target_office;
  if (!signs.is_writer) return inspector.Inspect();
  ASSIGN_OR_RETURN(files::KnownFiles logged, ReadLoggedFiles(handle, *tree, question.source, {}));
  signs.end = ReadFolderEnd(*tree, std::move(logged));
  return inspector.Inspect();
}

}  // namespace kembar::common
