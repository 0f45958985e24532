// SPDX-License-Identifier: Apache-2.0
// catalog_watch.h — decides whether the log has the database's schema, and whether rows may have
// moved into a table that the log lacks (docs/internals/capture.md, "The watch of the catalog").
//
// A "stamp" is a fingerprint of the catalog. A change does "harm" if it replaces or deletes rows.
// If a new table is not copied yet, the old values may then exist only there. So the log first gets
// a "mark" that names such tables, and no recovery point is confirmed until the mark ends.
//
// CatalogWatch is pure. Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "tools/common/postgres/catalog.h"

namespace kembar::agent {

// The cheap probe of the catalog, which precedes a change that could destroy something.
struct CatalogProbe {
  capture::Lsn lsn = 0;    // it serves all commits before this one
  std::string files = {};  // see CatalogStamp
  // The transactions that have a table for themselves, so that the catalog hides what they have
  // done. Each has "SCHEMA.?" for the schemas in which it has created something.
  std::map<uint32_t, std::set<TableName>> hidden = {};
};
Result<CatalogProbe> TakeCatalogProbe(postgres::Connection* connection);

class CatalogWatch {
 public:
  // ---- The recovery point ----
  void NoteChecked(const postgres::CatalogStamp& stamp, std::set<TableName> uncopied);
  // The log has got the SQL of this stamp, without the excluded tables `left_out`. These ask for no
  // further dump before `rest_until_ms`.
  void NoteSql(const postgres::CatalogStamp& stamp, const std::set<TableName>& left_out = {},
               int64_t rest_until_ms = 0);
  const postgres::CatalogStamp& sql() const { return sql_; }
  // A dump has failed. True: that is no trouble, because at most excluded tables have changed.
  // These then rest in the same way.
  bool ExcuseDump(const postgres::CatalogStamp& now, int64_t rest_until_ms);
  // A copy has made the log's tables equal to its snapshot, which may be older than the last check.
  void NoteCopied(const postgres::CatalogStamp& stamp, std::set<TableName> uncopied);
  // The log has the SQL and the tables that the database had at this time, or later ones.
  void NoteConfirmed(int64_t time_us) { confirmed_us_ = std::max(confirmed_us_, time_us); }
  // A time that a clock has given while it was ahead confirms nothing.
  void NoteTime(int64_t now_us) {
    if (confirmed_us_ > now_us) confirmed_us_ = 0;
  }
  bool NeedsCheck(const postgres::CatalogStamp& now) const {
    return now.all != checked_.all || !mark_.empty() || blind_;
  }
  bool NeedsDump(const postgres::CatalogStamp& now, int64_t now_ms = 0) const;
  int64_t confirmed_us() const { return confirmed_us_; }  // 0: none

  // ---- The mark before the harm ----
  bool NeedsCatalogProbe(capture::Lsn commit) const {
    return !blind_ && (owes_check_ || commit >= probe_.lsn);
  }
  // Returns whether the schema must be checked before the stream goes on.
  bool NoteCatalogProbe(CatalogProbe catalog_probe);
  // A failed probe counts as a change, until the next check.
  void NoteFailedProbe() { blind_ = true; }
  // Whether the mark rests on a commit that the catalog did not show.
  bool AwaitsCommit() const { return !hidden_.empty(); }

  // These return the tables that the log's mark must name from now on. Nothing: it stays as it is.
  // This transaction is about to replace or delete rows; 0: a copy has done so.
  std::optional<std::set<TableName>> NoteHarm(uint32_t xid);
  // The mark ends when no table awaits its initial sync.
  std::optional<std::set<TableName>> Renew();
  void LoadMark(std::set<TableName> logged) { mark_ = std::move(logged); }
  bool is_marked() const { return !mark_.empty(); }

 private:
  std::set<TableName> ChangedExcluded(const postgres::CatalogStamp& now) const;

  postgres::CatalogStamp checked_, sql_;
  std::set<TableName> resting_;
  int64_t rest_until_ms_ = 0;
  int64_t confirmed_us_ = 0;
  CatalogProbe probe_;
  bool blind_ = false, owes_check_ = false;  // a probe has failed; one has found other files
  std::set<TableName> uncopied_, mark_;
  std::map<uint32_t, std::set<TableName>> hidden_;  // those of a CatalogProbe that have done harm
};

}  // namespace kembar::agent
