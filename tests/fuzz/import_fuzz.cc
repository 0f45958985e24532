// SPDX-License-Identifier: Apache-2.0
// import_fuzz.cc — any bytes, as each form: refused as a whole, or cut into rows that are exact
// pieces of the input in order, and which read the same when they stand in a file of their own. And
// as CSV of manual procurement, whose records read the same when they are written again.
#include <nlohmann/json.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/check.h"
#include "replicator/schema/limits.h"
#include "tools/import/import.h"
#include "tools/import/manual.h"

namespace {

using kembar::import::Format;
using kembar::import::ImportFile;
using kembar::import::RowDraft;

void CheckPieces(const ImportFile& file, std::string_view bytes) {
  CHECK(file.rows == file.drafts.size() + file.rejected.size());
  size_t from = 0;
  uint64_t row = 0;
  for (const RowDraft& draft : file.drafts) {
    CHECK(draft.row > row && draft.row <= file.rows);
    row = draft.row;
    CHECK(!draft.package.empty() && !draft.item.empty());
    size_t at = bytes.find(draft.payload, from);
    CHECK(at != std::string_view::npos);
    from = at + draft.payload.size();
  }
}

void CheckReadsTheSame(Format format, const ImportFile& file) {
  std::string bytes = format == Format::kOcds ? "{\"releases\":[" : "[";
  for (const RowDraft& draft : file.drafts) {
    if (&draft != &file.drafts.front()) bytes += ",";
    bytes += draft.payload;
  }
  bytes += format == Format::kOcds ? "]}" : "]";
  auto again = kembar::import::ParseImport(format, "again", bytes);
  CHECK(again.ok());
  CHECK(again->rejected.empty());
  CHECK(again->drafts.size() == file.drafts.size());
  for (size_t i = 0; i < file.drafts.size(); ++i) {
    CHECK(again->drafts[i].payload == file.drafts[i].payload);
    CHECK(again->drafts[i].package == file.drafts[i].package);
    CHECK(again->drafts[i].item == file.drafts[i].item);
  }
}

// What a log takes, and nothing that is elsewhere on the machine.
void CheckManualDraft(const RowDraft& draft) {
  for (const std::string* name : {&draft.package, &draft.title, &draft.unit}) {
    CHECK(!name->empty() && name->size() <= kembar::kNameBytesMax);
  }
  CHECK(kembar::import::ReadAmount(draft.value) == draft.value);
  for (const std::string& path : draft.attachments) {
    CHECK(!path.starts_with('/') && ("/" + path + "/").find("/../") == std::string::npos);
  }
}

// The drafts as CSV again: a payload is a JSON object with the columns but the package.
std::string WriteManual(const ImportFile& file, char separator) {
  constexpr std::string_view kColumns[] = {
      "package",         "title",         "unit",
      "value",           "method",        "vendor",
      "contract_number", "contract_date", "recommendation_letter"};
  std::string out;
  const auto add = [&](const std::string& field) {
    out += '"';
    for (const char c : field) out += c == '"' ? "\"\"" : std::string(1, c);
    out += std::string("\"") + separator;
  };
  for (const std::string_view column : kColumns) add(std::string(column));
  out += "attachments\n";
  for (const RowDraft& draft : file.drafts) {
    nlohmann::json fields = nlohmann::json::parse(draft.payload);
    fields["package"] = draft.package;
    for (const std::string_view column : kColumns) add(fields[std::string(column)]);
    std::string attachments;
    for (const std::string& path : draft.attachments) {
      attachments += (attachments.empty() ? "" : ";") + path;
    }
    add(attachments);
    out.back() = '\n';
  }
  return out;
}

void CheckManual(const ImportFile& file) {
  for (const RowDraft& draft : file.drafts) CheckManualDraft(draft);
  for (const char separator : {',', ';'}) {
    const auto again =
        kembar::import::ParseImport(Format::kManual, "again", WriteManual(file, separator));
    CHECK(again.ok());
    CHECK(again->rejected.empty() && again->drafts.size() == file.drafts.size());
    for (size_t i = 0; i < file.drafts.size(); ++i) {
      CHECK(again->drafts[i].package == file.drafts[i].package);
      CHECK(again->drafts[i].payload == file.drafts[i].payload);
    }
  }
}

}  // namespace

// The first byte chooses the form.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  auto format = static_cast<Format>(data[0] % 4);
  auto file = kembar::import::ParseImport(format, "fuzz", bytes);
  if (!file.ok()) {
    CHECK(file.status().code() == kembar::Code::kInvalid);
    CHECK(file.status().message().starts_with("fuzz: "));
    return 0;
  }
  if (format == Format::kManual) {
    CheckManual(*file);
  } else {
    CheckPieces(*file, bytes);
    CheckReadsTheSame(format, *file);
  }
  return 0;
}
