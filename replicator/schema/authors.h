// SPDX-License-Identifier: Apache-2.0
// authors.h — who may write each kind of item (docs/auditor/security.md, "Who may write what").
//
// One table answers two questions. A reader asks whether a record counts, and judges by the
// record's source alone. So every site gets the same answer, at any time. The primary asks in
// addition whether the caller's certificate and rights fit that source.
//
// A store's index leaves out what does not count, so a stricter table needs a new format of the
// index. It must never ignore what a release has written.
//
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/identity.h"

namespace kembar {

// What the name of a source says about who has appended. A set of authors is a sum of these.
enum Author : uint16_t {
  kByDatabase = 1 << 0,        // "postgres/NAME"
  kByDirectory = 1 << 1,       // "documents/NAME"
  kByAgent = 1 << 2,           // "agent/NAME…": what an agent says about its work
  kByPerson = 1 << 3,          // "kembarctl/" and a person, or a user without a certificate
  kByJob = 1 << 4,             // "kembarctl/" and any other certificate: a drill or an archive
  kByImportedPerson = 1 << 5,  // "import/kembarctl/…": a person's record from an export
  kByResubmission = 1 << 6,    // "quarantine/…": a person has resubmitted it, in format 1
  kByImport = 1 << 7,          // "import/…", and "manual/…" in format 1: the rows of a file
  kByProgram = 1 << 8,         // any other name
};
Author AuthorOf(std::string_view source);

// Where the name of an item names the capture that it is about.
enum class About : uint8_t {
  kNothing,
  kRest,         // PREFIX SOURCE
  kBeforePath,   // PREFIX SOURCE[/…]
  kAfterNumber,  // PREFIX ID/SOURCE
  kBeforeWord,   // PREFIX SOURCE/WORD
  kAgent,        // PREFIX [INSTITUTION/]AGENT/KIND: it names an agent instead
};

// What the primary asks of a caller with a certificate.
enum class WriteNeeds : uint8_t {
  kReport,   // the right `report`, which `append` includes
  kAppend,   // the right `append` for the record's source
  kCapture,  // a person: `administer` too. A program: `append` also for the capture in question
  kOrder,    // the same; and `resubmit` repeats it only if a person has given it
};

struct ItemRule {
  std::string_view name;                   // of this row, as docs/internals/formats.md has it
  std::vector<std::string_view> prefixes;  // of its items
  unsigned authors = 0;                    // from whom they count
  WriteNeeds needs = WriteNeeds::kCapture;
  MsgPattern who = {};  // the authors, for the sentence "only … may append"
  About about = About::kNothing;
  std::string_view word = {};  // if set, the item must also end with it
  bool anywhere = false;       // false: in a package, an item of this name is other data
  bool any_agent = false;      // false: an agent's source must name the capture
  bool expires = false;        // it means something only at its own time and place in the log
  bool of_office = false;      // among people, it is only for those who are KnownCaller::in_charge
};
// The first row that fits an item decides. The last two fit everything else.
std::span<const ItemRule> ItemRules();
const ItemRule& RuleOf(std::string_view package, std::string_view item);

// Whether a put or a delete of this item counts. Only the node itself has an empty source.
bool CountsFrom(std::string_view source, std::string_view package, std::string_view item);

// The name by which people know the author of a record with this source.
std::string AuthorName(std::string_view source);

// A caller that is known by its certificate. It may append as the source in question, or report.
struct KnownCaller {
  Identity who;
  Identity node;              // the primary
  bool administers = false;   // this log
  bool only_reports = false;  // it has `report`, but no `append` for the source
  std::function<bool(const std::string& source)> may_append_as;
  // Fails unless it belongs to the office's institution, or to that of the primary.
  std::function<Status()> in_charge;
};
// The primary's decision about one record. Without certificates, `caller` is null. kDenied: the
// error says who may write this item.
Status CheckAuthor(const KnownCaller* caller, std::string_view source, std::string_view package,
                   std::string_view item);

// Whether a record of `source` may be appended again as `again`, by `resubmit` or `import export`.
// It may not, if it would then not count, or would count for more than it did.
bool MayRepeat(std::string_view source, std::string_view again, std::string_view package,
               std::string_view item);

}  // namespace kembar
