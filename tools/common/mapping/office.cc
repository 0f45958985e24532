// SPDX-License-Identifier: Apache-2.0
#include "tools/common/mapping/office.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/items.h"

namespace kembar::mapping {
namespace {

using OfficeJson = nlohmann::json;

constexpr size_t kSqlNameBytesMax = 63;
constexpr size_t kPatternsMax = 1'000;

enum class KeyForm : uint8_t { kNumber, kFlag, kName, kSlot, kPatterns };
constexpr std::pair<std::string_view, KeyForm> kCarried[] = {
    {"slot", KeyForm::kSlot},
    {"publication", KeyForm::kName},
    {"include", KeyForm::kPatterns},
    {"exclude", KeyForm::kPatterns},
    {"set_replica_identity", KeyForm::kFlag},
    {"canary_every_s", KeyForm::kNumber},
    {"sequences_every_s", KeyForm::kNumber},
    {"schema_check_every_s", KeyForm::kNumber},
    {"large_objects_every_s", KeyForm::kNumber},
    {"audit_every_s", KeyForm::kNumber},
    {"audit_repair", KeyForm::kFlag},
    {"audit_limit", KeyForm::kNumber},
    {"lag_warn_s", KeyForm::kNumber},
    {"lag_critical_s", KeyForm::kNumber},
    {"transaction_records_max", KeyForm::kNumber},
    {"transaction_bytes_max", KeyForm::kNumber},
    {"incident_percent", KeyForm::kNumber},
    {"incident_min", KeyForm::kNumber},
    {"settle_ms", KeyForm::kNumber},
    {"reconcile_every_s", KeyForm::kNumber},
    {"upload_limit", KeyForm::kNumber},
    {"mass_delete_percent", KeyForm::kNumber},
    {"mass_delete_min", KeyForm::kNumber}};

bool HasOnly(std::string_view text, std::string_view also) {
  const auto fits = [also](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           also.find(c) != std::string_view::npos;
  };
  return !text.empty() && text.size() <= kSqlNameBytesMax && std::ranges::all_of(text, fits);
}

std::string PatternsAsToml(const OfficeJson& value) {
  if (!value.is_array() || value.size() > kPatternsMax) return {};
  std::string list;
  for (const OfficeJson& pattern : value) {
    // No configuration can hold a control character.
    if (!pattern.is_string() || HasControlCharacter(pattern.get<std::string>())) return {};
    list += (list.empty() ? "" : ", ") + Quoted(pattern.get<std::string>());
  }
  return "[" + list + "]";
}

// Empty: the key is not in kCarried, or the value has another form.
std::string CarriedAsToml(std::string_view key, const OfficeJson& value) {
  const auto* const known =
      std::ranges::find(kCarried, key, [](const auto& carried) { return carried.first; });
  if (known == std::end(kCarried)) return {};
  const std::string text = value.is_string() ? value.get<std::string>() : "";
  switch (known->second) {
    case KeyForm::kNumber:
      return value.is_number_integer() && value.get<int64_t>() >= 0 ? value.dump() : "";
    case KeyForm::kFlag: return value.is_boolean() ? value.dump() : "";
    case KeyForm::kName: return IsPlainSqlName(text) ? Quoted(text) : "";
    // The guard may drop this slot. So the log may give only a name that is Kembar's in any case
    // (postgres/ownership.h).
    case KeyForm::kSlot:
      return HasOnly(text, "_") && text.starts_with("kembar_") ? Quoted(text) : "";
    case KeyForm::kPatterns: return PatternsAsToml(value);
  }
  return {};
}

OfficeJson ValueOfKey(const ConfigKey& key) {
  return std::visit([](const auto* value) { return OfficeJson(*value); }, key.value);
}

// These values of TOML are JSON, too.
OfficeJson KeysAsJson(const CarriedKeys& keys) {
  OfficeJson json = OfficeJson::object();
  for (const auto& [key, value] : keys) {
    OfficeJson parsed = ParseJson(value);
    if (!parsed.is_discarded()) json[key] = std::move(parsed);
  }
  return json;
}

// Returns null if there is no such field.
const OfficeJson& FieldIn(const OfficeJson& json, std::string_view name) {
  static const OfficeJson none;
  const auto field = json.find(std::string(name));
  return field == json.end() ? none : *field;
}

std::string TextIn(const OfficeJson& json, std::string_view name) {
  const OfficeJson& field = FieldIn(json, name);
  return field.is_string() ? field.get<std::string>() : "";
}

std::string SqlNameIn(const OfficeJson& json, std::string_view name) {
  const std::string text = TextIn(json, name);
  return IsPlainSqlName(text) ? text : "";
}

// The C library would read a locale with a slash as a path.
std::string LocaleIn(const OfficeJson& json, std::string_view name) {
  const std::string text = TextIn(json, name);
  return HasOnly(text, "_.@-") && HasOnly(text.substr(0, 1), "") ? text : "";
}

std::string SettingIn(const OfficeJson& settings, std::string_view name) {
  if (name.starts_with("lc_")) return LocaleIn(settings, name);
  const std::string text = TextIn(settings, name);
  const bool plain = HasOnly(text, name == "timezone" ? "_/+-:<>" : "_., ");
  return plain && !text.starts_with('/') ? text : "";
}

CarriedKeys KeysIn(const OfficeJson& json) {
  CarriedKeys keys;
  for (const auto& [key, form] : kCarried) {
    std::string value = CarriedAsToml(key, FieldIn(FieldIn(json, "keys"), key));
    if (!value.empty()) keys.emplace(key, std::move(value));
  }
  return keys;
}

}  // namespace

std::string OfficeItem(std::string_view source) { return kOfficePrefix + std::string(source); }
std::string ObjectOwnersItem(std::string_view source) {
  return OfficeItem(source) + "/large-objects";
}

bool IsPlainSqlName(std::string_view name) {
  const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7f; };
  return !name.empty() && name.size() <= kSqlNameBytesMax && std::ranges::none_of(name, is_control);
}

CarriedKeys KeysToCarry(const std::vector<ConfigKey>& keys,
                        const std::vector<ConfigKey>& defaults) {
  CarriedKeys carried;
  for (const ConfigKey& key : keys) {
    const OfficeJson value = ValueOfKey(key);
    const auto usual = std::ranges::find(defaults, key.name, &ConfigKey::name);
    if (usual != defaults.end() && ValueOfKey(*usual) == value) continue;
    std::string text = CarriedAsToml(key.name, value);
    if (!text.empty()) carried.emplace(key.name, std::move(text));
  }
  return carried;
}

std::string EncodeOffice(const DatabaseOffice& office) {
  OfficeJson json = {{"version", office.version},   {"name", office.name},
                     {"owner", office.owner},       {"encoding", office.encoding},
                     {"collate", office.collate},   {"ctype", office.ctype},
                     {"icu", office.icu},           {"bytes", office.bytes},
                     {"settings", office.settings}, {"keys", KeysAsJson(office.keys)}};
  if (!office.excluded.empty()) json["excluded"] = office.excluded;
  if (!office.standby_names.empty()) json["standby_names"] = office.standby_names;
  if (!office.zone.empty()) json["zone"] = office.zone;
  return JsonLine(json);
}

DatabaseOffice DecodeDatabaseOffice(std::string_view payload) {
  const OfficeJson json = ParseJson(payload);
  DatabaseOffice office{.name = SqlNameIn(json, "name"),
                        .owner = SqlNameIn(json, "owner"),
                        .encoding = LocaleIn(json, "encoding"),
                        .collate = LocaleIn(json, "collate"),
                        .ctype = LocaleIn(json, "ctype"),
                        .icu = LocaleIn(json, "icu"),
                        .keys = KeysIn(json),
                        .standby_names = TextIn(json, "standby_names")};
  if (const std::string zone = TextIn(json, "zone"); HasOnly(zone, "+-")) office.zone = zone;
  constexpr uint64_t kVersionMax = 9'999'999;
  const OfficeJson& version = FieldIn(json, "version");
  if (version.is_number_unsigned() && version.get<uint64_t>() <= kVersionMax) {
    office.version = version.get<int>();
  }
  if (const OfficeJson& bytes = FieldIn(json, "bytes"); bytes.is_number_unsigned()) {
    office.bytes = bytes.get<uint64_t>();
  }
  for (const std::string_view name : kOfficeSettings) {
    std::string value = SettingIn(FieldIn(json, "settings"), name);
    if (!value.empty()) office.settings.emplace(name, std::move(value));
  }
  return office;
}

std::string EncodeOffice(const DocumentsOffice& office) {
  return JsonLine<OfficeJson>(
      {{"dir", office.dir}, {"mapping", office.mapping}, {"keys", KeysAsJson(office.keys)}});
}

DocumentsOffice DecodeDocumentsOffice(std::string_view payload) {
  const OfficeJson json = ParseJson(payload);
  return {.dir = TextIn(json, "dir"), .mapping = TextIn(json, "mapping"), .keys = KeysIn(json)};
}

std::string EncodeObjectOwners(const ObjectOwners& owners) {
  OfficeJson others = OfficeJson::object();
  for (const auto& [oid, role] : owners.others) others[std::to_string(oid)] = role;
  return JsonLine<OfficeJson>({{"usual", owners.usual}, {"others", std::move(others)}});
}

ObjectOwners DecodeObjectOwners(std::string_view payload) {
  const OfficeJson json = ParseJson(payload, kOwnJson);  // it may be stored in parts
  ObjectOwners owners{.usual = SqlNameIn(json, "usual")};
  const OfficeJson& others = FieldIn(json, "others");
  if (!others.is_object()) return owners;
  for (const auto& entry : others.items()) {
    uint32_t oid = 0;
    if (ReadNumber(entry.key(), &oid)) owners.others[oid] = SqlNameIn(others, entry.key());
  }
  return owners;
}

}  // namespace kembar::mapping
