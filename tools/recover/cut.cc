// SPDX-License-Identifier: Apache-2.0
#include "tools/recover/cut.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "replicator/base/decimal.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/kembarctl/package_needs.h"
#include "tools/recover/incidents.h"
#include "tools/recover/package_past.h"

namespace kembar::ctl {
namespace {

// Adds the boundary to `cuts`, and counts the documents that are missing at that moment. A document
// is missing if this node lacks one of its chunks, or if a row refers to it and it does not exist.
Status Examine(restore::LogReader* log, const restore::Boundary& boundary, std::vector<Cut>* cuts) {
  Cut& cut = cuts->emplace_back(Cut{.boundary = boundary});
  ASSIGN_OR_RETURN(const auto packages, log->Packages(restore::AtIndex(boundary.index)));
  for (const v1::Package& package : packages) {
    if (package.missing_documents() > 0 && cut.example.empty()) {
      cut.example = package.package() + ": " + FormatCount(package.missing_documents()) +
                    " documents missing";
    }
    cut.missing_documents += package.missing_documents();
  }
  return {};
}

// Returns 0 if no month has this name in any language.
int MonthNumber(std::string_view name) {
  for (const Language language : {Language::kEnglish, Language::kIndonesian}) {
    const size_t place = Translate(kMonths, language).find(name);
    if (name.size() == 3 && place % 4 == 0) return static_cast<int>(place / 4 + 1);
  }
  return 0;
}

// Rewrites "17 Dec 2026 13:56:04 WIB", "17 Des 2026 13.56.04 WIB" or "13:56:04 WIB" for ParseTime.
std::string StandardTime(std::string text, int64_t now_us) {
  int day = 0, year = 0, at = 0;
  char name[4] = "";
  std::string date = FormatTime(now_us, "%F ");
  if (std::sscanf(text.c_str(), "%2d %3s %4d %n", &day, name, &year, &at) == 3) {
    const int month = MonthNumber(name);
    if (month == 0) return text;
    date = fmt::format("{:04}-{:02}-{:02} ", year, month, day);
    text.erase(0, static_cast<size_t>(at));
  }
  if (text.size() < 5 || (text[2] != ':' && text[2] != '.')) return text;
  std::ranges::replace(text, '.', ':');
  return date + text;
}

// Rewrites the offsets "+07" and "+0700" at the end of a time, also after a blank, as "+07:00".
std::string StandardOffset(std::string text) {
  const size_t sign = text.find_last_of("+-");
  if (sign == std::string::npos || text.find(':') > sign) return text;
  const std::string digits = text.substr(sign + 1);
  if (IsDigits(digits) && digits.size() == 2) text += ":00";
  if (IsDigits(digits) && digits.size() == 4) text.insert(sign + 3, ":");
  if (text[sign - 1] == ' ') text.erase(sign - 1, 1);
  return text;
}

}  // namespace

Result<std::unique_ptr<restore::LogReader>> OpenLog(Context* context) {
  ASSIGN_OR_RETURN(auto node, context->Reader());
  return std::make_unique<restore::LogReader>(std::move(node), context->log());
}

Result<std::vector<Cut>> FindCuts(Context* context) {
  ASSIGN_OR_RETURN(const auto log, OpenLog(context));
  ASSIGN_OR_RETURN(const restore::Boundary newest,
                   restore::FindBoundary(log.get(), v1::AsOf(), context->selected.source));
  std::vector<Cut> cuts;
  RETURN_IF_ERROR(Examine(log.get(), newest, &cuts));

  // Step back by growing distances until a boundary is whole.
  uint64_t lacking = newest.index;
  for (uint64_t distance = 1; cuts.back().missing_documents > 0; distance *= 2) {
    lacking = cuts.back().boundary.index;
    const uint64_t at = lacking > distance ? lacking - distance : 1;
    const auto earlier = restore::FindBoundary(log.get(), restore::AtIndex(at), newest.source);
    if (earlier.status().code() == Code::kNotFound) return cuts;
    RETURN_IF_ERROR(earlier.status());
    RETURN_IF_ERROR(Examine(log.get(), *earlier, &cuts));
  }

  // Then bisect: nothing is missing at `whole`, and something is missing at `lacking`.
  uint64_t whole = cuts.back().boundary.index;
  while (lacking > whole + 1) {
    const uint64_t middle = whole + (lacking - whole) / 2;
    ASSIGN_OR_RETURN(const restore::Boundary boundary,
                     restore::FindBoundary(log.get(), restore::AtIndex(middle), newest.source));
    const bool is_new = boundary.index > whole;
    if (is_new) RETURN_IF_ERROR(Examine(log.get(), boundary, &cuts));
    if (is_new && cuts.back().missing_documents > 0) {
      lacking = boundary.index;
    } else {
      whole = middle;
    }
  }
  std::ranges::sort(cuts, std::greater{}, [](const Cut& cut) { return cut.boundary.index; });
  return cuts;
}

Result<std::vector<Cut>> NewestCuts(Context* context, uint64_t count) {
  ASSIGN_OR_RETURN(const auto log, OpenLog(context));
  std::vector<Cut> cuts;
  for (v1::AsOf as_of; cuts.size() < count;) {
    const auto boundary = restore::FindBoundary(log.get(), as_of, context->selected.source);
    if (boundary.status().code() == Code::kNotFound) break;
    RETURN_IF_ERROR(boundary.status());
    RETURN_IF_ERROR(Examine(log.get(), *boundary, &cuts));
    as_of = restore::AtIndex(boundary->index - 1);  // never 0: record 1 begins an epoch
  }
  return cuts;
}

Result<v1::AsOf> ParseAsOf(const std::string& text, int64_t now_us) {
  v1::AsOf as_of;
  if (text.empty() || text == kNewest) return as_of;
  if (const std::string number = PlainNumber(text); IsDigits(number)) {
    uint64_t index = 0;
    if (!ReadNumber(number, &index) || index == 0) {
      return Status(Code::kInvalid, "--as-of " + text + " is not the number of a record");
    }
    return restore::AtIndex(index);
  }
  const Result<int64_t> time_us = ParseTime(
      IsDate(text) ? text + " 23:59:59.999999" : StandardOffset(StandardTime(text, now_us)));
  if (!time_us.ok()) {
    return Status(Code::kInvalid, "--as-of " + text + " is not a time",
                  "--as-of 2026-12-16 (the end of that day) or --as-of \"2026-12-16 14:30\"");
  }
  as_of.set_time_us(*time_us);
  return as_of;
}

Result<std::string> CheckAsOf(const std::string& text, int64_t now_us) {
  constexpr int64_t kClocksApartUs = 60'000'000;
  const Result<v1::AsOf> as_of = ParseAsOf(text, now_us);
  if (!as_of.ok() || !as_of->has_time_us()) return std::string();  // AsOf reports the error
  const int64_t time_us = as_of->time_us();
  // A day means its end, and today may still be named.
  const bool today = text == FormatTime(now_us, "%F");
  if (time_us > now_us + kClocksApartUs && !today) {
    return Status(
        Code::kInvalid,
        "--as-of " + text + " is in the future; on this machine it is now " + FormatTime(now_us),
        "add a time zone such as WIB or +07; for the newest state, leave --as-of out");
  }
  const bool has_zone = !IsDate(text) && !ParseTime(StandardTime(text, now_us) + "Z").ok();
  if (has_zone) return std::string();
  return "--as-of was read in this machine's time zone, as " + FormatTime(time_us);
}

Result<v1::AsOf> AsOf(Context* context) {
  if (context->selected.as_of == kLastGood) {
    ASSIGN_OR_RETURN(const uint64_t index, FindLastGood(context));
    Note("as of the last good moment, record {}", {std::to_string(index)});
    context->selected.as_of = std::to_string(index);  // so a second call agrees
  }
  if (context->selected.as_of != "cut") {
    Result<v1::AsOf> as_of = ParseAsOf(context->selected.as_of, WallUs());
    context->wrong_usage = !as_of.ok();
    return as_of;
  }
  ASSIGN_OR_RETURN(const std::vector<Cut> cuts, FindCuts(context));
  const auto whole = std::ranges::find(cuts, uint64_t{0}, &Cut::missing_documents);
  if (whole == cuts.end()) {
    return Status(Code::kNotFound,
                  "documents are missing at every moment that was tried; the newest lacks " +
                      cuts.front().example,
                  "--as-of INDEX restores as of any moment and names what is missing");
  }
  Note("as of the cut at record " + std::to_string(whole->boundary.index) + ", " +
       FormatMoment(whole->boundary.time_us));
  context->selected.as_of = std::to_string(whole->boundary.index);  // so a second call agrees
  return restore::AtIndex(whole->boundary.index);
}

Result<std::string> CompletePackage(Context* context, const std::string& name) {
  if (name == kNoPackage || name.find('/') != std::string::npos) return name;
  ASSIGN_OR_RETURN(const auto log, OpenLog(context));
  ASSIGN_OR_RETURN(const std::vector<v1::Package> packages, log->Packages({}));
  std::vector<std::string> found;
  const auto look_in = [&](const std::vector<v1::Package>& list) {
    for (const v1::Package& package : list) {
      const std::string& full = package.package();
      if (full == name || full.ends_with("/" + name)) found.push_back(full);
    }
  };
  look_in(packages);
  if (found.empty()) {
    ASSIGN_OR_RETURN(const std::vector<v1::Package> deleted, DeletedPackages(context, {}));
    look_in(deleted);
  }
  if (found.empty()) {
    return Status(Code::kNotFound, "there is no package " + name, "kembarctl package find WORD");
  }
  if (found.size() > 1) {
    return Status(Code::kInvalid, "there are " + found[0] + " and " + found[1] + "; which one?",
                  "give the whole name");
  }
  return found.front();
}

Status CompletePackages(Context* context) {
  for (std::string& package : context->selected.packages) {
    ASSIGN_OR_RETURN(package, CompletePackage(context, package));
  }
  return {};
}

Result<DocumentsOfMoment> ListDocumentsOfMoment(Context* context) {
  RETURN_IF_ERROR(CompletePackages(context));
  const std::vector<std::string>& packages = context->selected.packages;
  DocumentsOfMoment found;
  ASSIGN_OR_RETURN(const v1::AsOf as_of, AsOf(context));
  ASSIGN_OR_RETURN(found.node, context->Reader());
  const std::string& log = context->log();
  ASSIGN_OR_RETURN(found.documents, documents::ListDocuments(found.node.get(), log, as_of,
                                                             {packages}, &found.unreadable));
  ASSIGN_OR_RETURN(found.referenced, documents::FindReferenced(found.node.get(), log, as_of,
                                                               packages, &found.documents));
  found.documents.insert(found.documents.end(), found.referenced.documents.begin(),
                         found.referenced.documents.end());
  // The log may never have had them, so this is no fault of a restore, a comparison or a drill.
  const size_t in_vain = found.referenced.dangling.size() + found.referenced.differing.size();
  if (in_vain > 0) {
    Note("Warning: {} files that rows lead to are not in the log, or differ from their rows.",
         {FormatCount(in_vain)});
  }
  RETURN_IF_ERROR(WarnOfUnassigned(found.node.get(), log, as_of, packages));
  return found;
}

documents::Nodes NodesOf(Context* context, const DocumentsOfMoment& found) {
  return context->cluster()->Holders(context->log(), found.node);
}

Result<uint64_t> IndexOfDocuments(restore::LogReader* log, const v1::AsOf& as_of,
                                  const restore::Boundary& boundary) {
  if (as_of.at_case() == v1::AsOf::AT_NOT_SET) return uint64_t{0};
  uint64_t index = boundary.index;
  const restore::ListQuery query{.item_prefix = kDocumentPrefix, .as_of = as_of};
  RETURN_IF_ERROR(log->List(query, [&index](const restore::Version& version) {
    index = std::max(index, version.index);
    return Status::Ok();
  }));
  return index;
}

Result<uint64_t> CountNewerDocuments(Context* context, const DocumentsOfMoment& found) {
  ASSIGN_OR_RETURN(const v1::AsOf as_of, AsOf(context));
  uint64_t newer = 0;
  if (as_of.at_case() == v1::AsOf::AT_NOT_SET) return newer;
  std::set<uint64_t> taken;
  for (const auto& placed : found.referenced.documents) taken.insert(placed.index);
  const auto count = [&](const restore::Version& version) {
    const bool later =
        as_of.has_index() ? version.index > as_of.index() : version.time_us > as_of.time_us();
    if (later && !taken.contains(version.index) &&
        !documents::IsOwnFile(ParseItem(version.item).key)) {
      ++newer;
    }
    return Status::Ok();
  };
  restore::LogReader log(found.node, context->log());
  const std::vector<std::string>& named = context->selected.packages;
  std::set<std::string> packages(named.begin(), named.end());
  if (packages.empty()) packages.emplace();
  for (const std::string& package : packages) {
    RETURN_IF_ERROR(log.List({.package = package, .item_prefix = kDocumentPrefix}, count));
  }
  return newer;
}

std::string JsonPath(const std::string& path) {
  return IsPlainPath(path) ? EncodePath(path) : path;
}

Json WithBoundary(const restore::Boundary& boundary, const Json& more) {
  Json json = {{"source", boundary.source},
               {"as_of", boundary.index},
               {"boundary_lsn", capture::FormatLsn(boundary.marker.lsn)},
               {"boundary_time", JsonTime(boundary.time_us)}};
  json.update(more);
  return json;
}

}  // namespace kembar::ctl
