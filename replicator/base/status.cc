// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/status.h"

#include <array>

#include "replicator/base/cause.h"
#include "replicator/base/check.h"

namespace kembar {

// In the order of the enumeration.
static constexpr std::array<std::string_view, 18> kCodeNames = {
    "ok",        "invalid",  "not-found",     "exists",       "not-primary", "fenced",
    "gap",       "diverged", "corrupt",       "full",         "unavailable", "timeout",
    "cancelled", "io",       "unimplemented", "precondition", "denied",      "internal"};
static_assert(kCodeNames.size() == static_cast<size_t>(Code::kInternal) + 1);

std::string_view CodeName(Code code) { return kCodeNames.at(static_cast<size_t>(code)); }

Status::Status(Code code, Msg what, Msg advice)
    : Status(Rep{code, Cause::kNone, std::move(what), std::move(advice)}) {}

Status::Status(Rep rep) : rep_(std::make_shared<const Rep>(std::move(rep))) {
  CHECK(code() != Code::kOk);
}

template <class T>
static const T& Empty() {
  static const T empty;
  return empty;
}

const Msg& Status::what() const { return rep_ ? rep_->what : Empty<Msg>(); }
const Msg& Status::advice() const { return rep_ ? rep_->advice : Empty<Msg>(); }
const std::string& Status::message() const { return rep_ ? rep_->message : Empty<std::string>(); }
const std::string& Status::hint() const { return rep_ ? rep_->hint : Empty<std::string>(); }
const std::string& Status::command() const { return rep_ ? rep_->command : Empty<std::string>(); }

Status Status::Prepend(const Msg& doing) const {
  return ok() ? *this : Status(Rep{code(), cause(), doing + ": " + what(), advice(), command()});
}

Status Status::WithHint(Msg advice) const {
  return ok() ? *this : Status(Rep{code(), cause(), what(), std::move(advice)});
}

Status Status::Because(Cause cause) const {
  return ok() ? *this : Status(Rep{code(), cause, what(), advice(), command()});
}

Status Status::Fix(std::string command) const {
  if (ok()) return *this;
  Msg hint = advice().empty() ? Msg::Plain(command) : advice() + ": " + Msg::Plain(command);
  return Status(Rep{code(), cause(), what(), std::move(hint), std::move(command)});
}

Msg Status::ToMsg() const {
  if (ok()) return Msg::Plain("ok");
  return advice().empty() ? what() : Msg("{} (hint: {})", {what(), advice()});
}

Status WrongUsage(Msg what, Msg advice) {
  return Status(Code::kInvalid, std::move(what), std::move(advice)).Because(Cause::kWrongUsage);
}

void internal::DieBadResultAccess(const Status& status) {
  CheckFailed("Result holds a value", status.ToString());
}

}  // namespace kembar
