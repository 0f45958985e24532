// SPDX-License-Identifier: Apache-2.0
// cmd_log.cc — `log create`, `config set` and `member add|remove`: nodes and protection of a log.
// `append` and `log read`: write one record to it, and read records.
#include "proto/wire/convert.h"
#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/record.h"
#include "tools/import/amount.h"
#include "tools/import/import.h"
#include "tools/kembarctl/commands.h"

namespace kembar::ctl {
namespace {

// ---- log create, config set, member add|remove: nodes and protection ---------------------------

constexpr client::Millis kMirrorWait{2'000};  // how long `log create` waits for each mirror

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
  const size_t nodes = config->members.size() + config->left_out.size();
  if (config->sync_mirrors < nodes) return Status::Ok();
  return {Code::kInvalid, "the log has " + std::to_string(nodes - 1) + " mirrors; --sync-mirrors " +
                              std::to_string(config->sync_mirrors) + " is too many"};
}

// Checks that the node at this address has the name that the operator gave and does not hold the
// log, and learns the identity of its data directory.
Status Identify(client::NodeStubs* node, const std::string& log, client::Millis timeout,
                Member* member) {
  ASSIGN_OR_RETURN(const v1::StatusResponse status,
                   Call(node->admin.get(), &v1::Admin::Stub::Status, v1::StatusRequest(), timeout,
                        "ask " + member->address));
  member->directory = DirectoryOf(status.node_uuid());
  if (!client::IsSame(status.node(), member->name)) {
    return {Code::kInvalid, "the node at " + member->address + " is called " + status.node() +
                                ", not " + member->name};
  }
  member->name = status.node();
  for (const v1::LogStatus& held : status.logs()) {
    if (!client::IsSame(held.log(), log)) continue;
    return {Code::kExists, "log " + held.log() + " exists on node " + member->name + " already",
            "a new server needs only kembard: it fetches the log by itself (runbook, \"The server "
            "comes back\")"};
  }
  return Status::Ok();
}

Result<Answer> RunCreate(Context* context, const ConfigOptions& options) {
  Config config;
  ASSIGN_OR_RETURN(config.members.emplace_back(), ParseMember(options.primary));
  for (const std::string& text : options.mirrors) {
    ASSIGN_OR_RETURN(const Member mirror, ParseMember(text));
    if (config.Find(mirror.name) != nullptr) {
      return Status(Code::kInvalid, "node " + mirror.name + " is named twice");
    }
    config.members.push_back(mirror);
  }
  RETURN_IF_ERROR(Apply(options, &config));
  const Member& primary = config.members.front();
  client::ChannelPool channels;
  const auto node = channels.Get(primary.address);
  for (Member& member : config.members) {
    const bool mirror = &member != &primary;
    const client::Millis wait = mirror ? kMirrorWait : context->timeout();
    const Status status = Identify(channels.Get(member.address).get(), options.log, wait, &member);
    if (status.ok()) continue;
    if (!mirror || member.directory != 0) return status;
    // The primary records the mirror's data directory after the mirror has caught up.
    Note("note: mirror " + member.name + " cannot be asked yet: " + status.message());
  }
  auto request = client::RequestFor<v1::ConfigRequest>(options.log);
  request.set_actor(Context::Actor());
  request.set_reason(context->ReasonOr("created"));
  ToProto(config, request.mutable_config());
  ASSIGN_OR_RETURN(const v1::OrderResponse created,
                   Call(node->admin.get(), &v1::Admin::Stub::CreateLog, request, context->timeout(),
                        "create log " + options.log));
  return Answer{{{"log", options.log},
                 {"primary", primary.name},
                 {"epoch", EpochNumber(created.epoch())},
                 {"index", created.index()}},
                Line("log {log} is created; its primary is {primary}")};
}

// The log's configuration, as its primary has it.
Result<Config> PresentConfig(Context* context) {
  RETURN_IF_ERROR(context->Open());
  const std::string& log = context->log();
  ASSIGN_OR_RETURN(const client::NodeView* view,
                   context->cluster()->WaitForPrimary(log, context->deadline()));
  Config config;
  RETURN_IF_ERROR(FromProto(view->Log(log)->control().config(), &config));
  return config;
}

// `what` is recorded as the reason if the operator gives none.
Result<Answer> Change(Context* context, const Config& config, const std::string& what) {
  ASSIGN_OR_RETURN(const auto primary, context->Primary());
  auto request = client::RequestFor<v1::ConfigRequest>(context->log());
  ToProto(config, request.mutable_config());
  request.set_actor(Context::Actor());
  request.set_reason(context->ReasonOr(what));
  ASSIGN_OR_RETURN(const v1::OrderResponse changed,
                   Call(primary->admin.get(), &v1::Admin::Stub::ChangeConfig, request,
                        context->timeout(), "change log " + context->log()));
  return Answer{{{"index", changed.index()},
                 {"mode", ModeName(config.mode)},
                 {"sync_mirrors", config.sync_mirrors},
                 {"solo_after_seconds", config.solo_after_ms / 1000.0},
                 {"members", ListOf(config.members, &Member::name)}},
                Line("changed by record {index}: members {members}, mode {mode}, {sync_mirrors} "
                     "sync mirror(s)")};
}

Result<Answer> RunSet(Context* context, const ConfigOptions& options) {
  if (options.mode.empty() && options.sync_mirrors == 0 && options.solo_after_s == 0) {
    return context->WrongUsage("there is nothing to change",
                               "give --mode, --sync-mirrors or --solo-after");
  }
  ASSIGN_OR_RETURN(Config config, PresentConfig(context));
  const bool was_strict = config.mode == Mode::kMaxProtection;
  RETURN_IF_ERROR(Apply(options, &config));
  const std::string mode(ModeName(config.mode));
  if (was_strict && config.mode != Mode::kMaxProtection) {
    const std::string warning = "In " + mode + " acknowledged records can be lost with one site.";
    RETURN_IF_ERROR(context->Confirm(warning + " Type the mode's name to continue:", mode));
  }
  return Change(context, config, "config set");
}

Result<Answer> RunAddMember(Context* context, const ConfigOptions& options) {
  ASSIGN_OR_RETURN(Member member, ParseMember(options.member));
  ASSIGN_OR_RETURN(Config config, PresentConfig(context));
  member.name = context->cluster()->NameOf(member.name);
  if (config.HasMember(member.name)) {
    return Status(Code::kExists, "node " + member.name + " is a member already");
  }
  // The primary makes the node a member as soon as the node holds all records.
  std::erase_if(config.left_out, [&](const Member& m) { return m.name == member.name; });
  config.left_out.push_back(member);
  return Change(context, config, "add " + member.name);
}

Result<Answer> RunRemoveMember(Context* context, const ConfigOptions& options) {
  ASSIGN_OR_RETURN(Config config, PresentConfig(context));
  const std::string name = context->cluster()->NameOf(options.member);
  if (config.Find(name) == nullptr) {
    return Status(Code::kNotFound, "node " + name + " does not belong to log " + context->log());
  }
  RETURN_IF_ERROR(context->Confirm("Type the name of the site to remove:", name));
  const auto is_it = [&](const Member& member) { return member.name == name; };
  std::erase_if(config.members, is_it);
  std::erase_if(config.left_out, is_it);
  return Change(context, config, "remove " + name);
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

Result<Answer> RunAppend(Context* context, const RecordOptions& options) {
  Result<std::string> read = import::ReadInput(options.file, kPayloadBytesMax);
  if (read.status().code() == Code::kInvalid) {
    return read.status().WithHint("a record holds at most " + std::to_string(kPayloadBytesMax) +
                                  " bytes");
  }
  ASSIGN_OR_RETURN(std::string payload, std::move(read));
  // Programs give the value as a decimal. A person may have meant thousands.
  if (IsDecimal(options.value) && !import::ReadAmount(options.value).ok()) {
    Note("note: the dot in --value " + options.value + " is a decimal point");
  }
  v1::Draft draft =
      client::MakeDraft(v1::RECORD_KIND_PUT, options.package, options.item, std::move(payload));
  draft.set_title(options.title);
  draft.set_value(options.value);
  draft.set_unit(options.unit);
  const std::string source = options.source.empty() ? Context::OwnSource() : options.source;
  ASSIGN_OR_RETURN(const v1::AppendResponse answer,
                   context->Append(std::move(draft), source, options.position));
  return Answer{{{"index", answer.index()},
                 {"epoch", EpochNumber(answer.epoch())},
                 {"sites", answer.sites()},
                 {"duplicate", answer.duplicate()},
                 {"source", source},
                 {"position", answer.position()}},
                Stack({Line("record {index:plain}, epoch {epoch}, held at {sites} sites"),
                       If("duplicate", Line("the log already had this record"))})};
}

// Prints records as they arrive. If the connection breaks, continues with another node. Gives up
// when nothing arrives for the timeout.
Result<Answer> RunRead(Context* context, const RecordOptions& options) {
  const Layout line = Line("{index}  {time:time}  {kind}  {package} / {item}");
  RETURN_IF_ERROR(context->Open());
  auto request = client::RequestFor<v1::ReadRequest>(context->log());
  request.set_from(std::max<uint64_t>(options.from, 1));
  request.set_to(options.to);
  client::Backoff backoff;
  client::Deadline give_up = context->deadline();
  const auto take = [&](const v1::Record& record) {
    const Json json = RecordJson(record);
    Print(context->globals.output == "table" ? line(json) : Dump(json) + "\n");
    if (options.follow) std::fflush(stdout);
    request.set_from(record.index() + 1);
    give_up = context->deadline();
    backoff.Reset();
    return std::ferror(stdout) == 0 && record.index() != options.to;
  };
  while (true) {
    Result<std::shared_ptr<client::NodeStubs>> node = context->Reader();
    Status status = node.status();
    if (node.ok()) {
      const int64_t begun_ns = MonoNs();
      const auto read = options.follow ? client::WatchRecords : client::ReadRecords;
      status = read(node->get(), request, client::Deadline::Never(), take);
      // A quiet log may be silent for hours, so the timeout starts when the connection breaks.
      const bool was_connected = SecondsSince(begun_ns) > context->globals.timeout_s;
      if (was_connected) give_up = context->deadline();
    }
    if (status.ok()) return Answer{};
    if (!IsRetryable(status.code()) || !backoff.Wait(give_up)) {
      return status.Prepend("read log " + request.log() + " from " +
                            std::to_string(request.from()));
    }
    context->cluster()->Refresh().IgnoreError();
  }
}

}  // namespace

Result<Member> ParseMember(std::string_view text) {
  const std::string_view name = text.substr(0, text.find('='));
  const std::string_view address = text.substr(std::min(name.size() + 1, text.size()));
  const Result<HostPort> parsed = ParseHostPort(address);
  if (name.empty() || text.find_first_of(" \t,") != text.npos || !parsed.ok() ||
      parsed->port == 0) {
    return Status(Code::kInvalid, "\"" + std::string(text) + "\" is not NAME=HOST:PORT",
                  "for example tebo=10.1.2.3:7301");
  }
  return Member{.name = std::string(name), .address = std::string(address)};
}

void AddLogCommands(CommandLine* line) {
  const auto c = std::make_shared<ConfigOptions>();
  const auto r = std::make_shared<RecordOptions>();
  const auto add_protection = [line, c] {
    line->Option("--mode", &c->mode, "Protection mode (a new log: max-protection)",
                 {.choices = {"max-protection", "max-availability", "max-performance"}})
        .Option("--sync-mirrors", &c->sync_mirrors,
                "Mirrors that must hold a record before it is acknowledged (a new log: 1)",
                {.min = 1, .max = 1'000})
        .Option("--solo-after", &c->solo_after_s,
                "max-availability: seconds until the primary works alone (a new log: 30)",
                {.min = 1, .max = 86'400})
        .Shared({"--reason"});
  };
  line->Add("log", "List the logs, read one, create or remove one");
  line->Add("log create", "Create a log on a primary and its mirrors", RunCreate, c)
      .Option("id", &c->log, "The log's name, such as lpse-tebo", kRequired)
      .Option("--primary", &c->primary, "NAME=HOST:PORT", kRequired)
      .Option("--mirror", &c->mirrors, "NAME=HOST:PORT; may be repeated",
              {.required = true, .one_value = true});
  add_protection();
  line->Add("log read", "Print committed records, one JSON object each", RunRead, r)
      .Option("--from", &r->from, "First index")
      .Option("--to", &r->to, "Last index (default: the last committed)")
      .Option("--follow", &r->follow, "Wait for new records and print them")
      .Shared({"--at"});
  line->Add("append", "Append one item of a package from a file", RunAppend, r)
      .Option("--package", &r->package, "The package, such as tender/2612639", kRequired)
      .Option("--item", &r->item, "The item inside the package", kRequired)
      .Option("--file", &r->file, "Its content; - reads standard input", kRequired)
      .Option("--title", &r->title, "The package's title")
      .Option("--value", &r->value, "The package's value in rupiah, 999995334.78")
      .Option("--unit", &r->unit, "The work unit (satuan kerja) that buys it")
      .Option("--source", &r->source, "Who appends (default kembarctl/USER@HOST)")
      .Option("--position", &r->position,
              "Its position, which must grow; a repeated one is not appended (default: the clock)",
              {.min = 1, .needs = "--source"});
  line->Add("config", "Change a log's protection while it runs");
  line->Add("config set", "Change the protection mode and its numbers", RunSet, c);
  add_protection();
  line->Add("member", "Add a mirror to a log, or remove one");
  line->Add("member add", "Add a mirror; it counts when it holds all records", RunAddMember, c)
      .Option("member", &c->member, "NAME=HOST:PORT", kRequired)
      .Shared({"--reason"});
  line->Add("member remove", "Remove a mirror", RunRemoveMember, c)
      .Option("name", &c->member, "Its name", kRequired)
      .Shared({"--reason"});
}

}  // namespace kembar::ctl
