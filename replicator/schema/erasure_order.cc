// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/erasure_order.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "replicator/base/json.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr size_t kErasureIdDigits = 16;
constexpr size_t kErasureSitesMax = 128;
// An index has at most 20 digits and a comma. The rest is for the sites and the reason.
constexpr size_t kErasureOrderBytesMax = 21 * kErasurePutsMax + (size_t{256} << 10);
constexpr size_t kErasureSealBytesMax = size_t{32} << 10;
// In the order of ErasureAct.
constexpr std::array<std::string_view, 4> kErasurePrefixes = {
    kErasurePrefix, kErasureSignedPrefix, kErasureCancelledPrefix, kErasureDonePrefix};

bool ErasureActNamesSite(ErasureAct act) {
  return act == ErasureAct::kSigned || act == ErasureAct::kDone;
}

bool IsLineOfErasure(std::string_view text) {
  return !text.empty() && text.size() <= kErasureReasonBytesMax && IsUtf8(text) &&
         !HasControlCharacter(text);
}

template <class Value>
bool RisesStrictly(const std::vector<Value>& values) {
  return std::ranges::adjacent_find(values, std::greater_equal<>()) == values.end();
}

}  // namespace

Status ValidateErasureOrder(const ErasureOrder& order) {
  if (!IsLineOfErasure(order.reason)) {
    return {Code::kInvalid, Msg("the reason of a release must be one line of 1 to {} bytes",
                                {kErasureReasonBytesMax})};
  }
  if (order.puts.empty() || order.puts.size() > kErasurePutsMax || !RisesStrictly(order.puts) ||
      order.puts.front() == 0 || order.puts.back() > order.size) {
    return {Code::kInvalid, Msg("a release must name 1 to {} records of its log, in their order",
                                {kErasurePutsMax})};
  }
  if (order.sites.size() < 2 || order.sites.size() > kErasureSitesMax ||
      !RisesStrictly(order.sites) || !std::ranges::all_of(order.sites, IsLineOfErasure)) {
    return {Code::kInvalid, Msg("a release needs at least two sites that sign it")};
  }
  return {};
}

std::string EncodeErasureOrder(const ErasureOrder& order) {
  return JsonLine<nlohmann::json>({{"log_uuid", order.log_uuid},
                                   {"size", order.size},
                                   {"root", ToHex(order.root)},
                                   {"puts", order.puts},
                                   {"sites", order.sites},
                                   {"reason", order.reason}});
}

Result<ErasureOrder> DecodeErasureOrder(std::string_view payload) {
  const Status unreadable(Code::kCorrupt, Msg("the order of a release cannot be read"));
  if (payload.size() > kErasureOrderBytesMax) return unreadable;
  ErasureOrder order;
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
  if (!ValidateErasureOrder(order).ok() || EncodeErasureOrder(order) != payload) return unreadable;
  return order;
}

std::string ErasureId(const Digest& digest) { return ToHex(digest).substr(0, kErasureIdDigits); }

bool IsErasureId(std::string_view text) {
  return text.size() == kErasureIdDigits && text.find_first_not_of("0123456789abcdef") == text.npos;
}

std::string ErasureItem(const ErasureItemName& name) {
  const std::string item =
      std::string(kErasurePrefixes.at(static_cast<size_t>(name.act))) + name.id;
  return ErasureActNamesSite(name.act) ? item + "/" + name.site : item;
}

std::optional<ErasureItemName> ParseErasureItem(std::string_view item) {
  for (size_t act = 0; act < kErasurePrefixes.size(); ++act) {
    if (!item.starts_with(kErasurePrefixes[act])) continue;
    const std::string_view rest = item.substr(kErasurePrefixes[act].size());
    ErasureItemName name{static_cast<ErasureAct>(act),
                         std::string(rest.substr(0, kErasureIdDigits))};
    if (ErasureActNamesSite(name.act)) {
      if (rest.size() <= kErasureIdDigits + 1) break;
      name.site = rest.substr(kErasureIdDigits + 1);
    }
    if (IsErasureId(name.id) && ErasureItem(name) == item) return name;
  }
  return std::nullopt;
}

std::string ErasureTextOfPerson(const Digest& digest, std::string_view site) {
  return "kembar release 1\nagreed\n" + ToHex(digest) + "\n" + std::string(site) + "\n";
}

std::string ErasureTextOfSite(ErasureAct act, const Digest& digest, std::string_view site,
                              std::string_view person) {
  return std::string("kembar release 1\n") + (act == ErasureAct::kDone ? "done\n" : "signed\n") +
         ToHex(digest) + "\n" + std::string(site) + "\nby " + std::string(person) + "\n";
}

std::string EncodeErasureSeal(const ErasureSeal& seal) {
  return JsonLine<nlohmann::json>(
      {{"person", seal.person}, {"note", seal.note}, {"signed_order", seal.signed_order}});
}

Result<ErasureSeal> DecodeErasureSeal(std::string_view payload) {
  const Status unreadable(Code::kCorrupt, Msg("the signature of a release cannot be read"));
  if (payload.size() > kErasureSealBytesMax) return unreadable;
  ErasureSeal seal;
  try {
    const nlohmann::json json = ParseJson(payload);
    json.at("person").get_to(seal.person);
    json.at("note").get_to(seal.note);
    json.at("signed_order").get_to(seal.signed_order);
  } catch (const nlohmann::json::exception&) {
    return unreadable;
  }
  if (!IsLineOfErasure(seal.person)) return unreadable;
  return seal;
}

std::string EncodeErasureCancel(std::string_view reason) {
  return JsonLine<nlohmann::json>({{"reason", reason}});
}

}  // namespace kembar
