// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/uploads_path.h"

#include <algorithm>
#include <filesystem>
#include <optional>

#include "replicator/schema/percent.h"
#include "tools/office/rebuild/directory_builder.h"
#include "tools/office/site/site_files.h"

namespace kembar::office {
namespace {

// The log may name any folder, such as /usr. So this stops at the first file, and follows no link.
bool HasVisibleFile(const std::filesystem::path& dir) {
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at(dir, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename();
    if (name == "lost+found" || name.starts_with(".kembar-")) {
      at.disable_recursion_pending();
    } else if (!name.starts_with('.') &&
               !std::filesystem::is_directory(at->symlink_status(error))) {
      return true;
    }
  }
  return false;
}

OfficePath InspectOfficePath(const TakeoverSetting& setting, const restore::FilesCopy& files,
                             const std::filesystem::path& dir) {
  if (!dir.is_absolute() || !IsPlainPath(dir.string().substr(1))) return OfficePath::kUnusable;
  std::error_code error;
  if (std::filesystem::symlink_status(dir, error).type() == std::filesystem::file_type::not_found)
    return OfficePath::kMissing;
  if (!std::filesystem::is_directory(dir, error)) return OfficePath::kUnusable;
  if (HasVisibleFile(dir)) return OfficePath::kHasFiles;
  // Compared with an empty log, each file is `other`. Only hidden ones can be left here.
  const Result<DirectoryState> state = InspectDirectory({}, {}, dir);
  if (!state.ok()) return OfficePath::kUnusable;
  if (!state->other.empty()) return OfficePath::kHasHiddenFiles;
  const std::optional<files::Owner> has = files::OwnerOf(dir);
  const std::optional<files::Owner> wanted =
      setting.owner ? setting.owner : files::LocalOwner(files.usual_owner);
  return has && wanted && has->user != 0 && has->user == wanted->user ? OfficePath::kReady
                                                                      : OfficePath::kOtherOwner;
}

}  // namespace

DirectoryFacts ChooseDirectory(const TakeoverSetting& setting, const restore::FilesCopy& files) {
  const LocalAgent& local = setting.local;
  DirectoryFacts facts{.dir = setting.options.dir.empty() ? local.warm_dir : setting.options.dir,
                       .office_dir = files.office.dir};
  std::string& office = facts.office_dir;
  while (office.size() > 1 && office.ends_with('/')) office.pop_back();
  if (!facts.dir.empty()) return facts;
  facts.office_path = InspectOfficePath(setting, files, office);
  if (facts.office_path == OfficePath::kReady) {
    facts.dir = office;
  } else if (!local.dir.empty() || !local.former_dir.empty()) {
    facts.dir = local.dir.empty() ? local.former_dir : local.dir;
  } else if (office.empty() || IsSameFolder(office, kUsualUploads)) {
    facts.dir = kUsualUploads;
  }
  return facts;
}

bool AreAllHidden(const std::vector<std::string>& paths) {
  return std::ranges::all_of(
      paths, [](const std::string& path) { return files::FileName(path).starts_with('.'); });
}

bool IsSameFolder(const std::string& one, const std::string& other) {
  std::error_code error;
  return common::NameOnePlace(one, other, /*is_database=*/false) ||
         std::filesystem::equivalent(one, other, error);
}

}  // namespace kembar::office
