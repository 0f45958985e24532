// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/erasure.h"

#include <algorithm>
#include <map>
#include <utility>

#include "proto/wire/release.h"
#include "proto/wire/signed_order.h"
#include "replicator/log/record.h"
#include "replicator/schema/erasure_order.h"

namespace kembar::copies {
namespace {

// How long a record may take from the primary's answer to the view of another site.
constexpr client::Millis kOrderArrivesIn{5'000};

// Makes a call of the service. It asks again while the error is `passing`, until `give_up`.
template <class Request, class Response>
Result<Response> AskAboutErasure(const client::LogHandle& handle, const client::NodeView& site,
                                 grpc::Status (v1::ContentRelease::Stub::*method)(
                                     grpc::ClientContext*, const Request&, Response*),
                                 const Request& request, Code passing,
                                 const client::Deadline& give_up) {
  if (!site.reachable) return site.error.Prepend(Msg::Plain(site.label()));
  const auto node = handle.cluster()->Stubs(site.address);
  for (client::Backoff backoff;;) {
    Result<Response> answer = client::Call(node->erasure.get(), method, request, handle.timeout(),
                                           Msg::Plain(site.label()));
    if (answer.ok() || answer.status().code() != passing || !backoff.Wait(give_up)) return answer;
  }
}

// A silent site may hold the log.
std::vector<const client::NodeView*> SitesForErasure(const client::LogHandle& handle) {
  std::vector<const client::NodeView*> sites;
  for (const client::NodeView& node : handle.cluster()->nodes()) {
    if (!node.reachable || node.Log(handle.log()) != nullptr) sites.push_back(&node);
  }
  return sites;
}

// One cancellation is enough. Otherwise the order has come as far as the slowest site.
void JoinErasure(const v1::ReleaseInfo& one, v1::ReleaseInfo* all) {
  // The states ascend: ordered, waiting, done, cancelled.
  const bool cancelled = std::max(one.state(), all->state()) == v1::RELEASE_STATE_CANCELLED;
  all->set_state(cancelled ? v1::RELEASE_STATE_CANCELLED : std::min(one.state(), all->state()));
  if (all->cancelled_by().empty()) all->set_cancelled_by(one.cancelled_by());
  if (all->reason().empty()) all->set_reason(one.reason());
  if (all->details().files().empty()) *all->mutable_details() = one.details();
  all->set_bytes(std::max(one.bytes(), all->bytes()));
  all->set_wait_left_s(std::max(one.wait_left_s(), all->wait_left_s()));
}

// Each site that has answered speaks for its own signature.
void JoinSignatures(ErasureAtSites* erasure) {
  std::map<std::string, v1::ReleaseInfo::Signature> signatures;
  for (const auto& [teller, info] : erasure->sites) {
    for (const v1::ReleaseInfo::Signature& one : info.signed_by()) {
      const bool answers = std::ranges::any_of(
          erasure->sites, [&one](const auto& site) { return site.first == one.site(); });
      if (!answers || one.site() == teller) signatures.emplace(one.site(), one);
    }
  }
  erasure->all.clear_signed_by();
  for (const auto& signature : signatures) *erasure->all.add_signed_by() = signature.second;
}

}  // namespace

Result<v1::PlanReleaseResponse> PreviewErasure(const client::LogHandle& handle,
                                               const client::NodeView& site,
                                               const ErasureRequest& wish) {
  auto request = client::RequestFor<v1::PlanReleaseRequest>(handle.log());
  request.set_path(wish.path);
  request.set_older_than_s(wish.older_than_s);
  request.set_reason(wish.reason);
  return AskAboutErasure(handle, site, &v1::ContentRelease::Stub::Plan, request, Code::kUnavailable,
                         handle.deadline());
}

Status AppendErasureRecord(const client::LogHandle& handle, const v1::ReleaseRecord& record) {
  if (!ParseErasureItem(record.item())) {
    return {Code::kCorrupt, Msg("the node has sent a wrong record")};
  }
  return handle.Put(kNoPackage, record.item(), record.payload()).status();
}

// The id derives from the order's digest, which is what a person signs. So the two must match.
Result<v1::ListReleasesResponse> FetchErasureDetails(const client::LogHandle& handle,
                                                     const client::NodeView& site,
                                                     const std::string& id) {
  auto request = client::RequestFor<v1::ListReleasesRequest>(handle.log());
  request.set_id(id);
  request.set_details(true);
  ASSIGN_OR_RETURN(v1::ListReleasesResponse answer,
                   AskAboutErasure(handle, site, &v1::ContentRelease::Stub::List, request,
                                   Code::kNotFound, handle.deadline().Within(kOrderArrivesIn)));
  if (answer.releases_size() == 1 && answer.releases(0).digest().size() == sizeof(Digest) &&
      ErasureId(DigestFromBytes(answer.releases(0).digest())) == id) {
    return answer;
  }
  return Status(Code::kCorrupt, Msg("the node has sent a wrong record"));
}

Status SignErasureOrder(const client::LogHandle& handle, const client::NodeView& site,
                        const v1::ReleaseInfo& seen) {
  auto request = client::RequestFor<v1::SignReleaseRequest>(handle.log());
  request.set_id(seen.id());
  request.set_digest(seen.digest());
  request.set_actor(client::Actor());
  ASSIGN_OR_RETURN(*request.mutable_signed_order(),
                   SignOrder(ErasureTextOfPerson(DigestFromBytes(seen.digest()), site.name)));
  ASSIGN_OR_RETURN(const v1::ReleaseRecord record,
                   AskAboutErasure(handle, site, &v1::ContentRelease::Stub::Sign, request,
                                   Code::kUnavailable, handle.deadline()));
  return AppendErasureRecord(handle, record)
      .Prepend(Msg("{} has your signature, but the log lacks it", {site.name}))
      .WithHint(Msg("type the command again"));
}

Result<CancelledErasure> CancelErasureOrder(const client::LogHandle& handle, const std::string& id,
                                            const std::string& reason) {
  RETURN_IF_ERROR(handle.Open());
  auto request = client::RequestFor<v1::CancelReleaseRequest>(handle.log());
  request.set_id(id);
  request.set_actor(client::Actor());
  request.set_reason(reason);
  const client::Deadline give_up = handle.deadline().Within(kOrderArrivesIn);
  CancelledErasure cancelled;
  v1::ReleaseRecord record;
  for (const client::NodeView* site : SitesForErasure(handle)) {
    const Result<v1::ReleaseRecord> answer = AskAboutErasure(
        handle, *site, &v1::ContentRelease::Stub::Cancel, request, Code::kNotFound, give_up);
    if (answer.ok()) {
      cancelled.sites.push_back(site->name);
      record = *answer;
    } else if (cancelled.error.ok()) {
      cancelled.error = answer.status();
    }
  }
  if (cancelled.sites.empty()) return cancelled.error;
  const Status appended = AppendErasureRecord(handle, record);
  if (cancelled.error.ok()) {
    if (!appended.ok())
      handle.audience()->Warn(appended.Prepend(Msg("the log lacks the cancellation")));
  } else if (cancelled.error.advice().empty() && cancelled.error.code() != Code::kPrecondition) {
    cancelled.error =
        cancelled.error.WithHint(Msg("type the command again when that site is back"));
  }
  return cancelled;
}

Result<std::vector<v1::ListReleasesResponse>> AskForErasures(const client::LogHandle& handle) {
  RETURN_IF_ERROR(handle.Open());
  std::vector<const client::NodeView*> sites = SitesForErasure(handle);
  if (!handle.at().empty()) {
    ASSIGN_OR_RETURN(const client::NodeView* const named, handle.Site(handle.at()));
    sites = {named};
  }
  std::vector<v1::ListReleasesResponse> answers;
  std::vector<Status> silent;
  auto request = client::RequestFor<v1::ListReleasesRequest>(handle.log());
  request.set_with_files(true);
  for (const client::NodeView* site : sites) {
    Result<v1::ListReleasesResponse> answer = AskAboutErasure(
        handle, *site, &v1::ContentRelease::Stub::List, request, Code::kOk, handle.deadline());
    if (answer.ok()) {
      answers.push_back(*std::move(answer));
    } else {
      silent.push_back(answer.status());
    }
  }
  if (answers.empty() && !silent.empty()) return silent.front();
  for (const Status& why : silent) {
    handle.audience()->Note(Msg("warning: the list lacks a site: {}", {why.what()}));
  }
  return answers;
}

std::vector<ErasureAtSites> JoinErasures(const std::vector<v1::ListReleasesResponse>& answers) {
  std::vector<ErasureAtSites> erasures;
  for (const v1::ListReleasesResponse& answer : answers) {
    for (const v1::ReleaseInfo& one : answer.releases()) {
      auto known = std::ranges::find_if(
          erasures, [&one](const ErasureAtSites& other) { return other.all.id() == one.id(); });
      if (known == erasures.end()) known = erasures.insert(known, {one, {}});
      JoinErasure(one, &known->all);
      known->sites.emplace_back(answer.node(), one);
    }
  }
  for (ErasureAtSites& erasure : erasures) {
    JoinSignatures(&erasure);
    // A site that does not know the order yet still holds the contents.
    if (erasure.sites.size() < answers.size() && erasure.all.state() == v1::RELEASE_STATE_DONE) {
      erasure.all.set_state(v1::RELEASE_STATE_WAITING);
    }
  }
  std::ranges::stable_sort(erasures, {}, [](const ErasureAtSites& one) { return one.all.index(); });
  return erasures;
}

}  // namespace kembar::copies
