// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/access.h"

#include <grpc/grpc_security_constants.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <utility>

#include "node/connection/credentials.h"
#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/refusals.h"

namespace kembar {
namespace {

constexpr int64_t kPollEveryUs = 1'000'000;
constexpr size_t kVerdictsMax = 10'000;

// The right that each method needs. A new method must be named here before anybody can call it.
struct Methods {
  Right right;
  std::string_view service;
  std::vector<std::string_view> names;
};
const Methods kMethods[] = {
    {Right::kStatus, "/grpc.health.v1.Health/", {"Check", "Watch"}},
    {Right::kStatus, "/grpc.reflection.v1alpha.ServerReflection/", {"ServerReflectionInfo"}},
    {Right::kStatus, "/kembar.v1.Admin/", {"Status", "DialBack"}},
    {Right::kAppend, "/kembar.v1.Admin/", {"RaiseAlarms"}},
    {Right::kRead, "/kembar.v1.Admin/", {"ListQuarantine", "ReadQuarantine"}},
    {Right::kRead, "/kembar.v1.Log/", {"SourcePosition", "Read", "Watch"}},
    {Right::kRead,
     "/kembar.v1.Tender/",
     {"ListPackages", "ShowPackage", "PackageHistory", "Statement", "ListItems", "GetItem"}},
    // The hash of a record lets a caller test a guess of its content, so it needs the same right.
    {Right::kRead, "/kembar.v1.Tender/", {"Prove", "TreeProof"}},
    {Right::kRead, "/kembar.v1.Tender/", {"Space"}},  // it names files
    {Right::kRead, "/kembar.v1.Blob/", {"Get", "FirstUses", "NeverArrived"}},
    {Right::kRead, "/kembar.v1.Checkpoints/", {"Get"}},
    {Right::kAdminister, "/kembar.v1.Checkpoints/", {"RotateKeys", "Acknowledge"}},
    // A cancel only keeps data, so a person of the other site needs no grant for it.
    {Right::kStatus, "/kembar.v1.ContentRelease/", {"List", "Cancel"}},
    {Right::kAdminister, "/kembar.v1.ContentRelease/", {"Plan", "Sign"}},
    {Right::kAppend, "/kembar.v1.Log/", {"Append", "AppendStream"}},
    {Right::kAppend, "/kembar.v1.Blob/", {"Missing", "Put", "Ensure", "Abandon", "Needs"}},
    {Right::kReplicate, "/kembar.v1.Replication/", {"Link"}},
    {Right::kAdminister,
     "/kembar.v1.Admin/",
     {"CreateLog", "Fence", "Promote", "Approve", "PauseAppends", "ChangeConfig", "AppendNote",
      "Repair", "RemoveLog", "Verify"}},
};

}  // namespace

Result<Right> RightFor(std::string_view method) {
  for (const auto& [right, service, names] : kMethods) {
    if (!method.starts_with(service)) continue;
    if (std::ranges::count(names, method.substr(service.size())) != 0) return right;
  }
  return Status(Code::kNotFound, Msg("nobody may call {}", {method}));
}

void AccessControl::ReloadIfChanged() {
  if (MonoUs() < poll_at_us_ && known_.size() < kVerdictsMax) return;
  poll_at_us_ = MonoUs() + kPollEveryUs;
  known_.clear();
  if (file_.empty()) return;
  std::error_code error;
  const auto written = std::filesystem::last_write_time(file_, error);
  // A file that could not be read may be readable now without having been written.
  if (!error && written == written_ && trouble_.ok()) return;
  written_ = written;
  Result<AccessRules> rules = AccessRules::Load(file_);
  const Status before = std::exchange(trouble_, rules.status());
  if (rules.ok()) {
    rules_ = *std::move(rules);
    LogInfo("access_read file=\"{}\"", file_);
    if (!rules_.mistake().ok())
      LogError("access_mistaken error=\"{}\"", rules_.mistake().ToString());
  } else if (trouble_.message() != before.message()) {
    LogError("access_unchanged error=\"{}\"", trouble_.ToString());
  }
}

Status AccessControl::trouble() {
  const MutexLock lock(&mutex_);
  ReloadIfChanged();
  return trouble_;
}

Status AccessControl::mistake() {
  const MutexLock lock(&mutex_);
  ReloadIfChanged();
  return rules_.mistake();
}

AccessDecision AccessControl::Judge(const Identity& caller, const AccessRequest& request) {
  const std::string key = caller.ToString() + " " + request.ToString();
  const MutexLock lock(&mutex_);
  ReloadIfChanged();
  const auto known = known_.find(key);
  if (known != known_.end()) return known->second;
  return known_.emplace(key, rules_.Judge(caller, request, institution_, WallUs())).first->second;
}

grpc::Status AccessControl::Process(const InputMetadata& metadata, grpc::AuthContext* connection,
                                    OutputMetadata* /*consumed*/, OutputMetadata* /*response*/) {
  const auto path = metadata.find(":path");
  const std::string method =
      path == metadata.end() ? "" : std::string(path->second.data(), path->second.size());
  const Result<Identity> caller = CertifiedPeer(*connection);
  if (!caller.ok()) {
    const auto was = connection->FindPropertyValues(GRPC_PEER_SPIFFE_ID_PROPERTY_NAME);
    ReportRefusal(RefusalKind::kCall,
                  was.empty() ? "unknown" : std::string(was.front().data(), was.front().size()),
                  caller.status().message());
    return {grpc::StatusCode::UNAUTHENTICATED, caller.status().message()};
  }
  const Result<Right> right = RightFor(method);
  AccessDecision verdict = right.ok() ? Judge(*caller, {.right = *right}) : AccessDecision();
  // The right `report` also admits to Append and AppendStream. AccessGate::LogToAppend and
  // CheckAuthors then limit the sources and items.
  if (!verdict.allowed && method.starts_with("/kembar.v1.Log/Append") && right.ok()) {
    verdict = Judge(*caller, {.right = Right::kReport});
  }
  if (verdict.allowed && *right == Right::kAdminister) {
    LogInfo("order caller={} method={} letter=\"{}\"", caller->ToString(), method, verdict.letter);
  }
  if (verdict.allowed) return grpc::Status::OK;
  const std::string needed(right.ok() ? RightName(*right) : "none");
  ReportRefusal(RefusalKind::kCall, caller->ToString(), method + " needs the right " + needed);
  return {grpc::StatusCode::PERMISSION_DENIED,
          Msg("{} may not call {} here: it needs the right \"{}\" in the access.toml of this node",
              {caller->ToString(), method, needed})
              .English()};
}

}  // namespace kembar
