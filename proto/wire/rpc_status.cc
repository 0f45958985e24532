// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/rpc_status.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/cause.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr char kHintKey[] = "kembar-hint";
constexpr char kPatternsKey[] = "kembar-words-bin";
// gRPC refuses metadata beyond 8 KiB, and the English texts are a part of it.
constexpr size_t kPatternsBytesMax = 2'048;
constexpr char kCodeKey[] = "kembar-code";
constexpr char kCauseKey[] = "kembar-cause";
constexpr std::string_view kCauseNotKnown = "none";
constexpr char kPrimaryNameKey[] = "kembar-primary-name";
constexpr char kPrimaryAddressKey[] = "kembar-primary-address";

// The value of a header may contain only printable ASCII. Every other byte is written as %XX.
std::string EscapeMetadata(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    const bool plain = c > 0x20 && c < 0x7f && c != '%';
    // gRPC drops spaces at the ends of a header's value.
    const bool inner_space = c == ' ' && i != 0 && i + 1 != text.size();
    if (plain || inner_space) {
      out += c;
    } else {
      AppendPercent(c, &out);
    }
  }
  return out;
}

// gRPC has fewer codes. If several of ours share one, it is translated back to the first of them.
using CodePair = std::pair<Code, grpc::StatusCode>;
constexpr CodePair kCodes[] = {
    {Code::kOk, grpc::StatusCode::OK},
    {Code::kInvalid, grpc::StatusCode::INVALID_ARGUMENT},
    {Code::kNotFound, grpc::StatusCode::NOT_FOUND},
    {Code::kExists, grpc::StatusCode::ALREADY_EXISTS},
    {Code::kNotPrimary, grpc::StatusCode::FAILED_PRECONDITION},
    {Code::kPrecondition, grpc::StatusCode::FAILED_PRECONDITION},
    {Code::kFenced, grpc::StatusCode::ABORTED},
    {Code::kGap, grpc::StatusCode::OUT_OF_RANGE},
    {Code::kCorrupt, grpc::StatusCode::DATA_LOSS},
    {Code::kDiverged, grpc::StatusCode::DATA_LOSS},
    {Code::kFull, grpc::StatusCode::RESOURCE_EXHAUSTED},
    {Code::kUnavailable, grpc::StatusCode::UNAVAILABLE},
    {Code::kTimeout, grpc::StatusCode::DEADLINE_EXCEEDED},
    {Code::kCancelled, grpc::StatusCode::CANCELLED},
    {Code::kUnimplemented, grpc::StatusCode::UNIMPLEMENTED},
    {Code::kDenied, grpc::StatusCode::PERMISSION_DENIED},
    {Code::kInternal, grpc::StatusCode::INTERNAL},
    {Code::kIo, grpc::StatusCode::INTERNAL},
};
static_assert(std::size(kCodes) == static_cast<size_t>(Code::kInternal) + 1, "each code once");

// Several of our codes may map to `wire`. Returns the one with this name, or else the first.
Code FromGrpcCode(grpc::StatusCode wire, std::string_view name) {
  // The certificate of this connection is no longer valid. A new connection may show a renewed one.
  if (wire == grpc::StatusCode::UNAUTHENTICATED) return Code::kUnavailable;
  std::optional<Code> found;
  for (const auto& [ours, grpcs] : kCodes) {
    if (grpcs == wire && (!found || CodeName(ours) == name)) found = ours;
  }
  return found.value_or(Code::kInternal);
}

constexpr MsgPattern kMisfit("the certificates do not fit");

// gRPC's own words for a connection that fails, and what they mean to a person. The first match
// counts, so the specific texts stand before the general ones.
struct Reason {
  std::string_view grpc;
  MsgPattern message, hint;
  Cause cause = Cause::kNone;
};
constexpr Reason kReasons[] = {
    {"Connection refused", MsgPattern("nothing listens there"),
     MsgPattern("is kembard running? Its port is 7401, unless the configuration says otherwise"),
     Cause::kNodeUnreachable},
    {"http1.x server", MsgPattern("that is the status page, for a browser"),
     MsgPattern("Kembar's own port is 7401")},
    {"DNS resolution failed", MsgPattern("the name cannot be resolved"),
     MsgPattern("try its address instead"), Cause::kNameUnresolved},
    {"Network is unreachable", MsgPattern("there is no way to that network"),
     MsgPattern("is the network or VPN up?")},
    {"No route to host", MsgPattern("there is no way to that host"),
     MsgPattern("is the network or VPN up?")},
    {"handshake failed", kMisfit, MsgPattern("see --tls-cert and --tls-ca"), Cause::kMisfit},
    {"verification check failed", kMisfit, MsgPattern("see --tls-cert and --tls-ca"),
     Cause::kMisfit},  // our Verifier
    {"handshaker shutdown", MsgPattern("no response"),
     MsgPattern("is the network or VPN up? Does the site use TLS?")},
    // A node that refuses our certificate causes this. A lost connection has no colon here.
    {": Socket closed", MsgPattern("the connection is closed at once"),
     MsgPattern("does the site accept your certificate? See --tls-cert and --tls-ca")},
    {"failed to connect to all addresses", MsgPattern("no response"),
     MsgPattern("is the network or VPN up?")},
    {"all backends failing", MsgPattern("no response"), MsgPattern("is the network or VPN up?")},
    {"Deadline Exceeded", MsgPattern("no response in time"),
     MsgPattern("is the network or VPN up?")},
    {"Socket closed", MsgPattern("the connection was lost"), {}},
    {"Connection reset by peer", MsgPattern("the connection was lost"), {}},
};

// The message and the hint of a node. Of a very long one, it sends only the English sentences.
std::pair<Msg, Msg> MessagesOfNode(const grpc::ClientContext& context, const std::string& message,
                                   const std::string& hint) {
  const auto& metadata = context.GetServerTrailingMetadata();
  const auto sent = metadata.find(kPatternsKey);
  const std::optional<Msg> both = sent == metadata.end()
                                      ? std::nullopt
                                      : Msg::Decode({sent->second.data(), sent->second.size()});
  // Patterns are printed as they are, so they must not steer a terminal.
  if (both && !HasControlCharacter(message + hint) && both->values().size() == 2 &&
      both->values()[0].English() == message && both->values()[1].English() == hint) {
    return {both->values()[0], both->values()[1]};
  }
  return {Msg::Finished(message), Msg::Finished(hint)};
}

std::string Trailing(const grpc::ClientContext& context, const char* key) {
  const auto& metadata = context.GetServerTrailingMetadata();
  const auto it = metadata.find(key);
  if (it == metadata.end()) return {};
  return PercentToBytes({it->second.data(), it->second.size()});
}

// Most causes tell of the server where they
// arise. A caller that took one over would advise to repair its own disk, clock or certificate.
Cause CauseForCaller(std::string_view name) {
  const Cause cause = CauseNamed(name);
  return cause == Cause::kNoSpace || cause == Cause::kVersionsDiffer ? cause : Cause::kNone;
}

}  // namespace

grpc::Status ToGrpc(const Status& status, grpc::ServerContextBase* context) {
  if (status.ok()) return grpc::Status::OK;
  context->AddTrailingMetadata(kCodeKey, std::string(CodeName(status.code())));
  const std::string_view cause = CauseName(status.cause());
  context->AddTrailingMetadata(kCauseKey, std::string(cause.empty() ? kCauseNotKnown : cause));
  if (!status.hint().empty()) {
    context->AddTrailingMetadata(kHintKey, EscapeMetadata(status.hint()));
  }
  const std::string patterns =
      Msg(Msg::Kind::kSequence, "", {status.what(), status.advice()}).Encode();
  if (patterns.size() <= kPatternsBytesMax &&
      status.message().size() + status.hint().size() <= kPatternsBytesMax)
    context->AddTrailingMetadata(kPatternsKey, patterns);
  const auto* const codes = std::ranges::find(kCodes, status.code(), &CodePair::first);
  return {codes->second, status.message()};
}

void AddPrimary(const PrimaryHint& primary, grpc::ServerContextBase* context) {
  const auto add = [context](const char* key, const std::string& value) {
    if (!value.empty()) context->AddTrailingMetadata(key, EscapeMetadata(value));
  };
  add(kPrimaryNameKey, primary.name);
  add(kPrimaryAddressKey, primary.address);
}

Status FromGrpc(const grpc::Status& status, const grpc::ClientContext& context) {
  if (status.ok()) return {};
  const std::string name = Trailing(context, kCodeKey);
  const bool of_node = !name.empty();  // otherwise gRPC itself has made this status
  const Code code = FromGrpcCode(status.error_code(), name);
  std::string text = status.error_message();
  // The node's gRPC has no memory or thread left for now. That is worth another try.
  if (!of_node && code == Code::kFull && text.find("larger than max") == text.npos) {
    return {Code::kUnavailable, Msg::Plain(text), Msg("the node is too busy; try again")};
  }
  for (const Reason& reason : kReasons) {
    if (of_node || text.find(reason.grpc) == text.npos) continue;
    return Status(code, reason.message, reason.hint).Because(reason.cause);
  }
  if (text.empty()) text = CodeName(code);
  auto [what, advice] = MessagesOfNode(context, text, Trailing(context, kHintKey));
  return Status(code, std::move(what), std::move(advice))
      .Because(CauseForCaller(Trailing(context, kCauseKey)));
}

PrimaryHint PrimaryFrom(const grpc::ClientContext& context) {
  return {.name = Trailing(context, kPrimaryNameKey),
          .address = Trailing(context, kPrimaryAddressKey)};
}

bool IsRetryable(Code code) {
  return code == Code::kNotPrimary || code == Code::kFenced || code == Code::kUnavailable ||
         code == Code::kTimeout || code == Code::kCancelled;
}

bool IsUnexplained(const grpc::Status& status) {
  return status.error_message().empty() || status.error_message() == "Deadline Exceeded";
}

}  // namespace kembar
