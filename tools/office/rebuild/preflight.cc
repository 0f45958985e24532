// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/preflight.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "node/service/clock.h"
#include "node/service/host.h"
#include "replicator/base/escape.h"
#include "replicator/log/record.h"
#include "replicator/schema/office_zone.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/settings/saved_sites.h"
#include "tools/common/target/database.h"
#include "tools/common/target/folder.h"
#include "tools/office/rebuild/directory_builder.h"
#include "tools/office/rebuild/extensions.h"
#include "tools/office/rebuild/new_server.h"
#include "tools/office/rebuild/own_office.h"
#include "tools/office/rebuild/uploads_path.h"
#include "tools/office/site/site_files.h"
#include "tools/restore/plan/target_probes.h"
#include "tools/restore/rows/blocking_settings.h"

namespace kembar::office {
namespace {

constexpr char kUsualApplicationUser[] = "appserv";

// A name that useradd takes, and that cannot be mistaken for an option or a number.
bool IsPlainAccount(const std::string& name) {
  const auto fits = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
  };
  return !name.empty() && name.size() <= 32 && name[0] >= 'a' && std::ranges::all_of(name, fits);
}

std::string UserOf(const std::string& owner) { return owner.substr(0, owner.find(':')); }

bool IsOfPostgres(const std::string& database) {
  return database == "postgres" || database.starts_with("template");
}

// Judges the database that has the wanted name already. kEarlier: the takeover renames it. kInUse
// and kForeign stop the takeover (JudgeOccupant in agenda.cc).
Status FindDatabaseOccupant(history::LogReader* log, const TakeoverSetting& setting,
                            Preflight* preflight) {
  const TargetServer& server = *preflight->server;
  DatabaseFacts* const facts = &*preflight->facts.database;
  ASSIGN_OR_RETURN(const bool exists, server.Has(facts->name));
  if (!exists) return {};
  ASSIGN_OR_RETURN(const common::TargetInspection inspection, server.Inspect(log, facts->name));
  facts->target_office = inspection.target_office;
  // After a failover with a loss, this site's own warm standby has a state that the log lacks.
  if (inspection.occupant == common::Occupant::kInUse &&
      inspection.target_office == common::TargetOffice::kAnotherOffice &&
      !(inspection.warm && setting.local.KeepsWarmDatabase())) {
    facts->occupant = common::Occupant::kInUse;
    facts->refusal = common::DatabaseRefusal(inspection);
    return {};
  }
  // Only the agent of this server can be made to leave, and the rename needs that.
  if (inspection.streams && setting.local.sources.empty()) {
    facts->occupant = common::Occupant::kInUse;
    facts->refusal = {
        Code::kPrecondition,
        Msg("the database {} is in use by the agent of another server", {facts->name})};
    return {};
  }
  const bool may_go = facts->name == setting.options.set_aside ||
                      inspection.target_office == common::TargetOffice::kThisOffice ||
                      inspection.occupant == common::Occupant::kNone;
  facts->occupant = may_go && !IsOfPostgres(facts->name) ? common::Occupant::kEarlier
                                                         : common::Occupant::kForeign;
  return {};
}

// Returns the system identifier.
Result<std::string> InspectSettings(const TargetServer& server, DatabaseFacts* facts) {
  postgres::Connection* const admin = server.admin();
  ASSIGN_OR_RETURN(const postgres::Rows who,
                   admin->Query("SELECT current_setting('is_superuser'), pg_is_in_recovery()"));
  if (who.at(0)[0] != "on" || who.at(0)[1] != "f") {
    return Status(Code::kPrecondition,
                  Msg("{} is a standby, or its role is no superuser", {admin->where()}),
                  Msg("name a primary server and its superuser with --dsn"));
  }
  ASSIGN_OR_RETURN(postgres::Settings settings, postgres::ReadSettings(admin));
  ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(admin));
  const auto slots_of_others =
      std::ranges::count_if(slots, [](const auto& slot) { return !SeemsOwn(slot, {}); });
  ASSIGN_OR_RETURN(facts->blocking_settings, restore::FindBlockingSettings(admin));
  facts->version = admin->server_version();
  facts->can_be_recorded = settings["wal_level"].value == "logical" &&
                           NumberOf(settings, "max_wal_senders") >= 2 &&
                           NumberOf(settings, "max_replication_slots") - slots_of_others >= 2;
  // The server may be on another machine.
  const std::string& data_dir = settings["data_directory"].value;
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(data_dir, error);
  if (struct stat disk{}; !error && ::stat(data_dir.c_str(), &disk) == 0) {
    facts->free_bytes = space.available;
    facts->device = disk.st_dev;
  }
  if (server.local()) {
    ASSIGN_OR_RETURN(const auto planned, server.PlanSettings());
    facts->can_be_recorded = !planned.second.restart;
    facts->can_be_restarted = !planned.first.service.empty();
  }
  ASSIGN_OR_RETURN(const postgres::Value system,
                   admin->QueryValue("SELECT (pg_control_system()).system_identifier"));
  return postgres::Text(system);
}

Status InspectContents(const common::TakeoverOptions& options, Preflight* preflight) {
  const TargetServer& server = *preflight->server;
  const restore::DatabaseCopy& copy = *preflight->plan.database;
  DatabaseFacts* const facts = &*preflight->facts.database;
  restore::TargetFacts& target = preflight->target;
  target.version = facts->version;
  target.awaits_schema = true;
  if (!options.trust_schema)
    target.to_trust_schema =
        common::TakeoverCommand(options.rehearse ? preflight->facts.again : preflight->facts.real) +
        " --trust-schema";
  ASSIGN_OR_RETURN(target.extensions, TryExtensions(server.admin(), copy.captured,
                                                    options.extensions, options.trust_schema));
  facts->not_agreed = target.extensions.not_agreed;
  ASSIGN_OR_RETURN(
      const postgres::Value has_icu,
      server.admin()->QueryValue(
          "SELECT 1 FROM pg_collation WHERE collprovider = 'i' AND collname <> 'unicode' LIMIT 1"));
  if (!has_icu || target.version < postgres::kFirstVersionWithIcuDatabases)
    target.missing_locale = copy.office.icu;
  for (const std::string& locale : {copy.office.ctype, copy.office.collate}) {
    if (!locale.empty() && !server.HasLocale(locale)) target.missing_locale = locale;
  }
  ASSIGN_OR_RETURN(const LocalRoles local, server.Roles());
  ASSIGN_OR_RETURN(const RolePlan roles, PlanRoles(copy.captured, copy.office, local));
  facts->shared_roles.assign(roles.shared.begin(), roles.shared.end());
  facts->powerful_roles.assign(roles.powerful.begin(), roles.powerful.end());
  ASSIGN_OR_RETURN(target.own_settings,
                   restore::ProbeRoleSettings(server.admin(), copy, roles.shared));
  return {};
}

bool HasRecordOnDisk(const TakeoverSetting& setting, uint64_t index) {
  const client::NodeView here = setting.handle.cluster()->Ask(setting.options.to);
  const v1::LogStatus* const held = here.Log(setting.handle.log());
  return held != nullptr && held->durable_index() >= index;
}

Status InspectServer(history::LogReader* log, const TakeoverSetting& setting, bool resumed,
                     Preflight* preflight) {
  const restore::DatabaseCopy& copy = *preflight->plan.database;
  DatabaseFacts& facts = *preflight->facts.database;
  ASSIGN_OR_RETURN(preflight->server, TargetServer::Open(setting.options.dsn, setting.config.port));
  const TargetServer& server = *preflight->server;
  ASSIGN_OR_RETURN(const std::string system, InspectSettings(server, &facts));
  if (Status dump = postgres::FindPgDump(facts.version).status(); !dump.ok()) {
    preflight->facts.agent_lacks.push_back(std::move(dump));
  }
  if (preflight->place.first == system && setting.options.database.empty()) {
    ASSIGN_OR_RETURN(const bool has_its_name, server.Has(preflight->place.second));
    if (has_its_name) facts.name = preflight->place.second;
  }
  RETURN_IF_ERROR(server.CheckAgentRole());
  RETURN_IF_ERROR(InspectContents(setting.options, preflight));
  RETURN_IF_ERROR(ProbeValues(log, preflight));
  // A warm standby reads at the primary, so it may be ahead of the plan. The newest recovery point
  // is chosen again after the switch, and only then must the standby be exactly there.
  const bool newest = setting.restore_target.IsNewest();
  const auto comes = [&](uint64_t index) { return newest && HasRecordOnDisk(setting, index); };
  ASSIGN_OR_RETURN(const auto standby, server.FindStandby(log, copy.source(), comes));
  bool is_usable = standby && (newest || standby->index <= copy.captured.boundary.index);
  // The incident holds it back until the move, so that it protects the files until then.
  if (is_usable && setting.restore_target.IsLastGoodFiles())
    is_usable = standby->index == copy.captured.boundary.index;
  if (is_usable) {
    // A superuser must not add an extension where objects of the log are.
    ASSIGN_OR_RETURN(const auto inside, server.Connect(standby->database));
    ASSIGN_OR_RETURN(is_usable, HasExtensions(inside.get(), copy.captured));
  }
  if (is_usable) {
    facts.standby = standby->database;
    if (standby->owner_is_superuser) preflight->target.to_trust_schema.clear();
    ASSIGN_OR_RETURN(preflight->target.locale, postgres::ReadLocale(server.admin(), facts.standby));
  }
  if (resumed) facts.shared_roles.clear();
  if (standby && standby->database == facts.name) {
    if (!is_usable && !resumed) facts.occupant = common::Occupant::kEarlier;
    return {};
  }
  RETURN_IF_ERROR(FindDatabaseOccupant(log, setting, preflight));
  if (resumed && facts.occupant != common::Occupant::kInUse) {
    facts.occupant = common::Occupant::kNone;
    return {};
  }
  facts.can_set_aside = !IsOfPostgres(facts.name);
  ASSIGN_OR_RETURN(const postgres::Value prepared,
                   server.admin()->QueryValue(
                       "SELECT count(*) FROM pg_prepared_xacts WHERE database = $1", {facts.name}));
  facts.prepared = postgres::Number(prepared);
  ASSIGN_OR_RETURN(const auto sessions, postgres::ReadSessions(server.admin()));
  facts.sessions = static_cast<uint64_t>(std::ranges::count_if(sessions, [&](const auto& one) {
    return one.database == facts.name && one.is_client && !SeemsOwn(one, {});
  }));
  return {};
}

ZoneFacts InspectZones(const restore::DatabaseCopy& copy) {
  const std::string here = MachineZone(WallUs());
  const auto setting = copy.office.settings.find("timezone");
  return {.here = here,
          .office = copy.office.zone,
          .database = setting == copy.office.settings.end() ? "" : ZoneOfTimezone(setting->second),
          .was_office = IsIndonesianZone(here) && copy.zones.contains(here),
          .java = ZoneOfJavasFile(here)};
}

Status PreflightDatabase(history::LogReader* log, const TakeoverSetting& setting, bool resumed,
                         Preflight* preflight) {
  const restore::DatabaseCopy& copy = *preflight->plan.database;
  ASSIGN_OR_RETURN(const auto places, common::ReadDatabasePlaces(log, copy.source()));
  if (!places.empty()) preflight->place = places.front();
  std::string name = setting.options.database.empty() ? copy.office.name : setting.options.database;
  if (name.empty()) name = preflight->place.second;  // an older agent has named it only there
  preflight->facts.database = {.name = mapping::IsPlainSqlName(name) ? name : "spse",
                               .office_version = copy.office.version,
                               .bytes = copy.office.bytes,
                               .zones = InspectZones(copy)};
  Status inspected = InspectServer(log, setting, resumed, preflight);
  preflight->facts.database->trouble = std::move(inspected);
  return {};
}

void InspectUsers(const TakeoverSetting& setting, const restore::FilesCopy& files,
                  const files::OwnershipPlan& arrangement, DirectoryFacts* facts) {
  if (arrangement.others) facts->owner = arrangement.others->Text();
  if (::geteuid() != 0 || setting.owner) return;
  std::set<std::string> missing;
  for (const auto& [path, place] : files.places) {
    if (!arrangement.accounts.contains(place.owner)) missing.insert(UserOf(place.owner));
  }
  // A name that stands for root here is not missing, but it gets nothing.
  std::erase_if(missing, [](const auto& user) { return files::ParseOwner(user).ok(); });
  if (const std::string user = UserOf(files.usual_owner); missing.erase(user) != 0) {
    facts->missing_user = facts->owner = user;
    facts->can_add_user = setting.starts_agent && IsPlainAccount(user);
  }
  facts->other_missing_users.assign(missing.begin(), missing.end());
}

Result<DirectoryFacts> PreflightDirectory(history::LogReader* log, const TakeoverSetting& setting,
                                          const restore::FilesCopy& files, bool resumed,
                                          restore::PreservedAttributes* keeps) {
  const LocalAgent& local = setting.local;
  DirectoryFacts facts = ChooseDirectory(setting, files);
  if (facts.dir.empty()) {
    InspectUsers(setting, files, ArrangementHere(setting, files, facts.dir), &facts);
    facts.files = files.found.documents.size();
    return facts;
  }
  ASSIGN_OR_RETURN(const common::TargetInspection inspection,
                   common::InspectFolderTree(log, facts.dir, files.found.documents));
  if (!inspection.nested) facts.target_office = inspection.target_office;
  facts.warm = inspection.warm && !inspection.nested;
  facts.refusal = common::FolderRefusal(inspection, facts.dir);
  // A takeover stops the agents of its own office, so it may use their very folder.
  const bool in_use = inspection.occupant == common::Occupant::kInUse;
  if (in_use &&
      (inspection.nested || inspection.target_office != common::TargetOffice::kThisOffice)) {
    facts.occupant = common::Occupant::kInUse;
    return facts;
  }
  facts.shared = in_use && !inspection.warm;
  facts.other_sources.assign(files.sources.begin() + 1, files.sources.end());
  const files::OwnershipPlan arrangement = ArrangementHere(setting, files, facts.dir);
  InspectUsers(setting, files, arrangement, &facts);
  Result<DirectoryState> state = InspectDirectory(files, arrangement, facts.dir);
  facts.trouble = state.status();
  if (!state.ok()) return facts;
  Result<std::vector<DiskFacts>> disks = ProbeMounts(*state, arrangement, facts.dir);
  facts.trouble = disks.status();
  if (disks.ok()) facts.disks = *std::move(disks);
  if (!setting.holder.empty()) CountContentsToCome(setting.handle, setting.options, &facts.disks);
  for (const DiskFacts& disk : facts.disks) keeps->Add(disk.keeps);
  if (*keeps != restore::PreservedAttributes()) {
    ASSIGN_OR_RETURN(*state, InspectDirectory(files, arrangement, facts.dir, *keeps));
  }
  facts.in_the_way = state->in_the_way;
  facts.files = state->equal + state->lacking.size();
  facts.lacking_bytes = state->lacking_bytes;

  facts.other_files = state->other.size();
  // The files that nobody claims are set aside, if this site has chosen the folder before.
  const bool chosen = resumed || facts.dir == local.dir || facts.dir == local.warm_dir ||
                      facts.dir == local.former_dir || facts.dir == setting.options.set_aside_dir;
  // So are the hidden files that SPSE's installer has put at the office's path.
  const bool fresh = IsSameFolder(facts.dir, facts.office_dir) && AreAllHidden(state->other);
  if (!state->other.empty())
    facts.occupant =
        chosen || fresh || inspection.target_office == common::TargetOffice::kThisOffice
            ? common::Occupant::kEarlier
            : common::Occupant::kForeign;
  return facts;
}

void SurveyAgent(const TakeoverSetting& setting, const std::map<std::string, WriterItems>& writers,
                 TakeoverFacts* facts) {
  const std::string& config_dir = setting.options.config_dir;
  if (!InstalledProgram("kembar-agent").starts_with('/')) {
    facts->agent_lacks.emplace_back(Code::kNotFound, Msg("kembar-agent is not installed"),
                                    Msg("install it as page 3 of the guide says"));
  }
  const Result<TlsFiles> tls =
      FindAgentCertificate(config_dir, setting.local, setting.options.tls, /*make=*/false);
  if (!tls.ok()) facts->agent_lacks.push_back(tls.status());
  const auto is_foreign = [&writers](const std::string& source) {
    return !writers.contains(source);
  };
  if (setting.local.other_log || std::ranges::any_of(setting.local.sources, is_foreign)) {
    facts->foreign_agent = {
        Code::kExists, Msg("{} belongs to another office", {Msg("{}/agent.toml", {config_dir})}),
        Msg("choose another directory with --config-dir")};
  }
}

// What is typed with a hint must reach the same server, log and files. A password is not shown.
void SurveyCommands(const TakeoverSetting& setting, TakeoverFacts* facts) {
  const common::TakeoverOptions& options = setting.options;
  // `again` repeats this command, and `real` is the takeover without the options of a trial.
  common::TakeoverOptions& again = facts->again = setting.typed;
  again.to = options.to;
  if (setting.handle.options().log != setting.config.options.log) again.log = setting.handle.log();
  again.config_dir = options.config_dir == common::kConfigDir ? "" : options.config_dir;
  if (postgres::KeywordsOf(options.dsn).contains("password")) again.dsn = "DSN";
  again.due = false;
  common::TakeoverOptions& real = facts->real = again;
  real.dry_run = real.rehearse = real.remember = false;
  if ((options.dry_run || options.rehearse) && client::IsSame(options.here, options.to))
    again.to.clear();
  again.remember |= options.dry_run;
}

bool LeavesOutMember(const common::LogView& view, const std::vector<std::string>& without) {
  return std::ranges::any_of(without, [&view](const std::string& site) {
    return std::ranges::any_of(view.config.members(),
                               [&](auto& one) { return client::IsSame(one.name(), site); });
  });
}

void SurveySites(const TakeoverSetting& setting, const common::LogView& view,
                 TakeoverFacts* facts) {
  const common::TakeoverOptions& options = setting.options;
  facts->site = options.to;
  facts->lost = options.without;
  const bool leads = view.primary == options.to && view.primary_reachable;
  facts->switches = !leads || LeavesOutMember(view, options.without);
  if (!leads && view.primary_reachable && options.without.empty()) facts->leaving = view.primary;
  facts->starts_agent = setting.starts_agent;
  facts->no_start = options.no_start;
  facts->accept_loss = options.accept_loss;
  std::error_code error;
  facts->lacks_notifier = options.config_dir == common::kConfigDir &&
                          !std::filesystem::exists(options.config_dir + "/notify.toml", error);
}

restore::Losses LossesOfSwitch(const FailoverPreview& foreseen, const std::string& site) {
  const std::string name = SiteName(site);
  const restore::LossCost any{restore::kUncounted, restore::kUncounted};
  restore::Losses losses = {{restore::LossKind::kUnprovenSwitch,
                             Msg("it is not proven that {} has the whole log", {name}),
                             {site},
                             any}};
  if (foreseen.lacks_records)
    losses.push_back(
        {restore::LossKind::kDamagedRecords, Msg("{} has damaged records", {name}), {site}, any});
  if (foreseen.lacks_documents) {
    losses.push_back({restore::LossKind::kAbsentContents,
                      Msg("{} lacks the contents of some documents", {name}),
                      {site},
                      {.files = restore::kUncounted}});
  }
  return losses;
}

Status ChooseOwnerOfFiles(TakeoverSetting* setting) {
  const std::string& typed = setting->options.owner;
  if (typed.empty()) return {};
  const Result<files::Owner> owner = files::ParseOwner(typed);
  if (!owner.ok()) return WrongUsage(Msg("--owner: {}", {owner.status().what()}), Msg("useradd"));
  if (::geteuid() != 0 && owner->user != ::geteuid()) {
    return WrongUsage(Msg("only root can give files to another user"),
                      Msg("type the command with sudo"));
  }
  setting->owner = *owner;
  return {};
}

// The switch waits for the lost sites. But a site that is the primary already may need none, and a
// lost site may have become the primary of a newer epoch since. So then the wait comes first.
Status OpenForTakeover(const client::LogHandle& handle, const common::TakeoverOptions& options) {
  RETURN_IF_ERROR(OpenWithout(handle, options.to, options.without));
  client::Cluster* const cluster = handle.cluster();
  const common::LogView view = common::MakeLogView(cluster->nodes(), handle.log());
  if (!client::IsSame(view.primary, options.to)) return {};
  if (cluster->AwaitLostSites()) RETURN_IF_ERROR(cluster->Refresh());
  if (!LeavesOutMember(view, options.without)) cluster->StopAskingLostSites();
  return {};
}

}  // namespace

Result<TakeoverSetting> CompleteOptions(const client::LogHandle& given,
                                        common::TakeoverOptions options) {
  std::error_code error;
  const auto absolute = [&error](const std::string& path) -> std::string {
    return (std::filesystem::absolute(path, error) / "").lexically_normal().parent_path();
  };
  if (!options.dir.empty()) options.dir = absolute(options.dir);
  const common::TakeoverOptions typed = options;
  options.config_dir = absolute(options.config_dir);
  const bool installed = options.config_dir == common::kConfigDir;
  TakeoverSetting setting{.options = std::move(options),
                          .typed = typed,
                          .restore_target = restore::ParseRestoreTarget(typed.as_of, WallUs())};
  common::TakeoverOptions& o = setting.options;
  ASSIGN_OR_RETURN(setting.config, common::ReadTakeoverConfig(o.config_dir));
  const client::LogHandle handle =
      given.options().log.empty() ? given.OfLog(setting.config.options.log) : given;
  // A takeover makes those records readable, and then plans again.
  if (!o.rehearse) handle.OmitUncommittedNote();
  common::AddRemembered(setting.config.options, &o);
  if (!o.dir.empty()) o.dir = absolute(o.dir);
  if (!o.database.empty() && !mapping::IsPlainSqlName(o.database)) {
    return WrongUsage(Msg("--database is not the name of a database"), Msg());
  }
  const std::string& here = o.here;
  const bool is_trial = o.dry_run || o.rehearse;
  if (o.to.empty() && is_trial) o.to = here;
  if (o.to.empty()) return WrongUsage(Msg("--to is missing"), Msg("name this site with --to"));
  RETURN_IF_ERROR(ChooseOwnerOfFiles(&setting));
  if (!is_trial && o.without.empty()) {
    ASSIGN_OR_RETURN(setting.lacks_files,
                     AwaitSiteCatchUp(handle, o.to, CatchUpGoal::kRecords, o.accept_loss));
  }
  if (!is_trial && !o.without.empty()) RETURN_IF_ERROR(OpenForTakeover(handle, o));
  ASSIGN_OR_RETURN(const client::NodeView* const node, handle.Site(o.to));
  o.to = node->name;
  setting.handle = handle.At(o.to);
  if (node->Log(handle.log()) == nullptr) {
    return Status(Code::kNotFound, Msg("{} does not hold this log yet", {SiteName(o.to)}),
                  Msg("kembarctl status"));
  }
  if (installed && !here.empty() && !client::IsSame(here, o.to)) {
    return WrongUsage(Msg("this server is {}, not {}", {SiteName(here), SiteName(o.to)}),
                      Msg("type the command on the server that takes over; after the failback, "
                          "type here: kembarctl source leave"));
  }
  for (std::string& site : o.without) site = handle.cluster()->NameOf(site);
  setting.holder = FindHolder(handle, o, setting.lacks_files);
  setting.local = ReadLocalAgent(o.config_dir, handle.log());
  // The service reads only the usual file.
  setting.starts_agent = installed && !o.no_start && HasSystemd() && ::geteuid() == 0;
  return setting;
}

Result<std::map<std::string, WriterItems>> ReadWriters(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  std::map<std::string, WriterItems> writers;
  for (const v1::SourceStatus& source :
       common::MakeLogView(handle.cluster()->nodes(), handle.log()).sources) {
    if (source.retired()) continue;
    ASSIGN_OR_RETURN(writers[source.source()], common::ReadWriterItems(log.get(), source.source()));
  }
  return writers;
}

Result<restore::PlanRequest> RequestOfTakeover(const TakeoverSetting& setting,
                                               const std::vector<Incident>& open) {
  return restore::RequestOf(setting.handle, setting.restore_target, open, setting.Scope());
}

Status ProbeValues(history::LogReader* log, Preflight* preflight) {
  preflight->target.values = {};
  const std::optional<restore::DatabaseCopy>& copy = preflight->plan.database;
  if (!copy || !preflight->server || copy->unknowns.values.empty()) return {};
  ASSIGN_OR_RETURN(preflight->target.values,
                   restore::ProbeOldValues(preflight->server->admin(), log, copy->migration));
  return {};
}

std::string RepairCommand(const TakeoverSetting& setting, const std::string& arguments) {
  const bool installed = setting.options.config_dir == common::kConfigDir;
  std::string command = (installed ? "sudo kembarctl " : "kembarctl ") + arguments;
  if (setting.owner) command += " --owner " + ShellWord(setting.options.owner);
  if (!setting.handle.options().log.empty()) command += " --log " + ShellWord(setting.handle.log());
  return command;
}

Result<Preflight> RunPreflight(const TakeoverSetting& setting, restore::RestorePlan plan,
                               bool resumed) {
  const client::LogHandle& handle = setting.handle;
  Preflight preflight{std::move(plan)};
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle));
  TakeoverFacts& facts = preflight.facts;
  SurveySites(setting, common::MakeLogView(handle.cluster()->nodes(), handle.log()), &facts);
  SurveyCommands(setting, &facts);
  SurveyAgent(setting, writers, &facts);
  const restore::FilesCopy& files = preflight.plan.files;
  if (!files.sources.empty()) {
    ASSIGN_OR_RETURN(facts.directory, PreflightDirectory(log.get(), setting, files, resumed,
                                                         &preflight.target.keeps));
    preflight.target.dir = facts.directory->dir;
    if (!preflight.target.dir.empty()) {
      preflight.target.restore_command =
          RepairCommand(setting, "restore documents --to " + ShellWord(preflight.target.dir));
    }
    if (preflight.plan.database && !preflight.target.dir.empty())
      preflight.target.bases = restore::ProbeBases(*preflight.plan.database, preflight.target.dir);
  }
  if (preflight.plan.database)
    RETURN_IF_ERROR(PreflightDatabase(log.get(), setting, resumed, &preflight));
  // What takeover.toml remembers was meant for the database that was there on that day.
  const std::string& aside = setting.typed.set_aside;
  facts.may_replace =
      resumed || (facts.database && aside == facts.database->name) ||
      (facts.directory && common::NameOnePlace(aside, facts.directory->dir, /*is_database=*/false));
  if (!resumed && !facts.database && !facts.directory)
    facts.empty_log = CheckLogHasHeldData(handle, setting.options.to, setting.options.config_dir);
  RETURN_IF_ERROR(DetectOwnOffice(setting, resumed, &preflight));
  return preflight;
}

const common::TargetStateReport* Preflight::StateReportOf(const std::string& source) const {
  if (facts.database && plan.database && source == plan.database->source())
    return &facts.database->state_report;
  return facts.directory && !plan.files.sources.empty() && source == plan.files.sources.front()
             ? &facts.directory->state_report
             : nullptr;
}

failover::Request TakeoverSetting::SwitchoverTo(const std::string& site) const {
  return {.to = site,
          .switchover = true,
          .command = "takeover",
          .reason = Reason(),
          .actor = client::Actor()};
}

// A loss is accepted only if the failover needs that, because a colleague must approve of it.
Result<PlannedSwitch> PlanSwitch(const TakeoverSetting& setting, const TakeoverFacts& facts) {
  if (!facts.switches) return PlannedSwitch();
  const common::TakeoverOptions& options = setting.options;
  failover::Request request = setting.SwitchoverTo(options.to);
  request.without = {options.without.begin(), options.without.end()};
  request.switchover = !facts.leaving.empty();
  Result<FailoverPreview> foreseen = PreviewFailover(setting.handle, request);
  if (!foreseen.ok() && options.accept_loss) {
    request.switchover = false;
    request.accept_loss = true;
    request.emergency = options.emergency;
    foreseen = PreviewFailover(setting.handle, request);
  }
  // The advice of a refusal is wrong if the lost site is only slow to answer.
  if (!foreseen.ok() && setting.handle.cluster()->AwaitLostSites())
    foreseen = PreviewFailover(setting.handle, request);
  RETURN_IF_ERROR(foreseen.status());
  restore::Losses losses =
      request.accept_loss ? LossesOfSwitch(*foreseen, options.to) : restore::Losses();
  return PlannedSwitch{std::move(request), *std::move(foreseen), std::move(losses)};
}

files::OwnershipPlan ArrangementHere(const TakeoverSetting& setting,
                                     const restore::FilesCopy& files, const std::string& dir) {
  // The owner of a warm directory is the agent, and not the application.
  std::optional<files::Owner> fallback = files::OwnerOf(dir);
  if (fallback && (fallback->user == 0 || UserOf(fallback->Text()) == kServiceUserName)) {
    fallback.reset();
  }
  if (!fallback && files.places.empty()) fallback = files::LocalOwner(kUsualApplicationUser);
  return ArrangementOf(files, setting.owner, fallback);
}

}  // namespace kembar::office
