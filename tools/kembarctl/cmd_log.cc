// SPDX-License-Identifier: Apache-2.0
// cmd_log.cc — `log create`, `config set` and `member add|remove`: nodes and protection of a log.
// `append` and `log read`: write one record to it, and read records.
#include "proto/wire/convert.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/import/import.h"
#include "tools/kembarctl/commands.h"
#include "tools/kembarctl/parse.h"

namespace kembar::ctl {
namespace {

// ---- log create, config set, member add|remove: nodes and protection ---------------------------

constexpr client::Millis kMirrorWait{2'000};  // for a mirror's identity, when a log is created

// Options that the operator does not give stay unchanged.
struct Protection {
  std::string mode;
  std::optional<uint32_t> sync_mirrors;
  std::optional<double> solo_after_s;
};

void AddProtection(CLI::App* command, Protection* protection) {
  command->add_option("--mode", protection->mode, "Protection mode (a new log: max-protection)")
      ->check(CLI::IsMember({"max-protection", "max-availability", "max-performance"}));
  command
      ->add_option("--sync-mirrors", protection->sync_mirrors,
                   "Mirrors that must hold a record before it is acknowledged (a new log: 1)")
      ->check(CLI::PositiveNumber);
  command
      ->add_option("--solo-after", protection->solo_after_s,
                   "max-availability: seconds without a mirror until the primary works alone (a "
                   "new log: 30)")
      ->check(CLI::Range(1.0, 86'400.0));
}

Status Apply(const Protection& protection, Config* config) {
  if (!protection.mode.empty()) config->mode = *ModeFromName(protection.mode);
  if (protection.sync_mirrors) config->sync_mirrors = *protection.sync_mirrors;
  if (protection.solo_after_s) {
    config->solo_after_ms = static_cast<uint32_t>(*protection.solo_after_s * 1000);
  }
  const size_t nodes = config->members.size() + config->left_out.size();
  if (config->sync_mirrors < nodes) return Status::Ok();
  return {Code::kInvalid, "the log has " + std::to_string(nodes - 1) + " mirrors; --sync-mirrors " +
                              std::to_string(config->sync_mirrors) + " is too many"};
}

struct CreateOptions {
  std::string log;
  std::string primary;
  std::vector<std::string> mirrors;
  Protection protection;
};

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

Result<Answer> RunCreate(Context* context, const CreateOptions& options) {
  Config config;
  ASSIGN_OR_RETURN(config.members.emplace_back(), ParseMember(options.primary));
  for (const std::string& text : options.mirrors) {
    ASSIGN_OR_RETURN(const Member mirror, ParseMember(text));
    if (config.Find(mirror.name) != nullptr) {
      return Status(Code::kInvalid, "node " + mirror.name + " is named twice");
    }
    config.members.push_back(mirror);
  }
  RETURN_IF_ERROR(Apply(options.protection, &config));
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
  auto request = client::RequestFor<v1::CreateLogRequest>(options.log);
  request.set_actor(Context::Actor());
  request.set_reason(context->selected.reason.empty() ? "created" : context->selected.reason);
  ToProto(config, request.mutable_config());
  ASSIGN_OR_RETURN(const v1::CreateLogResponse created,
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
  auto request = client::RequestFor<v1::ChangeConfigRequest>(context->log());
  ToProto(config, request.mutable_config());
  request.set_actor(Context::Actor());
  request.set_reason(context->selected.reason.empty() ? what : context->selected.reason);
  ASSIGN_OR_RETURN(const v1::ChangeConfigResponse changed,
                   Call(primary->admin.get(), &v1::Admin::Stub::ChangeConfig, request,
                        context->timeout(), "change log " + context->log()));
  return Answer{
      {{"index", changed.index()},
       {"mode", ModeName(config.mode)},
       {"sync_mirrors", config.sync_mirrors},
       {"solo_after_seconds", config.solo_after_ms / 1000.0},
       {"members", ListOf(config.members, [](const Member& member) { return member.name; })}},
      Line("changed by record {index}: members {members}, mode {mode}, {sync_mirrors} sync "
           "mirror(s)")};
}

Result<Answer> RunSet(Context* context, const Protection& protection) {
  if (protection.mode.empty() && !protection.sync_mirrors && !protection.solo_after_s) {
    return context->WrongUsage("there is nothing to change",
                               "give --mode, --sync-mirrors or --solo-after");
  }
  ASSIGN_OR_RETURN(Config config, PresentConfig(context));
  const bool was_strict = config.mode == Mode::kMaxProtection;
  RETURN_IF_ERROR(Apply(protection, &config));
  const std::string mode(ModeName(config.mode));
  if (was_strict && config.mode != Mode::kMaxProtection) {
    RETURN_IF_ERROR(context->Confirm(
        "In " + mode +
            " acknowledged records can be lost with one site. Type the mode's name to continue:",
        mode));
  }
  return Change(context, config, "config set");
}

Result<Answer> RunAddMember(Context* context, const std::string& text) {
  ASSIGN_OR_RETURN(Member member, ParseMember(text));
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

Result<Answer> RunRemoveMember(Context* context, const std::string& typed) {
  ASSIGN_OR_RETURN(Config config, PresentConfig(context));
  const std::string name = context->cluster()->NameOf(typed);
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

struct AppendOptions {
  std::string package, item, file;
  std::string title, value, unit;
  std::string source;
  uint64_t position = 0;
};

Result<Answer> RunAppend(Context* context, const AppendOptions& options) {
  ASSIGN_OR_RETURN(std::string payload, import::ReadWholeFile(options.file));
  if (payload.size() > kPayloadBytesMax) {
    return Status(Code::kInvalid,
                  "file " + options.file + " has " + std::to_string(payload.size()) +
                      " bytes; a record holds at most " + std::to_string(kPayloadBytesMax));
  }
  v1::Draft draft =
      client::MakeDraft(v1::RECORD_KIND_PUT, options.package, options.item, std::move(payload));
  draft.set_title(options.title);
  draft.set_value(options.value);
  draft.set_unit(options.unit);
  const std::string source =
      options.source.empty() ? kPersonSource + Context::Actor() : options.source;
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

struct ReadOptions {
  uint64_t from = 1;
  uint64_t to = 0;
  bool follow = false;
};

// Prints records as they arrive. If the connection breaks, continues with another node. Gives up
// when nothing arrives for the timeout.
Result<Answer> RunRead(Context* context, const ReadOptions& options) {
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

void AddLogCreate(CLI::App* log, Context* context) {
  const auto [command, options] =
      AddCommand(log, context, "create", "Create a log on a primary and its mirrors", RunCreate);
  command->add_option("id", options->log, "The log's name, such as lpse-tebo")->required();
  command->add_option("--primary", options->primary, "NAME=HOST:PORT")->required();
  command->add_option("--mirror", options->mirrors, "NAME=HOST:PORT; may be repeated")
      ->required()
      ->allow_extra_args(false);
  AddProtection(command, &options->protection);
  AddShared(command, context, {"--reason"});
}

}  // namespace

void AddAppend(CLI::App* app, Context* context) {
  const auto [command, options] =
      AddCommand(app, context, "append", "Append one item of a package from a file", RunAppend);
  command->add_option("--package", options->package, "The package, such as tender/2612639")
      ->required();
  command->add_option("--item", options->item, "The item inside the package")->required();
  command->add_option("--file", options->file, "Its content; - reads standard input")->required();
  command->add_option("--title", options->title, "The package's title");
  command->add_option("--value", options->value, "The package's value in rupiah, 999995334.78");
  command->add_option("--unit", options->unit, "The work unit (satuan kerja) that buys it");
  CLI::Option* source =
      command->add_option("--source", options->source, "Who appends (default kembarctl/USER@HOST)");
  command
      ->add_option("--position", options->position,
                   "The source's own position, which must grow; a repeated one is not appended "
                   "(default: the clock)")
      ->check(CLI::PositiveNumber)
      ->needs(source);
}

void AddLog(CLI::App* app, Context* context) {
  CLI::App* log = AddGroup(app, "log", "List the logs, read one, create or remove one");
  AddLogList(log, context);
  const auto [read, options] =
      AddCommand(log, context, "read", "Print committed records, one JSON object each", RunRead);
  read->add_option("--from", options->from, "First index")->transform(NumberAsPrinted());
  read->add_option("--to", options->to, "Last index (default: the last committed)")
      ->transform(NumberAsPrinted());
  read->add_flag("--follow", options->follow, "Wait for new records and print them");
  AddShared(read, context, {"--at"});
  AddLogCreate(log, context);
  AddLogRemove(log, context);
}

void AddConfig(CLI::App* app, Context* context) {
  CLI::App* config = AddGroup(app, "config", "Change a log's protection while it runs");
  const auto [set, protection] =
      AddCommand(config, context, "set", "Change the protection mode and its numbers", RunSet);
  AddProtection(set, protection);
  AddShared(set, context, {"--reason"});
}

void AddMember(CLI::App* app, Context* context) {
  CLI::App* group = AddGroup(app, "member", "Add a mirror to a log, or remove one");
  const auto [add, member] =
      AddCommand(group, context, "add", "Add a mirror; it counts as soon as it holds all records",
                 RunAddMember);
  add->add_option("member", *member, "NAME=HOST:PORT")->required();
  AddShared(add, context, {"--reason"});
  const auto [remove, name] =
      AddCommand(group, context, "remove", "Remove a mirror", RunRemoveMember);
  remove->add_option("name", *name, "Its name")->required();
  AddShared(remove, context, {"--reason"});
}

}  // namespace kembar::ctl
