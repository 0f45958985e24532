// SPDX-License-Identifier: Apache-2.0
// preview.h — which files a mapping gives to packages, read from the database itself. A person can
// compare that with what the application shows, without reading a rule.
//
// Thread-safety: the functions use the Survey they are given.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/office/propose/proposal_text.h"

namespace kembar::propose {

struct PreviewPackage {
  std::string package, title;
  std::map<std::string, std::string> files = {};  // the path, and the name that people know
  std::set<RuleMark> rules = {};                  // those that lead to these files
  std::set<std::string> missing = {};  // the paths that have no file, or one of another size
  std::set<std::string> lacks = {};    // these, empty folders, and numbers that lead to no file
  std::set<std::string> codes = {};    // some codes of its tenders, but not its own key
};

// Follows the rules for the packages of the survey's sample, and for those that `also` names. Those
// without files are left out.
Result<std::vector<PreviewPackage>> PreviewPackages(Survey* survey, const mapping::Mapping& mapping,
                                                    const std::set<std::string>& also = {});
// Chooses packages that show as many rules as possible, with few files, from all over the table.
// It begins with one that `first` names. It takes up to twice `count`, to show the rules `wanted`.
std::vector<PreviewPackage> ChooseExamples(std::vector<PreviewPackage> packages, size_t count,
                                           const std::set<std::string>& first = {},
                                           const std::set<RuleMark>& wanted = {});

// What one rule for files does to the packages. Each package is a number here.
struct RuleTrial {
  std::set<size_t> packages, lacking;
  size_t lacks = 0;                   // files that are missing, or have another size
  std::vector<std::string> examples;  // of these
  bool lacks_named_file = false;      // otherwise only numbers lead nowhere
};
struct MappingTrial {
  std::vector<PreviewPackage> packages;  // without their rules and codes
  std::map<RuleMark, RuleTrial> rules;

  RuleTrial OfAllRules() const;
};
// Follows the rules for all rows.
Result<MappingTrial> TryMapping(Survey* survey, const mapping::Mapping& mapping);

}  // namespace kembar::propose
