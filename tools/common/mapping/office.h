// SPDX-License-Identifier: Apache-2.0
// office.h — what a log says about the office beside its rows and files, so that another site can
// rebuild it: the items "office/SOURCE" and "office/SOURCE/large-objects"
// (docs/internals/formats.md).
//
// Another institution may have written these items. So the decoders return only values of a known
// form, and only settings and keys that are on a list. Everything else is dropped.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/config_file.h"
#include "replicator/base/status.h"

namespace kembar::mapping {

std::string OfficeItem(std::string_view source);
std::string ObjectOwnersItem(std::string_view source);

// Keys of a section of agent.toml, each with its value as TOML writes it.
using CarriedKeys = std::map<std::string, std::string>;
// Returns the keys that hold at every site, and that differ from their `defaults`. None of them is
// a secret, a path, or a limit that protects one machine.
CarriedKeys KeysToCarry(const std::vector<ConfigKey>& keys, const std::vector<ConfigKey>& defaults);

// The settings of the server that change what an application reads and writes.
inline constexpr std::string_view kOfficeSettings[] = {
    "timezone",    "datestyle",  "intervalstyle", "bytea_output", "default_text_search_config",
    "lc_monetary", "lc_numeric", "lc_time"};

// An empty text is not known.
struct DatabaseOffice {
  int version = 0;  // 100006 for PostgreSQL 10.6; 0: not known
  std::string name = {}, owner = {};
  std::string encoding = {}, collate = {}, ctype = {};
  std::string icu = {};  // the locale, if the database sorts with ICU
  uint64_t bytes = 0;    // about how much space it takes; 0: not known, or less than 64 MiB
  std::map<std::string, std::string> settings = {};
  CarriedKeys keys = {};
  std::string standby_names = {};  // for an agent that cannot look; no other server gets them
  std::vector<std::string> excluded = {};  // tables; only ExclusionNote reads them
  std::string zone = {};  // of the agent's machine (replicator/schema/office_zone.h)
};
std::string EncodeOffice(const DatabaseOffice& office);
// Never fails: what cannot be read is not known.
DatabaseOffice DecodeDatabaseOffice(std::string_view payload);

struct DocumentsOffice {
  std::string dir = {};      // only to be shown to people
  std::string mapping = {};  // TOML; empty: that of the database
  CarriedKeys keys = {};
};
std::string EncodeOffice(const DocumentsOffice& office);
DocumentsOffice DecodeDocumentsOffice(std::string_view payload);

// The roles that own the large objects.
struct ObjectOwners {
  std::string usual = {};  // it owns all that are not in `others`; empty: not known
  std::map<uint32_t, std::string> others = {};
};
std::string EncodeObjectOwners(const ObjectOwners& owners);
ObjectOwners DecodeObjectOwners(std::string_view payload);

// Whether PostgreSQL keeps this name of a database or a role as it is, and people can read it.
bool IsPlainSqlName(std::string_view name);

}  // namespace kembar::mapping
