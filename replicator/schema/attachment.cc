// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/attachment.h"

#include <algorithm>
#include <format>
#include <nlohmann/json.hpp>
#include <ranges>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/json.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/items.h"
#include "replicator/schema/json_text.h"

namespace kembar {
namespace {

constexpr std::string_view kHashNames[] = {"", "md5", "sha1", "sha256"};
constexpr size_t kIdDigits = 16;
constexpr size_t kOwnFileNameBytesMax = 255;

std::string IdText(NameId id) { return std::format("{:0{}x}", id, kIdDigits); }

// Never 0, which stands for no hash.
uint64_t MarkOfHash(std::string_view hex) {
  return hex.empty() ? 0 : std::hash<std::string_view>()(hex) | 1U;
}

Attachment AttachmentFrom(const nlohmann::json& json) {
  Attachment out{.row = json.at("row"), .package = json.at("package")};
  if (const auto numbers = json.find("numbers"); numbers != json.end()) {
    for (const nlohmann::json& one : *numbers) {
      out.numbers.push_back({one.at("table"), one.at("number"), one.value("optional", false)});
    }
  }
  if (json.contains("document")) out.document = json["document"].get<std::string>();
  out.folder = json.value("folder", "");
  // A value that is not "document/PATH/", such as "document/", must not lead to all documents.
  if (!out.folder.empty() && std::ranges::count(FoldersOfDocument(out.folder), out.folder) == 0) {
    out.folder.clear();
    out.document = "";
  }
  if (const auto watched = json.find("watched"); watched != json.end()) {
    for (const nlohmann::json& one : *watched) {
      if (one.contains("document")) {
        out.watched.documents.push_back(one.at("document"));
      } else {
        out.watched.numbers.push_back({one.at("table"), one.at("number")});
      }
    }
  }
  out.name = OwnFileName(json.value("name", ""));
  if (json.contains("size")) out.stated.size = json["size"].get<uint64_t>();
  for (const HashKind kind : {HashKind::kMd5, HashKind::kSha1, HashKind::kSha256}) {
    const auto hash = json.find(std::string(HashName(kind)));
    if (hash == json.end()) continue;
    out.stated.algorithm = kind;
    out.stated.hash = hash->get<std::string>();
  }
  return out;
}

// Reads the bytes that EncodeAttachment writes for most rows, without building a JSON value.
// It gives up on all others: escapes, more than ASCII, folders and watched files.
class UsualAttachment {
 public:
  explicit UsualAttachment(std::string_view payload) : rest_(payload) {}

  std::optional<Attachment> Read() {
    Attachment out;
    if (!Text("{\"row\":", &out.row) || !Text(",\"package\":", &out.package)) return std::nullopt;
    if (Skip(",\"numbers\":[")) {
      do {
        AttachmentNumber& one = out.numbers.emplace_back();
        if (!Text("{\"table\":", &one.table) || !Text(",\"number\":", &one.number))
          return std::nullopt;
        one.optional = Skip(",\"optional\":true");
      } while (Skip("},"));
      if (!Skip("}]")) return std::nullopt;
    }
    if (std::string item; Text(",\"document\":", &item)) out.document = std::move(item);
    if (Text(",\"name\":", &out.name)) out.name = OwnFileName(out.name);
    if (Skip(",\"size\":")) {
      const std::string_view digits = rest_.substr(0, rest_.find_first_of(",}"));
      if (digits.starts_with('0') || !ReadNumber(digits, &out.stated.size.emplace()))
        return std::nullopt;
      rest_.remove_prefix(digits.size());
    }
    for (const HashKind kind : {HashKind::kMd5, HashKind::kSha1, HashKind::kSha256}) {
      if (Text(",\"" + std::string(HashName(kind)) + "\":", &out.stated.hash))
        out.stated.algorithm = kind;
    }
    return rest_ == "}" ? std::optional(std::move(out)) : std::nullopt;
  }

 private:
  // These two read nothing if they fail.
  bool Skip(std::string_view bytes) {
    if (!rest_.starts_with(bytes)) return false;
    rest_.remove_prefix(bytes.size());
    return true;
  }
  bool Text(std::string_view before, std::string* out) {
    if (!rest_.starts_with(before) || !rest_.substr(before.size()).starts_with('"')) return false;
    const std::string_view inside = rest_.substr(before.size() + 1);
    const std::string_view text = inside.substr(0, PlainJsonBytes(inside));
    const auto is_ascii = [](char c) { return static_cast<unsigned char>(c) < 0x80; };
    if (!inside.substr(text.size()).starts_with('"') || !std::ranges::all_of(text, is_ascii))
      return false;
    *out = text;
    rest_ = inside.substr(text.size() + 1);
    return true;
  }

  std::string_view rest_;
};

// Whether a line begins a section of this name, or an array of them.
bool BeginsRule(std::string_view line, const std::string& name) {
  return line.starts_with("[[" + name + "]]") || line.starts_with(name + "=[{") ||
         line == name + "=[";
}

}  // namespace

std::string_view HashName(HashKind kind) { return kHashNames[static_cast<size_t>(kind)]; }

HashKind HashKindOf(std::string_view name) {
  const auto* const found = std::ranges::find(kHashNames, name);
  return found == std::end(kHashNames) ? HashKind::kNone
                                       : static_cast<HashKind>(found - std::begin(kHashNames));
}

std::vector<std::string_view> FoldersOfDocument(std::string_view item) {
  std::vector<std::string_view> folders;
  if (!item.starts_with(kDocumentPrefix)) return folders;
  for (size_t at = std::size(kDocumentPrefix); at < item.size(); ++at) {
    if (item[at] == '/') folders.push_back(item.substr(0, at + 1));
  }
  return folders;
}

std::string OwnFileName(std::string_view bytes) {
  std::string name;
  while (!bytes.empty()) {
    const Utf8Character one = FirstCharacter(bytes);
    const bool blank = one.code == ' ' || IsControlCharacter(one.code) ||
                       (one.code >= 0x2028 && one.code <= 0x202e) ||
                       (one.code >= 0x2066 && one.code <= 0x2069);
    const std::string text = blank ? " " : ReadableText(bytes.substr(0, one.bytes));
    if (name.size() + text.size() > kOwnFileNameBytesMax) break;
    if (!blank || !name.empty()) name += text;
    bytes.remove_prefix(one.bytes);
  }
  return name.substr(0, name.find_last_not_of(' ') + 1);
}

std::string EncodeAttachment(const Attachment& attachment) {
  std::string out;
  const auto text = [&out](std::string_view before, std::string_view value) {
    out += before;
    AppendJsonText(value, &out);
  };
  text("{\"row\":", attachment.row);
  text(",\"package\":", attachment.package);
  for (const AttachmentNumber& one : attachment.numbers) {
    out += &one == &attachment.numbers.front() ? ",\"numbers\":[" : ",";
    text("{\"table\":", one.table);
    text(",\"number\":", one.number);
    out += one.optional ? ",\"optional\":true}" : "}";
  }
  if (!attachment.numbers.empty()) out += ']';
  if (attachment.document) text(",\"document\":", *attachment.document);
  if (!attachment.folder.empty()) text(",\"folder\":", attachment.folder);
  if (!attachment.watched.empty()) {
    out += ",\"watched\":[";
    for (const AttachmentNumber& one : attachment.watched.numbers) {
      text("{\"table\":", one.table);
      text(",\"number\":", one.number);
      out += "},";
    }
    for (const std::string& item : attachment.watched.documents) {
      text("{\"document\":", item);
      out += "},";
    }
    out.back() = ']';
  }
  if (!attachment.name.empty()) text(",\"name\":", attachment.name);
  const StatedFile& stated = attachment.stated;
  if (stated.size) out += ",\"size\":" + std::to_string(*stated.size);
  if (stated.algorithm != HashKind::kNone) {
    text(",\"" + std::string(HashName(stated.algorithm)) + "\":", stated.hash);
  }
  return out + "}";
}

Result<Attachment> DecodeAttachment(std::string_view payload) try {
  if (std::optional<Attachment> usual = UsualAttachment(payload).Read()) return *std::move(usual);
  return AttachmentFrom(ParseJson(payload));
} catch (const nlohmann::json::exception& error) {
  return Status(Code::kCorrupt, Msg("attachment: not the expected JSON ({})", {error.id}));
}

NameId IdOfName(std::string_view name) { return ReadBigEndian64(AsBytes(Sha256({name}))); }

NameId HolderOfPackage(std::string_view package) {
  return IdOfName("package\n" + std::string(package));
}

NameId HolderOfNumber(std::string_view table, std::string_view number) {
  return IdOfName("number\n" + std::string(table) + "\n" + std::string(number));
}

NameId MarkOfNumber(std::string_view table, std::string_view number) {
  return IdOfName(std::string(table).append("/").append(number));
}

NameId MarkOfFile(std::string_view item, uint64_t newest_version) {
  return IdOfName(std::string(item).append("@").append(std::to_string(newest_version)));
}

NameId IdOfRow(std::string_view item, bool by_number) {
  return (IdOfName(item) & ~NameId{1}) | (by_number ? 1U : 0U);
}

std::string AttachmentsOf(NameId holder) { return kAttachmentPrefix + IdText(holder) + "/"; }

std::string AttachmentItem(const AttachmentName& name) {
  return AttachmentsOf(name.holder) + IdText(name.row);
}

std::optional<AttachmentName> ParseAttachmentItem(std::string_view item) {
  if (!item.starts_with(kAttachmentPrefix)) return std::nullopt;
  item.remove_prefix(std::size(kAttachmentPrefix) - 1);
  AttachmentName name;
  const bool fits = item.size() == 2 * kIdDigits + 1 && item[kIdDigits] == '/' &&
                    item.find_first_not_of("0123456789abcdef/") == std::string_view::npos &&
                    ReadNumber(item.substr(0, kIdDigits), &name.holder, 16) &&
                    ReadNumber(item.substr(kIdDigits + 1), &name.row, 16);
  return fits ? std::optional(name) : std::nullopt;
}

FileMarks MarksOf(const Document& document) {
  return {
      document.size,
      {MarkOfHash(document.md5), MarkOfHash(document.sha1), MarkOfHash(ToHex(document.sha256))}};
}

StatedMarks MarksOf(const StatedFile& stated) {
  return {stated.size.value_or(0), MarkOfHash(stated.hash), stated.size.has_value(),
          stated.algorithm};
}

Flaw CompareWithStated(const FileMarks& file, const StatedMarks& stated) {
  if (stated.has_size && stated.size != file.size) return Flaw::kSizeDiffers;
  if (stated.algorithm == HashKind::kNone) return Flaw::kNone;
  const uint64_t hash = file.hashes.at(static_cast<size_t>(stated.algorithm) - 1);
  if (hash == 0) return Flaw::kUnchecked;
  return hash == stated.hash ? Flaw::kNone : Flaw::kHashDiffers;
}

Flaw CompareWithStated(const Document& document, const StatedFile& stated) {
  return CompareWithStated(MarksOf(document), MarksOf(stated));
}

// Up to 0.9.0, some rules were stored behind prefixes that made them comments. A takeover by 0.3.0
// has written those with the last prefix into a file, without the heading.
std::string TextOfMapping(std::string_view stored) {
  constexpr std::string_view kHeading = "# The lines that begin with #+ are rules, too.";
  const bool headed = stored.starts_with(kHeading);
  if (stored.ends_with(kNoRowLeadsToFiles)) stored.remove_suffix(kNoRowLeadsToFiles.size());
  // The end of that line stays, so that errors name the same lines as in `stored`.
  if (headed) stored.remove_prefix(std::min(stored.find('\n'), stored.size()));
  std::string text;
  for (const auto part : std::views::split(stored, '\n')) {
    std::string_view line(part);
    if (line.starts_with("#[0.4] ") ||
        (headed && (line.starts_with("#+ ") || line.starts_with("#* "))))
      line.remove_prefix(line.find(' ') + 1);
    text.append(line).append(part.end() == stored.end() ? "" : "\n");
  }
  return text;
}

bool MappingHasRule(std::string_view stored, const std::string& name) {
  for (const auto part : std::views::split(TextOfMapping(stored), '\n')) {
    const std::string_view rest(part);
    std::string line(rest.substr(0, rest.find('#')));
    std::erase_if(line, [](char c) { return c <= ' ' || c == '"' || c == '\''; });
    if (BeginsRule(line, name)) return true;
  }
  return false;
}

Assignment AssignmentOfMapping(std::string_view stored) {
  const bool leads_nowhere = stored.find(kNoRowLeadsToFiles) != std::string_view::npos;
  const bool by_rows = MappingHasRule(stored, "document_column") || MappingHasRule(stored, "files");
  if (by_rows && !leads_nowhere) return Assignment::kByRows;
  return MappingHasRule(stored, "document") ? Assignment::kByPath : Assignment::kNone;
}

}  // namespace kembar
