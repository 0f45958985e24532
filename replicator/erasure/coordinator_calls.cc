// SPDX-License-Identifier: Apache-2.0
// The operator's calls to ErasureCoordinator: plan, list, sign and cancel an erasure order.
#include <algorithm>
#include <map>
#include <utility>

#include "replicator/base/config_text.h"
#include "replicator/base/escape.h"
#include "replicator/erasure/coordinator.h"

namespace kembar {
namespace {

// More files than this are named by their folder, so that the answer fits into a message.
constexpr size_t kNamedFilesMax = 1'000;

// The only file, or the folder of all of them with a slash at its end. Empty: they have none.
std::string PathOfSurvey(const ErasureSurvey& survey) {
  if (survey.files.empty()) return {};
  std::string path = survey.files.begin()->second.path;
  if (survey.files.size() == 1) return path;
  for (const auto& [item, file] : survey.files) {
    path.erase(std::ranges::mismatch(path, file.path).in1, path.end());
  }
  return path.substr(0, path.rfind('/') + 1);
}

Msg WhyNewestStays() {
  return Msg(
      "the newest version stays, because the log has no deletion of the file. To release it, "
      "delete the file and give another order");
}

Msg WhyOlderStay() { return Msg("too new for this order, or too many for one order"); }

Status NothingToErase(const std::string& path, const VersionsOfPath& found) {
  const std::string name = PlainLine(path);
  if (found.superseded.empty() && found.living.empty()) {
    return {Code::kNotFound, Msg("the log has no file or folder {}", {name}),
            Msg("write it from the directory of the documents on, such as 2026/tender.pdf")};
  }
  if (found.superseded.empty()) {
    return {Code::kPrecondition,
            Msg("{} is still there, and has no deleted or replaced version", {name}),
            Msg("delete it in the application first, and wait until the agent has recorded that")};
  }
  return {
      Code::kPrecondition,
      Msg("each deleted or replaced version of {} is released already, or is too young", {name}),
      found.living.empty() ? Msg() : WhyNewestStays()};
}

}  // namespace

// The log says what the sites have done, and `own` what this site has stored itself. A primary can
// write any record, so this site's signature and its deletion are taken from `own`. The exception
// is `was_gone`: the contents were erased before this site could hold them.
ErasureView ErasureCoordinator::ViewOf(const ErasureEntry& entry, const Order& order) const {
  const LocalErasure& own = order.own;
  ErasureView view;
  view.id = entry.id;
  view.digest = entry.digest;
  view.reason = entry.order.reason;
  view.ordered = entry.ordered;
  view.bytes = own.person.empty() ? order.bytes.value_or(0) : own.bytes;
  const bool was_gone = !order.holds.value_or(true);
  if (entry.Gone() && was_gone) {
    for (const auto& [site, act] : entry.unchecked) view.signed_by[site] = act.person;
  }
  for (const auto& [site, act] : entry.signatures) {
    if (site != facts_.node || !own.person.empty() || was_gone) view.signed_by[site] = act.person;
  }
  if (own.swept || was_gone) {
    view.state = ErasureState::kDone;
    return view;
  }
  view.cancelled_by = own.cancelled_by.empty() ? CancellerOf(entry, facts_) : own.cancelled_by;
  if (!own.done && !view.cancelled_by.empty()) {
    view.state = ErasureState::kCancelled;
    return view;
  }
  if (!own.done) view.unsigned_sites = UnsignedSites(entry, own, facts_);
  view.wait_left_ms = std::max<int64_t>(facts_.wait_ms - own.waited_ms, 0);
  if (!view.unsigned_sites.empty()) {
    view.why = Msg("it lacks the signature of {}", {AndMsg(view.unsigned_sites)});
    return view;
  }
  view.state = ErasureState::kWaiting;
  view.why = order.held.empty() ? Msg("all sites have signed, and this one waits")
                                : Msg("this site keeps them for now: {}", {order.held});
  return view;
}

Status ErasureCoordinator::AddDetails(const ErasureOrder& order, const ErasureSurvey& survey,
                                      ErasureView* view) const {
  const LogAsOf now = AsOf(facts_.status.commit_index);
  for (const auto& [item, file] : survey.files) view->files.push_back(file);
  ASSIGN_OR_RETURN(view->packages, PackagesOfErasure(now, survey));
  ASSIGN_OR_RETURN(const ChunksOfErasure chunks, ChunksOf(survey, order.puts));
  if (view->state != ErasureState::kDone) view->bytes = chunks.bytes;
  view->shared_bytes = chunks.shared_bytes;
  const std::vector<uint64_t> others(chunks.others.begin(), chunks.others.end());
  return ForEachDocumentOf(now, others, [view](const RecordView& /*record*/, Document document) {
    view->other_paths.insert(std::move(document.path));
    return Status();
  });
}

// `path` names a file or a folder.
Status ErasureCoordinator::AddStaying(const ErasureOrder& order, const std::string& path,
                                      const Msg& why_old, ErasureView* view) const {
  const LogAsOf now = AsOf(facts_.status.commit_index);
  if (path.empty()) return {};  // Plan makes no such order
  ASSIGN_OR_RETURN(VersionsOfPath found, FindVersionsOfPath(now, path));
  std::ranges::sort(found.living);
  std::vector<uint64_t> old;
  for (const VersionsOfPath::Put& put : found.superseded) {
    if (news_.erased && news_.erased->contains(put.index)) continue;
    if (!std::ranges::binary_search(order.puts, put.index)) old.push_back(put.index);
  }
  const auto add = [&](const std::vector<uint64_t>& puts, const Msg& why) -> Status {
    if (puts.empty()) return {};
    if (!found.is_folder || puts.size() > kNamedFilesMax) {
      view->staying.push_back({path, puts.size(), why});
      return {};
    }
    std::map<std::string, uint64_t> versions;
    RETURN_IF_ERROR(ForEachDocumentOf(
        now, puts, [&versions](const RecordView& /*record*/, const Document& document) {
          ++versions[document.path];
          return Status();
        }));
    for (const auto& [file, count] : versions) view->staying.push_back({file, count, why});
    return {};
  };
  RETURN_IF_ERROR(add(found.living, WhyNewestStays()));
  return add(old, why_old);
}

Status ErasureCoordinator::AddFiles(ErasureView* view) const {
  const ErasureOrder& order = logged_orders_.entries().at(view->id).order;
  ASSIGN_OR_RETURN(const ErasureSurvey survey, Survey(order));
  ErasureSurvey::File all{PathOfSurvey(survey)};
  for (const auto& [item, file] : survey.files) {
    if (survey.files.size() <= kNamedFilesMax) view->files.push_back(file);
    all.versions += file.versions;
    all.bytes += file.bytes;
  }
  if (view->files.empty()) view->files.push_back(all);
  // Each old order for a folder would cost a walk through that folder.
  const bool has_ended =
      view->state == ErasureState::kDone || view->state == ErasureState::kCancelled;
  if (has_ended && survey.files.size() > 1) return {};
  return AddStaying(order, all.path, WhyOlderStay(), view);
}

Status ErasureCoordinator::Describe(const ErasureEntry& entry, bool details, ErasureView* view) {
  Order& order = orders_.at(entry.id);
  *view = ViewOf(entry, order);
  if (order.own.unnamed) view->erased_puts = order.own.puts;
  const bool needs_bytes = order.own.person.empty() && !order.bytes;
  if (!details && !needs_bytes) return {};
  ASSIGN_OR_RETURN(const ErasureSurvey survey, Survey(entry.order));
  if (needs_bytes) {
    ASSIGN_OR_RETURN(const ChunksOfErasure chunks, ChunksOf(survey, entry.order.puts));
    view->bytes = chunks.bytes;
    if (facts_.ledger_to >= entry.order.size) order.bytes = chunks.bytes;
  }
  if (!details) return {};
  RETURN_IF_ERROR(AddDetails(entry.order, survey, view));
  return AddStaying(entry.order, PathOfSurvey(survey), WhyOlderStay(), view);
}

Result<const ErasureEntry*> ErasureCoordinator::Find(const std::string& id) {
  RETURN_IF_ERROR(Read(/*changed=*/true));
  const ErasureEntry* const entry = logged_orders_.Find(id);
  if (entry != nullptr) return entry;
  return Status(Code::kNotFound, Msg("log {} has no release {} at this site", {log_, Quoted(id)}),
                Msg("see: kembarctl release list"));
}

Result<ErasurePlan> ErasureCoordinator::Plan(const std::string& path, int64_t older_than_s,
                                             std::string reason) {
  if (older_than_s < 0) return Status(Code::kInvalid, Msg("an age cannot be negative"));
  RETURN_IF_ERROR(Read(/*changed=*/true));
  ErasureOrder order{.log_uuid = facts_.status.control.log_uuid,
                     .size = facts_.status.commit_index,
                     .reason = std::move(reason)};
  ASSIGN_OR_RETURN(order.root, store_->RootAt(log_, order.size));
  for (const Member& node : facts_.status.control.config.Nodes()) order.sites.push_back(node.name);
  std::ranges::sort(order.sites);
  ASSIGN_OR_RETURN(const VersionsOfPath found, FindVersionsOfPath(AsOf(order.size), path));
  ASSIGN_OR_RETURN(const std::vector<OwnCosignature> cosignatures, host_->Cosignatures());
  // The age of a version is judged by this site's own cosignatures, not by the primary's clock.
  const uint64_t old_to =
      older_than_s == 0 ? order.size : HeldAt(cosignatures, facts_.wall_s - older_than_s);
  ErasurePlan plan;
  for (const VersionsOfPath::Put& put : found.superseded) {
    if (put.superseded_at > old_to || (news_.erased && news_.erased->contains(put.index))) {
      continue;
    }
    if (order.puts.size() < kErasurePutsMax) {
      order.puts.push_back(put.index);
    } else {
      ++plan.left_over;
    }
  }
  if (order.puts.empty()) return NothingToErase(path, found);
  RETURN_IF_ERROR(ValidateErasureOrder(order));
  plan.record = {.package = kNoPackage, .payload = EncodeErasureOrder(order)};
  ErasureView& view = plan.view;
  view.digest = Sha256({plan.record.payload});
  view.id = ErasureId(view.digest);
  view.reason = order.reason;
  view.unsigned_sites = order.sites;
  view.wait_left_ms = facts_.wait_ms;
  plan.record.item = ErasureItem({ErasureAct::kOrder, view.id});
  ASSIGN_OR_RETURN(const ErasureSurvey survey, Survey(order));
  RETURN_IF_ERROR(CheckContents(survey, view.id));
  if (found.is_folder) RETURN_IF_ERROR(CheckOldVersions(survey, cosignatures, facts_.wall_s));
  RETURN_IF_ERROR(AddDetails(order, survey, &view));
  const Msg why_old = plan.left_over > 0
                          ? WhyOlderStay()
                          : Msg("replaced or deleted later than --older-than allows");
  RETURN_IF_ERROR(AddStaying(order, path, why_old, &view));
  return plan;
}

// An order that cannot be described is listed nevertheless, so that a person can cancel it.
Result<std::vector<ErasureView>> ErasureCoordinator::List(const std::string& id, bool details) {
  RETURN_IF_ERROR(id.empty() ? Read(/*changed=*/true) : Find(id).status());
  std::vector<ErasureView> views;
  for (const auto& [one, entry] : logged_orders_.entries()) {
    if (!id.empty() && one != id) continue;
    ErasureView& view = views.emplace_back();
    const Status described = Describe(entry, details, &view);
    if (described.code() != Code::kPrecondition && details) RETURN_IF_ERROR(described);
    if (!described.ok()) view.why = described.what();
  }
  std::ranges::sort(views, {}, [](const ErasureView& view) { return view.ordered.index; });
  Publish();
  return views;
}

Result<Draft> ErasureCoordinator::Sign(const std::string& id, const Digest& digest,
                                       ErasureSeal seal) {
  ASSIGN_OR_RETURN(const ErasureEntry* const entry, Find(id));
  if (entry->digest != digest) {
    return Status(Code::kPrecondition, Msg("this site has another order under the id {}", {id}));
  }
  Order& order = orders_.at(id);
  RETURN_IF_ERROR(NoteCancel(*entry, &order));
  const ErasureView view = ViewOf(*entry, order);
  if (view.state == ErasureState::kCancelled) {
    return Status(Code::kPrecondition,
                  Msg("release {} was cancelled by {}", {id, PlainLine(view.cancelled_by)}));
  }
  // A site without the contents may sign, because another one may wait for that. A failover can
  // lose the signature of a site that is done.
  if (order.own.done && (entry->signatures.contains(facts_.node) || order.own.digest != digest)) {
    return Status(Code::kPrecondition, Msg("release {} is done already at this site", {id}));
  }
  ASSIGN_OR_RETURN(const ErasureSurvey survey, Survey(entry->order));
  RETURN_IF_ERROR(CheckContents(survey, id));
  ASSIGN_OR_RETURN(const ChunksOfErasure chunks, ChunksOf(survey, entry->order.puts));
  ASSIGN_OR_RETURN(seal.note, host_->Seal(ErasureTextOfSite(ErasureAct::kSigned, digest,
                                                            facts_.node, seal.person)));
  Draft record{.package = kNoPackage,
               .item = ErasureItem({ErasureAct::kSigned, id, facts_.node}),
               .payload = EncodeErasureSeal(seal)};
  RETURN_IF_ERROR(DecodeErasureSeal(record.payload).status());
  if (order.own.done) return record;
  // The signature is stored here before its record leaves. Signing again does not restart the wait.
  LocalErasure own = order.own;
  if (own.person.empty() || own.digest != digest) {
    own.person = seal.person;
    own.waited_ms = 0;
  }
  own.digest = digest;
  own.bytes = chunks.bytes;
  RETURN_IF_ERROR(Remember(id, std::move(own)));
  Publish();
  return record;
}

// An order that was signed here can be cancelled even while the log cannot be read, or hides it.
Result<Draft> ErasureCoordinator::Cancel(const std::string& id, const std::string& person,
                                         std::string_view reason) {
  if (!orders_.contains(id)) RETURN_IF_ERROR(Find(id).status());
  Order& order = orders_.at(id);
  if (order.own.done || !order.holds.value_or(true)) {
    return Status(Code::kPrecondition, Msg("release {} is done already at this site", {id}));
  }
  if (order.own.cancelled_by.empty()) order.own.cancelled_by = CancellerName(person);
  const Status saved = Remember(id, order.own);
  Publish();
  RETURN_IF_ERROR(saved);
  return Draft{.package = kNoPackage,
               .item = ErasureItem({ErasureAct::kCancelled, id}),
               .payload = EncodeErasureCancel(reason.substr(0, kErasureReasonBytesMax))};
}

}  // namespace kembar
