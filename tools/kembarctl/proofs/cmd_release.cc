// SPDX-License-Identifier: Apache-2.0
// cmd_release.cc — `release order`, `sign`, `cancel` and `list` (docs/more/release.md).
#include <algorithm>

#include "replicator/base/escape.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/erasure_order.h"
#include "replicator/text/texts.h"
#include "tools/copies/erasure.h"
#include "tools/kembarctl/base/commands.h"

namespace kembar::ctl {
namespace {

constexpr size_t kErasureRowsShown = 20;

struct ReleaseOptions {
  std::string id, path, older_than;
};

Msg ErasureStateMsg(v1::ReleaseState state) {
  if (state == v1::RELEASE_STATE_WAITING) return Msg("waiting");
  if (state == v1::RELEASE_STATE_DONE) return Msg("done");
  return state == v1::RELEASE_STATE_CANCELLED ? Msg("cancelled") : Msg("ordered");
}

common::Json ErasureSummaryJson(const v1::ReleaseInfo& erasure) {
  using Signature = v1::ReleaseInfo::Signature;
  return {
      {"id", erasure.id()},
      {"state", ErasureStateMsg(erasure.state())},
      {"bytes", erasure.bytes()},
      {"signed_by",
       common::ListOf(erasure.signed_by(), [](const Signature& one) { return one.site(); })},
      {"signatures", common::ListOf(erasure.signed_by(),
                                    [](const Signature& one) -> common::Json {
                                      return {{"site", one.site()}, {"person", one.person()}};
                                    })},
      {"reason", common::OrNull(!erasure.reason().empty(), erasure.reason())},
      {"ordered_by", common::OrNull(!erasure.ordered_by().empty(), erasure.ordered_by())},
      {"ordered", common::TimeOrNull(erasure.ordered_us())},
      {"cancelled_by", common::OrNull(!erasure.cancelled_by().empty(), erasure.cancelled_by())}};
}

common::Json ErasureFilesJson(const v1::ReleaseInfo& erasure) {
  using Details = v1::ReleaseDetails;
  const Details& details = erasure.details();
  common::Json json = ErasureSummaryJson(erasure);
  json["paths"] =
      common::ListOf(details.files(), [](const Details::File& file) { return file.path(); });
  json["files"] = common::ListOf(details.files(), [](const Details::File& file) -> common::Json {
    return {{"path", file.path()}, {"versions", file.versions()}, {"bytes", file.bytes()}};
  });
  json["staying"] =
      common::ListOf(details.staying(), [](const Details::Staying& one) -> common::Json {
        return {{"path", one.path()}, {"versions", one.versions()}, {"why", one.why()}};
      });
  return json;
}

// Shortens a list for people. The key `more` gets the number of rows that are left out.
void CutErasureRows(const char* list, const char* more, size_t shown, common::Json* json) {
  common::Json& all = (*json)[list];
  const size_t hidden = all.size() - std::min(all.size(), shown);
  all.erase(all.end() - static_cast<ptrdiff_t>(hidden), all.end());
  (*json)[more] = hidden;
}

Layout ErasedFilesLayout() {
  return Each("files", Line("  {path}: {versions} {version|versions}, {bytes:bytes}"));
}

Layout StayingVersionsLayout() {
  return Each("staying",
              Line("  NOT released: {versions} {version|versions} of {path}: {why:word}"));
}

common::Json ErasureDetailsJson(const v1::ReleaseInfo& erasure) {
  const v1::ReleaseDetails& details = erasure.details();
  common::Json json = ErasureFilesJson(erasure);
  json["packages"] = common::ListOf(
      details.packages(), [](const v1::ReleaseDetails::Package& one) -> common::Json {
        return {{"package", one.package()},
                {"title", one.title()},
                {"last_change", common::TimeOrNull(one.last_time_us())}};
      });
  json["other_paths"] =
      common::ListOf(details.other_paths(), [](const std::string& path) { return path; });
  json["shared_bytes"] = details.shared_bytes();
  return json;
}

// A signer may lack the right to read tender codes, but the order has the titles.
std::string ErasedPackagesText(const common::Json& json) {
  std::vector<std::string> keys;
  for (const common::Json& one : json["packages"])
    keys.push_back(one["package"].get<std::string>());
  const PackageLabels labels = LabelSource::Ask(keys);
  std::string text;
  for (common::Json one : json["packages"]) {
    PackageLabel label = LabelIn(labels, one["package"].get<std::string>());
    label.title = one["title"].get<std::string>();
    one["tender"] = TenderWithKeyMsg(label);
    text += Line("- {tender}, last changed at {last_change:time}")(one);
  }
  return text;
}

// The person who orders and each signer read this before they confirm. No package is left out, and
// no file either if the order concerns a package.
void ShowWhatIsErased(common::Json json) {
  CutErasureRows("files", "more_files", json["packages"].empty() ? kErasureRowsShown : SIZE_MAX,
                 &json);
  CutErasureRows("other_paths", "more_paths", kErasureRowsShown, &json);
  CutErasureRows("staying", "more_staying", kErasureRowsShown, &json);
  json["other_paths"] =
      common::ListOf(json["other_paths"], [](const common::Json& path) -> common::Json {
        return {{"path", path}};
      });
  json["no_package"] = json["packages"].empty();
  NoteText(Stack(
      {Line("The order {id} erases these contents for good, and frees {bytes:bytes} at each "
            "site."),
       Line("Reason: {reason}"), If("ordered_by", Line("Ordered by: {ordered_by}")),
       ErasedFilesLayout(), If("more_files", Line("  and {more_files} more {file|files}")),
       If("no_package", Line("They have never belonged to a package.")),
       If("packages",
          Stack(
              {Line("They have belonged to these packages. A lost bid is also a file that SPSE no "
                    "longer has, so ask the committee first:"),
               ErasedPackagesText})),
       If("other_paths", Stack({Line("{shared_bytes:bytes} of the same content stay, because these "
                                     "paths have it too:"),
                                Each("other_paths", Line("  {path}")),
                                If("more_paths", Line("  and {more_paths} more {file|files}"))})),
       StayingVersionsLayout(), If("more_staying", Line("  and {more_staying} more {file|files}")),
       Line("Erasure cannot reach:"),
       Line("- the path, the size and the SHA-256 of each file, and the rows that name it"),
       Line("- the locked objects of an archive; begin a new one with a new key, and destroy the "
            "old key"),
       Line(
           "- old exports, restored files, proofs that were given out, and backups of the servers"),
       Line("- the quarantine, and the files *.damaged and the folder format-1 in a data "
            "directory")})(json));
}

// A bare number means days, because an age that is too short would erase more than was meant.
Result<int64_t> ParseErasureAge(const std::string& typed) {
  if (typed.empty()) return int64_t{0};
  const bool bare = typed.find_first_not_of("0123456789") == std::string::npos;
  if (const std::optional<int64_t> seconds = ParseSeconds(bare ? typed + "d" : typed))
    return *seconds;
  return WrongUsage(Msg("--older-than {} is not a duration", {typed}),
                    Msg("write for example --older-than 90d"));
}

Status CheckErasureId(const std::string& id) {
  if (IsErasureId(id)) return {};
  return {Code::kNotFound, Msg("there is no order {}", {id}), Msg("kembarctl release list")};
}

Result<Answer> RunReleaseOrder(Context* context, const ReleaseOptions& options) {
  copies::ErasureRequest wish{.path = options.path, .reason = context->selected.reason};
  if (wish.reason.find_first_not_of(" \t") == std::string::npos || !IsUtf8(wish.reason)) {
    return WrongUsage(Msg("contents are released only with a reason"),
                      Msg("say why, for the other site and the auditor: --reason TEXT"));
  }
  if (wish.path.empty() || !IsUtf8(wish.path)) {
    return WrongUsage(Msg("--path must name a file or a folder, in UTF-8"),
                      Msg("give the path below the uploads folder, such as 2026/07/bid.pdf"));
  }
  ASSIGN_OR_RETURN(wish.older_than_s, ParseErasureAge(options.older_than));
  const client::LogHandle& handle = context->handle;
  ASSIGN_OR_RETURN(const client::NodeView* const site, handle.BestNode());
  ASSIGN_OR_RETURN(const v1::PlanReleaseResponse plan, copies::PreviewErasure(handle, *site, wish));
  common::Json json = ErasureDetailsJson(plan.release());
  json["left_over"] = plan.left_over();
  ShowWhatIsErased(json);
  RETURN_IF_ERROR(
      context->terminal.Confirm(Msg("Type the name of the log to order this:"), handle.log()));
  RETURN_IF_ERROR(copies::AppendErasureRecord(handle, plan.record()));
  std::string next = NextText(Say("one person of each site signs on his own server:"));
  for (const std::string& name : plan.release().unsigned_sites()) {
    next += "  kembarctl release sign " + plan.release().id() + " --at " +
            Printable(ShellWord(name)) + " --log " + Printable(ShellWord(handle.log())) + "\n";
  }
  return Answer{json, Stack({Line("The order {id} is in the log. Nothing is deleted yet."),
                             If("left_over", Line("{left_over} more {version|versions} did not fit "
                                                  "into it. Give another order for {it|them}.")),
                             Fixed(next)})};
}

Result<Answer> RunReleaseSign(Context* context, const ReleaseOptions& options) {
  RETURN_IF_ERROR(CheckErasureId(options.id));
  const std::string at =
      context->selected.at.empty() ? context->globals.here : context->selected.at;
  if (at.empty()) return WrongUsage(Msg("--at is missing"), Msg("name your own site"));
  const client::LogHandle& handle = context->handle;
  ASSIGN_OR_RETURN(const client::NodeView* const found, handle.Site(at));
  const client::NodeView site = *found;  // an append may refresh the cluster
  ASSIGN_OR_RETURN(const v1::ListReleasesResponse before,
                   copies::FetchErasureDetails(handle, site, options.id));
  ShowWhatIsErased(ErasureDetailsJson(before.releases(0)));
  RETURN_IF_ERROR(context->terminal.Confirm(
      Msg("Type the id {} to agree for {}:", {options.id, site.name}), options.id));
  RETURN_IF_ERROR(copies::SignErasureOrder(handle, site, before.releases(0)));
  ASSIGN_OR_RETURN(const v1::ListReleasesResponse after,
                   copies::FetchErasureDetails(handle, site, options.id));
  common::Json json = ErasureDetailsJson(after.releases(0));
  json["site"] = site.name;
  json["wait_s"] = after.wait_s();
  json["unsigned"] = common::Json::array();
  for (const std::string& name : after.releases(0).unsigned_sites()) {
    if (name != site.name) json["unsigned"].push_back(name);
  }
  const std::string wait =
      Say("When all have signed, {} waits {} of its running time, and then deletes the contents.",
          {site.name, DurationMsg(after.wait_s() * 1'000)});
  return Answer{
      json,
      Stack(
          {Line("{site} has agreed to the order {id}."),
           If("unsigned", Line("These sites have not signed yet: {unsigned}")), Fixed(wait + "\n"),
           Line("Until then, one person of any site can stop it: kembarctl release cancel {id}")})};
}

Result<Answer> RunReleaseCancel(Context* context, const ReleaseOptions& options) {
  RETURN_IF_ERROR(CheckErasureId(options.id));
  ASSIGN_OR_RETURN(const copies::CancelledErasure cancelled,
                   copies::CancelErasureOrder(context->handle, options.id,
                                              ReadableText(context->selected.reason)));
  return Answer{{{"id", options.id}, {"state", "cancelled"}, {"sites", cancelled.sites}},
                Line("The order {id} is cancelled. The contents stay at {sites}."),
                kExitOk,
                cancelled.trouble};
}

Result<Answer> RunReleaseList(Context* context) {
  ASSIGN_OR_RETURN(const auto answers, copies::AskForErasures(context->handle));
  const common::Json json =
      common::ListOf(copies::JoinErasures(answers), [](const copies::ErasureAtSites& erasure) {
        common::Json one = ErasureFilesJson(erasure.all);
        one["sites"] = common::ListOf(erasure.sites, [](const auto& site) -> common::Json {
          const v1::ReleaseInfo& there = site.second;
          const bool waits = there.state() == v1::RELEASE_STATE_WAITING;
          return {{"name", site.first},
                  {"state", ErasureStateMsg(there.state())},
                  {"wait_left_s", common::OrNull(waits, there.wait_left_s())},
                  {"wait_left", common::OrNull(waits && there.wait_left_s() > 0,
                                               DurationMsg(there.wait_left_s() * 1'000))},
                  {"why", common::OrNull(!there.why().empty(), there.why())}};
        });
        return one;
      });
  if (json.empty()) return Answer{json, Line("No release has been ordered in this log.")};
  const Layout site =
      Stack({Line("  {name}: {state}"), If("wait_left", Line("    It waits {wait_left} more.")),
             If("why", Line("    {why:word}"))});
  return Answer{json, Each("", Stack({Line("Order {id}: {state}, {bytes:bytes}"),
                                      If("reason", Line("  Reason: {reason}")), ErasedFilesLayout(),
                                      StayingVersionsLayout(),
                                      Each("signatures", Line("  Signed at {site} by {person}")),
                                      If("cancelled_by", Line("  Cancelled by {cancelled_by}")),
                                      Each("sites", site)}))};
}

}  // namespace

void AddReleaseCommands(CommandLine* line) {
  const auto o = std::make_shared<ReleaseOptions>();
  const Msg about_id = MsgPattern("The order, as `release list` names it");
  std::string* const at = &line->selected()->at;
  line->Add("release", Msg("Delete the contents of old files, if all sites agree"))
      .Footer(Msg("The file must be gone from SPSE. Its records stay, and all proofs still hold."));
  line->Add("release order", Msg("Propose to delete the old versions of a file or a folder"),
            RunReleaseOrder, o)
      .Option("--path", &o->path, Msg("The file or the folder, below the uploads folder"),
              kRequired)
      .Option("--older-than", &o->older_than,
              Msg("Only versions that were replaced or deleted so long ago, such as 90d"))
      .Option("--reason", &line->selected()->reason,
              Msg("Why; it stays in the log, and in the proofs of these files"), kRequired);
  line->Add("release sign", Msg("Read an order, and agree to it for your own site"), RunReleaseSign,
            o)
      .Option("id", &o->id, about_id, kRequired)
      .Option("--at", at, Msg("Your own site (default: this server)"));
  line->Add("release cancel", Msg("Stop an order at all sites; one person is enough"),
            RunReleaseCancel, o)
      .Option("id", &o->id, about_id, kRequired)
      .Shared({"--reason"});
  line->Add("release list",
            Msg("List the orders, their signatures, and how long each site still waits"),
            RunReleaseList)
      .Option("--at", at, Msg("Ask only this site"));
}

}  // namespace kembar::ctl
