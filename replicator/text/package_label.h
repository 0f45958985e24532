// SPDX-License-Identifier: Apache-2.0
// package_label.h — names a package for people, in the terminal, on the page and in mail.
//
// A committee knows a tender by its code and its title. Commands and JSON use the package's key,
// which in SPSE is another number. Where no code is known, the whole key stands in its place, so
// that nobody takes it for a code. The texts have no control characters.
//
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "replicator/base/msg.h"

namespace kembar {

// All but `package` may be unknown, and are empty then.
struct PackageLabel {
  std::string package;    // the key: "paket/10024388000"
  std::string code = {};  // the newest tender code
  std::string title = {};
  std::string unit = {};    // the work unit
  int64_t deadline_us = 0;  // the next end of a stage of its schedule
  std::string value = {};   // in rupiah, an exact decimal
};

// The labels of some packages, by their keys.
using PackageLabels = std::map<std::string, PackageLabel, std::less<>>;
// A package that is not among them has only its key.
PackageLabel LabelIn(const PackageLabels& labels, const std::string& package);

// The tender code, or else the key.
std::string CodeOrKey(const PackageLabel& label);
// For the page, mail and reports: "10024711000 Rehabilitasi Jalan (Dinas PU)".
Msg TenderMsg(const PackageLabel& label);
// For a sentence in the terminal: "10024711000 Rehabilitasi Jalan (paket/10024388000)".
Msg TenderWithKeyMsg(const PackageLabel& label);
// For a list in the terminal. When it is printed, a long title is wrapped in its column. `below`
// replaces the key, so it should name the key itself; it may have several lines.
//
//   10024711000  Rehabilitasi Jalan (Dinas PU)
//                paket/10024388000
Msg TenderListItem(const PackageLabel& label, const Msg& below = {});
// The same with one line of `facts` after the key, which is named only once.
Msg TenderWithFactsItem(const PackageLabel& label, const std::vector<Msg>& facts);

}  // namespace kembar
