// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/release_order.h"

#include <algorithm>
#include <array>
#include <functional>
#include <nlohmann/json.hpp>

#include "replicator/base/json.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr size_t kReleaseIdDigits = 16;
constexpr size_t kReleaseSitesMax = 128;
constexpr size_t kReleaseOrderBytesMax = 21 * kReleasePutsMax + (size_t{256} << 10);
constexpr size_t kReleaseSealBytesMax = size_t{32} << 10;
// In the order of ErasureAct.
constexpr std::array<std::string_view, 4> kReleasePrefixes = {
    kReleasePrefix, kReleaseSignedPrefix, kReleaseCancelledPrefix, kReleaseDonePrefix};

bool ReleaseActNamesSite(ReleaseAct act) {
  return act == ReleaseAct::kSigned || act == ReleaseAct::kDone;
}

bool IsLineOfRelease(std::string_view text) {
  return !text.empty() && text.size() <= kReleaseReasonBytesMax && IsUtf8(text) &&
         !HasControlCharacter(text);
}

template <class Value>
bool RisesStrictly(const std::vector<Value>& values) {
  return std::ranges::adjacent_find(values, std::greater_equal<>()) == values.end();
}

std::string ReleasePayload(const nlohmann::json& json) {
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace

Status ValidateReleaseOrder(const ReleaseOrder& order) {
  if (!IsLineOfRelease(order.reason)) {
    return {Code::kInvalid, Msg("the reason of a release must be one line of 1 to {} bytes",
                                {kReleaseReasonBytesMax})};
  }
  if (order.puts.empty() || order.puts.size() > kReleasePutsMax || !RisesStrictly(order.puts) ||
      order.puts.front() == 0 || order.puts.back() > order.size) {
    return {Code::kInvalid, Msg("a release must name 1 to {} records of its log, in their order",
                                {kReleasePutsMax})};
  }
  if (order.sites.size() < 2 || order.sites.size() > kReleaseSitesMax ||
      !RisesStrictly(order.sites) || !std::ranges::all_of(order.sites, IsLineOfRelease)) {
    return {Code::kInvalid, Msg("a release needs at least two sites that sign it")};
  }
  return {};
}

std::string EncodeReleaseOrder(const ReleaseOrder& order) {
  return ReleasePayload({{"log_uuid", order.log_uuid},
                         {"size", order.size},
                         {"root", ToHex(order.root)},
                         {"puts", order.puts},
                         {"sites", order.sites},
                         {"reason", order.reason}});
}

Result<ReleaseOrder> DecodeReleaseOrder(std::string_view payload) {
  const Status unreadable(Code::kCorrupt, Msg("the order of a release cannot be read"));
  if (payload.size() > kReleaseOrderBytesMax) return unreadable;
  ReleaseOrder order;
  try {
    const nlohmann::json json = ParseJson(payload);
    json.at("log_uuid").get_to(order.log_uuid);
    json.at("size").get_to(order.size);
    order.root = DigestFromHex(json.at("root").get<std::string>()).value_or(Digest{});
    json.at("puts").get_to(order.puts);
    json.at("sites").get_to(order.sites);
    json.at("reason").get_to(order.reason);
  } catch (const nlohmann::json::exception&) {
    return unreadable;
  }
  // An order has one spelling, so every reader sees the same one.
  if (!ValidateReleaseOrder(order).ok() || EncodeReleaseOrder(order) != payload) return unreadable;
  return order;
}

std::string ReleaseId(const Digest& digest) { return ToHex(digest).substr(0, kReleaseIdDigits); }

bool IsReleaseId(std::string_view text) {
  return text.size() == kReleaseIdDigits && text.find_first_not_of("0123456789abcdef") == text.npos;
}

std::string ReleaseItem(const ReleaseName& name) {
  const std::string item =
      std::string(kReleasePrefixes.at(static_cast<size_t>(name.act))) + name.id;
  return ReleaseActNamesSite(name.act) ? item + "/" + name.site : item;
}

std::optional<ReleaseName> ParseReleaseItem(std::string_view item) {
  for (size_t act = 0; act < kReleasePrefixes.size(); ++act) {
    if (!item.starts_with(kReleasePrefixes[act])) continue;
    const std::string_view rest = item.substr(kReleasePrefixes[act].size());
    ReleaseName name{static_cast<ReleaseAct>(act), std::string(rest.substr(0, kReleaseIdDigits))};
    if (ReleaseActNamesSite(name.act)) {
      if (rest.size() <= kReleaseIdDigits + 1) break;
      name.site = rest.substr(kReleaseIdDigits + 1);
    }
    if (IsReleaseId(name.id) && ReleaseItem(name) == item) return name;
  }
  return std::nullopt;
}

std::string ReleaseTextOfPerson(const Digest& digest, std::string_view site) {
  return "kembar release 1\nagreed\n" + ToHex(digest) + "\n" + std::string(site) + "\n";
}

std::string ReleaseTextOfSite(ReleaseAct act, const Digest& digest, std::string_view site,
                              std::string_view person) {
  return std::string("kembar release 1\n") + (act == ReleaseAct::kDone ? "done\n" : "signed\n") +
         ToHex(digest) + "\n" + std::string(site) + "\nby " + std::string(person) + "\n";
}

std::string EncodeReleaseSeal(const ReleaseSeal& seal) {
  return ReleasePayload(
      {{"person", seal.person}, {"note", seal.note}, {"signed_order", seal.signed_order}});
}

Result<ReleaseSeal> DecodeReleaseSeal(std::string_view payload) {
  const Status unreadable(Code::kCorrupt, Msg("the signature of a release cannot be read"));
  if (payload.size() > kReleaseSealBytesMax) return unreadable;
  ReleaseSeal seal;
  try {
    const nlohmann::json json = ParseJson(payload);
    json.at("person").get_to(seal.person);
    json.at("note").get_to(seal.note);
    json.at("signed_order").get_to(seal.signed_order);
  } catch (const nlohmann::json::exception&) {
    return unreadable;
  }
  if (!IsLineOfRelease(seal.person)) return unreadable;
  return seal;
}

std::string EncodeReleaseCancel(std::string_view reason) {
  return ReleasePayload({{"reason", reason}});
}

}  // namespace kembar
