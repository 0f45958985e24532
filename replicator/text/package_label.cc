// SPDX-License-Identifier: Apache-2.0
#include "replicator/text/package_label.h"

#include "replicator/base/escape.h"
#include "replicator/text/paragraphs.h"

namespace kembar {
namespace {

std::string WithRemark(const std::string& text, const std::string& remark) {
  if (remark.empty()) return PlainLine(text);
  return PlainLine(text + (text.empty() ? "(" : " (") + remark + ")");
}

std::string CodeAndTitle(const PackageLabel& label) {
  return CodeOrKey(label) + (label.title.empty() ? "" : " " + label.title);
}

}  // namespace

PackageLabel LabelIn(const PackageLabels& labels, const std::string& package) {
  const auto known = labels.find(package);
  return known == labels.end() ? PackageLabel{package} : known->second;
}

std::string CodeOrKey(const PackageLabel& label) {
  return PlainLine(label.code.empty() ? label.package : label.code);
}

Msg TenderMsg(const PackageLabel& label) {
  return Msg::Plain(WithRemark(CodeAndTitle(label), label.unit));
}

Msg TenderWithKeyMsg(const PackageLabel& label) {
  return Msg::Plain(WithRemark(CodeAndTitle(label), label.code.empty() ? "" : label.package));
}

Msg TenderListItem(const PackageLabel& label, const Msg& below) {
  std::vector<Msg> lines;
  const std::string about = WithRemark(label.title, label.unit);
  if (!about.empty()) lines.push_back(Msg::Plain(about));
  if (!below.empty()) {
    lines.push_back(below);
  } else if (!label.code.empty()) {
    lines.push_back(Msg::Plain(PlainLine(label.package)));
  }
  if (about.empty() && label.code.empty() && !below.empty()) return below + "\n";
  if (lines.empty()) return Msg::Plain(CodeOrKey(label)) + "\n";
  // A code is a value, and no part of the layout.
  const std::string marker = CodeOrKey(label) + "  ";
  return Msg::Plain(marker) + IndentedAfterFirstLine(Msg::Join(lines, "\n"), marker.size()) + "\n";
}

Msg TenderWithFactsItem(const PackageLabel& label, const std::vector<Msg>& facts) {
  if (facts.empty()) return TenderListItem(label);
  const bool key_leads = label.code.empty() && !(label.title + label.unit).empty();
  const Msg key = key_leads ? Msg() : Msg::Plain(PlainLine(label.package)) + ": ";
  return TenderListItem(label, key + Msg::Join(facts, ", "));
}

}  // namespace kembar
