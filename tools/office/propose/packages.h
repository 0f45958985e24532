// SPDX-License-Identifier: Apache-2.0
// packages.h — chooses the tables of packages, and the way from each other table to them.
//
// A table of packages is one on which many tables and files hang, and whose rows have a title and
// an amount of money. Work units and vendors have dependents too. But they have no amount, and the
// rows that refer to them were not written together with them.
//
// Thread-safety: pure functions over the Fields they are given.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/office/propose/links.h"

namespace kembar::propose {

enum class PackageRelation : uint8_t {
  kPackage,
  kMember,     // its rows refer to the key of a package or member
  kByValue,    // its rows refer to something else that belongs to a package
  kPointedAt,  // a row that belongs to a package refers to each of its rows
};

struct PlacedTable {
  size_t table = 0;
  PackageRelation tie = PackageRelation::kPackage;
  const Link* link = nullptr;  // null for a package, and if a given mapping has the rule
  bool kept = false;
  std::vector<const Link*> others = {};  // for the rows of a member that `link` does not place
  // For a package that is not kept:
  const Field* title = nullptr;
  const Field* value = nullptr;
  size_t dependents = 0;
  std::vector<size_t> rivals = {};  // other tables that came close
};

struct FileUse {
  std::set<size_t> naming;      // tables whose rows name files
  std::set<size_t> numbered;    // those of them whose numbers other tables hold
  std::set<size_t> holding;     // tables that hold such numbers
  std::set<const Field*> used;  // paths, sizes, hashes and numbers of files
};

// Returns the field with names or titles for people; null: the table has none.
const Field* TitleOf(const Fields& fields, size_t table, const FileUse& files);

// Whether the rows have both a title and an amount of money.
bool LooksLikePackages(const Fields& fields, const Links& links, size_t table,
                       const FileUse& files);

// Returns the column with the largest amounts that are money by some evidence; null: there is none.
const Field* MoneyOf(const Fields& fields, const Links& links, size_t table, const FileUse& files);

// How much speaks for this table as that of the packages. `title` may be null.
double MeritAsPackages(const Fields& fields, const Links& links, const FileUse& files, size_t table,
                       const Field* title);

// Returns `kept`, and then all other tables that belong to packages, each after its first parent.
// `trusting`: doubtful links place tables, too. `first` is known to be a table of packages.
std::vector<PlacedTable> PlaceTables(const Fields& fields, const Links& links, const FileUse& files,
                                     std::vector<PlacedTable> kept, bool trusting,
                                     std::optional<size_t> first);

}  // namespace kembar::propose
