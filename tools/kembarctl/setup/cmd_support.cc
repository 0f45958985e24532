// SPDX-License-Identifier: Apache-2.0
// cmd_support.cc — `support`: writes one text file that describes this server for whoever helps.
// It works when nothing else does: a part that cannot be read says so, and the others are written.
#include <absl/strings/str_split.h>
#include <fcntl.h>
#include <unistd.h>

#include <filesystem>

#include "node/service/files.h"
#include "node/service/host.h"
#include "node/service/program.h"
#include "proto/wire/convert.h"
#include "replicator/log/epoch_history.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/setup/setup.h"
#include "tools/kembarctl/setup/support_filter.h"
#include "tools/office/site/log_evidence.h"

namespace kembar::ctl {
namespace {

struct SupportOptions {
  std::string to;
  std::string dir = common::kConfigDir;
};

OwnWording LearnInstalledWording() {
  OwnWording wording;
  for (const char* program : {"kembarctl", "kembard", "kembar-agent", "kembar-notify"}) {
    wording.Learn(ContentOrNothing(InstalledProgram(program)));
  }
  return wording;
}

// For programs of the system, which know nothing about tenders.
std::string SystemOutput(const std::vector<std::string>& words) {
  const Result<ProgramEnd> ended = RunProgram({words});
  return ended.ok() ? ended->output : ended.status().message() + "\n";
}

Result<std::string> DescribeSystem() {
  std::string text = SystemOutput({"uname", "-snrm"}) +
                     SystemOutput({"grep", "PRETTY_NAME", "/etc/os-release"}) +
                     SystemOutput({"grep", "^Mem", "/proc/meminfo"}) +
                     SystemOutput({"df", "--local", "--human-readable", "--print-type"});
  for (const char* program : {"kembarctl", "kembard", "kembar-agent"}) {
    text += SystemOutput({InstalledProgram(program), "--version"});
  }
  if (!office::HasSystemd()) return text + "systemd does not run\n";
  return text + SystemOutput({"systemctl", "--version"}) +
         SystemOutput({"systemctl", "list-units", "--all", "--plain", "--no-legend", "kembar*",
                       "postgresql*"});
}

Result<std::string> DescribeChecks(const std::string& dir, const OwnWording& wording) {
  ASSIGN_OR_RETURN(const std::vector<CheckResult> checks, office::CheckDaemons(dir));
  std::string text;
  for (const CheckResult& check : checks) {
    text +=
        Fill("{}, {}: {}\n", {check.program, check.what,
                              check.result.ok() ? "ok" : wording.Filter(check.result.message())});
  }
  return text;
}

// Only numbers and the names of logs, nodes, sources and alarms are kept as they are.
Result<std::string> DescribeLogs(Context* context, const OwnWording& wording) {
  ASSIGN_OR_RETURN(const client::Cluster* cluster, context->handle.Connect());
  common::Json logs = common::Json::array();
  for (const std::string& log : cluster->Logs()) {
    const common::LogView view = common::MakeLogView(cluster->nodes(), log);
    const auto node = [&wording](const common::NodeRow& row) -> common::Json {
      return {{"name", row.name},
              {"version", row.version},
              {"reachable", row.reachable},
              {"durable_index", common::OrNull(row.durable_index)},
              {"lag_seconds", common::OrNull(row.lag_seconds)},
              {"quarantines", row.quarantines},
              {"trouble", wording.Filter(row.trouble)}};
    };
    const auto source = [](const v1::SourceStatus& one) -> common::Json {
      return {{"source", one.source()},
              {"age_seconds", common::AgeSeconds(one)},
              {"retired", one.retired()}};
    };
    const auto alarm = [&wording](const common::AlarmRow& row) -> common::Json {
      return {{"id", row.id},
              {"severity", SeverityName(row.severity)},
              {"nodes", row.nodes},
              {"text", wording.Filter(row.text)}};
    };
    logs.push_back({{"log", view.log},
                    {"epoch", EpochNumber(view.epoch)},
                    {"primary", common::OrNull(!view.primary.empty(), view.primary)},
                    {"mode", ModeText(view.config.mode())},
                    {"state", LogStateText(view.state)},
                    {"commit_index", view.commit_index},
                    {"nodes", common::ListOf(view.nodes, node)},
                    {"sources", common::ListOf(view.sources, source)},
                    {"alarms", common::ListOf(view.alarms, alarm)}});
  }
  return logs.dump(2, ' ', false, common::Json::error_handler_t::replace) + "\n";
}

// Metrics with the name of a table are left out, because a table may be named after a tender.
Result<std::string> DescribeAgent(const std::string& dir) {
  ASSIGN_OR_RETURN(const common::AgentFile file, common::ReadAgentFile(dir + "/agent.toml"));
  ASSIGN_OR_RETURN(const std::string page, office::FetchPage(file.http, "/metrics"));
  std::string text;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(page, '\n'))) {
    if (line.starts_with("kembar_agent_") && line.find("table=") == line.npos) text += line + "\n";
  }
  return text;
}

Result<std::string> DescribeJournal(const std::string& unit, const OwnWording& wording) {
  ASSIGN_OR_RETURN(const auto entries, office::ReadServiceJournal(unit));
  std::string text;
  for (const office::ServiceJournalEntry& entry : entries) {
    // What systemd itself says about a service has no data of that service.
    text +=
        Fill("{} <{}> {}\n", {JsonTime(entry.time_us), entry.priority,
                              entry.from_systemd ? entry.message : wording.Filter(entry.message)});
  }
  return text;
}

struct SupportFile {
  std::string path;
  size_t bytes = 0;
  std::vector<std::string> unread;  // the parts that could not be read

  common::Json Json() const { return {{"file", path}, {"bytes", bytes}, {"unread", unread}}; }
  std::string Text() const {
    return SayLine("{file} is written. It has no secrets and no tender data.", path) +
           (unread.empty() ? "" : SayLine("These parts could not be read: {unread}.", unread)) +
           SayLine("Next: read it, and send it to the person who helps you");
  }
};

Result<SupportFile> RunSupport(Context* context, const SupportOptions& options) {
  const OwnWording wording = LearnInstalledWording();
  std::string text = "Kembar on this server, at " + JsonTime(WallUs()) +
                     ".\nSecrets and tender data are left out. The sign … stands in their place.\n";
  std::vector<std::string> unread;
  const auto add = [&](const std::string& part, const Result<std::string>& found) {
    if (!found.ok()) unread.push_back(part);
    text += "\n== " + part + "\n" +
            (found.ok() ? *found : "not read: " + wording.Filter(found.status().message()) + "\n");
  };
  add("system", DescribeSystem());
  add("doctor", DescribeChecks(options.dir, wording));
  add("status", DescribeLogs(context, wording));
  for (const auto& [program, config] : office::kDaemons) {
    const std::string file = options.dir + "/" + config;
    if (std::error_code error; !std::filesystem::exists(file, error)) continue;
    const Result<std::string> all =
        office::OutputOf({.argv = {InstalledProgram(program), "--config", file, "--print-config"}});
    add(config, all.ok() ? Result<std::string>(FilterConfig(*all)) : all);
    if (std::string_view(program) == "kembar-agent") add("metrics", DescribeAgent(options.dir));
  }
  for (const char* unit : office::kServiceUnits) {
    if (office::HasSystemd())
      add(std::string("journal of ") + unit, DescribeJournal(unit, wording));
  }

  RETURN_IF_ERROR(WriteFile(options.to, text, {.must_be_new = true}));
  return SupportFile{options.to, text.size(), unread};
}

}  // namespace

void AddSupportCommand(CommandLine* line) {
  const auto o = std::make_shared<SupportOptions>();
  line->Add("support",
            Msg("Describe this server for whoever helps, without secrets or tender data"),
            RunSupport, o)
      .Is({.brief = MsgPattern("Describe this server for whoever helps"), .despite_settings = true})
      .Option("--to", &o->to, Msg("The new text file"), kRequired)
      .Option("--dir", &o->dir, Msg("Where the configuration is stored"));
}

}  // namespace kembar::ctl
