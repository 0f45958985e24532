// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/documents_packages.h"

#include <algorithm>
#include <map>
#include <set>

#include "replicator/content/file_finder.h"
#include "replicator/content/inventory.h"
#include "replicator/schema/items.h"

namespace kembar::sim {
namespace {

// What a package really needs.
struct Needs {
  uint64_t last_index = 0;
  std::vector<SharedEntry> documents;
  bool dangling = false;  // a row refers to a document that the log lacks, or that was emptied
};

// In this simulation, the name of a document occurs in one package only.
std::map<std::string, Needs> NeedsOf(const LogCopy& copy) {
  std::map<std::string, Needs> packages;
  std::map<std::string, SharedEntry> files;  // by item
  std::map<std::string, SharedEntry> rows;   // by package, which has one row
  std::set<std::string> had_content;
  for (const SharedEntry& entry : std::span(copy.entries()).first(copy.commit)) {
    const Record& record = entry->record;
    if (record.package == kNoPackage) continue;
    packages[record.package].last_index = record.index;
    if (!entry->chunks.empty()) had_content.insert(record.item);
    SharedEntry& newest = IsDocument(record.item) ? files[record.item] : rows[record.package];
    newest = record.kind == RecordKind::kDelete ? nullptr : entry;
  }
  for (const auto& [item, file] : files) {
    if (file) packages[file->record.package].documents.push_back(file);
  }
  for (const auto& [package, row] : rows) {
    if (!row || row->record.documents.empty()) continue;
    const SharedEntry& file = files[row->record.documents.front()];
    if (file) packages[package].documents.push_back(file);
    packages[package].dangling =
        !file || (file->chunks.empty() && had_content.contains(file->record.item));
  }
  return packages;
}

// Whether `other` has the records of the package, and held its documents at its last report.
bool WasWholeAt(const Site& other, const Site& site, const std::string& log, const Needs& needs) {
  const uint64_t common = other.logs.at(log).CommonWith(site.logs.at(log));
  const auto heard = site.memory->heard.find({log, other.name});
  return common >= needs.last_index &&
         std::ranges::all_of(needs.documents, [&](const SharedEntry& file) {
           const uint64_t index = file->record.index;
           return common >= index && heard != site.memory->heard.end() &&
                  heard->second.whole.contains(index) && heard->second.entries[index - 1] == file;
         });
}

InventoryScope ScopeOf(const Site& site, const std::string& log,
                       const std::vector<std::unique_ptr<Site>>& sites, size_t needed) {
  const Ledger& ledger = site.memory->ledgers[log];
  const LogCopy& copy = site.logs.at(log);
  InventoryScope scope{log, copy.commit, {.needed = needed}, ledger.Documents()};
  PeerHoldings holdings = ledger.Others();
  for (const auto& other : sites) {
    if (other.get() == &site) continue;
    scope.others.sites.push_back({other->logs.at(log).CommonWith(copy), holdings[other->name]});
  }
  return scope;
}

// In a large office, the inventory reads all documents at once. No simulated one is that large.
void CheckReadingOfAll(const Site& site, const std::string& log) {
  const LogCopy& copy = site.logs.at(log);
  std::map<std::string, uint64_t> newest;  // by item; 0: it is deleted
  for (const SharedEntry& entry : std::span(copy.entries()).first(copy.commit)) {
    const Record& record = entry->record;
    if (!IsDocument(record.item)) continue;
    newest[record.item] = record.kind == RecordKind::kDelete ? 0 : record.index;
  }
  FileFinder finder(site.store, log, copy.commit, /*look_ups=*/0);
  for (const auto& [item, index] : newest) {
    const Result<uint64_t> found = finder.FindDocument(item);
    if (!found.ok()) throw Violation{"the finder: " + found.status().ToString()};
    if (*found != index) throw Violation{site.name + " finds a wrong record for " + item};
  }
}

}  // namespace

uint64_t CheckPackages(const Site& site, const std::string& log,
                       const std::vector<std::unique_ptr<Site>>& sites, size_t needed) {
  CheckReadingOfAll(site, log);
  const std::map<std::string, Needs> truth = NeedsOf(site.logs.at(log));
  uint64_t complete = 0;
  const auto check = [&](const PackageInfo& package) {
    const Needs& needs = truth.at(package.package);
    const auto wrong = [&](const std::string& verdict) {
      return Violation{site.name + " calls " + package.package + " of log " + log + " " + verdict};
    };
    const auto held = [&](const SharedEntry& file) { return site.HoldsAll(log, file->chunks); };
    const bool whole = !needs.dangling && std::ranges::all_of(needs.documents, held);
    if (package.state == PackageState::kIncomplete && whole) {
      throw wrong("incomplete, but holds all of it");
    }
    if (package.state != PackageState::kComplete) return true;
    if (!whole) throw wrong("complete, but lacks a part of it");
    const auto copies = std::ranges::count_if(sites, [&](const auto& other) {
      return other.get() != &site && WasWholeAt(*other, site, log, needs);
    });
    if (std::cmp_less(copies, needed)) throw wrong("complete, but too few other sites hold it");
    ++complete;
    return true;
  };
  const Status status = ForEachPackage(site.store, ScopeOf(site, log, sites, needed), check);
  if (!status.ok()) throw Violation{"the inventory: " + status.ToString()};
  return complete;
}

}  // namespace kembar::sim
