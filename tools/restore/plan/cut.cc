// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/cut.h"

#include <algorithm>

#include "replicator/text/texts.h"

namespace kembar::restore {
namespace {

// Adds the boundary to `cuts`, and counts the documents that are missing at that point. A document
// is missing if this node lacks one of its chunks, or if a row refers to it and it does not exist.
Status Examine(history::LogReader* log, const history::TransactionBoundary& boundary,
               std::vector<Cut>* cuts) {
  Cut& cut = cuts->emplace_back(Cut{.boundary = boundary});
  v1::ListPackagesRequest search;
  search.set_lacking(true);
  ASSIGN_OR_RETURN(const auto packages, log->Packages(history::AtIndex(boundary.index), search));
  for (const v1::Package& package : packages) {
    if (package.missing_documents() > 0 && cut.example.empty()) {
      cut.example = Msg("{}: {} {document|documents} missing",
                        {package.package(), CountMsg(package.missing_documents())});
    }
    cut.missing_documents += package.missing_documents();
  }
  return {};
}

}  // namespace

Result<std::vector<Cut>> FindCuts(const client::LogHandle& handle, const std::string& source) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  ASSIGN_OR_RETURN(const history::TransactionBoundary newest,
                   history::FindBoundary(log.get(), v1::AsOf(), source));
  std::vector<Cut> cuts;
  RETURN_IF_ERROR(Examine(log.get(), newest, &cuts));

  // Step back by growing distances until a boundary is whole.
  uint64_t lacking = newest.index;
  for (uint64_t distance = 1; cuts.back().missing_documents > 0; distance *= 2) {
    lacking = cuts.back().boundary.index;
    const uint64_t at = lacking > distance ? lacking - distance : 1;
    const auto earlier = history::FindBoundary(log.get(), history::AtIndex(at), newest.source);
    if (earlier.status().code() == Code::kNotFound) return cuts;
    RETURN_IF_ERROR(earlier.status());
    RETURN_IF_ERROR(Examine(log.get(), *earlier, &cuts));
  }

  // Then bisect: nothing is missing at `whole`, and something is missing at `lacking`.
  uint64_t whole = cuts.back().boundary.index;
  while (lacking > whole + 1) {
    const uint64_t middle = whole + (lacking - whole) / 2;
    ASSIGN_OR_RETURN(const history::TransactionBoundary boundary,
                     history::FindBoundary(log.get(), history::AtIndex(middle), newest.source));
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

Result<std::vector<Cut>> NewestCuts(const client::LogHandle& handle, const std::string& source,
                                    uint64_t count) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  std::vector<Cut> cuts;
  for (v1::AsOf as_of; cuts.size() < count;) {
    const auto boundary = history::FindBoundary(log.get(), as_of, source);
    if (boundary.status().code() == Code::kNotFound) break;
    RETURN_IF_ERROR(boundary.status());
    RETURN_IF_ERROR(Examine(log.get(), *boundary, &cuts));
    as_of = history::AtIndex(boundary->index - 1);  // never 0: record 1 begins an epoch
  }
  return cuts;
}

}  // namespace kembar::restore
