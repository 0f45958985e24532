// SPDX-License-Identifier: Apache-2.0
// items.h — the names of all items that Kembar itself writes into a log. A function builds each
// form that needs encoding, and ParseItem reads them all (docs/internals/formats.md).
//
// Every name has exactly one spelling. A part that would make the name too long for a log is
// replaced by "~" and the part's SHA-256.
//
// Thread-safety: pure functions and values.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"

namespace kembar {

struct TableName {
  std::string schema;
  std::string table;

  // "public.paket", each part percent-encoded, as item names contain it.
  std::string Encoded() const;
  // The same name for people and configuration, not encoded.
  std::string Display() const { return schema + "." + table; }
  auto operator<=>(const TableName&) const = default;
};
// Reads "schema.table" of a configuration; the first dot separates the parts. kInvalid: no dot.
Result<TableName> ParseTableName(std::string_view text);

// --- The prefixes of item names ---
// Items of a captured database:
inline constexpr char kRowPrefix[] = "row/";
inline constexpr char kTablePrefix[] = "table/";
inline constexpr char kSequencePrefix[] = "sequence/";
inline constexpr char kLargeObjectPrefix[] = "large-object/";
inline constexpr char kPayloadPartPrefix[] = "payload-part/";  // see replicator/schema/row.h
inline constexpr char kAttachmentPrefix[] = "attachment/";     // see attachment.h
inline constexpr char kSchemaPrefix[] = "schema/";
inline constexpr char kPreDataItem[] = "schema/pre-data";
inline constexpr char kPostDataItem[] = "schema/post-data";
// Items about a source. The source's name follows the prefix.
inline constexpr char kMappingPrefix[] = "mapping/";
inline constexpr char kTransactionPrefix[] = "transaction/";
inline constexpr char kTransactionPartPrefix[] = "transaction-part/";
inline constexpr char kAuditPrefix[] = "audit/";
inline constexpr char kRetiredPrefix[] = "retired/";
inline constexpr char kIdentityPrefix[] = "source/";
inline constexpr char kMountsPrefix[] = "mounts/";
inline constexpr char kWriterPrefix[] = "writer/";      // see writer.h
inline constexpr char kOfficePrefix[] = "office/";      // see tools/common/mapping/office.h
inline constexpr char kPlacePrefix[] = "place/";        // see tools/common/files/places.h
inline constexpr char kProgressPrefix[] = "progress/";  // rewritten while the source works
inline constexpr char kTroublePrefix[] = "trouble/";    // exists while the source has alarms
// The report of a warm standby. The item's whole name is the standby's name.
inline constexpr char kStandbyPrefix[] = "standby/";
// Items about incidents (replicator/schema/incident.h). All of them begin with kIncidentItems.
inline constexpr char kIncidentItems[] = "incident";
inline constexpr char kIncidentPrefix[] = "incident/";                 // ID/SOURCE follows
inline constexpr char kIncidentEndPrefix[] = "incident-ended/";        // ID/SOURCE follows
inline constexpr char kIncidentWatchPrefix[] = "incident-watch/";      // SOURCE follows
inline constexpr char kIncidentAcceptPrefix[] = "incident-accepted/";  // SOURCE follows
inline constexpr char kIncidentExpectPrefix[] = "incident-expected/";  // SOURCE or "all" follows
inline constexpr char kExpiryPrefix[] = "incident-expiry/";            // ID/SOURCE follows
inline constexpr char kRoutinePrefix[] = "incident-routine/";          // a table or folder follows
// The result of a restore drill (replicator/health/evidence/drill.h). A node's name follows the
// prefix.
inline constexpr char kDrillPrefix[] = "drill/";
// Whether a site could take over (replicator/health/evidence/drill.h). A node's name follows the
// prefix.
inline constexpr char kReadinessPrefix[] = "readiness/";
// How an archive is (replicator/health/evidence/archive.h). The archive's name follows the prefix.
inline constexpr char kArchivePrefix[] = "archive/";
// The source of a person's appends with kembarctl: this prefix and the person's name. A node that
// knows people by their certificates lets nobody append under another name.
inline constexpr char kPersonSource[] = "kembarctl/";
inline constexpr char kAcknowledgedPrefix[] = "acknowledged/";  // NODE/Alarm::key follows
// The committee's page (replicator/schema/accounts.h): a person's name follows; its settings.
inline constexpr char kAccountPrefix[] = "account/";
inline constexpr char kPageSettingsItem[] = "page/settings";
// Files (the encoded path follows, see percent.h), and manual procurement:
inline constexpr char kDocumentPrefix[] = "document/";
inline constexpr char kManualPrefix[] = "manual/";
inline constexpr char kEnteredPrefix[] = "manual-entered/";

// --- The prefixes of the names of captures. The name from the configuration follows. ---
inline constexpr std::string_view kDatabaseSources = "postgres/";
inline constexpr std::string_view kDocumentsSources = "documents/";
// The source of an import: this prefix, and then the format or the original source.
inline constexpr std::string_view kImportSources = "import/";

enum class ItemKind : uint8_t {
  kRow,
  kTable,
  kSequence,
  kLargeObject,
  kPreData,
  kPostData,
  kMapping,
  kTransaction,
  kTransactionPart,
  kAudit,
  kRetired,
  kIdentity,
  kMounts,
  kProgress,
  kTrouble,
  kDrill,
  kAcknowledged,
  kDocument,
  kManual,
  kOther,  // any other item, such as an import or an operator's append
};

struct ItemName {
  ItemKind kind = ItemKind::kOther;
  TableName table;  // set only for rows, tables and sequences
  std::string key;  // what follows the prefix; for rows: what follows the table
};
// Accepts any text. A name that has none of the known forms is kOther.
ItemName ParseItem(std::string_view item);

// "row/S.T/K", where K is made of the values of the key's columns. No value may be NULL.
std::string RowItem(const TableName& table, std::span<const std::string_view> key);
// Returns the values of the key's columns. Returns nothing if the name contains only their SHA-256,
// or is not a result of RowItem.
std::optional<std::vector<std::string>> RowKeyValues(std::string_view key);

// "row/S.T/~SHA256/N" in a table without key. N counts equal rows from 1.
struct KeylessKey {
  Digest digest{};  // the hash of the row's payload
  uint64_t n = 0;
};
std::string KeylessRowItem(const TableName& table, const Digest& payload_sha256, uint64_t n);
// Returns nothing for a row with a key.
std::optional<KeylessKey> ParseKeylessKey(std::string_view key);

// "row/S.T/": the items of all rows of a table begin with this.
std::string RowPrefix(const TableName& table);
std::string TableItem(const TableName& table);
std::string SequenceItem(const TableName& sequence);
std::string LargeObjectItem(uint32_t oid, uint64_t part);

// `last`: this is the transaction's last batch, so that the log is at a transaction boundary there.
std::string TransactionItem(std::string_view source, bool last);
// The item that says that a person at the node's site has seen this alarm.
std::string AcknowledgedItem(std::string_view node, std::string_view alarm_key);

std::string DocumentItem(std::string_view encoded_path);
std::string ManualItem(std::string_view contract_number);

bool IsDocument(std::string_view item);

// The agent writes this file into the directory of documents every few minutes, and checks that it
// arrives in the log.
inline constexpr char kCanaryFile[] = ".kembar-canary";

// Returns `prefix` + `rest`, or, if that is too long for a name, `prefix` + "~" + SHA-256(`rest`).
std::string FittingName(std::string_view prefix, std::string_view rest);

}  // namespace kembar
