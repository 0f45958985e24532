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

#include "tools/propose/proposal_text.h"

namespace kembar::propose {

struct PreviewPackage {
  std::string package, title;
  std::map<std::string, std::string> files = {};  // the path, and the name that people know
  std::set<RuleMark> rules = {};                  // those that lead to these files
};

// Follows the rules for the packages of the survey's sample. Those without files are left out.
Result<std::vector<PreviewPackage>> PreviewPackages(Survey* survey,
                                                    const capture::Mapping& mapping);
// Chooses packages that show as many rules as possible, with few files, from all over the table.
std::vector<PreviewPackage> ChooseExamples(std::vector<PreviewPackage> packages, size_t count);
// Returns the files of all packages.
Result<std::set<std::string>> PathsOfPackages(Survey* survey, const capture::Mapping& mapping);

}  // namespace kembar::propose
