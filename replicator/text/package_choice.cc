// SPDX-License-Identifier: Apache-2.0
#include "replicator/text/package_choice.h"

#include <algorithm>
#include <map>

#include "replicator/base/escape.h"

namespace kembar {
namespace {

// The best comes first.
enum class TypedAs { kWholeKey, kKey, kKeyOfGone, kCode, kFormerCode, kCodeOfRegrouped, kNothing };

TypedAs HowItFits(const PackageCandidate& one, const std::string& typed) {
  if (one.label.package == typed) return TypedAs::kWholeKey;
  if (IsKeyOrItsEnd(one.label.package, typed))
    return one.gone ? TypedAs::kKeyOfGone : TypedAs::kKey;
  const bool present = std::ranges::count(one.codes, typed) > 0;
  if (!present && std::ranges::count(one.former_codes, typed) == 0) return TypedAs::kNothing;
  if (one.regrouped) return TypedAs::kCodeOfRegrouped;
  return present ? TypedAs::kCode : TypedAs::kFormerCode;
}

}  // namespace

bool IsKeyOrItsEnd(const std::string& package, const std::string& typed) {
  return package == typed || package.ends_with("/" + typed);
}

Result<ChosenPackage> ChoosePackage(const std::vector<PackageCandidate>& candidates,
                                    const std::string& typed) {
  std::map<TypedAs, std::vector<PackageLabel>> fitting;
  for (const PackageCandidate& one : candidates) {
    const TypedAs fit = HowItFits(one, typed);
    if (fit != TypedAs::kNothing) fitting[fit].push_back(one.label);
  }
  if (fitting.empty()) {
    return Status(Code::kNotFound, Msg("there is no package {}", {typed}),
                  Msg("kembarctl package find WORD"));
  }
  // TypedAs is ordered by precedence. Only a tie in the best kind of match is ambiguous.
  const auto& [best, labels] = *fitting.begin();
  if (labels.size() > 1) {
    return Status(Code::kInvalid,
                  Msg("there are {} and {}; which one?",
                      {TenderWithKeyMsg(labels[0]), TenderWithKeyMsg(labels[1])}),
                  Msg("give the whole name"));
  }
  ChosenPackage chosen{labels.front().package};
  if (best >= TypedAs::kCode) return chosen;
  std::vector<Msg> notes;
  for (const TypedAs fit : {TypedAs::kCode, TypedAs::kFormerCode}) {
    for (const PackageLabel& other : fitting[fit]) {
      notes.push_back(
          Msg("note: {} is the key of {}, so that package is used. It is also a tender code of {}. "
              "If you mean that tender, give {} instead.",
              {typed, TenderWithKeyMsg(labels.front()), TenderWithKeyMsg(other),
               ShellWord(other.package)}));
    }
  }
  if (!notes.empty()) chosen.note = Msg::Join(notes, "\n");
  return chosen;
}

}  // namespace kembar
