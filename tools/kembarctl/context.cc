// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/context.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <sstream>

#include "node/service/fold_text.h"
#include "tools/terminal/screen.h"

namespace kembar::ctl {

Result<client::Cluster*> Context::Connect() {
  if (cluster_) return cluster_.get();
  std::vector<std::string> addresses =
      absl::StrSplit(globals.node, absl::ByAnyChar(", \t\r\n"), absl::SkipEmpty());
  if (addresses.empty()) {
    return WrongUsage("no site is given",
                      "--node HOST:PORT, or once: export KEMBAR_NODE=HOST:PORT");
  }
  auto cluster = std::make_unique<client::Cluster>(std::move(addresses));
  cluster->LookOnlyFor(globals.log);
  RETURN_IF_ERROR(cluster->Refresh());
  cluster_ = std::move(cluster);
  return cluster_.get();
}

Status Context::Open() {
  if (!log_.empty()) return {};
  RETURN_IF_ERROR(Connect().status());
  ASSIGN_OR_RETURN(log_, cluster_->ResolveLog(globals.log));
  return {};
}

Result<const client::NodeView*> Context::Site(const std::string& name) {
  RETURN_IF_ERROR(Open());
  const client::NodeView* node = cluster_->Find(name);
  if (node == nullptr) {
    return Status(Code::kNotFound, "no site is called " + name, "see kembarctl status");
  }
  if (!node->reachable) return node->error.Prepend(node->name);
  return node;
}

Result<const client::NodeView*> Context::BestNode() {
  RETURN_IF_ERROR(Open());
  const client::NodeView* node = cluster_->BestReader(log_);
  if (node == nullptr) return Status(Code::kUnavailable, "no reachable node holds log " + log_);
  return node;
}

Result<std::shared_ptr<client::NodeStubs>> Context::Reader() {
  ASSIGN_OR_RETURN(const client::NodeView* node,
                   selected.at.empty() ? BestNode() : Site(selected.at));
  std::shared_ptr<client::NodeStubs> stubs = cluster_->Stubs(node->address);
  const v1::LogStatus* const status = node->Log(log_);
  if (status == nullptr) return stubs;
  const auto holds = [this](const client::NodeView& view) { return view.Log(log_) != nullptr; };
  const bool alone = std::ranges::count_if(cluster_->nodes(), holds) == 1;
  if (losses && !stubs->losses && (alone || status->damage().records() > 0)) stubs->losses = losses;
  const bool more =
      cluster_->Primary(log_) == nullptr && status->durable_index() > status->commit_index();
  if (more && !std::exchange(told_uncommitted_, true)) {
    Note("note: {} holds {} more records, which can be read only after a failover",
         {node->name, FormatCount(status->durable_index() - status->commit_index())});
  }
  return stubs;
}

Result<client::PrimaryFollower*> Context::Follower() {
  RETURN_IF_ERROR(Open());
  if (!follower_) follower_ = std::make_unique<client::PrimaryFollower>(cluster_.get(), log_);
  return follower_.get();
}

Result<std::shared_ptr<client::NodeStubs>> Context::Primary() {
  ASSIGN_OR_RETURN(client::PrimaryFollower * follower, Follower());
  return follower->Get(deadline());
}

Result<v1::AppendResponse> Context::Append(v1::Draft draft, const std::string& source,
                                           uint64_t position) {
  ASSIGN_OR_RETURN(client::PrimaryFollower * follower, Follower());
  if (position == 0) {
    return client::AppendNext(follower, source, {std::move(draft)}, &positions_[source], timeout());
  }
  auto request = client::RequestFor<v1::AppendRequest>(follower->log());
  request.set_source(source);
  request.set_position(position);
  *request.add_drafts() = std::move(draft);
  return client::AppendOnce(follower, request, timeout());
}

Result<v1::AppendResponse> Context::Put(const std::string& package, const std::string& item,
                                        std::string payload) {
  return Append(client::MakeDraft(v1::RECORD_KIND_PUT, package, item, std::move(payload)));
}

Result<std::unique_ptr<client::Appender>> Context::StartAppender(const std::string& source,
                                                                 client::Appender::AckFn on_ack) {
  const client::AppenderOptions options{.log = log_, .source = source, .timeout = timeout()};
  auto appender = std::make_unique<client::Appender>(cluster(), options, std::move(on_ack));
  RETURN_IF_ERROR(appender->Start());
  return appender;
}

Status Context::Confirm(std::string_view question, const std::string& word,
                        const std::string& refusal) const {
  if (globals.yes) return {};
  std::fflush(stdout);
  std::fprintf(stderr, "%s ",
               FoldText(Translate(question, ReaderLanguage()), ColumnsOf(STDERR_FILENO)).c_str());
  std::string typed;
  std::getline(std::cin, typed);
  // Only a person at the terminal has ended the line of the question.
  const bool echoed = std::cin.good() && isatty(STDIN_FILENO) != 0;
  if (!echoed && ColumnsOf(STDERR_FILENO) != 0) std::fputc('\n', stderr);
  if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(typed), word)) return {};
  return {Code::kCancelled, refusal};
}

Status Context::WrongUsage(const std::string& message, const std::string& hint) {
  wrong_usage = true;
  return Status(Code::kInvalid, message, hint);
}

client::Millis Context::timeout() const {
  return client::Millis(static_cast<int64_t>(globals.timeout_s * 1000));
}

std::string Context::Actor() {
  if (const Identity* self = OwnIdentity()) return self->ToString();
  const passwd* user = getpwuid(geteuid());
  const std::string name = user != nullptr ? user->pw_name : std::to_string(geteuid());
  return name + "@" + (HostName().empty() ? "unknown-host" : HostName());
}

std::string HostName() {
  char host[256] = "";
  return gethostname(host, sizeof host - 1) == 0 ? host : "";
}

double SecondsSince(int64_t start_ns) {
  const int64_t whole_ms = (MonoNs() - start_ns) / kMsNs;
  return static_cast<double>(whole_ms) / 1000;
}

void Print(std::string_view text) { std::fwrite(text.data(), 1, text.size(), stdout); }

void Note(std::string_view english, const std::vector<std::string>& values) {
  const std::string text = ForScreen(Printable(Say(english, values)) + "\n", STDERR_FILENO);
  std::fflush(stdout);
  std::fwrite(text.data(), 1, text.size(), stderr);
}

void Note(std::string_view english) {
  std::fflush(stdout);
  std::istringstream lines{std::string(english)};
  for (std::string line; std::getline(lines, line);) {
    const size_t indent = std::min(line.find_first_not_of(' '), line.size());
    std::string text = std::string(indent, ' ') +
                       Printable(Translate(line.substr(indent), ReaderLanguage())) + "\n";
    text = ForScreen(text, STDERR_FILENO);
    std::fwrite(text.data(), 1, text.size(), stderr);
  }
}

void PrintError(const Status& status) {
  const auto one_line = [](std::string_view label, const std::string& text) {
    return Say(label) + Printable(Translate(text, ReaderLanguage()));
  };
  std::string text = one_line("error: ", status.message());
  if (!status.hint().empty()) {
    const std::string hint = one_line("hint: ", status.hint());
    text += ColumnsOf(STDERR_FILENO) != 0 ? "\n" + hint : " (" + hint + ")";
  }
  std::fflush(stdout);
  std::fprintf(stderr, "%s\n", FoldText(text, ColumnsOf(STDERR_FILENO)).c_str());
}

}  // namespace kembar::ctl
