// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/target_probes.h"

#include <algorithm>
#include <filesystem>

#include "tools/common/files/tree.h"
#include "tools/common/files/weak_hashes.h"
#include "tools/common/mapping/mapping.h"
#include "tools/common/postgres/catalog.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

// It also follows a link to a folder that only the restore will make.
std::filesystem::path ThroughLinks(const std::filesystem::path& path, int* links_left) {
  std::filesystem::path done;
  for (const std::filesystem::path& part : path) {
    done = (done / part / "").lexically_normal().parent_path();
    std::error_code no_link;
    const std::filesystem::path to = std::filesystem::read_symlink(done, no_link);
    if (!no_link && --*links_left > 0) done = ThroughLinks(done.parent_path() / to, links_left);
  }
  return done;
}

BaseFacts::There WhatIsAt(const std::string& base, const std::string& dir) {
  using enum BaseFacts::There;
  int links_left = 80;
  std::error_code error;
  if (std::filesystem::equivalent(base, dir, error) ||
      ThroughLinks(base, &links_left) == ThroughLinks(dir, &links_left))
    return kTheFolder;
  const std::filesystem::file_type type = std::filesystem::symlink_status(base, error).type();
  if (type == std::filesystem::file_type::not_found) return kNothing;
  return type == std::filesystem::file_type::directory && std::filesystem::is_empty(base, error)
             ? kEmptyFolder
             : kOther;
}

}  // namespace

std::vector<BaseFacts> ProbeBases(const DatabaseCopy& copy, const std::string& dir) {
  const auto mapping = mapping::Mapping::Parse(copy.captured.mapping, "the log's package mapping");
  if (!mapping.ok()) return {};  // the comparison reports that
  std::set<std::string> bases;
  const auto add = [&bases](const std::string& base) {
    // A slash alone only stands before a relative path.
    const size_t end = base.find_last_not_of('/');
    if (base.starts_with('/') && end != std::string::npos) bases.insert(base.substr(0, end + 1));
  };
  for (const auto& rule : mapping->document_columns()) add(rule.base);
  for (const auto& rule : mapping->attachments().tables()) add(rule.base);
  std::vector<BaseFacts> facts;
  facts.reserve(bases.size());
  for (const std::string& base : bases) facts.push_back({base, WhatIsAt(base, dir)});
  return facts;
}

Result<std::set<std::pair<std::string, std::string>>> ProbeRoleSettings(
    postgres::Connection* server, const DatabaseCopy& copy, const std::set<std::string>& roles) {
  ASSIGN_OR_RETURN(const postgres::Rows here,
                   server->Query("SELECT rolname, name FROM pg_roles, unnest(rolconfig) setting, "
                                 "split_part(setting, '=', 1) name"
                                 " WHERE strpos($1, ' ' || upper(name) || ' ') > 0",
                                 {std::string(postgres::kCapturedSettings)}));
  const SchemaText office = SplitSchema(copy.captured.pre_data);
  std::set<std::pair<std::string, std::string>> own;
  for (const auto& row : here) {
    const std::string &role = postgres::Text(row[0]), &setting = postgres::Text(row[1]);
    const auto sets_it = [&](const SchemaObject& one) { return one.name == role + " " + setting; };
    if (roles.contains(role) && std::ranges::none_of(office.roles, sets_it) &&
        std::ranges::none_of(office.privileges, sets_it))
      own.emplace(role, setting);
  }
  return own;
}

std::set<std::string> FindNeededFiles(const FilesCopy& files, const std::string& dir) {
  std::set<std::string> needed;
  const Result<files::Tree> tree = files::Tree::Open(dir);
  if (!tree.ok()) return needed;
  for (const auto& [path, stated] : files.found.referenced.stated_of_dangling) {
    const auto uses = [all = &stated](HashKind kind) {
      return std::ranges::count(*all, kind, &StatedFile::algorithm) > 0;
    };
    if (!uses(HashKind::kMd5) && !uses(HashKind::kSha1) && !uses(HashKind::kSha256)) continue;
    files::WeakHashes hashes(uses(HashKind::kMd5), uses(HashKind::kSha1));
    const auto hash = [&hashes](const Digest&, const std::string& bytes) {
      hashes.Update(bytes);
      return Status::Ok();
    };
    Document read;
    if (files::ReadContent(*tree, path, hash, &read).ok() && hashes.Finish(&read).ok() &&
        MismatchOf(read, stated) == Flaw::kNone)
      needed.insert(path);
  }
  return needed;
}

std::set<std::string> FindFittingFiles(const FilesCopy& files, const std::string& dir) {
  const Result<files::Tree> tree = files::Tree::Open(dir);
  if (!tree.ok()) return {};
  std::set<std::string> fitting = FindNeededFiles(files, dir);
  for (const auto& [path, stated] : files.found.referenced.stated_of_dangling) {
    const Result<files::FileFacts> there = tree->Stat(path);
    const auto fits_by_size = [&there](const StatedFile& one) {
      return one.algorithm == HashKind::kNone &&
             (one.size ? *one.size == there->size : there->size > 0);
    };
    if (there.ok() && std::ranges::all_of(stated, fits_by_size)) fitting.insert(path);
  }
  return fitting;
}

}  // namespace kembar::restore
