// SPDX-License-Identifier: Apache-2.0
// cmd_release.cc — `release order`, `sign`, `cancel` and `list` (docs/more/release.md).
#include <algorithm>
#include <climits>

#include "replicator/base/escape.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/erasure_order.h"
#include "replicator/text/texts.h"
#include "tools/copies/erasure.h"
#include "tools/kembarctl/base/commands.h"

namespace kembar::ctl {
namespace {

constexpr int kErasureRowsShown = 20, kAllErasureRows = INT_MAX;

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

// Returns the lines of the first `shown` elements, and then counts the others with `more`.
template <class List, class Make, class More>
std::string FirstErasureLines(const List& list, int shown, Make line, More more) {
  std::string text;
  for (int i = 0; i < std::min(list.size(), shown); ++i) text += line(list[i]);
  return list.size() > shown ? text + more(static_cast<uint64_t>(list.size() - shown)) : text;
}

std::string ErasedFilesText(const v1::ReleaseDetails& details, int shown = kAllErasureRows) {
  const auto line = [](const v1::ReleaseDetails::File& file) {
    return SayLine("  {path}: {versions} {version|versions}, {bytes:bytes}", file.path(),
                   file.versions(), file.bytes());
  };
  return FirstErasureLines(details.files(), shown, line, [](uint64_t more) {
    return SayLine("  and {more_files} more {file|files}", more);
  });
}

std::string StayingVersionsText(const v1::ReleaseDetails& details, int shown = kAllErasureRows) {
  const auto line = [](const v1::ReleaseDetails::Staying& one) {
    return SayLine("  NOT released: {versions} {version|versions} of {path}: {why:word}",
                   one.versions(), one.path(), one.why());
  };
  return FirstErasureLines(details.staying(), shown, line, [](uint64_t more) {
    return SayLine("  and {more_staying} more {file|files}", more);
  });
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
std::string ErasedPackagesText(const v1::ReleaseDetails& details) {
  if (details.packages().empty()) return SayLine("They have never belonged to a package.");
  std::vector<std::string> keys;
  for (const auto& one : details.packages()) keys.push_back(one.package());
  const PackageLabels labels = LabelSource::Ask(keys);
  std::string text = SayLine(
      "They have belonged to these packages. A lost bid is also a file that SPSE no longer has, so "
      "ask the committee first:");
  for (const auto& one : details.packages()) {
    PackageLabel label = LabelIn(labels, one.package());
    label.title = one.title();
    text += SayLine("- {tender}, last changed at {last_change:time}", TenderWithKeyMsg(label),
                    common::TimeOrNull(one.last_time_us()));
  }
  return text;
}

// The person who orders and each signer read this before they confirm. No package is left out, and
// no file either if the order concerns a package.
void ShowWhatIsErased(const v1::ReleaseInfo& erasure) {
  const v1::ReleaseDetails& details = erasure.details();
  std::string text =
      SayLine(
          "The order {id} erases these contents for good, and frees {bytes:bytes} at each site.",
          erasure.id(), erasure.bytes()) +
      SayLine("Reason: {reason}", common::OrNull(!erasure.reason().empty(), erasure.reason()));
  if (!erasure.ordered_by().empty())
    text += SayLine("Ordered by: {ordered_by}", erasure.ordered_by());
  text +=
      ErasedFilesText(details, details.packages().empty() ? kErasureRowsShown : kAllErasureRows) +
      ErasedPackagesText(details);
  if (!details.other_paths().empty()) {
    text +=
        SayLine("{shared_bytes:bytes} of the same content stay, because these paths have it too:",
                details.shared_bytes());
    text += FirstErasureLines(
        details.other_paths(), kErasureRowsShown,
        [](const std::string& path) { return SayLine("  {path}", path); },
        [](uint64_t more) { return SayLine("  and {more_paths} more {file|files}", more); });
  }
  NoteText(
      text + StayingVersionsText(details, kErasureRowsShown) + SayLine("Erasure cannot reach:") +
      SayLine("- the path, the size and the SHA-256 of each file, and the rows that name it") +
      SayLine("- the locked objects of an archive; begin a new one with a new key, and destroy the "
              "old key") +
      SayLine(
          "- old exports, restored files, proofs that were given out, and backups of the servers") +
      SayLine(
          "- the quarantine, and the files *.damaged and the folder format-1 in a data directory"));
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

struct OrderedRelease {
  v1::PlanReleaseResponse plan;
  std::string log;

  common::Json Json() const {
    common::Json json = ErasureDetailsJson(plan.release());
    json["left_over"] = plan.left_over();
    return json;
  }
  std::string Text() const {
    const std::string& id = plan.release().id();
    std::string text = SayLine("The order {id} is in the log. Nothing is deleted yet.", id);
    if (plan.left_over() != 0) {
      text += SayLine(
          "{left_over} more {version|versions} did not fit into it. Give another order for "
          "{it|them}.",
          plan.left_over());
    }
    text += NextText(Say("one person of each site signs on his own server:"));
    for (const std::string& name : plan.release().unsigned_sites()) {
      text += "  kembarctl release sign " + id + " --at " + Printable(ShellWord(name)) + " --log " +
              Printable(ShellWord(log)) + "\n";
    }
    return text;
  }
};

Result<OrderedRelease> RunReleaseOrder(Context* context, const ReleaseOptions& options) {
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
  ShowWhatIsErased(plan.release());
  RETURN_IF_ERROR(
      context->terminal.Confirm(Msg("Type the name of the log to order this:"), handle.log()));
  RETURN_IF_ERROR(copies::AppendErasureRecord(handle, plan.record()));
  return OrderedRelease{plan, handle.log()};
}

struct SignedRelease {
  v1::ReleaseInfo erasure;
  std::string site;
  int64_t wait_s = 0;
  std::vector<std::string> unsigned_sites = {};

  common::Json Json() const {
    common::Json json = ErasureDetailsJson(erasure);
    json.update({{"site", site}, {"wait_s", wait_s}, {"unsigned", unsigned_sites}});
    return json;
  }
  std::string Text() const {
    std::string text = SayLine("{site} has agreed to the order {id}.", site, erasure.id());
    if (!unsigned_sites.empty())
      text += SayLine("These sites have not signed yet: {unsigned}", unsigned_sites);
    text +=
        Say("When all have signed, {} waits {} of its running time, and then deletes the contents.",
            {site, DurationMsg(wait_s * 1'000)});
    return text + "\n" +
           SayLine("Until then, one person of any site can stop it: kembarctl release cancel {id}",
                   erasure.id());
  }
};

Result<SignedRelease> RunReleaseSign(Context* context, const ReleaseOptions& options) {
  RETURN_IF_ERROR(CheckErasureId(options.id));
  const std::string at =
      context->selected.at.empty() ? context->globals.here : context->selected.at;
  if (at.empty()) return WrongUsage(Msg("--at is missing"), Msg("name your own site"));
  const client::LogHandle& handle = context->handle;
  ASSIGN_OR_RETURN(const client::NodeView* const found, handle.Site(at));
  const client::NodeView site = *found;  // an append may refresh the cluster
  ASSIGN_OR_RETURN(const v1::ListReleasesResponse before,
                   copies::FetchErasureDetails(handle, site, options.id));
  ShowWhatIsErased(before.releases(0));
  RETURN_IF_ERROR(context->terminal.Confirm(
      Msg("Type the id {} to agree for {}:", {options.id, site.name}), options.id));
  RETURN_IF_ERROR(copies::SignErasureOrder(handle, site, before.releases(0)));
  ASSIGN_OR_RETURN(const v1::ListReleasesResponse after,
                   copies::FetchErasureDetails(handle, site, options.id));
  SignedRelease result{after.releases(0), site.name, after.wait_s()};
  for (const std::string& name : result.erasure.unsigned_sites()) {
    if (name != site.name) result.unsigned_sites.push_back(name);
  }
  return result;
}

struct CancelledRelease {
  std::string id;
  copies::CancelledErasure cancelled;

  common::Json Json() const {
    return {{"id", id}, {"state", "cancelled"}, {"sites", cancelled.sites}};
  }
  std::string Text() const {
    return SayLine("The order {id} is cancelled. The contents stay at {sites}.", id,
                   cancelled.sites);
  }
  Status Error() const { return cancelled.error; }
};

Result<CancelledRelease> RunReleaseCancel(Context* context, const ReleaseOptions& options) {
  RETURN_IF_ERROR(CheckErasureId(options.id));
  ASSIGN_OR_RETURN(const copies::CancelledErasure cancelled,
                   copies::CancelErasureOrder(context->handle, options.id,
                                              ReadableText(context->selected.reason)));
  return CancelledRelease{options.id, cancelled};
}

// How long the site still waits before it deletes; nothing: it does not wait.
std::optional<Msg> ErasureWaitLeft(const v1::ReleaseInfo& there) {
  if (there.state() != v1::RELEASE_STATE_WAITING || there.wait_left_s() <= 0) return {};
  return DurationMsg(there.wait_left_s() * 1'000);
}

struct ReleaseList {
  std::vector<copies::ErasureAtSites> erasures;

  common::Json Json() const {
    return common::ListOf(erasures, [](const copies::ErasureAtSites& erasure) {
      common::Json one = ErasureFilesJson(erasure.all);
      one["sites"] = common::ListOf(erasure.sites, [](const auto& site) -> common::Json {
        const v1::ReleaseInfo& there = site.second;
        const bool waits = there.state() == v1::RELEASE_STATE_WAITING;
        return {{"name", site.first},
                {"state", ErasureStateMsg(there.state())},
                {"wait_left_s", common::OrNull(waits, there.wait_left_s())},
                {"wait_left", common::OrNull(ErasureWaitLeft(there))},
                {"why", common::OrNull(!there.why().empty(), there.why())}};
      });
      return one;
    });
  }
  std::string Text() const {
    if (erasures.empty()) return SayLine("No release has been ordered in this log.");
    std::string text;
    for (const auto& [all, sites] : erasures) {
      text += SayLine("Order {id}: {state}, {bytes:bytes}", all.id(), ErasureStateMsg(all.state()),
                      all.bytes());
      if (!all.reason().empty()) text += SayLine("  Reason: {reason}", all.reason());
      text += ErasedFilesText(all.details()) + StayingVersionsText(all.details());
      for (const auto& one : all.signed_by())
        text += SayLine("  Signed at {site} by {person}", one.site(), one.person());
      if (!all.cancelled_by().empty())
        text += SayLine("  Cancelled by {cancelled_by}", all.cancelled_by());
      for (const auto& [name, there] : sites) {
        text += SayLine("  {name}: {state}", name, ErasureStateMsg(there.state()));
        if (const auto left = ErasureWaitLeft(there))
          text += SayLine("    It waits {wait_left} more.", *left);
        if (!there.why().empty()) text += SayLine("    {why:word}", there.why());
      }
    }
    return text;
  }
};

Result<ReleaseList> RunReleaseList(Context* context) {
  ASSIGN_OR_RETURN(const auto answers, copies::AskForErasures(context->handle));
  return ReleaseList{copies::JoinErasures(answers)};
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
