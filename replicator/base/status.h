// SPDX-License-Identifier: Apache-2.0
// status.h — how every operation in Kembar reports failure.
//
// A Status is a code, a message (msg.h) and, where the operator can do something, a hint. It is
// cheap to copy, and OK needs no memory of its own. Result<T> is a T or a Status. Neither throws.
// Exceptions of other libraries are caught in the file that calls the library.
//
// Messages are lower case without a final stop and name what failed and where; each layer prepends
// what it was doing. A Status is logged exactly once, where it is handled.
//
// Thread-safety: a const Status may be read from many threads.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "replicator/base/msg.h"

namespace kembar {

enum class Code : uint8_t {
  kOk,
  kInvalid,        // the request or the input is wrong; retrying will not help
  kNotFound,       // no such log, package, node, file
  kExists,         // it exists already
  kNotPrimary,     // this node does not take appends for the log; the message names who does
  kFenced,         // this node has promised to follow only a higher epoch
  kGap,            // records between these and the last one here are missing
  kDiverged,       // the same index has different content: the histories differ
  kCorrupt,        // stored or received bytes fail their check
  kFull,           // disk or quota exhausted
  kUnavailable,    // cannot be done now; safe to retry
  kTimeout,        // not finished in time; held here, not yet acknowledged; safe to retry
  kCancelled,      // the caller went away or the node is stopping
  kIo,             // the operating system or the store failed
  kUnimplemented,  // the other side does not know this request
  kPrecondition,   // the current state does not allow it; the message says why
  kDenied,         // the caller does not have the right to do this
  kInternal,       // a bug in Kembar; please report it
};

// A stable lower-case name such as "not-primary", for messages and JSON.
std::string_view CodeName(Code code);

// Tells failures of one code apart; see cause.h. No decision depends on the text.
enum class Cause : uint8_t;

class [[nodiscard]] Status {
 public:
  Status() = default;  // OK
  Status(Code code, Msg what, Msg advice = {});

  static Status Ok() { return {}; }

  bool ok() const { return rep_ == nullptr; }
  Code code() const { return rep_ ? rep_->code : Code::kOk; }
  Cause cause() const { return rep_ ? rep_->cause : Cause{}; }
  // The message and the hint, for a printer or for another message.
  const Msg& what() const;
  const Msg& advice() const;
  // The same in English.
  const std::string& message() const;
  const std::string& hint() const;
  // The command with which the hint ends, if Fix has given one.
  const std::string& command() const;

  // Puts what was being done first: "fsync segment 12: no space left on device". OK stays OK.
  Status Prepend(const Msg& doing) const;
  // Returns a copy with another hint. OK stays OK.
  Status WithHint(Msg advice) const;
  // Returns a copy with this cause. OK stays OK.
  Status Because(Cause cause) const;
  // Returns a copy whose hint ends with this command, which repairs the fault without any
  // condition. `doctor` makes it its next step. OK stays OK.
  Status Fix(std::string command) const;

  // Marks a failure that the caller ignores on purpose.
  void IgnoreError() const {}

  // One line for people: "message (hint: …)", or "ok".
  Msg ToMsg() const;
  std::string ToString() const { return ToMsg().English(); }

 private:
  struct Rep {
    Code code;
    Cause cause;
    Msg what, advice;
    std::string command = {};
    std::string message = what.English(), hint = advice.English();
  };
  explicit Status(Rep rep);
  std::shared_ptr<const Rep> rep_;
};

// An error about the command line itself.
Status WrongUsage(Msg what, Msg advice = {});

namespace internal {
[[noreturn]] void DieBadResultAccess(const Status& status);
}

template <class T>
class [[nodiscard]] Result {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor)
  Result(Status status) : held_(std::unexpect, std::move(status)) {}
  // NOLINTNEXTLINE(google-explicit-constructor)
  Result(T value) : held_(std::in_place, std::move(value)) {}

  bool ok() const { return held_.has_value(); }
  Status status() const { return ok() ? Status() : held_.error(); }

  // As Status::Prepend.
  Result Prepend(const Msg& doing) && {
    return ok() ? std::move(*this) : Result(held_.error().Prepend(doing));
  }

  // The value; asking a failed Result for it is a broken invariant and aborts.
  T& operator*() & { return Checked(); }
  const T& operator*() const& { return const_cast<Result*>(this)->Checked(); }
  T&& operator*() && { return std::move(Checked()); }
  T* operator->() { return &Checked(); }
  const T* operator->() const { return &const_cast<Result*>(this)->Checked(); }

 private:
  T& Checked() {
    if (!ok()) internal::DieBadResultAccess(held_.error());
    return *held_;
  }
  std::expected<T, Status> held_;
};

#define KEMBAR_CONCAT_INNER(a, b) a##b
#define KEMBAR_CONCAT(a, b) KEMBAR_CONCAT_INNER(a, b)

#define RETURN_IF_ERROR(expr)                               \
  do {                                                      \
    if (::kembar::Status status_ = (expr); !status_.ok()) { \
      return status_;                                       \
    }                                                       \
  } while (false)

#define ASSIGN_OR_RETURN(lhs, expr) \
  ASSIGN_OR_RETURN_IMPL(KEMBAR_CONCAT(result_, __LINE__), lhs, expr)
#define ASSIGN_OR_RETURN_IMPL(result, lhs, expr) \
  auto result = (expr);                          \
  if (!result.ok()) return result.status();      \
  lhs = *std::move(result)

}  // namespace kembar
