// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/left_out_report.h"

#include "tools/common/target/file.h"

namespace kembar::ctl {

// Nobody has typed the usual name, and only Kembar uses it.
Status CheckLeftOutPath(const std::string& path) {
  return path == restore::kLeftOutFile ? Status()
                                       : common::CheckFileIsFree(path, restore::IsLeftOutFile);
}

LeftOut::LeftOut(const std::string& path, bool trust_schema, bool strict)
    : file_(path, {.plain_role = OwnIdentity() != nullptr && !trust_schema}), strict_(strict) {}

Status LeftOut::operator()(const restore::RefusedPart& refused) {
  const std::string what = refused.object.type + " " + refused.object.name;
  if (strict_) {
    return {Code::kPrecondition, Msg("{}: {}", {what, refused.reason}),
            Msg("without --strict, everything else is restored")};
  }
  const LeftOutReport::Part part{refused.object.type, refused.object.name, refused.reason};
  if (refused.not_valid) {
    report_.not_valid.push_back(part);
  } else {
    if (++report_.count <= kListed) report_.listed.push_back(part);
    file_.Add(refused);
  }
  return {};
}

LeftOutReport LeftOut::Finish() {
  report_.path = file_.path();
  report_.written = file_.Finish();
  return report_;
}

common::Json LeftOutReport::Json() const {
  const auto part = [](const Part& one) -> common::Json {
    return {{"type", one.type}, {"name", one.name}, {"reason", one.reason}};
  };
  return {{"left_out", common::ListOf(listed, part)},
          {"left_out_file", common::OrNull(count > 0 && written.ok(), path)},
          {"not_valid", common::ListOf(not_valid, part)}};
}

std::string LeftOutReport::Text() const {
  return SayTable("LEFT OUT {type} | NAME {name} | WHY {reason}", listed,
                  [](const Part& one) { return Columns(one.type, one.name, one.reason); });
}

Status LeftOutReport::Error() const {
  if (count == 0) return {};
  return {
      Code::kDiverged,
      Msg("restore: everything else is in the database, but the server refused {} {part|parts}, "
          "such as {}: {}",
          {CountMsg(count), listed[0].name, listed[0].reason}),
      written.ok() ? Msg("fix the causes, then run {} with psql", {path})
                   : Msg("their SQL cannot be written to {}, see --left-out", {path})};
}

}  // namespace kembar::ctl
