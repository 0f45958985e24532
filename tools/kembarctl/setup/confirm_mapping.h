// SPDX-License-Identifier: Apache-2.0
// confirm_mapping.h — shows three packages with the names of their files, and asks whether the
// application shows the same. `init`, `protect` and `mapping check` use it.
//
// Thread-safety: none.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/kembarctl/terminal/terminal.h"
#include "tools/office/propose/preview.h"

namespace kembar::ctl {

enum class MappingVerdict : uint8_t { kOpen, kSame, kDifferent };

struct MappingAnswer {
  bool asked = false;  // false: there is no terminal, or no package with files to show
  MappingVerdict verdict = MappingVerdict::kOpen;
  std::string text = {};  // the mapping with the rules that the person has confirmed; empty: none
};

// Three of these packages with their files, in the reader's language.
std::string ExamplesText(std::vector<propose::PreviewPackage> packages);

// A "doubtful" rule is one that chance may explain. The mapping has it only as a comment.
// It asks only at a terminal, and never with --yes. The packages have the files of doubtful rules
// too. Only the doubtful rules that lead to the files shown can be confirmed. One of the
// packages `first` is shown first. No answer within `wait` means later. If an example has led to
// `mapping`, and yes would assign fewer files than `replaced` does, the question says so.
Result<MappingAnswer> AskAboutPackages(const Terminal& terminal, propose::Survey* survey,
                                       const mapping::Mapping& mapping,
                                       const std::set<std::string>& first = {},
                                       client::Millis wait = client::Deadline::Never().remaining(),
                                       const mapping::Mapping* replaced = nullptr);
// Rewrites a mapping file. If the agent of this server runs with it, the agent is reloaded.
Status ReplaceMapping(const std::string& file, const std::string& text);
// Shows a few files that the mapping in `file` gives to no package, and asks whether they are bids.
// After a yes, all packages are unproven, until a no, or until each file has a package. Any other
// answer, or none within `wait`, changes nothing.
Status AskAboutLooseFiles(const Terminal& terminal, propose::Survey* survey,
                          const std::string& file, client::Millis wait);
// A script may not know that question, so it does not wait long.
inline constexpr client::Millis kLooseFilesWait = std::chrono::minutes(1);
// For the mapping that `protect` has just proposed. It asks for one tender (ask_example.h), and
// then shows the packages. The mapping of that example needs a yes if it assigns fewer files. If
// the person sees other files, the rules for files become doubtful. The work units (ask_units.h)
// and the files outside the packages come last.
Status ConfirmProposal(const Terminal& terminal);

}  // namespace kembar::ctl
