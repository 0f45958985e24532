// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/attachments.h"

#include <absl/strings/match.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "replicator/base/json.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/json/json.h"
#include "tools/common/mapping/path_pattern.h"
#include "tools/copies/import/text.h"

namespace kembar::copies {
namespace {

// Reads the attachment `name` of a row. The imported file comes from somebody else, and an
// attachment stays in the log for ever. So only files beside the imported file are read, and no
// symbolic link is followed.
Result<Document> ReadAttachment(const std::string& folder, const import::RowDraft& row,
                                const std::string& name, const files::ChunkFn& each) {
  const std::optional<std::string> file = mapping::CleanPath(name, "");
  const auto wrong = [&name](const Msg& why) {
    return Status(Code::kInvalid, Msg("{}{}", {import::QuotedExcerpt(name, 200), why}));
  };
  constexpr MsgPattern kNotThere(" is not a file in the folder of the imported file");
  if (!file || name.starts_with('/')) return wrong(kNotThere);
  const std::string path = "manual/" + row.package + "/" +
                           row.item.substr(std::string_view(kManualPrefix).size()) + "/" +
                           files::FileName(*file);
  if (!IsPlainPath(path))
    return wrong(Msg(" gives no valid path together with this package and contract"));
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(folder));
  const Result<files::FileFacts> facts = tree.Stat(*file);
  if (facts.status().code() == Code::kInvalid) {
    return wrong(Msg(" is not an ordinary file (symbolic links are not followed)"));
  }
  if (facts.status().code() == Code::kNotFound) return wrong(kNotThere);
  RETURN_IF_ERROR(facts.status());
  Document document;
  RETURN_IF_ERROR(files::ReadContent(tree, *file, each, &document).Prepend(Msg::Plain(*file)));
  document.path = path;
  document.source = std::string(kImportSources) + "manual";
  return document;
}

// The name under which `folder` has the file that somebody has typed on Windows. There a backslash
// separates folders, and letter case does not matter. Returns `typed` unless exactly one file fits.
std::string NameInFolder(const std::string& folder, const std::string& typed) {
  std::error_code error;
  std::string slashed = typed;
  std::ranges::replace(slashed, '\\', '/');
  const std::optional<std::string> clean = mapping::CleanPath(slashed, "");
  if (!clean || slashed.starts_with('/') || std::filesystem::exists(folder + "/" + typed, error)) {
    return typed;
  }
  std::filesystem::path found;
  for (const std::filesystem::path& part : std::filesystem::path(*clean)) {
    std::vector<std::filesystem::path> fitting;
    if (std::filesystem::exists(folder / found / part, error)) {
      found /= part;
      continue;
    }
    std::filesystem::directory_iterator at(folder / found, error);
    for (; !error && at != std::filesystem::directory_iterator(); at.increment(error)) {
      const std::filesystem::path name = at->path().filename();
      if (absl::EqualsIgnoreCase(name.native(), part.native())) fitting.push_back(name);
    }
    if (fitting.size() != 1) return typed;
    found /= fitting.front();
  }
  return found;
}

}  // namespace

Result<std::string> DescribeRow(const import::ImportFile& file, const import::RowDraft& row,
                                const files::ChunkFn& each, std::vector<v1::Draft>* drafts) {
  const std::string parent = std::filesystem::path(file.path).parent_path();
  const std::string folder = parent.empty() ? "." : parent;
  common::Json payload = ParseJson<common::Json>(row.payload);
  payload["attachments"] = common::Json::array();
  std::set<std::string> paths;
  for (const std::string& typed : row.attachments) {
    const std::string name = NameInFolder(folder, typed);
    ASSIGN_OR_RETURN(const Document document, ReadAttachment(folder, row, name, each));
    if (!paths.insert(document.path).second) {
      return Status(Code::kInvalid, Msg("{} has the same name as another attachment",
                                        {import::QuotedExcerpt(name, 200)}));
    }
    payload["attachments"].push_back({{"name", name},
                                      {"path", EncodePath(document.path)},
                                      {"size", document.size},
                                      {"sha256", ToHex(document.sha256)}});
    if (drafts == nullptr) continue;
    drafts->push_back(client::MakeDraft(v1::RECORD_KIND_PUT, row.package,
                                        DocumentItem(EncodePath(document.path)),
                                        EncodeDocument(document)));
  }
  return common::Dump(payload);
}

void DescribeAttachments(import::ImportFile* file) {
  std::string described = file->sha256_hex;
  std::vector<import::RowDraft> good;
  for (import::RowDraft& row : file->drafts) {
    Result<std::string> payload = DescribeRow(*file, row, nullptr, nullptr);
    if (!payload.ok()) {
      file->rejected.push_back(
          {row.row, Msg("column \"attachments\": {}", {payload.status().what()})});
      continue;
    }
    row.payload = *std::move(payload);
    described += row.payload;
    good.push_back(std::move(row));
  }
  file->drafts = std::move(good);
  file->sha256_hex = ToHex(Sha256({described}));
}

}  // namespace kembar::copies
