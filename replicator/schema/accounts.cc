// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/accounts.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/config_text.h"
#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/identity.h"

namespace kembar {
namespace {

constexpr size_t kHashBytes = 32;
constexpr size_t kAccountNameBytesMax = 64;
constexpr size_t kPagePayloadBytesMax = size_t{256} << 10;
constexpr size_t kSettingsListMax = 16;
constexpr size_t kSettingBytesMax = 300;
constexpr uint64_t kScryptBytesMax = uint64_t{64} << 20;

Result<std::string> Scrypt(std::string_view password, const PasswordHash& costs) {
  std::string hash(kHashBytes, '\0');
  if (EVP_PBE_scrypt(password.data(), password.size(),
                     reinterpret_cast<const unsigned char*>(costs.salt.data()), costs.salt.size(),
                     costs.n, costs.r, costs.p, kScryptBytesMax,
                     reinterpret_cast<unsigned char*>(hash.data()), hash.size()) == 1) {
    return hash;
  }
  return Status(Code::kIo, Msg("the hash of a password cannot be computed"),
                Msg("is memory short?"));
}

bool HasOwnCosts(const PasswordHash& stored) {
  const PasswordHash own;
  return stored.n == own.n && stored.r == own.r && stored.p == own.p &&
         stored.salt.size() <= kSaltBytes && stored.hash.size() == kHashBytes;
}

// Calls `read`, which throws if a key is missing or has another type.
template <class Read>
Status ReadPagePayload(std::string_view payload, const Msg& what, const Read& read) {
  if (payload.size() > kPagePayloadBytesMax)
    return {Code::kCorrupt, Msg("{} has more than {} bytes", {what, kPagePayloadBytesMax})};
  try {
    read(ParseJson(payload));
  } catch (const nlohmann::json::exception&) {
    return {Code::kCorrupt, Msg("{} cannot be read", {what})};
  }
  return {};
}

}  // namespace

std::string LooseName(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c == ' ' && (out.empty() || out.back() == ' ')) continue;
    out += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  }
  if (out.ends_with(' ')) out.pop_back();
  return out;
}

Result<PasswordHash> HashPassword(std::string_view password, std::string salt) {
  PasswordHash hashed{.salt = std::move(salt)};
  ASSIGN_OR_RETURN(hashed.hash, Scrypt(password, hashed));
  return hashed;
}

Result<bool> IsPassword(std::string_view password, const PasswordHash& stored) {
  ASSIGN_OR_RETURN(const std::string hash, Scrypt(password, stored));
  return hash.size() == stored.hash.size() &&
         CRYPTO_memcmp(hash.data(), stored.hash.data(), hash.size()) == 0;
}

bool Account::Sees(std::string_view unit) const {
  if (all) return true;
  const std::string loose = LooseName(unit);
  const auto same = [&loose](const std::string& one) { return LooseName(one) == loose; };
  return !loose.empty() && std::ranges::any_of(units, same);
}

Result<std::string> AccountName(std::string_view typed) {
  std::string name = LooseName(typed);
  if (IsPlainName(name, kAccountNameBytesMax)) return name;
  return Status(Code::kInvalid, Msg("{} cannot be the name of an account", {Quoted(typed)}),
                Msg("use up to 64 letters, digits, '-', '_' and '.'"));
}

std::string EncodeAccount(const Account& account) {
  const PasswordHash& password = account.password;
  return JsonLine<nlohmann::json>({{"all", account.all},
                                   {"units", account.units},
                                   {"scrypt",
                                    {{"n", password.n},
                                     {"r", password.r},
                                     {"p", password.p},
                                     {"salt", ToHex(password.salt)},
                                     {"hash", ToHex(password.hash)}}}});
}

Result<Account> DecodeAccount(const std::string& name, std::string_view payload) {
  Account account{.name = name};
  const Msg what = Msg("the account {}", {name});
  RETURN_IF_ERROR(ReadPagePayload(payload, what, [&account](const nlohmann::json& json) {
    json.at("all").get_to(account.all);
    json.at("units").get_to(account.units);
    const nlohmann::json& scrypt = json.at("scrypt");
    account.password = {.n = scrypt.at("n").get<uint64_t>(),
                        .r = scrypt.at("r").get<uint64_t>(),
                        .p = scrypt.at("p").get<uint64_t>(),
                        .salt = FromHex(scrypt.at("salt").get<std::string>()).value_or(""),
                        .hash = FromHex(scrypt.at("hash").get<std::string>()).value_or("")};
  }));
  if (HasOwnCosts(account.password)) return account;
  return Status(Code::kCorrupt, Msg("{} has a password that cannot be checked", {what}));
}

bool IsFromPerson(std::string_view source, bool certified) {
  if (!source.starts_with(kPersonSource)) return false;
  const Result<Identity> who = ParseIdentity(source.substr(sizeof kPersonSource - 1));
  return who.ok() ? who->kind == Identity::Kind::kPerson : !certified;
}

Result<ScheduleRule> ParseScheduleRule(std::string_view text) {
  std::vector<std::string> parts(1);
  for (const char c : text) {
    if (c == ':') {
      parts.emplace_back();
    } else {
      parts.back() += c;
    }
  }
  if (parts.size() < 3 || parts.size() > 4 || std::ranges::count(parts, std::string()) > 0) {
    return Status(Code::kInvalid, Msg("{} is not SCHEMA.TABLE:BEGINS:ENDS[:STAGE]", {Quoted(text)}),
                  Msg("write e.g. public.jadwal:dtj_tglawal:dtj_tglakhir:thp_id"));
  }
  parts.resize(4);
  ASSIGN_OR_RETURN(TableName table, ParseTableName(parts[0]));
  return ScheduleRule{std::move(table), parts[1], parts[2], parts[3]};
}

Status ValidatePageSettings(const PageSettings& settings) {
  std::vector<std::string> texts = {settings.office, settings.stages};
  for (const auto* list : {&settings.calls, &settings.tenders, &settings.schedules}) {
    if (list->size() > kSettingsListMax)
      return {Code::kInvalid, Msg("a list has more than 16 values")};
    texts.insert(texts.end(), list->begin(), list->end());
  }
  for (const std::string& text : texts) {
    if (text.size() <= kSettingBytesMax && IsUtf8(text) && !HasControlCharacter(text)) continue;
    return {Code::kInvalid,
            Msg("{} is not one line of up to 300 bytes", {Quoted(text.substr(0, 40))})};
  }
  for (const std::string& table : settings.tenders) RETURN_IF_ERROR(ParseTableName(table).status());
  for (const std::string& rule : settings.schedules) {
    RETURN_IF_ERROR(ParseScheduleRule(rule).status());
  }
  const size_t colon = settings.stages.find(':');
  if (!settings.stages.empty() &&
      (colon == std::string::npos || !ParseTableName(settings.stages.substr(0, colon)).ok())) {
    return {Code::kInvalid, Msg("{} is not SCHEMA.TABLE:COLUMN", {Quoted(settings.stages)}),
            Msg("write e.g. public.tahapan:thp_name")};
  }
  for (const std::string_view zone : {"", "WIB", "WITA", "WIT", "UTC"}) {
    if (settings.zone == zone) return {};
  }
  return {Code::kInvalid, Msg("{} is not a zone", {Quoted(settings.zone)}),
          Msg("write WIB, WITA, WIT or UTC")};
}

std::string EncodePageSettings(const PageSettings& settings) {
  return JsonLine<nlohmann::json>({{"office", settings.office},
                                   {"calls", settings.calls},
                                   {"tenders", settings.tenders},
                                   {"schedules", settings.schedules},
                                   {"stages", settings.stages},
                                   {"zone", settings.zone},
                                   {"hide_names", true}});  // a site on 0.9.0 reads it
}

Result<PageSettings> DecodePageSettings(std::string_view payload) {
  PageSettings settings;
  const auto read = [&settings](const nlohmann::json& json) {
    settings.office = json.value("office", settings.office);
    settings.calls = json.value("calls", settings.calls);
    settings.tenders = json.value("tenders", settings.tenders);
    settings.schedules = json.value("schedules", settings.schedules);
    settings.stages = json.value("stages", settings.stages);
    settings.zone = json.value("zone", settings.zone);
  };
  RETURN_IF_ERROR(ReadPagePayload(payload, Msg::Plain(kPageSettingsItem), read));
  RETURN_IF_ERROR(ValidatePageSettings(settings).Prepend(Msg::Plain(kPageSettingsItem)));
  return settings;
}

}  // namespace kembar
