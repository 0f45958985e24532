// SPDX-License-Identifier: Apache-2.0
// ask_example.h — asks for one tender that the person sees in SPSE, to find the table of packages.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/kembarctl/terminal/terminal.h"
#include "tools/office/propose/propose.h"

namespace kembar::ctl {

// Proposes a mapping. If several tables have the example, the person at a terminal chooses one.
// If nobody does, it takes the first one, and sets `unchosen`.
Result<propose::Proposal> ProposeByExample(const Terminal& terminal, propose::Survey* survey,
                                           const mapping::Mapping& given, const std::string& text,
                                           bool* unchosen);

// How many files a mapping assigns to packages, without an example and with it.
struct ExampleEffect {
  uint64_t without = 0, with = 0, all = 0;

  bool LosesFiles() const { return with < without; }
  Msg ToMsg() const;
};
// Both mappings are tried on one list of files, so an upload in between makes no difference.
Result<ExampleEffect> MeasureExample(propose::Survey* survey, const std::string& without,
                                     const std::string& with);
// Asks whether to use an example that loses files. Enter and silence mean no.
bool AgreesToFewerFiles(const Terminal& terminal);

struct ComparedProposal {
  propose::Proposal without, with;
  ExampleEffect effect;
};
// Proposes again without the example. `without` and `effect` count only if the example loses files.
Result<ComparedProposal> CompareWithoutExample(propose::Survey* survey,
                                               const mapping::Mapping& given,
                                               propose::Proposal with);

struct MappingByExample {
  mapping::Mapping mapping;
  std::string package;  // the tender that was named; empty: the rules stay the same
};
// Whether this is yes, no or later, which answer another question.
bool IsVerdictWord(const std::string& typed);
// Returns nothing after silence or an empty answer, and if the example changes nothing in `now`.
Result<std::optional<MappingByExample>> AskForExample(const Terminal& terminal,
                                                      propose::Survey* survey,
                                                      const mapping::Mapping& now);

}  // namespace kembar::ctl
