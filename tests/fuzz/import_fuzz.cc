// SPDX-License-Identifier: Apache-2.0
// import_fuzz.cc — any bytes, as each form: refused as a whole, or cut into rows which read the
// same when they stand in a file of their own. Rows of JSON are exact pieces of the input.
// Contracts have the same values and dates when they are written again as CSV. And any bytes as an
// amount and as a date.
#include <nlohmann/json.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/check.h"
#include "replicator/base/decimal.h"
#include "replicator/base/time.h"
#include "replicator/schema/limits.h"
#include "tools/copies/import/amount.h"
#include "tools/copies/import/date.h"
#include "tools/copies/import/import.h"
#include "tools/copies/import/json_rows.h"
#include "tools/copies/import/manual.h"
#include "tools/copies/import/reasons.h"

namespace {

using kembar::import::ImportFile;
using kembar::import::ImportFormat;
using kembar::import::RowDraft;

void CheckPieces(const ImportFile& file, std::string_view bytes) {
  CHECK(file.rows == file.drafts.size() + file.rejected.size());
  uint64_t row = 0;
  for (const RowDraft& draft : file.drafts) {
    CHECK(draft.row > row && draft.row <= file.rows);
    row = draft.row;
    CHECK(bytes.find(draft.payload) != std::string_view::npos);
  }
}

void CheckReadsTheSame(ImportFormat format, const ImportFile& file) {
  const bool ocds = format == ImportFormat::kOcds;
  std::string bytes = ocds ? "{\"records\":[" : "[";
  for (const RowDraft& draft : file.drafts) {
    if (&draft != &file.drafts.front()) bytes += ",";
    bytes += ocds ? "{\"compiledRelease\":" + draft.payload + "}" : draft.payload;
  }
  bytes += ocds ? "]}" : "]";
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

// What a log takes.
void CheckManualDraft(const RowDraft& draft) {
  for (const std::string* name : {&draft.package, &draft.title, &draft.unit}) {
    CHECK(!name->empty() && name->size() <= kembar::kNameBytesMax);
  }
  CHECK(*kembar::import::ReadAmount(draft.value) == draft.value);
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
        kembar::import::ParseImport(ImportFormat::kManual, "again", WriteManual(file, separator));
    CHECK(again.ok());
    for (const RowDraft& draft : again->drafts) {
      const RowDraft& before = file.drafts.at(draft.row - 2);
      CHECK(draft.value == before.value);
      CHECK(nlohmann::json::parse(draft.payload)["contract_date"] ==
            nlohmann::json::parse(before.payload)["contract_date"]);
    }
  }
}

void CheckValues(std::string_view bytes) {
  if (const auto amount = kembar::import::ReadAmount(bytes); amount.ok())
    CHECK(kembar::IsDecimal(*amount));
  if (const auto date = kembar::import::ReadDate(bytes); date.ok()) CHECK(kembar::IsDate(*date));
}

}  // namespace

// The first byte chooses the form.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  auto format = static_cast<ImportFormat>(data[0] % 4);
  CheckValues(bytes);
  auto file = kembar::import::ParseImport(format, "fuzz", bytes);
  if (!file.ok()) {
    CHECK(file.status().code() == kembar::Code::kInvalid);
    CHECK(file.status().message().starts_with("fuzz: "));
    return 0;
  }
  for (const RowDraft& draft : file->drafts) {
    CHECK(!draft.package.empty() && !draft.item.empty());
    CHECK(draft.value.empty() || kembar::IsDecimal(draft.value));
  }
  CHECK(kembar::import::SummarizeReasons(file->rejected, 1).size() <= file->rejected.size());
  if (format == ImportFormat::kManual) {
    CheckManual(*file);
    kembar::import::ChoosePackages({"tender/1", "rup/1"}, {&*file, 1});
  } else if (kembar::import::IsJson(bytes) && bytes.find('\0') == bytes.npos) {
    CheckPieces(*file, bytes);
    CheckReadsTheSame(format, *file);
  }
  return 0;
}
