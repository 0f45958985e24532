// SPDX-License-Identifier: Apache-2.0
// cmd_report.cc — `report`: an outage report that an official can sign. A node writes it, with the
// code that also serves the committee's page.
#include <cstdio>
#include <variant>

#include "replicator/base/escape.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record_time.h"
#include "tools/common/status/statement.h"
#include "tools/kembarctl/packages/shown_package.h"
#include "tools/kembarctl/status/cmd_status.h"
#include "tools/restore/plan/package_names.h"

namespace kembar::ctl {
namespace {

struct ReportOptions {
  std::string package;
  std::string format = "markdown";
  std::string from, to;
};

// The status, and who chose the current primary, when, and why.
struct OutageFacts {
  StatusOfLog status;
  v1::ControlState control;
  int64_t changed_us = 0;  // 0: not known

  common::Json Json() const {
    common::Json json = status.Json();
    json["last_change"] = {{"primary", control.primary()},
                           {"actor", control.actor()},
                           {"reason", control.reason()},
                           {"word", control.assurance()},
                           {"time", common::TimeOrNull(changed_us)}};
    return json;
  }
};

Result<OutageFacts> DescribeLog(Context* context) {
  ASSIGN_OR_RETURN(StatusOfLog status, ShowStatus(context));
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->handle.BestNode());
  const v1::LogStatus& log = *node->Log(context->handle.log());
  auto request = client::RequestFor<v1::ReadRequest>(log.log());
  request.set_from(log.control_index());
  request.set_to(log.control_index());
  int64_t time_us = 0;
  const auto take = [&time_us](const v1::Record& record) {
    time_us = RecordTime(record);
    return true;
  };
  const auto stubs = context->handle.cluster()->Stubs(node->address);
  RETURN_IF_ERROR(client::ReadRecords(stubs.get(), request, context->handle.deadline(), take));
  return OutageFacts{std::move(status), log.control(), time_us};
}

// What `status` or `package show` says. It goes beside the node's statement.
Result<common::Json> FactsOfReport(Context* context, const std::string& package) {
  if (package.empty()) {
    ASSIGN_OR_RETURN(const OutageFacts outage, DescribeLog(context));
    return outage.Json();
  }
  ASSIGN_OR_RETURN(const ShownPackage shown, ShowPackage(context, package));
  return shown.Json();
}

Result<v1::StatementRequest> StatementRequestOf(const ReportOptions& options) {
  v1::StatementRequest request;
  request.set_html(options.format == "html");
  request.set_indonesian(ReaderLanguage() == Language::kIndonesian);
  if (!options.from.empty()) {
    ASSIGN_OR_RETURN(const int64_t from_us, ParseTime(options.from).Prepend(Msg("--from")));
    request.set_from_us(from_us);
  }
  if (!options.to.empty()) {
    ASSIGN_OR_RETURN(const int64_t to_us, ParseTime(options.to).Prepend(Msg("--until")));
    request.set_to_us(to_us);
  }
  return request;
}

Result<Answer> RunReport(Context* context, const ReportOptions& options) {
  ASSIGN_OR_RETURN(v1::StatementRequest request, StatementRequestOf(options));
  RETURN_IF_ERROR(context->handle.Open());
  request.set_log(context->handle.log());
  // The node also takes the key of any row.
  ASSIGN_OR_RETURN(const std::string package,
                   restore::PackageOrTyped(context->handle, options.package));
  request.set_package(ReadableText(package));
  const std::string& at = context->selected.at;
  ASSIGN_OR_RETURN(const client::NodeView* const view,
                   at.empty() ? context->handle.BestNode() : context->handle.Site(at));
  const auto node = context->handle.cluster()->Stubs(view->address);
  ASSIGN_OR_RETURN(const common::NodeStatement statement,
                   common::ReadStatement(node.get(), request));
  if (context->globals.output != "json") {
    const std::string& text = statement.text;
    // It is a file, so it is not folded or coloured. But a node's text must not steer a terminal.
    for (size_t begin = 0, end = 0; begin < text.size(); begin = end + 1) {
      end = std::min(text.find('\n', begin), text.size());
      std::puts(PlainLine(std::string_view(text).substr(begin, end - begin)).c_str());
    }
    return Answer();
  }
  if (!statement.facts) {
    return Status(Code::kCorrupt, Msg("the statement of {} cannot be read", {view->label()}));
  }
  Answer answer;
  ASSIGN_OR_RETURN(answer.json, FactsOfReport(context, statement.package));
  answer.json["statement"] = *statement.facts;
  return answer;
}

}  // namespace

void AddReportCommand(CommandLine* line) {
  const auto o = std::make_shared<ReportOptions>();
  line->Add("report", Msg("A statement to sign: about the latest outage, or about a package"),
            RunReport, o)
      .Is({.brief = MsgPattern("Write a statement to print and sign"), .verbatim = true})
      .Option("package", &o->package, Msg("Its code, or that of its tender (default: the outage)"))
      .Option("--format", &o->format, Msg("HTML prints well from a browser"),
              {.choices = {"markdown", "html"}})
      .Option("--from", &o->from, Msg("When the outage began (default: the log tells)"),
              {.excludes = "package"})
      .Option("--until", &o->to, Msg("When it ended, so that bidders could use SPSE again"),
              {.excludes = "package"})
      .Shared({"--at"});
}

}  // namespace kembar::ctl
