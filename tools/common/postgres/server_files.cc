// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/server_files.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <set>
#include <sstream>

#include "node/service/files.h"

namespace kembar::postgres {
namespace {

// Takes the next name or value from a line. The equals sign between them is optional.
std::string TakeConfWord(std::string_view* line) {
  line->remove_prefix(std::min(line->find_first_not_of(" \t\r="), line->size()));
  if (!line->starts_with('\'')) {
    std::string word(line->substr(0, line->find_first_of(" \t\r=#'")));
    line->remove_prefix(word.size());
    return word;
  }
  std::string word;
  for (line->remove_prefix(1); !line->empty(); line->remove_prefix(1)) {
    if (line->starts_with("''") || (line->starts_with('\\') && line->size() > 1)) {
      line->remove_prefix(1);
    } else if (line->starts_with('\'')) {
      break;
    }
    word += line->front();
  }
  return word;
}

class ConfReader {
 public:
  explicit ConfReader(FileSettings* settings) : settings_(settings) {}

  void Read(const std::filesystem::path& file, bool optional) {
    constexpr size_t kBytesMax = size_t{1} << 20;
    constexpr int kFilesMax = 200;  // files may include each other
    std::error_code error;
    if (optional && !std::filesystem::exists(file, error) && !error) return;
    if (++files_ > kFilesMax || !std::filesystem::is_regular_file(file, error)) return Fail();
    const Result<std::string> text = ReadFile(file, kBytesMax);
    if (!text.ok()) return Fail();
    std::istringstream lines(*text);
    for (std::string line; std::getline(lines, line);) ReadLine(line, file.parent_path());
  }

 private:
  void Fail() { settings_->complete = false; }

  void ReadLine(std::string_view line, const std::filesystem::path& dir) {
    const auto [name, value] = ParseSettingLine(line);
    if (name == "include" || name == "include_if_exists") {
      Read(dir / value, name != "include");
    } else if (name == "include_dir") {
      ReadDirectory(dir / value);
    } else if (!name.empty()) {
      settings_->values[name] = value;
    }
  }

  void ReadDirectory(const std::filesystem::path& dir) {
    std::set<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator at(dir, error), end; at != end; at.increment(error))
      names.insert(at->path().filename());
    if (error) Fail();
    for (const std::string& name : names) {
      if (name.ends_with(".conf") && !name.starts_with('.')) Read(dir / name, false);
    }
  }

  FileSettings* const settings_;
  int files_ = 0;
};

}  // namespace

std::string FileSettings::Get(const std::string& name, const std::string& otherwise) const {
  const auto found = values.find(name);
  return found == values.end() ? otherwise : found->second;
}

FileSettings ReadFileSettings(const std::string& config_file, const std::string& data_dir) {
  FileSettings settings;
  ConfReader reader(&settings);
  reader.Read(config_file, /*optional=*/false);
  reader.Read(settings.Get("data_directory", data_dir) + "/postgresql.auto.conf",
              /*optional=*/true);
  return settings;
}

std::pair<std::string, std::string> ParseSettingLine(std::string_view line) {
  std::string name = TakeConfWord(&line);
  for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  const std::string value = TakeConfWord(&line);
  return {name, value};
}

// The server writes the file first, and takes its start time after it has set up shared memory.
bool IsPidFileOf(const std::string& text, const std::string& port, int64_t started_s) {
  constexpr int64_t kSetUpS = 60;
  std::istringstream lines(text);
  std::string pid, data_dir, own_port;
  int64_t written_s = 0;
  std::getline(std::getline(lines, pid), data_dir) >> written_s >> own_port;
  return own_port == port && written_s <= started_s && written_s >= started_s - kSetUpS;
}

}  // namespace kembar::postgres
