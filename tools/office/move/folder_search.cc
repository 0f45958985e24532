// SPDX-License-Identifier: Apache-2.0
#include "tools/office/move/folder_search.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <sstream>
#include <system_error>

#include "node/service/program.h"

namespace kembar::office {
namespace {

constexpr size_t kFoundFoldersMax = 3;

std::string LiteralFindPattern(const std::string& name) {
  std::string pattern;
  for (const char letter : name) {
    if (letter == '*' || letter == '?' || letter == '[' || letter == '\\') pattern += '\\';
    pattern += letter;
  }
  return pattern;
}

// It looks for the first part of each path, and does not enter what it finds. So it seldom lists
// the uploads themselves. `-print0` would lose its buffer at the time limit.
std::vector<std::string> FolderSearchCommand(const std::vector<std::string>& missing,
                                             const std::string& root) {
  std::vector<std::string> words = {"timeout", "10", "find", root, "-maxdepth", "6"};
  for (const char* const skipped : {"/proc", "/sys", "/dev", "/usr/lib", "/usr/share"})
    words.insert(words.end(), {"-path", skipped, "-prune", "-o"});
  std::set<std::string> names;
  for (const std::string& path : missing) names.insert(path.substr(0, path.find('/')));
  words.insert(words.end(), {"(", "-false"});
  for (const std::string& name : names)
    words.insert(words.end(), {"-o", "-name", LiteralFindPattern(name)});
  words.insert(words.end(), {")", "-prune", "-exec", "printf", "%s\\0", "{}", ";"});
  return words;
}

}  // namespace

Result<FolderSearch> FindFoldersWith(const std::vector<std::string>& missing,
                                     const std::string& root) {
  ASSIGN_OR_RETURN(const ProgramEnd ended, RunProgram({FolderSearchCommand(missing, root)}));
  std::set<std::filesystem::path> parents;
  std::istringstream found(ended.output);
  for (std::string path; std::getline(found, path, '\0');)
    parents.insert(std::filesystem::path(path).parent_path());
  FolderSearch search{.cut_short = !ended.failure.empty()};
  size_t most = 1;
  for (const std::filesystem::path& parent : parents) {
    const auto is_there = [&parent](const std::string& path) {
      std::error_code unreadable;
      return std::filesystem::exists(parent / path, unreadable);
    };
    const auto files = static_cast<size_t>(std::ranges::count_if(missing, is_there));
    if (files > most) search.folders.clear();
    most = std::max(most, files);
    if (files == most && search.folders.size() < kFoundFoldersMax)
      search.folders.push_back({parent.string(), files});
  }
  return search;
}

}  // namespace kembar::office
