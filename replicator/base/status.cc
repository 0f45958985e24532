// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/status.h"

#include <array>

#include "replicator/base/check.h"

namespace kembar {

// In the order of the enumeration.
static constexpr std::array<std::string_view, 18> kCodeNames = {
    "ok",        "invalid",  "not-found",     "exists",       "not-primary", "fenced",
    "gap",       "diverged", "corrupt",       "full",         "unavailable", "timeout",
    "cancelled", "io",       "unimplemented", "precondition", "denied",      "internal"};
static_assert(kCodeNames.size() == static_cast<size_t>(Code::kInternal) + 1);

std::string_view CodeName(Code code) { return kCodeNames.at(static_cast<size_t>(code)); }

Status::Status(Code code, std::string message, std::string hint) {
  CHECK(code != Code::kOk);
  rep_ = std::make_shared<const Rep>(Rep{code, std::move(message), std::move(hint)});
}

static const std::string& Empty() {
  static const std::string empty;
  return empty;
}

const std::string& Status::message() const { return rep_ ? rep_->message : Empty(); }
const std::string& Status::hint() const { return rep_ ? rep_->hint : Empty(); }

Status Status::Prepend(std::string_view doing) const {
  if (ok()) return *this;
  return {code(), std::string(doing) + ": " + message(), hint()};
}

Status Status::WithHint(std::string hint) const {
  return ok() ? *this : Status(code(), message(), std::move(hint));
}

std::string Status::ToString() const {
  if (ok()) return "ok";
  return hint().empty() ? message() : message() + " (hint: " + hint() + ")";
}

void internal::DieBadResultAccess(const Status& status) {
  CheckFailed("Result holds a value", status.ToString());
}

}  // namespace kembar
