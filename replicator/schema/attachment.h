// SPDX-License-Identifier: Apache-2.0
// attachment.h — the items that lead from a package to its files (docs/internals/formats.md).
//
// A row of a package holds numbers. The rows that have such a number name files, or hold further
// numbers. For each of these rows the agent writes one item, `attachment/HOLDER/ROW`, which depends
// on that row alone. Readers join the items, so rows and files may come in any order.
//
// Thread-safety: pure functions and values.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/document.h"
#include "replicator/schema/needed.h"

namespace kembar {

enum class HashKind : uint8_t { kNone, kMd5, kSha1, kSha256 };
std::string_view HashName(HashKind kind);  // "md5", "sha1", "sha256"; empty for kNone
HashKind HashKindOf(std::string_view name);

// What the application itself says about a file.
struct StatedFile {
  std::optional<uint64_t> size = {};
  HashKind algorithm = HashKind::kNone;
  std::string hash = {};  // lower-case hexadecimal, unless the application wrote something else
  bool operator==(const StatedFile&) const = default;
};

struct AttachmentNumber {
  std::string table;  // "public.content"
  std::string number;
  bool optional = false;  // it is no flaw if no row has this number
  auto operator<=>(const AttachmentNumber&) const = default;
};

// What a row may lead to, although no rule says so. A package does not need such a file. But if the
// log has it, the mapping lacks a rule.
struct WatchedFiles {
  std::vector<AttachmentNumber> numbers = {};
  std::vector<std::string> documents = {};  // items

  bool empty() const { return numbers.empty() && documents.empty(); }
  bool operator==(const WatchedFiles&) const = default;
};

// The payload of an item.
struct Attachment {
  std::string row;                             // the item of the row
  std::string package;                         // the package in which the log holds the row
  std::vector<AttachmentNumber> numbers = {};  // the numbers that the row holds
  // Set for a row of a table of files: the item of its document, or "" if the row has no path.
  std::optional<std::string> document = {};
  StatedFile stated = {};
  std::string name = {};  // what the application calls the file; empty: not known
  // Set in the place of `document` if the row names a folder: "document/PATH/". The row leads to
  // each document whose item begins with this.
  std::string folder = {};
  WatchedFiles watched = {};
  bool operator==(const Attachment&) const = default;
};
// The folders in which a document lies, each as Attachment::folder. They point into `item`.
std::vector<std::string_view> FoldersOfDocument(std::string_view item);
// Makes the name of a file from any bytes: one line of UTF-8 with at most 255 bytes. It has no
// character that turns the direction of the text, so "exe.pdf" is what it seems to be.
std::string OwnFileName(std::string_view bytes);
// Equal values have equal bytes.
std::string EncodeAttachment(const Attachment& attachment);
// Accepts any bytes, and skips unknown fields. kCorrupt: it is no such payload.
Result<Attachment> DecodeAttachment(std::string_view payload);

// The first 64 bits of the SHA-256 of a name. Readers keep these instead of a million names.
using NameId = uint64_t;
NameId IdOfName(std::string_view name);
// Who needs a row: a package, or whoever holds a number.
NameId HolderOfPackage(std::string_view package);
NameId HolderOfNumber(std::string_view table, std::string_view number);

// The marks of PackageInfo::lacks. Acknowledgements in the log name them, so they must not change.
NameId MarkOfNumber(std::string_view table, std::string_view number);
NameId MarkOfFile(std::string_view item, uint64_t newest_version);

// A row may be in a package and have a number, too. Then it has two items. The last bit of its id
// says which of them this is.
NameId IdOfRow(std::string_view item, bool by_number);

struct AttachmentName {
  NameId holder = 0;
  NameId row = 0;

  bool ByNumber() const { return (row & 1U) != 0; }
};
std::string AttachmentItem(const AttachmentName& name);
// The items of all rows of one holder begin with this.
std::string AttachmentsOf(NameId holder);
std::optional<AttachmentName> ParseAttachmentItem(std::string_view item);

// What a comparison needs of a file and of the statement about it, in a few bytes. The marks of
// hashes mean something only in this process.
struct FileMarks {
  uint64_t size = 0;
  std::array<uint64_t, 3> hashes{};  // in the order of HashKind; 0: not computed
};
struct StatedMarks {
  uint64_t size = 0;
  uint64_t hash = 0;
  bool has_size = false;
  HashKind algorithm = HashKind::kNone;

  bool SayAnything() const { return has_size || algorithm != HashKind::kNone; }
};
FileMarks MarksOf(const Document& document);
StatedMarks MarksOf(const StatedFile& stated);

// Both return kNone, kUnchecked, kSizeDiffers or kHashDiffers.
Flaw CompareWithStated(const FileMarks& file, const StatedMarks& stated);
Flaw CompareWithStated(const Document& document, const StatedFile& stated);

// The item `mapping/SOURCE` ends with this if it has rules for files, but none of them begins at a
// package.
inline constexpr std::string_view kNoRowLeadsToFiles = "\n# No row of a package leads to a file.\n";
// A mapping and that item have this line if doubtful rules would give packages further files. The
// log does not show which packages these are.
inline constexpr std::string_view kDoubtfulFiles =
    "# While this line is here, no package is complete. Delete it if the doubtful rules are wrong.";
// Turns the payload of that item, of any release, into the text of a mapping file.
std::string TextOfMapping(std::string_view stored);
// Takes the payload of that item, of any release. Never returns kNotNeeded.
Assignment AssignmentOfMapping(std::string_view stored);
// Whether that mapping has a rule of this name, such as "document".
bool MappingHasRule(std::string_view stored, const std::string& name);

}  // namespace kembar
