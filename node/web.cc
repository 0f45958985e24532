// SPDX-License-Identifier: Apache-2.0
#include "node/web.h"

#include "kembar/v1/tender.pb.h"
#include "node/http/log_pages.h"
#include "replicator/base/config_text.h"

namespace kembar {
namespace {

// How long each may wait for a list of packages. One thread answers all plain requests, also those
// of load balancers, so it waits the shortest.
constexpr int64_t kPlainWaitMs = 1'000;
constexpr int64_t kBrowserWaitMs = 10'000;
constexpr int64_t kStatementWaitMs = 300'000;

}  // namespace

WebFrontend::WebFrontend(const std::string& node, Engine* engine, const DocumentLedgers* ledgers,
                         bool certified, SummaryStore* summaries,
                         const std::function<NodeSnapshot()>& snapshot)
    : certified_(certified),
      snapshot_(snapshot),
      catalog_(node, engine, ledgers, certified, summaries),
      committee_(node, snapshot,
                 {.catalog = &catalog_, .wait_ms = kBrowserWaitMs, .calls = &status_pages_}),
      https_([this](const WebRequest& request) { return committee_.Answer(request); }) {}

HttpPages WebFrontend::PlainPages(const std::string& listen) {
  const bool local = IsLoopback(ParseHostPort(listen)->host);
  return NodePages(snapshot_, {.catalog = local ? &catalog_ : nullptr,
                               .wait_ms = kPlainWaitMs,
                               .calls = &status_pages_,
                               .only_counts = certified_});
}

void WebFrontend::Serve(const PageConfig& config) {
  const MutexLock lock(&serving_);
  served_ = config;
  https_.Serve(config);
}

void WebFrontend::TakeRenewedCertificate() {
  const MutexLock lock(&serving_);
  if (https_.IsRenewed(served_)) https_.Serve(served_);
}

Status WebFrontend::WriteStatement(const std::string& log, const v1::StatementRequest& request,
                                   v1::StatementResponse* response) {
  const NodeSnapshot node = snapshot_();
  ASSIGN_OR_RETURN(const LogAccess access,
                   LogAccess::Open(node, {&catalog_, kStatementWaitMs, nullptr, true}, log));
  const StatementOptions wish{request.package(),
                              request.indonesian() ? Language::kIndonesian : Language::kEnglish,
                              request.from_us(), request.to_us()};
  ASSIGN_OR_RETURN(const PrintedStatement statement, MakeStatement(access, wish));
  response->set_text(request.html() ? StatementHtml(statement) : StatementMarkdown(statement));
  response->set_facts(statement.facts);
  return {};
}

// The catalog stops first, because requests may be waiting for it.
void WebFrontend::Stop() {
  catalog_.Stop();
  https_.Stop();
  status_pages_.Stop();
}

}  // namespace kembar
