// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/row_folders.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "replicator/base/decimal.h"

namespace kembar::propose {
namespace {

constexpr size_t kRowFoldersMin = 3, kNumberedFoldersMin = 5;
constexpr int kDaysOfMonthMax = 31;

std::string_view FolderAbove(std::string_view path) {
  const size_t slash = path.rfind('/');
  return path.substr(0, slash == std::string_view::npos ? 0 : slash);
}

// A folder that has the name of a file holds what is made of that file, such as its thumbnails.
std::vector<std::string> UnnamedFolders(const FileIndex& index,
                                        const std::vector<FileUseState>& states) {
  std::set<std::string_view> free, taken;
  for (size_t file = 0; file < states.size(); ++file) {
    const std::string_view own = FolderAbove(index.paths()[file]);
    for (const std::string_view folder : {own, FolderAbove(own)}) {
      (states[file] == FileUseState::kUnnamed ? free : taken).insert(folder);
    }
  }
  std::erase_if(free, [&taken](std::string_view one) {
    return one.empty() || taken.contains(one) || LooksLikeFileName(one.substr(one.rfind('/') + 1));
  });
  return {free.begin(), free.end()};
}

// The text of a template without its values.
std::string FixedTextOf(const std::string& path) {
  std::string fixed;
  bool inside = path.find('{') == std::string::npos;
  for (const char c : path) {
    inside = inside || c == '{';
    if (!inside) fixed += c;
    inside = inside && c != '}';
  }
  return fixed;
}

// A path template that may name a folder for each row. `anchor` is the column whose values were
// looked for in the paths. All shares and weights in this file are heuristics.
struct FolderTrial {
  FileTable table;
  const Field* anchor = nullptr;
  std::set<std::string> folders = {};  // those that have files
  int64_t last_id = 0, last_id_with_files = 0;

  // Such as this year, which no column has, or a quotient that is 0 for all rows so far.
  bool HasFixedNumber() const {
    // "{id:/1000}" is the id divided by 1000.
    const size_t at = table.path.find(":/");
    uint64_t divisor = 0;
    if (at != std::string::npos &&
        ReadNumber(table.path.substr(at + 2, table.path.find('}', at) - at - 2), &divisor) &&
        std::cmp_less(last_id_with_files, divisor))
      return true;
    return FixedTextOf(table.path).find_first_of("0123456789") != std::string::npos;
  }
};

Status ReadFolderTable(const Study& study, FolderTrial* trial) {
  FileTable& table = trial->table;
  const std::vector<std::string> named = table.rule.path.Columns();
  const std::set<std::string> columns(named.begin(), named.end());
  const auto exists = [&](const auto& name) {
    return study.fields.Column(table.table, name) != nullptr;
  };
  if (columns.empty() || !std::ranges::all_of(columns, exists)) return {};
  table.paths = {};
  const auto take = [&](const capture::Row& row) {
    const std::optional<std::string> path = table.rule.PathOf(row);
    if (!path) return;
    const int64_t id =
        trial->anchor == nullptr ? 0 : IdSet().Add(row.Text(trial->anchor->value).value_or(""));
    trial->last_id = std::max(trial->last_id, id);
    ++table.paths.tried;
    const auto [first, end] = FilesBelow(study.index.paths(), *path);
    if (first == end) return;
    ++table.paths.hits;
    trial->last_id_with_files = std::max(trial->last_id_with_files, id);
    if (!trial->folders.insert(*path).second) return;
    for (uint32_t file = first; file < end; ++file) table.files.push_back(file);
  };
  return study.fields.survey()->Scan(study.fields.table(table.table).name,
                                     {columns.begin(), columns.end()}, take);
}

// Months and buckets have small numbers too. But those do not go on to the newest rows, or they
// stand among folders that no row names.
bool IsFolderPerRow(const FolderTrial& trial, const FileIndex& folders) {
  const size_t found = trial.folders.size();
  if (found < kRowFoldersMin || found * 10 < trial.table.paths.hits * 9) return false;
  if (!trial.anchor->ids.numeric) return true;
  if (found < kNumberedFoldersMin || trial.last_id_with_files < trial.last_id / 4 * 3) return false;
  std::set<std::string_view> above;
  for (const std::string& one : trial.folders) above.insert(FolderAbove(one));
  const auto beside = std::ranges::count_if(folders.paths(), [&above](const std::string& one) {
    return above.contains(FolderAbove(one));
  });
  return Ratio(found, static_cast<size_t>(beside)) >= (beside <= kDaysOfMonthMax ? 0.9 : 0.75);
}

// Whether more than numbers that count 1, 2, 3 ties the rows to the folders.
bool IsFolderSure(const Fields& fields, const FolderTrial& trial) {
  const SurveyedTable& table = fields.table(trial.table.table);
  const IdSet& ids = trial.anchor->ids;
  if (trial.HasFixedNumber()) return false;
  if (!ids.numeric) return trial.anchor->bytes >= 6;
  const auto names_table = [&table](const std::string& word) {
    return NamesTable(word, table.name) > 1;
  };
  if (trial.anchor == fields.KeyOf(trial.table.table) &&
      std::ranges::any_of(WordsOfName(FixedTextOf(trial.table.path)), names_table))
    return true;
  const auto varies = [&](const std::string& column) {
    const Field* const field = fields.Column(trial.table.table, column);
    std::set<std::string> values;  // of a time, only the day counts
    for (const Value& text : *field->sample) values.insert(text.value_or("").substr(0, 10));
    // Other tables grow on the same days, so a day is evidence only if nearly all rows fit.
    const bool is_evidence = field->kind == ValueKind::kNumber || trial.table.paths.share() >= 0.9;
    return is_evidence && field != trial.anchor && values.size() >= kNumberedFoldersMin;
  };
  return std::ranges::any_of(trial.table.rule.path.Columns(), varies);
}

// The last number in the path of each folder that has files.
IdSet LastNumbersOf(const FileIndex& files) {
  IdSet numbers;
  for (const std::string& path : files.paths()) {
    std::string_view text = FolderAbove(path);
    text = text.substr(0, text.find_last_of("0123456789") + 1);
    text.remove_prefix(text.find_last_not_of("0123456789") + 1);
    numbers.Add(text.substr(std::min(text.find_first_not_of('0'), text.size())));
  }
  numbers.Finish();
  return numbers;
}

// Few rows may have a folder. So it also searches among those whose numbers end a folder.
std::vector<PathTemplate> FolderTemplates(const Fields& fields, Field anchor,
                                          const FileIndex& folders, const IdSet& numbers) {
  std::vector<PathTemplate> found = FindTemplates(fields, anchor, folders);
  if (!anchor.ids.numeric) return found;
  std::vector<Value> sample = *anchor.sample;
  for (Value& text : sample) {
    if (!numbers.RankOf(IdSet().Add(text.value_or("")))) text.reset();
  }
  if (sample == *anchor.sample) return found;
  anchor.sample = &sample;
  for (PathTemplate& one : FindTemplates(fields, anchor, folders)) {
    if (std::ranges::count(found, one) == 0) found.push_back(std::move(one));
  }
  return found;
}

Result<std::vector<FolderTrial>> TryFolders(const Study& study, const FileIndex& folders) {
  std::vector<FolderTrial> trials;
  const Fields& fields = study.fields;
  const IdSet numbers = LastNumbersOf(study.index);
  for (size_t table = 0; table < fields.table_count(); ++table) {
    for (const Field& anchor : fields.Of(table)) {
      const bool may_name = anchor.kind == ValueKind::kNumber || anchor.kind == ValueKind::kText;
      if (!may_name || anchor.ids.size() < kRowFoldersMin || !anchor.MostlyUnique()) continue;
      for (const PathTemplate& found : FolderTemplates(fields, anchor, folders, numbers)) {
        FolderTrial trial{TableOfTemplate(fields, folders, table, found), &anchor};
        if (trial.table.paths.share() < 0.1) continue;
        trial.table.rule.is_folder = true;
        RETURN_IF_ERROR(ReadFolderTable(study, &trial));
        if (!IsFolderPerRow(trial, folders)) continue;
        trial.table.doubtful = !IsFolderSure(fields, trial);
        trial.folders = {*trial.folders.begin()};  // only their depth is still needed
        trials.push_back(std::move(trial));
      }
    }
  }
  return trials;
}

}  // namespace

void DropPartsOfFolders(const Study& study, std::vector<FileTable>* tables) {
  const std::vector<std::string>& paths = study.index.paths();
  // The file's name is no text of the row, and neither a size nor a hash ties the two together.
  const auto makes_up_names = [&](const FileTable& table) {
    const size_t slash = table.path.rfind("}/");
    const auto in_name = [&](const Field& field) {
      return !field.ids.numeric && table.path.find("{" + field.value, slash) != std::string::npos;
    };
    return !table.kept && slash != std::string::npos && table.size.empty() && table.hash.empty() &&
           std::ranges::none_of(study.fields.Of(table.table), in_name) &&
           !LooksLikePackages(study.fields, study.links, table.table, {});
  };
  std::vector<bool> named(paths.size());
  for (const FileTable& table : *tables) {
    if (makes_up_names(table)) continue;
    for (const uint32_t file : table.files) {
      if (file != FileTable::kNoFile) named[file] = true;
    }
  }
  std::erase_if(*tables, [&](const FileTable& table) {
    if (!makes_up_names(table)) return false;
    std::set<std::string_view> folders;
    size_t inside = 0;
    for (const uint32_t file : table.files) {
      if (file == FileTable::kNoFile || !folders.insert(FolderAbove(paths[file])).second) continue;
      const auto [first, end] = FilesBelow(paths, FolderAbove(paths[file]));
      if (std::count(named.begin() + first, named.begin() + end, true) > 0) return false;
      inside += end - first;
    }
    // Nearly every row has its own folder, and these hold over 5 % more files than the rule finds.
    return folders.size() * 10 >= table.paths.hits * 9 && inside * 20 > table.paths.hits * 21;
  });
}

Result<std::vector<FileTable>> FindRowFolders(const Study& study, const mapping::Mapping& given,
                                              const std::vector<PlacedTable>& placed,
                                              std::vector<FileUseState>* states) {
  for (const mapping::NumberedTable& rule : given.attachments().tables()) {
    const std::optional<size_t> table = study.fields.IndexOf(rule.table);
    if (!rule.is_folder || !table || !study.fields.table(*table).unread.empty()) continue;
    FolderTrial kept{.table = {.table = *table, .rule = rule}};
    RETURN_IF_ERROR(ReadFolderTable(study, &kept));
    for (const uint32_t file : kept.table.files) (*states)[file] = FileUseState::kNamed;
  }
  std::vector<FileTable> tables;
  const FileIndex folders(UnnamedFolders(study.index, *states));
  if (folders.paths().size() < kRowFoldersMin) return tables;
  ASSIGN_OR_RETURN(std::vector<FolderTrial> trials, TryFolders(study, folders));
  // A deleted row may have left its folder behind, which the keys of a larger table still cover.
  std::ranges::stable_sort(trials, std::greater{}, [&](const FolderTrial& trial) {
    const FileTable& table = trial.table;
    const auto place = std::ranges::find(placed, table.table, &PlacedTable::table);
    const double worth = static_cast<double>(table.files.size()) *
                         std::pow(table.paths.share(), table.doubtful ? 0.25 : 0.1) *
                         (table.doubtful ? 1 : 1.2) * (trial.HasFixedNumber() ? 0.9 : 1);
    return std::tuple(worth, std::ranges::count(*trial.folders.begin(), '/'), place != placed.end(),
                      place != placed.end() && place->tie == PackageRelation::kPackage,
                      !table.path.contains(":%"), study.links.Of(*trial.anchor) != nullptr);
  });
  // Greedy set packing: the best trial first, and none that shares a file with a chosen one.
  std::vector<bool> taken(states->size());
  for (FolderTrial& trial : trials) {
    if (std::ranges::any_of(trial.table.files,
                            [&taken](uint32_t file) -> bool { return taken[file]; }))
      continue;
    for (const uint32_t file : trial.table.files) taken[file] = true;
    tables.push_back(std::move(trial.table));
  }
  return tables;
}

}  // namespace kembar::propose
