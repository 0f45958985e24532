// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/left_out_report.h"

#include "tools/common/target/file.h"

namespace kembar::ctl {

Layout ShowLeftOut() { return Rows("left_out", "LEFT OUT {type} | NAME {name} | WHY {reason}"); }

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
  common::Json& list = refused.not_valid ? not_valid_ : list_;
  if (refused.not_valid || ++count_ <= kListed) {
    list.push_back(
        {{"type", refused.object.type}, {"name", refused.object.name}, {"reason", refused.reason}});
  }
  if (refused.not_valid) return {};
  file_.Add(refused);
  return {};
}

Answer LeftOut::AddTo(Answer answer) const {
  const Status written = file_.Finish();
  answer.json["left_out"] = list_;
  answer.json["left_out_file"] = common::OrNull(count_ > 0 && written.ok(), file_.path());
  answer.json["not_valid"] = not_valid_;
  if (count_ == 0) return answer;
  answer.trouble = Status(
      Code::kDiverged,
      Msg("restore: everything else is in the database, but the server refused {} {part|parts}, "
          "such as {}: {}",
          {CountMsg(count_), list_[0]["name"].get<std::string>(),
           list_[0]["reason"].get<std::string>()}),
      written.ok() ? Msg("fix the causes, then run {} with psql", {file_.path()})
                   : Msg("their SQL cannot be written to {}, see --left-out", {file_.path()}));
  return answer;
}

}  // namespace kembar::ctl
