// SPDX-License-Identifier: Apache-2.0
// cmd_report.cc — `report`: an outage report that an official can sign. A node writes it, with the
// code that also serves the committee's page.
#include <cstdio>

#include "replicator/base/escape.h"
#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record_time.h"
#include "tools/kembarctl/access/page_commands.h"
#include "tools/kembarctl/packages/shown_package.h"
#include "tools/restore/plan/package_names.h"

namespace kembar::ctl {
namespace {

struct ReportOptions {
  std::string package;
  std::string format = "markdown";
  std::string from, to;
};

// Returns the status, and adds who chose the current primary, when, and why.
Result<Answer> DescribeLog(Context* context) {
  ASSIGN_OR_RETURN(Answer status, ShowStatusOfLog(context));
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
  const v1::ControlState& control = log.control();
  status.json["last_change"] = {{"primary", control.primary()},
                                {"actor", control.actor()},
                                {"reason", control.reason()},
                                {"word", control.assurance()},
                                {"time", common::TimeOrNull(time_us)}};
  status.layout = Stack({status.layout,
                         Line("\n{last_change.primary} is the primary site since "
                              "{last_change.time:time}: {last_change.reason}"),
                         If("last_change.actor", Line("By: {last_change.actor}")),
                         If("last_change.word", Line("Assurance given: {last_change.word}"))});
  return status;
}

Result<Answer> FactsOfReport(Context* context, const std::string& package) {
  return package.empty() ? DescribeLog(context) : AnswerOf(ShowPackage(context, package));
}

// A node of version 0.1.0 writes no statement. Then the page has what the commands print.
Result<Answer> ReportOfOldNode(Context* context, const ReportOptions& options) {
  if (options.format != "markdown" || !options.from.empty() || !options.to.empty()) {
    return Status(Code::kPrecondition, Msg("this node is too old to write such a statement"),
                  Msg("upgrade it, or name another one with --at"));
  }
  ASSIGN_OR_RETURN(Answer answer, FactsOfReport(context, options.package));
  const std::string title =
      Say(options.package.empty() ? Msg("Outage report") : Msg("Statement about a tender package"));
  answer.layout = [title, facts = answer.layout](const common::Json& json) {
    return "# " + title + "\n\n" + Say("as of {}", {TimestampText(WallUs(), 0, ReaderLanguage())}) +
           "\n\n" + MarkdownBlock(facts(json)) + "\n" + Say("Place and date:") +
           " ____________\n\n" + Say("Name, office and signature:") + " ____________\n";
  };
  return answer;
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
  if (!view->status.has_release()) return ReportOfOldNode(context, options);
  std::string text, facts;
  const auto take = [&](const v1::StatementResponse& part) {
    text += part.text();
    facts += part.facts();
    return true;
  };
  const auto node = context->handle.cluster()->Stubs(view->address);
  RETURN_IF_ERROR(client::ReadStream(node->tender, &v1::Tender::Stub::Statement, request, take,
                                     client::Deadline::Never(), client::kMayBeSilent));
  if (context->globals.output != "json") {
    // It is a file, so it is not folded or coloured. But a node's text must not steer a terminal.
    for (size_t begin = 0, end = 0; begin < text.size(); begin = end + 1) {
      end = std::min(text.find('\n', begin), text.size());
      std::puts(PlainLine(std::string_view(text).substr(begin, end - begin)).c_str());
    }
    return Answer{};
  }
  const common::Json stated = ParseJson<common::Json>(facts, kOwnJson);
  const bool named =
      options.package.empty() || (stated.contains("package") && stated["package"].is_string());
  if (!stated.is_object() || !named) {
    return Status(Code::kCorrupt, Msg("the statement of {} cannot be read", {view->label()}));
  }
  ASSIGN_OR_RETURN(Answer answer, FactsOfReport(context, stated.value("package", "")));
  answer.json["statement"] = stated;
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
