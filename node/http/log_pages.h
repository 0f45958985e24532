// SPDX-License-Identifier: Apache-2.0
// log_pages.h — what the pages and the statements of one log share.
//
// Each function that gives packages leaves out those that the reader may not see. Pages get
// packages in no other way.
//
// Thread-safety: each object belongs to one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "node/http/pages.h"
#include "node/http/statement.h"
#include "replicator/plan/log_history.h"

namespace kembar {

// One log, as one reader may see it.
class LogAccess {
 public:
  // `log` may be empty if the node has only one. kDenied: the reader may see no packages.
  // kNotFound: there is no such log. `snapshot` must outlive the result.
  static Result<LogAccess> Open(const NodeSnapshot& snapshot, const PackageReader& packages,
                                std::string log);

  const std::string& log() const { return context.scope.log; }
  std::string Office() const { return settings.office.empty() ? SiteName(log()) : settings.office; }
  // Only kembarctl may show what could give a bidder away, such as the name of a file.
  bool HidesNames() const { return !reader.reads_log; }
  // Alarms and the reasons of operators may name any package.
  bool SeesDetails() const { return reader.account == nullptr; }

  // The packages up to this record (0: now), also the deleted ones. They live as long as `list`.
  // The reader must be allowed a package by its work units of then, and by those of now.
  struct Seen {
    SharedTenders list;
    std::vector<const TenderInfo*> tenders;
  };
  Result<Seen> Tenders(uint64_t as_of = 0) const;
  // Reads the package with this name. One that the reader may not see is kNotFound too.
  Result<TenderInfo> Tender(const std::string& package) const;
  // The deadline of the reader, for searches in the history.
  ReadRules Rules() const;
  // The `go_on` of a search that begins now.
  std::function<bool()> WhileReaderWaits() const;
  // Like Tender, but `typed` may also be a tender's code. kInvalid: several packages have it.
  Result<TenderInfo> TenderOfCode(const std::string& typed) const;
  bool IsPrimarySilent() const { return node->logs.at(log()).state == LogState::kNoPrimary; }
  // `sites` hold the package whole.
  PackageVerdict Judge(const PackageInfo& package,
                       const std::vector<std::string>& sites = {}) const;
  // The documents of a package that Tender has returned. Those with a flaw come first.
  Result<std::vector<ShownDocument>> DocumentsOf(const TenderInfo& tender) const;

  // The other sites that do not answer now. What is said of them is what they last reported.
  std::string SilentSitesText(const PageWording& wording) const;

  const NodeSnapshot* node = nullptr;
  PackageReader reader;
  LogReadContext context;
  PageSettings settings;
  std::optional<int64_t> stale_us = {};  // see StaleRecoveryPoint
};

// The greater value first.
void SortByValue(std::vector<const TenderInfo*>* tenders);
inline constexpr MsgPattern kNamesAreHidden =
    MsgPattern("The documents are numbered, because their names can give bidders away.");
// The field of the header that searches packages.
inline constexpr MsgPattern kSearchPackages = MsgPattern("Tender code or name of a package");

// The list of packages, with its filters. The page's query: q, a tender's code or a part of the
// name, the title or a unit; state, such as "incomplete" or "open"; unit; min, a value; skip.
void PackagesSection(const LogAccess& access, const Result<LogAccess::Seen>& seen, HtmlPage* page);
// Whether the page's query has one of these.
bool AsksForPackages(const HtmlPage& page);
void LinkToPackage(const LogAccess& access, const TenderInfo& tender, HtmlPage* page);

// Says that the page lacks its details; see PackageReader::late.
void LateDetails(HtmlPage* page);
// The version of the node, for the footer.
std::string NodeLine(const NodeSnapshot& node, const PageWording& wording);
// Lists alarms for officials.
void AlarmList(const std::vector<Alarm>& alarms, bool see_all, HtmlPage* page);

struct StatementOptions {
  std::string package;  // its name or a tender's code; empty: the outage report
  Language language = Language::kEnglish;
  int64_t from_us = 0, to_us = 0;  // of the outage; 0: taken from the log
};
Result<PrintedStatement> MakeStatement(const LogAccess& access, const StatementOptions& options);

}  // namespace kembar
