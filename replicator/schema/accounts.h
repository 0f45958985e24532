// SPDX-License-Identifier: Apache-2.0
// accounts.h — who may log in to the committee's page, and what the page must know about an office
// (docs/guide/06-give-the-committee-its-page.md). Both are items of the log, so they are the same
// at every site.
//
// Decoders accept any bytes, and ignore unknown JSON keys.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/items.h"

namespace kembar {

// A password as scrypt (RFC 7914) has hashed it. These costs need 32 MiB. An account with others is
// refused, because a hub checks the passwords of all its offices, one at a time.
struct PasswordHash {
  uint64_t n = uint64_t{1} << 15, r = 8, p = 3;
  std::string salt = {};
  std::string hash = {};
};
inline constexpr size_t kSaltBytes = 16;
inline constexpr size_t kPasswordCharactersMin = 12;
inline constexpr size_t kPasswordBytesMax = 256;

Result<PasswordHash> HashPassword(std::string_view password, std::string salt);
// Takes the same time whether the password is right or wrong.
Result<bool> IsPassword(std::string_view password, const PasswordHash& stored);

// The payload of the item "account/NAME".
struct Account {
  std::string name;
  bool all = false;                     // the person sees every package
  std::vector<std::string> units = {};  // otherwise those of these work units
  PasswordHash password = {};

  // Letter case and blanks between words do not count. A package without a unit needs `all`.
  bool Sees(std::string_view unit) const;
};
// Small letters, with one blank between words. Names are compared in this form.
std::string LooseName(std::string_view text);
// The name in small letters. kInvalid: no account can have it.
Result<std::string> AccountName(std::string_view typed);
std::string EncodeAccount(const Account& account);
// kCorrupt also for a hash with other costs, or with a longer salt.
Result<Account> DecodeAccount(const std::string& name, std::string_view payload);

// Whether a record with this source is from a person. Only such records change accounts and
// settings, because an agent may append too. Without `certified`, nobody's name can be checked.
bool IsFromPerson(std::string_view source, bool certified);

// A table whose rows are the stages of tenders.
struct ScheduleRule {
  TableName table;
  std::string begins, ends;  // the columns with the times
  std::string stage = {};    // the column with the stage's name or key; may be empty
};
// Reads "SCHEMA.TABLE:BEGINS:ENDS[:STAGE]".
Result<ScheduleRule> ParseScheduleRule(std::string_view text);

// The payload of the item kPageSettingsItem. The usual tables are the publicly known ones of SPSE.
struct PageSettings {
  std::string office = {};              // the office's name; empty: that of the log
  std::vector<std::string> calls = {};  // whom to call: a name, and a telephone number
  // "SCHEMA.TABLE": the key of a row is the code of a tender.
  std::vector<std::string> tenders = {"public.lelang_seleksi", "ekontrak.nonlelang_seleksi"};
  std::vector<std::string> schedules = {"public.jadwal:dtj_tglawal:dtj_tglakhir:thp_id",
                                        "ekontrak.jadwal:dtj_tglawal:dtj_tglakhir:thp_id"};
  // "SCHEMA.TABLE:COLUMN": the names of the stages, by their keys. May be empty.
  std::string stages = "public.tahapan:thp_name";
  std::string zone = {};  // of times that name none: "WIB", "WITA", "WIT", "UTC"; empty: the node's
  bool operator==(const PageSettings&) const = default;
};
// kInvalid names the value that is wrong.
Status ValidatePageSettings(const PageSettings& settings);
std::string EncodePageSettings(const PageSettings& settings);
Result<PageSettings> DecodePageSettings(std::string_view payload);

}  // namespace kembar
