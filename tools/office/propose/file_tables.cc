// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/file_tables.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "replicator/base/decimal.h"
#include "tools/office/propose/name_matcher.h"

namespace kembar::propose {
namespace {

constexpr size_t kFilesHashed = 12;
constexpr uint64_t kHashedBytesMax = uint64_t{64} << 20;
constexpr size_t kNumberFieldsMax = 5;

// The zones of Indonesia, and UTC.
constexpr std::pair<const char*, int64_t> kPathZones[] = {
    {"+07:00", 7 * 3600}, {"+08:00", 8 * 3600}, {"+09:00", 9 * 3600}, {"", 0}};

// A row of the sample whose file exists.
struct FoundFile {
  size_t row = 0;
  std::string path;
  uint64_t size = 0;
};

std::vector<std::string> PathColumns(const FileTable& table) {
  std::vector<std::string> columns = table.rule.path.Columns();
  for (std::string& column : table.only.value.Columns()) columns.push_back(std::move(column));
  return columns;
}

std::optional<std::string> PathOfRow(const FileTable& table, const capture::Row& row) {
  return table.only.Holds(row) ? table.rule.PathOf(row) : std::nullopt;
}

std::vector<FoundFile> FilesOfSample(const Fields& fields, FileTable* table) {
  const std::vector<std::string> columns = PathColumns(*table);
  std::vector<FoundFile> found;
  table->paths = {};
  for (size_t row = 0; row < fields.table(table->table).sampled(); ++row) {
    const auto path = PathOfRow(*table, fields.RowAt(table->table, row, columns));
    if (!path) continue;
    ++table->paths.tried;
    if (const auto size = fields.survey()->SizeOf(*path)) found.push_back({row, *path, *size});
  }
  table->paths.hits = found.size();
  std::ranges::stable_sort(found, {}, &FoundFile::size);
  return found;
}

HitRate TestSizes(const Fields& fields, const FileTable& table,
                  const std::vector<FoundFile>& files) {
  HitRate tally;
  for (const FoundFile& file : files) {
    const capture::Row row = fields.RowAt(table.table, file.row, table.rule.size.Columns());
    const std::optional<uint64_t> stated = table.rule.StatedBy(row).size;
    if (stated) ++tally.tried;
    if (stated == file.size) ++tally.hits;
  }
  return tally;
}

// `files` are sorted by size. The very smallest may be those that were cut short, so it tries files
// from all over the smaller half.
HitRate TestHashes(const Fields& fields, const FileTable& table,
                   const std::vector<FoundFile>& files) {
  std::vector<std::pair<const FoundFile*, std::string>> stated;
  for (const FoundFile& file : files) {
    const capture::Row row = fields.RowAt(table.table, file.row, table.rule.hash.Columns());
    std::string hash = table.rule.StatedBy(row).hash;
    if (!hash.empty()) stated.emplace_back(&file, std::move(hash));
  }
  HitRate tally;
  uint64_t bytes = 0;
  const size_t step = std::max<size_t>(stated.size() / kFilesHashed / 2, 1);
  for (size_t i = 0; i < stated.size() && tally.tried < kFilesHashed; i += step) {
    const FoundFile& file = *stated[i].first;
    if (bytes > kHashedBytesMax || (tally.tried == 4 && tally.hits == 0)) break;
    const auto hash = fields.survey()->HexHashOf(file.path, table.rule.algorithm);
    if (!hash) continue;
    bytes += file.size;
    ++tally.tried;
    if (*hash == stated[i].second) ++tally.hits;
  }
  return tally;
}

// Returns the length of a label before the hash, such as "sha256:" or "{MD5}".
size_t LabelBytes(std::string_view text) {
  const size_t end = text.find_first_of(":}=");
  return end < 9 ? end + 1 : 0;
}

// Returns the kind of hash that has values of this length, in hexadecimal, as bytea or in base64.
HashKind HashKindOfLength(const Field& field, size_t bytes) {
  if (field.kind != ValueKind::kText && field.kind != ValueKind::kBytes) return HashKind::kNone;
  if ((bytes >= 22 && bytes <= 24) || (bytes >= 31 && bytes <= 34)) return HashKind::kMd5;
  if (bytes == 27 || bytes == 28 || (bytes >= 39 && bytes <= 42)) return HashKind::kSha1;
  const bool long_one = bytes == 43 || bytes == 44 || (bytes >= 63 && bytes <= 66);
  return long_one ? HashKind::kSha256 : HashKind::kNone;
}

// Finds the column with the names that people gave the files. The name on the disk needs no key.
void FindOwnName(const Fields& fields, const std::vector<FoundFile>& files, FileTable* table) {
  size_t most = files.size() / 2;
  for (const Field& field : fields.Of(table->table)) {
    if (field.kind != ValueKind::kText || !FitsTemplate(field.column->name)) continue;
    size_t names = 0;
    for (const FoundFile& file : files) {
      const Value& text = (*field.sample)[file.row];
      if (text && LooksLikeFileName(*text) && !("/" + file.path).ends_with("/" + *text)) ++names;
    }
    if (names <= most) continue;
    most = names;
    table->name = field.value;
  }
}

void FindSizeAndHash(const Fields& fields, FileTable* table) {
  const std::vector<FoundFile> files = FilesOfSample(fields, table);
  FindOwnName(fields, files, table);
  for (const Field& field : fields.Of(table->table)) {
    const Result<mapping::RowTemplate> value = mapping::RowTemplate::Parse(field.value);
    if (!value.ok() || field.filled == 0 || !FitsTemplate(field.column->name)) continue;
    FileTable trial{.table = table->table, .rule = {}};
    trial.rule.size = *value;
    const HitRate sizes = TestSizes(fields, trial, files);
    // A column of zeros equals the size of an empty file.
    if (sizes.share() >= 0.6 && sizes.hits > table->sizes.hits && field.ids.size() > 0) {
      table->size = field.value;
      table->rule.size = *value;
      table->sizes = sizes;
    }
    trial.rule = {};
    // The rows without a file may have any other text in this column.
    std::vector<std::string> texts;
    for (const FoundFile& file : files) {
      if (const Value& text = (*field.sample)[file.row]; text && !text->empty())
        texts.push_back(*text);
    }
    if (texts.empty()) continue;
    std::ranges::sort(texts, {}, [](const std::string& text) { return text.size(); });
    const std::string& usual = texts[texts.size() / 2];
    const size_t label = LabelBytes(usual);
    const std::string hash =
        label == 0 ? field.value : "{" + field.value + ":" + std::to_string(label) + "..99}";
    const Result<mapping::RowTemplate> hash_value = mapping::RowTemplate::Parse(hash);
    if (!hash_value.ok()) continue;
    trial.rule.hash = *hash_value;
    trial.rule.algorithm = HashKindOfLength(field, usual.size() - label);
    // Only a stronger hash replaces the one found so far.
    if (trial.rule.algorithm <= table->rule.algorithm) continue;
    if (const HitRate hashes = TestHashes(fields, trial, files); hashes.share() >= 0.6) {
      table->hash = hash;
      table->rule.hash = *hash_value;
      table->rule.algorithm = trial.rule.algorithm;
      table->hashes = hashes;
      // Not all files can be read for a trial, so these few stand for them.
      table->doubt = hashes.tried - hashes.hits < 3
                         ? ""
                         : "The hash is right for only " + hashes.Text() +
                               " files tried, so many packages would be incomplete.";
    }
  }
}

// A rule that may be right, with the files of its sample.
struct FileTrial {
  FileTable table;
  std::set<uint32_t> files;
  bool by_text = false;  // texts of the rows are in the paths. Numbers may be there by chance.

  bool IsColumn() const { return table.path.find('{') == std::string::npos; }
  bool IsProven() const { return table.sizes.hits > 0 || table.hashes.hits > 0; }
};

FileTrial TryTemplate(const Fields& fields, const FileIndex& index, size_t table,
                      const PathTemplate& found) {
  FileTrial best{.table = {.table = table, .rule = {}}, .files = {}};
  const Result<mapping::RowTemplate> value = mapping::RowTemplate::Parse(found.path);
  if (!value.ok()) return best;
  const std::vector<std::string> columns = value->Columns();
  for (const auto& [zone, zone_s] : kPathZones) {
    FileTrial trial{.table = {.table = table, .rule = {}, .path = found.path, .zone = zone},
                    .files = {}};
    mapping::NumberedTable& rule = trial.table.rule;
    rule.has_files = true;
    rule.path = *value;
    rule.base = found.base;
    rule.zone_s = zone_s;
    for (size_t row = 0; row < fields.table(table).sampled(); ++row) {
      const auto path = rule.PathOf(fields.RowAt(table, row, columns));
      const auto file = path ? index.Find(*path) : std::nullopt;
      if (path) ++trial.table.paths.tried;
      if (file) ++trial.table.paths.hits;
      if (file) trial.files.insert(*file);
    }
    if (trial.table.paths.hits > best.table.paths.hits) best = std::move(trial);
    if (found.path.find(":%") == std::string::npos) break;
  }
  // Only a time that has a zone is moved.
  const auto has_zone = [&](const Field& field) {
    const auto zoned = [](const Value& time) {
      return time && time->find_first_of("+-Z", 10) != std::string::npos;
    };
    return found.path.find("{" + field.value + ":%") != std::string::npos &&
           field.kind == ValueKind::kTime && std::ranges::any_of(*field.sample, zoned);
  };
  if (std::ranges::none_of(fields.Of(table), has_zone)) best.table.zone.clear();
  return best;
}

// Looks for a column that has one value in all rows whose file exists, and in hardly any other row.
// Returns whether there is one. A day or a folder does not count: its files may just be lost.
bool LimitToOneKind(const Fields& fields, const FileIndex& index, FileTable* table) {
  const std::vector<std::string> columns = table->rule.path.Columns();
  for (const Field& sorter : fields.Of(table->table)) {
    const bool sorts = sorter.kind == ValueKind::kText && sorter.IsColumn() &&
                       FitsTemplate(sorter.value) && sorter.ids.size() <= 10;
    if (!sorts || std::ranges::count(columns, sorter.value) > 0) continue;
    std::map<Value, HitRate> kinds;
    for (size_t row = 0; row < sorter.sample->size(); ++row) {
      const auto path = table->rule.PathOf(fields.RowAt(table->table, row, columns));
      HitRate& tally = kinds[(*sorter.sample)[row]];
      if (path) ++tally.tried;
      if (path && index.Find(*path)) ++tally.hits;
    }
    for (const auto& [text, tally] : kinds) {
      if (text.value_or("").empty() || tally.hits < 3 || tally.hits != table->paths.hits ||
          tally.share() < 0.9)
        continue;
      table->only = {sorter.value, text.value_or(""), *mapping::RowTemplate::Parse(sorter.value)};
      table->paths = tally;
      return true;
    }
  }
  return false;
}

// Returns the best rule for each field that may name files. That field, the "anchor", is the one
// whose values are looked for in the paths. All shares here are heuristics.
std::vector<FileTrial> TryTable(const Fields& fields, const FileIndex& index, size_t table) {
  std::vector<FileTrial> trials;
  for (const Field& anchor : fields.Of(table)) {
    const bool may_name = anchor.kind == ValueKind::kNumber || anchor.kind == ValueKind::kText;
    if (!may_name || anchor.ids.size() * 20 < anchor.filled) continue;
    std::optional<FileTrial> best;
    for (const PathTemplate& found : FindTemplates(fields, anchor, index)) {
      FileTrial trial = TryTemplate(fields, index, table, found);
      if (!best || trial.table.paths.hits > best->table.paths.hits) best = std::move(trial);
    }
    if (!best) continue;
    // Without its base "2026/03/", a day is only a small number.
    const auto leaves_text = [&base = best->table.rule.base](const Value& text) {
      return text && text->starts_with(base) &&
             (text->size() > base.size() + 2 || !IsDigits(text->substr(base.size())));
    };
    const bool only_number = !best->table.rule.base.empty() &&
                             best->table.path.starts_with("{" + anchor.value + "}") &&
                             std::ranges::none_of(*anchor.sample, leaves_text);
    if (only_number) continue;
    best->by_text = !anchor.ids.numeric;
    // Files that are named 1, 2, 3 fit every table of that size, unless the path says more.
    const std::vector<int64_t>& ids = anchor.ids.ids;
    const bool dense = !best->by_text && !ids.empty() &&
                       static_cast<uint64_t>((ids.back() - ids.front()) / anchor.ids.step) <=
                           2 * fields.table(table).rows;
    const std::vector<std::string> used = best->table.rule.path.Columns();
    const auto names_table = [&](const std::string& word) {
      return NamesTable(word, fields.table(table).name) > 0;
    };
    best->table.doubtful =
        dense && std::set(used.begin(), used.end()).size() == 1 &&
        std::ranges::none_of(WordsOfName(best->table.path.substr(0, best->table.path.find('{'))),
                             names_table);
    // A template that fits only some rows would call the files of the others missing.
    const double needed = best->IsColumn() && best->by_text ? 0.25 : 0.75;
    const auto same = [&best](const FileTrial& other) {
      return other.table.path == best->table.path;
    };
    const bool mixed = best->by_text && best->table.paths.share() < 0.9 &&
                       LimitToOneKind(fields, index, &best->table);
    if (!mixed && best->table.paths.share() < needed) continue;
    // A reference to a vendor spells the path of his logo, too. But it repeats.
    if (!best->by_text && best->files.size() * 2 < best->table.paths.hits) continue;
    if (const auto known = std::ranges::find_if(trials, same); known != trials.end()) {
      known->by_text = known->by_text || best->by_text;
      known->table.doubtful = known->table.doubtful && best->table.doubtful;
    } else {
      trials.push_back(*std::move(best));
    }
  }
  return trials;
}

// Returns the fields by which other tables may name rows of this one.
std::vector<const Field*> NumberFields(const Fields& fields, const FileTable& table) {
  const SurveyedTable& of = fields.table(table.table);
  std::vector<const Field*> numbers;
  for (const Field& field : fields.Of(table.table)) {
    const bool id = field.kind == ValueKind::kNumber
                        ? field.ids.numeric
                        : field.kind == ValueKind::kText && field.bytes <= 64 && field.IsColumn();
    const bool in_key = !of.key.empty() && of.key[0] == field.value;
    const bool varies =
        field.ids.size() * 20 >= of.sampled() && field.filled * 10 >= of.sampled() * 9;
    // Two packages may each have a "Surat.pdf". Only a name that the database keeps unique is a
    // number.
    const auto is_name = [](const Value& text) { return text && LooksLikeFileName(*text); };
    if (!in_key && !field.column->unique && field.value != table.path &&
        std::ranges::any_of(*field.sample, is_name))
      continue;
    if (id && (in_key || varies) && field.value != table.size && FitsTemplate(field.column->name)) {
      numbers.push_back(&field);
    }
  }
  std::ranges::stable_sort(numbers, std::greater{}, [&of](const Field* field) {
    const bool in_key = std::ranges::count(of.key, field->value) > 0;
    return std::tuple(in_key, field->column->unique, field->ids.numeric);
  });
  numbers.resize(std::min(numbers.size(), kNumberFieldsMax));
  return numbers;
}

}  // namespace

bool LooksLikeFileName(std::string_view text) {
  const size_t dot = text.rfind('.');
  if (dot == std::string_view::npos || dot == 0 ||
      text.find_first_of("/@\n") != std::string_view::npos)
    return false;
  const std::string_view ending = text.substr(dot + 1);
  return ending.size() >= 2 && ending.size() <= 5 && !IsDigits(ending) && !ending.contains(' ');
}

FileTable TableOfTemplate(const Fields& fields, const FileIndex& index, size_t table,
                          const PathTemplate& found) {
  return TryTemplate(fields, index, table, found).table;
}

std::vector<mapping::NumberedTable> FileRulesOf(const mapping::Mapping& mapping) {
  std::vector<mapping::NumberedTable> rules;
  for (const mapping::NumberedTable& rule : mapping.attachments().tables()) {
    if (rule.has_files && !rule.is_folder) rules.push_back(rule);
  }
  for (const mapping::DocumentColumn& column : mapping.document_columns()) {
    if (!FitsTemplate(column.column)) continue;
    mapping::NumberedTable& rule = rules.emplace_back();
    rule.table = column.table;
    rule.path = *mapping::RowTemplate::Parse(column.column);
    rule.base = column.base;
  }
  return rules;
}

mapping::RowCondition OwnCondition(const mapping::Mapping& mapping, const TableName& table) {
  for (const mapping::AttachmentColumn& rule : mapping.attachments().columns()) {
    if (rule.table == table && rule.to == table) return rule.only;
  }
  return {};
}

std::string OwnNumber(const Fields& fields, const FileTable& table) {
  const Field* const key = fields.KeyOf(table.table);
  if (key == nullptr || !FitsTemplate(key->value)) return table.path;
  const bool bare = table.path.find('{') == std::string::npos;
  return "n{" + key->value + "}/" + (bare ? "{" + table.path + "}" : table.path);
}

void TestFileTable(const Fields& fields, FileTable* table) {
  const std::vector<FoundFile> files = FilesOfSample(fields, table);
  table->sizes = TestSizes(fields, *table, files);
  table->hashes = TestHashes(fields, *table, files);
}

Status ReadFileTable(const Fields& fields, const FileIndex& files, const Field* number,
                     FileTable* table) {
  struct NumberReader {
    mapping::RowTemplate value;
    std::vector<int64_t>* of_rows;
    IdSet* all;
  };
  std::vector<std::string> columns = PathColumns(*table);
  std::vector<NumberReader> readers;
  for (const Field* const field :
       number != nullptr ? std::vector{number} : NumberFields(fields, *table)) {
    ASSIGN_OR_RETURN(mapping::RowTemplate value, mapping::RowTemplate::Parse(field->value));
    readers.push_back({std::move(value), &table->row_ids[field], &table->all_ids[field]});
    columns.push_back(field->column->name);
  }
  std::sort(columns.begin(), columns.end());
  columns.erase(std::unique(columns.begin(), columns.end()), columns.end());
  table->paths = {};
  const auto take = [&](const capture::Row& row) {
    const std::optional<std::string> path = PathOfRow(*table, row);
    for (const NumberReader& reader : readers) {
      const int64_t id = reader.all->Add(reader.value.Of(row).value_or(""));
      if (path) reader.of_rows->push_back(id);
    }
    if (!path) return;
    table->files.push_back(files.Find(*path).value_or(FileTable::kNoFile));
    ++table->paths.tried;
    if (table->files.back() != FileTable::kNoFile) ++table->paths.hits;
  };
  RETURN_IF_ERROR(fields.survey()->Scan(fields.table(table->table).name, columns, take));
  for (const NumberReader& reader : readers) reader.all->Finish();
  return {};
}

Result<std::vector<FileTable>> FindFileTables(const Fields& fields, const FileIndex& files,
                                              std::vector<FileTable> kept) {
  std::vector<FileTrial> trials;
  for (size_t table = 0; table < fields.table_count() && !files.paths().empty(); ++table) {
    for (FileTrial& trial : TryTable(fields, files, table)) {
      FindSizeAndHash(fields, &trial.table);
      if (trial.IsProven()) trial.table.doubtful = false;
      trials.push_back(std::move(trial));
    }
  }
  // If files are named by numbers, many tables seem to name them. The true one names most of them,
  // and few that do not exist.
  std::ranges::stable_sort(trials, std::greater{}, [&fields](const FileTrial& trial) {
    const SurveyedTable& table = fields.table(trial.table.table);
    const double share = trial.table.paths.share();
    const double named =
        Ratio(trial.files.size(), table.sampled()) * static_cast<double>(table.rows);
    return std::tuple(trial.IsProven(), trial.by_text, named * share * share, trial.IsColumn());
  });
  std::vector<FileTable> tables = std::move(kept);
  std::vector<size_t> namer(files.paths().size(), SIZE_MAX);
  const auto claim = [&namer](const FileTable& table) {
    for (const uint32_t file : table.files) {
      if (file != FileTable::kNoFile) namer[file] = table.table;
    }
  };
  std::ranges::for_each(tables, claim);
  for (FileTrial& trial : trials) {
    size_t own = 0, claimed = 0;
    for (const uint32_t file : trial.files) {
      if (namer[file] != SIZE_MAX) ++claimed;
      if (namer[file] == trial.table.table) ++own;
    }
    // Two tables may hold the same path. But a template may only seem to lead to the same files.
    const bool sure =
        trial.IsProven() || (trial.IsColumn() && trial.by_text && trial.table.paths.share() >= 0.9);
    // So a sure rule is dropped only if its own table names over a third of its files already.
    if ((sure ? own : claimed) * 3 > trial.files.size()) continue;
    RETURN_IF_ERROR(ReadFileTable(fields, files, nullptr, &trial.table));
    claim(tables.emplace_back(std::move(trial.table)));
  }
  return tables;
}

}  // namespace kembar::propose
