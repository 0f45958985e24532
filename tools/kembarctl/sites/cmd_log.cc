// SPDX-License-Identifier: Apache-2.0
// cmd_log.cc — `log create`, `config set` and `member add|remove`: nodes and protection of a log.
// `append` and `log read`: write one record to it, and read records.
#include "proto/wire/convert.h"
#include "replicator/base/decimal.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "tools/common/status/staying_sites.h"
#include "tools/copies/import/amount.h"
#include "tools/copies/import/import.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/office/site/leftover_access.h"
#include "tools/office/site/members.h"

namespace kembar::ctl {
namespace {

// ---- log create, config set, member add|remove: nodes and protection ---------------------------

struct ConfigOptions {
  std::string log, primary;
  std::vector<std::string> mirrors;
  std::string member;
  // These three are empty or 0 if the operator does not give them. Then the log keeps its value.
  std::string mode;
  uint64_t sync_mirrors = 0;
  double solo_after_s = 0;
};

Status Apply(const ConfigOptions& options, Config* config) {
  if (!options.mode.empty()) config->mode = *ModeFromName(options.mode);
  if (options.sync_mirrors > 0) config->sync_mirrors = static_cast<uint32_t>(options.sync_mirrors);
  if (options.solo_after_s > 0) {
    config->solo_after_ms = static_cast<uint32_t>(options.solo_after_s * 1000);
  }
  // `left_out` are the sites that belong to the log, but whose acknowledgements do not count. One
  // of all these nodes is the primary.
  const size_t nodes = config->members.size() + config->left_out.size();
  if (config->sync_mirrors < nodes) return Status::Ok();
  return {Code::kInvalid, Msg("the log has {} {mirror|mirrors}; --sync-mirrors {} is too many",
                              {nodes - 1, config->sync_mirrors})};
}

struct LogCreated {
  v1::OrderResponse done;
  std::string log, primary;

  common::Json Json() const {
    return {{"log", log},
            {"primary", primary},
            {"epoch", EpochNumber(done.epoch())},
            {"index", done.index()}};
  }
  std::string Text() const {
    return SayLine("log {log} is created; its primary is {primary}", log, primary);
  }
};

Result<LogCreated> RunCreate(Context* context, const ConfigOptions& options) {
  Config config;
  ASSIGN_OR_RETURN(config.members.emplace_back(), office::ParseMember(options.primary));
  for (const std::string& text : options.mirrors) {
    ASSIGN_OR_RETURN(const Member mirror, office::ParseMember(text));
    if (config.Find(mirror.name) != nullptr) {
      return Status(Code::kInvalid, Msg("node {} is named twice", {mirror.name}));
    }
    config.members.push_back(mirror);
  }
  RETURN_IF_ERROR(Apply(options, &config));
  ASSIGN_OR_RETURN(
      const v1::OrderResponse created,
      office::CreateLog(context->handle, options.log, context->ReasonOr("created"), &config));
  return LogCreated{created, options.log, config.members.front().name};
}

// The log's configuration, as its primary has it.
Result<Config> PresentConfig(Context* context) {
  RETURN_IF_ERROR(context->handle.Open());
  const std::string& log = context->handle.log();
  ASSIGN_OR_RETURN(const client::NodeView* view,
                   context->handle.cluster()->WaitForPrimary(log, context->handle.deadline()));
  Config config;
  RETURN_IF_ERROR(FromProto(view->Log(log)->control().config(), &config));
  return config;
}

struct ConfigChange {
  Config config;
  uint64_t index = 0;

  common::Json Json() const {
    return {{"index", index},
            {"mode", ModeName(config.mode)},
            {"sync_mirrors", config.sync_mirrors},
            {"solo_after_seconds", config.solo_after_ms / 1000.0},
            {"members", common::ListOf(config.members, &Member::name)}};
  }
  std::string Text() const {
    return SayLine(
        "changed by record {index}: members {members}, mode {mode}, {sync_mirrors} "
        "sync mirror(s)",
        index, common::ListOf(config.members, &Member::name), ModeName(config.mode),
        config.sync_mirrors);
  }
};

// `what` is recorded as the reason if the operator gives none.
Result<ConfigChange> Change(Context* context, const Config& config, const std::string& what) {
  ASSIGN_OR_RETURN(const auto primary, context->handle.Primary());
  auto request = client::RequestFor<v1::ConfigRequest>(context->handle.log());
  ToProto(config, request.mutable_config());
  request.set_actor(client::Actor());
  request.set_reason(context->ReasonOr(what));
  ASSIGN_OR_RETURN(
      const v1::OrderResponse changed,
      client::Call(primary->admin.get(), &v1::Admin::Stub::ChangeConfig, request,
                   context->handle.timeout(), Msg("change log {}", {context->handle.log()})));
  return ConfigChange{config, changed.index()};
}

Result<ConfigChange> RunSet(Context* context, const ConfigOptions& options) {
  if (options.mode.empty() && options.sync_mirrors == 0 && options.solo_after_s == 0) {
    return WrongUsage(Msg("there is nothing to change"),
                      Msg("give --mode, --sync-mirrors or --solo-after"));
  }
  ASSIGN_OR_RETURN(Config config, PresentConfig(context));
  const bool was_strict = config.mode == Mode::kMaxProtection;
  RETURN_IF_ERROR(Apply(options, &config));
  const std::string mode(ModeName(config.mode));
  if (was_strict && config.mode != Mode::kMaxProtection) {
    const Msg warning = Msg("In {} acknowledged records can be lost with one site.", {mode});
    RETURN_IF_ERROR(
        context->terminal.Confirm(Msg("{} Type the mode's name to continue:", {warning}), mode));
  }
  return Change(context, config, "config set");
}

Result<ConfigChange> RunAddMember(Context* context, const ConfigOptions& options) {
  ASSIGN_OR_RETURN(Member member, office::ParseMember(options.member));
  ASSIGN_OR_RETURN(Config config, PresentConfig(context));
  member.name = context->handle.cluster()->NameOf(member.name);
  if (config.HasMember(member.name)) {
    return Status(Code::kExists, Msg("site {} is a member already", {member.name}));
  }
  // The primary makes the node a member as soon as the node holds all records.
  std::erase_if(config.left_out, [&](const Member& m) { return m.name == member.name; });
  config.left_out.push_back(member);
  return Change(context, config, "add " + member.name);
}

Config WithoutSite(Config config, const std::string& name) {
  const auto is_it = [&](const Member& member) { return member.name == name; };
  std::erase_if(config.members, is_it);
  std::erase_if(config.left_out, is_it);
  return config;
}

Status WarnBeforeRemoval(const client::LogHandle& handle, const Config& staying,
                         const std::string& name) {
  ASSIGN_OR_RETURN(const std::vector<Msg> lacks, common::FindLacksOfStayingSites(handle, staying));
  for (const Msg& lack : lacks) Note(Msg("Warning: {}.", {lack}));
  if (!lacks.empty()) {
    Note(
        Msg("Without {}, some data may have only one copy, or none. Remove it only when the other "
            "sites lack nothing. See kembarctl status.",
            {SiteName(name)}));
  } else if (staying.members.size() + staying.left_out.size() == 1) {
    Note(Msg("Warning: without {}, the log has only one copy.", {SiteName(name)}));
  }
  return {};
}

Result<ConfigChange> RunRemoveMember(Context* context, const ConfigOptions& options) {
  ASSIGN_OR_RETURN(Config config, PresentConfig(context));
  const std::string name = context->handle.cluster()->NameOf(options.member);
  if (config.Find(name) == nullptr) {
    return Status(Code::kNotFound,
                  Msg("site {} does not belong to log {}", {name, context->handle.log()}));
  }
  ASSIGN_OR_RETURN(const client::NodeView* const primary, context->handle.BestNode());
  // The primary refuses to remove itself.
  if (primary->name != name)
    RETURN_IF_ERROR(WarnBeforeRemoval(context->handle, WithoutSite(config, name), name));
  RETURN_IF_ERROR(context->terminal.Confirm(Msg("Type the name of the site to remove:"), name));
  ASSIGN_OR_RETURN(config, PresentConfig(context));  // a new site may have begun to count meanwhile
  ASSIGN_OR_RETURN(ConfigChange change,
                   Change(context, WithoutSite(config, name), "remove " + name));
  for (const Msg& line :
       office::AdviceAfterRemoval(common::kConfigDir, context->handle.log(), {name}))
    Note(line);
  return change;
}

// ---- append, log read --------------------------------------------------------------------------

struct RecordOptions {
  std::string package, item, file;
  std::string title, value, unit;
  std::string source;
  uint64_t position = 0;
  uint64_t from = 1, to = 0;
  bool follow = false;
};

struct RecordAppended {
  v1::AppendResponse done;
  std::string source;

  common::Json Json() const {
    return {{"index", done.index()}, {"epoch", EpochNumber(done.epoch())},
            {"sites", done.sites()}, {"duplicate", done.duplicate()},
            {"source", source},      {"position", done.position()}};
  }
  std::string Text() const {
    return SayLine("record {index:plain}, epoch {epoch}, held at {sites} {site|sites}",
                   done.index(), EpochNumber(done.epoch()), done.sites()) +
           (done.duplicate() ? SayLine("the log already had this record") : "");
  }
};

Result<RecordAppended> RunAppend(Context* context, const RecordOptions& options) {
  Result<std::string> read = import::ReadInput(options.file, kPayloadBytesMax);
  if (read.status().code() == Code::kInvalid) {
    return read.status().WithHint(Msg("a record holds at most {} bytes", {kPayloadBytesMax}));
  }
  ASSIGN_OR_RETURN(std::string payload, std::move(read));
  // Programs give the value as a decimal. A person may have meant thousands.
  if (IsDecimal(options.value) && !import::ReadAmount(options.value).ok()) {
    Note(Msg("note: the dot in --value {} is a decimal point", {options.value}));
  }
  v1::Draft draft =
      client::MakeDraft(v1::RECORD_KIND_PUT, options.package, options.item, std::move(payload));
  draft.set_title(options.title);
  draft.set_value(options.value);
  draft.set_unit(options.unit);
  const std::string source = options.source.empty() ? client::OwnSource() : options.source;
  ASSIGN_OR_RETURN(const v1::AppendResponse answer,
                   context->handle.Append(std::move(draft), source, options.position));
  return RecordAppended{answer, source};
}

// Prints records as they arrive. If the connection breaks, continues with another node. Gives up
// when nothing arrives for the timeout.
Result<Answer> RunRead(Context* context, const RecordOptions& options) {
  RETURN_IF_ERROR(context->handle.Open());
  auto request = client::RequestFor<v1::ReadRequest>(context->handle.log());
  request.set_from(std::max<uint64_t>(options.from, 1));
  request.set_to(options.to);
  client::Backoff backoff;
  client::Deadline give_up = context->handle.deadline();
  const auto take = [&](const v1::Record& record) {
    Print(context->globals.output == "table"
              ? SayLine("{index}  {time:time}  {kind}  {package} / {item}", record.index(),
                        RecordTime(record), KindText(record.kind()), record.package(),
                        record.item())
              : common::Dump(common::RecordJson(record)) + "\n");
    if (options.follow) std::fflush(stdout);
    request.set_from(record.index() + 1);
    give_up = context->handle.deadline();
    backoff.Reset();
    return std::ferror(stdout) == 0 && record.index() != options.to;
  };
  while (true) {
    Result<std::shared_ptr<client::NodeStubs>> node = context->handle.Reader();
    Status status = node.status();
    if (node.ok()) {
      const int64_t begun_ns = MonoNs();
      const auto read = options.follow ? client::WatchRecords : client::ReadRecords;
      status = read(node->get(), request, client::Deadline::Never(), take);
      // A quiet log may be silent for hours, so the timeout starts when the connection breaks.
      const bool was_connected = SecondsSince(begun_ns) > context->globals.timeout_s;
      if (was_connected) give_up = context->handle.deadline();
    }
    if (status.ok()) return Answer();
    if (!IsRetryable(status.code()) || !backoff.Wait(give_up)) {
      return status.Prepend(Msg("read log {} from {}", {request.log(), request.from()}));
    }
    context->handle.cluster()->Refresh().IgnoreError();
  }
}

}  // namespace

void AddLogCommands(CommandLine* line) {
  const auto c = std::make_shared<ConfigOptions>();
  const auto r = std::make_shared<RecordOptions>();
  const auto add_protection = [line, c] {
    line->Option("--mode", &c->mode, Msg("Protection mode (a new log: max-protection)"),
                 {.choices = {"max-protection", "max-availability", "max-performance"}})
        .Option("--sync-mirrors", &c->sync_mirrors,
                Msg("Mirrors that must hold a record before it is acknowledged (a new log: 1)"),
                {.min = 1, .max = 1'000})
        .Option("--solo-after", &c->solo_after_s,
                Msg("max-availability: seconds until the primary works alone (a new log: 30)"),
                {.min = 1, .max = 86'400})
        .Shared({"--reason"});
  };
  line->Add("log", Msg("List the logs, read one, create or remove one"));
  line->Add("log create", Msg("Create a log on a primary and its mirrors"), RunCreate, c)
      .Option("id", &c->log, Msg("The log's name, such as lpse-tebo"), kRequired)
      .Option("--primary", &c->primary, Msg("NAME=HOST:PORT"), kRequired)
      .Option("--mirror", &c->mirrors, Msg("NAME=HOST:PORT; may be repeated"),
              {.required = true, .one_value = true});
  add_protection();
  line->Add("log read", Msg("Print committed records, one JSON object each"), RunRead, r)
      .Option("--from", &r->from, Msg("First index"))
      .Option("--to", &r->to, Msg("Last index (default: the last committed)"))
      .Option("--follow", &r->follow, Msg("Wait for new records and print them"))
      .Shared({"--at"});
  line->Add("append", Msg("Append one item of a package from a file"), RunAppend, r)
      .Option("--package", &r->package, Msg("The package, such as tender/2612639"), kRequired)
      .Option("--item", &r->item, Msg("The item inside the package"), kRequired)
      .Option("--file", &r->file, Msg("Its content; - reads standard input"), kRequired)
      .Option("--title", &r->title, Msg("The package's title"))
      .Option("--value", &r->value, Msg("The package's value in rupiah, 999995334.78"))
      .Option("--unit", &r->unit, Msg("The work unit (satuan kerja) that buys it"))
      .Option("--source", &r->source, Msg("Who appends (default kembarctl/USER@HOST)"))
      .Option(
          "--position", &r->position,
          Msg("Its position, which must grow; a repeated one is not appended (default: the clock)"),
          {.min = 1, .needs = "--source"});
  line->Add("config", Msg("Change a log's protection while it runs"));
  line->Add("config set", Msg("Change the protection mode and its numbers"), RunSet, c);
  add_protection();
  line->Add("member", Msg("Add a mirror to a log, or remove one"));
  line->Add("member add", Msg("Add a mirror; it counts when it holds all records"), RunAddMember, c)
      .Option("member", &c->member, Msg("NAME=HOST:PORT"), kRequired)
      .Shared({"--reason"});
  line->Add("member remove", Msg("Remove a mirror"), RunRemoveMember, c)
      .Option("name", &c->member, Msg("Its name"), kRequired)
      .Shared({"--reason"});
}

}  // namespace kembar::ctl
