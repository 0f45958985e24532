// SPDX-License-Identifier: Apache-2.0
// cmd_support.cc — `support`: writes one text file that describes this server for whoever helps.
// It works when nothing else does: a part that cannot be read says so, and the others are written.
#include <absl/strings/str_split.h>
#include <fcntl.h>
#include <unistd.h>

#include <filesystem>

#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/service/host.h"
#include "node/service/program.h"
#include "replicator/base/json.h"
#include "tools/common/files/tree.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/setup/setup.h"
#include "tools/kembarctl/setup/support_filter.h"

namespace kembar::ctl {
namespace {

struct SupportOptions {
  std::string to;
  std::string dir = common::kConfigDir;
};

std::vector<std::string> SupportLines(const std::string& text) {
  return absl::StrSplit(text, '\n', absl::SkipEmpty());
}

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
    const common::Json status = common::StatusJson(view);
    common::Json kept;
    for (const char* key : {"log", "epoch", "primary", "mode", "state", "commit_index"}) {
      kept[key] = status[key];
    }
    kept["nodes"] = common::ListOf(view.nodes, node);
    kept["sources"] = common::ListOf(view.sources, source);
    kept["alarms"] = common::ListOf(view.alarms, alarm);
    logs.push_back(std::move(kept));
  }
  return logs.dump(2, ' ', false, common::Json::error_handler_t::replace) + "\n";
}

// Metrics with the name of a table are left out, because a table may be named after a tender.
Result<std::string> DescribeAgent(const std::string& dir) {
  ASSIGN_OR_RETURN(const common::AgentFile file, common::ReadAgentFile(dir + "/agent.toml"));
  ASSIGN_OR_RETURN(const std::string page, office::FetchPage(file.http, "/metrics"));
  std::string text;
  for (const std::string& line : SupportLines(page)) {
    if (line.starts_with("kembar_agent_") && line.find("table=") == line.npos) text += line + "\n";
  }
  return text;
}

Result<std::string> DescribeJournal(const std::string& unit, const OwnWording& wording) {
  ASSIGN_OR_RETURN(const std::string entries,
                   office::OutputOf({.argv = {"journalctl", "--unit", unit, "--lines=300", "--all",
                                              "--output=json", "--quiet"}}));
  std::string text;
  for (const std::string& line : SupportLines(entries)) {
    const common::Json entry = ParseJson<common::Json>(line);
    const auto field = [&entry](const char* name) {
      return entry.contains(name) && entry[name].is_string() ? entry[name].get<std::string>() : "";
    };
    int64_t time_us = 0;
    if (!ReadNumber(field("__REALTIME_TIMESTAMP"), &time_us)) continue;
    // What systemd itself says about a service has no data of that service.
    const std::string message = field("MESSAGE");
    text += Fill("{} <{}> {}\n", {JsonTime(time_us), field("PRIORITY"),
                                  field("_PID") == "1" ? message : wording.Filter(message)});
  }
  return text;
}

Result<Answer> RunSupport(Context* context, const SupportOptions& options) {
  const OwnWording wording = LearnInstalledWording();
  std::string text = "Kembar on this server, at " + JsonTime(WallUs()) +
                     ".\nSecrets and tender data are left out. The sign … stands in their place.\n";
  common::Json unread = common::Json::array();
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

  RETURN_IF_ERROR(WriteFile(options.to, text, {.mode = 0600, .must_be_new = true}));
  return Answer{{{"file", options.to}, {"bytes", text.size()}, {"unread", unread}},
                Stack({Line("{file} is written. It has no secrets and no tender data."),
                       If("unread", Line("These parts could not be read: {unread}.")),
                       Line("Next: read it, and send it to the person who helps you")})};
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
