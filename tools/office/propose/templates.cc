// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/templates.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "replicator/base/decimal.h"

namespace kembar::propose {
namespace {

constexpr size_t kRowsTried = 16;
constexpr size_t kFilesOfRowMax = 24;
constexpr size_t kStepsMax = 200, kTemplatesMax = 6, kBranches = 3;
constexpr size_t kNowhere = std::string_view::npos;
// A path names a day in the zone of the application. Rows near midnight may differ by it.
constexpr int64_t kZonesTried[] = {int64_t{7} * 3600, 0};

enum class Letter : uint8_t { kDigit, kWord, kMark };
Letter KindOfLetter(char c) {
  if (c >= '0' && c <= '9') return Letter::kDigit;
  const bool word =
      (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || static_cast<unsigned char>(c) > 127;
  return word ? Letter::kWord : Letter::kMark;
}

// Returns the digits, the letters, or the one mark at the beginning.
std::string_view FirstToken(std::string_view text) {
  size_t end = 1;
  const Letter kind = KindOfLetter(text[0]);
  while (kind != Letter::kMark && end < text.size() && KindOfLetter(text[end]) == kind) ++end;
  return text.substr(0, end);
}

// Returns the stretches between marks. Numbers lose their leading zeros.
std::vector<std::string_view> Stretches(std::string_view text) {
  std::vector<std::string_view> all;
  for (size_t from = 0, at = 0; at <= text.size(); ++at) {
    if (at < text.size() && KindOfLetter(text[at]) != Letter::kMark) continue;
    std::string_view one = text.substr(from, at - from);
    from = at + 1;
    if (one.empty()) continue;
    // "f00017" holds the number 17.
    const std::string_view first = FirstToken(one);
    if (first.size() < one.size() && IsDigits(one.substr(first.size()))) {
      all.push_back(one);
      one.remove_prefix(first.size());
    }
    while (one.size() > 1 && one[0] == '0' && IsDigits(one)) one.remove_prefix(1);
    all.push_back(one);
  }
  return all;
}

std::string_view LastParts(std::string_view path, size_t count) {
  size_t slash = path.size();
  for (; count > 0 && slash != kNowhere; --count) {
    slash = slash == 0 ? kNowhere : path.rfind('/', slash - 1);
  }
  return slash == kNowhere ? path : path.substr(slash + 1);
}

bool LooksLikeHash(std::string_view text) {
  return text.size() >= 32 && text.find_first_not_of("0123456789abcdef") == kNowhere;
}

// The low 32 bits stay free for the file's number (FileIndex::parts_).
uint64_t PartHash(std::string_view part) {
  return uint64_t{std::hash<std::string_view>()(part)} >> 32U << 32U;
}

// A part of a template, with its texts in each row that is tried.
struct Piece {
  std::string written;
  std::vector<std::vector<std::string>> texts;
  std::string base = {};  // if set, the piece can only begin a path
  int liking = 0;         // decides between pieces that fit equally well
};

// How far a template has read one of a row's files.
struct Reading {
  size_t row = 0;
  std::string_view rest;
};

// A bounded depth-first search for templates. The "anchor" is the field whose values find the files
// of a row. Pieces have the formats of docs/reference/mapping.md, and their likings are heuristics.
class TemplateSearch {
 public:
  TemplateSearch(const Fields& fields, const Field& anchor, const FileIndex& files)
      : fields_(fields), anchor_(anchor), files_(files) {}

  std::vector<PathTemplate> Run() {
    std::vector<size_t> filled;
    for (size_t row = 0; row < anchor_.sample->size(); ++row) {
      if (!(*anchor_.sample)[row].value_or("").empty()) filled.push_back(row);
    }
    // A column may hold the hashes of large contents, and the small contents themselves.
    const auto is_other = [this](size_t row) {
      return !LooksLikeHash((*anchor_.sample)[row].value_or(""));
    };
    if (std::ssize(filled) - std::ranges::count_if(filled, is_other) >= 3)
      std::erase_if(filled, is_other);
    const auto finds_files = [&](const char* form) { return FindFilesOfRows(filled, form); };
    // A path may have only the hash of a key or of a name.
    constexpr const char* kForms[] = {"{v}", "{v:md5}", "{v:sha1}", "{v:sha256}"};
    if (std::ranges::none_of(kForms, finds_files)) return {};
    needed_ = (rows_.size() + 1) / 2;
    if (rows_.size() > 1) needed_ = std::max<size_t>(needed_, 2);
    for (const Field& field : fields_.Of(anchor_.table)) AddPieces(field);
    Continue({}, start_);
    std::vector<PathTemplate> all;
    for (const PathTemplate& found : found_) {
      AddCountingFolders(found, &all);
      all.push_back(found);
    }
    return all;
  }

 private:
  // A folder "0" before a row's number is mostly the first of several, and the rows that were tried
  // do not show when the next begins. The most common size comes first, so that it wins a tie.
  void AddCountingFolders(const PathTemplate& found, std::vector<PathTemplate>* all) const {
    const size_t zero = ("/" + found.path).rfind("/0/");
    const Field* const number = anchor_.ids.numeric ? &anchor_ : fields_.KeyOf(anchor_.table);
    if (zero == kNowhere || number == nullptr || !number->ids.numeric) return;
    const std::string own = "{" + number->value, below = found.path.substr(zero);
    const bool named = below.find(own + "}") != kNowhere || below.find(own + ":0") != kNowhere;
    if (!named || found.path.find(":/") != kNowhere) return;
    for (const char* size : {":/1000}", ":/10000}", ":/100}"})
      all->emplace_back(found).path.replace(zero, 1, own + size);
  }

  // Looks for the files of some of these rows. `form` is a template in which v is the anchor.
  // Returns whether enough rows have files.
  bool FindFilesOfRows(const std::vector<size_t>& filled, const char* form) {
    rows_.clear();
    start_.clear();
    const mapping::RowTemplate value = *mapping::RowTemplate::Parse(form);
    const size_t tried = std::min(kRowsTried, filled.size());
    for (size_t i = 0; i < tried; ++i) {
      const size_t row = filled[i * filled.size() / tried];
      const std::vector<uint32_t> named =
          files_.NamedBy(value.Of({{"v"}, {(*anchor_.sample)[row]}}).value_or(""));
      for (const uint32_t file : named) start_.push_back({rows_.size(), files_.paths()[file]});
      if (!named.empty()) rows_.push_back(row);
    }
    return !rows_.empty() && rows_.size() * 4 >= tried;
  }

  void AddPieces(const Field& field) {
    if (field.filled == 0 || !FitsTemplate(field.column->name)) return;
    if (field.kind == ValueKind::kTime) {
      for (const char* format : {"%Y", "%m", "%d", "%-m", "%-d", "%y", "%H", "%Y%m", "%Y%m%d",
                                 "%y%m%d", "%d%m%Y", "%H%M%S", "%Y%m%d%H%M%S"}) {
        AddPiece(field, format, format[1] == '-' ? 1 : 2);
      }
    }
    if (field.kind != ValueKind::kNumber && field.kind != ValueKind::kText) return;
    const bool in_key = std::ranges::count(fields_.table(field.table).key, field.value) > 0;
    // A column that has one value may equal fixed text by chance.
    const bool constant = field.ids.size() == 1 && field.filled > 1 && field.bytes < 4;
    AddPiece(field, "", in_key ? 4 : constant ? -1 : 3);
    AddPieceWithBase(field);
    if (field.ids.size() < 2 || (field.bytes > 128 && field.value != anchor_.value)) return;
    for (const char* format : {"0..1", "0..2", "0..3", "0..4", "1..2", "2..3", "2..4", "3..6",
                               "4..6", "2..99", "3..99", "4..99", "6..99"}) {
      if (field.bytes >= 6) AddPiece(field, format, -2);
    }
    // Folders may be named after the hash of a name or a number, to spread the files. The name of
    // an earlier version may only contain that name.
    const std::string own = (*field.sample)[rows_.front()].value_or("");
    const bool hashed =
        field.value == anchor_.value ||
        (own.size() >= 5 && (*anchor_.sample)[rows_.front()].value_or("").find(own) != kNowhere);
    for (const std::string hash : {"md5", "sha1", "sha256"}) {
      for (const char* stretch : {"", ":0..1", ":0..2", ":0..3", ":1..2", ":2..3", ":2..4"}) {
        if (hashed) AddPiece(field, hash + stretch, -3);
      }
    }
    if (!field.ids.numeric) return;
    for (int width = 2; width <= 20; ++width) AddPiece(field, "0" + std::to_string(width), 2);
    if (field.value != anchor_.value) return;
    for (const char* format : {"/10000", "/1000", "/100", "/10", "%1000", "%256", "%100", "%10"}) {
      AddPiece(field, format, -2);
    }
  }

  void AddPiece(const Field& field, const std::string& format, int liking) {
    Piece piece{.written = "{" + field.value + (format.empty() ? "" : ":") + format + "}",
                .texts = {},
                .liking = liking};
    const Result<mapping::RowTemplate> value = mapping::RowTemplate::Parse(piece.written);
    if (!value.ok()) return;
    for (const size_t row : rows_) {
      const capture::Row values = fields_.RowAt(field.table, row, {field.column->name});
      std::vector<std::string>& texts = piece.texts.emplace_back();
      for (const int64_t zone_s : kZonesTried) {
        const std::string text = value->Of(values, zone_s).value_or("");
        if (!text.empty() && std::ranges::count(texts, text) == 0) texts.push_back(text);
        if (field.kind != ValueKind::kTime) break;
      }
    }
    std::set<size_t> rows;
    for (const Reading& file : start_) {
      for (const std::string& text : piece.texts[file.row]) {
        if (file.rest.find(text) != kNowhere) rows.insert(file.row);
      }
    }
    // Zeros that no row needs would only repeat the column.
    const bool repeats = !format.empty() &&
                         std::ranges::count(pieces_, piece.texts, &Piece::texts) > 0 &&
                         field.kind != ValueKind::kTime;
    if (rows.size() >= needed_ && !repeats) pieces_.push_back(std::move(piece));
  }

  // A value may begin with the place of the uploads, also with one that they had on another server.
  void AddPieceWithBase(const Field& field) {
    std::map<std::string, size_t> bases;
    for (const Reading& file : start_) {
      const std::string text = (*field.sample)[rows_[file.row]].value_or("");
      for (size_t at = text.find('/'); at != kNowhere; at = text.find('/', at + 1)) {
        if (at + 1 == text.size() || !file.rest.starts_with(text.substr(at + 1))) continue;
        ++bases[text.substr(0, at + 1)];
        break;
      }
    }
    if (bases.empty()) return;
    const auto by_count = [](const auto& a, const auto& b) { return a.second < b.second; };
    const std::string base = std::max_element(bases.begin(), bases.end(), by_count)->first;
    Piece piece{.written = "{" + field.value + "}", .texts = {}, .base = base, .liking = 3};
    for (const size_t row : rows_) {
      std::string text = (*field.sample)[row].value_or("");
      if (text.starts_with(base)) text.erase(0, base.size());
      piece.texts.push_back(text.empty() ? std::vector<std::string>() : std::vector{text});
    }
    pieces_.push_back(std::move(piece));
  }

  struct Step {
    std::string written, base;
    std::vector<Reading> readings;
    size_t rows = 0, bytes = 0;
    int liking = 0;
  };
  // `texts_of` gives the texts that the step has in a row.
  template <class TextsOf>
  void TryStep(Step step, const std::vector<Reading>& readings, const TextsOf& texts_of,
               std::vector<Step>* steps) const {
    for (const Reading& reading : readings) {
      for (const std::string& text : texts_of(reading.row)) {
        if (!reading.rest.starts_with(text)) continue;
        const std::string_view rest = reading.rest.substr(text.size());
        // "1" is not the beginning of "17".
        const Letter last = KindOfLetter(text.back());
        if (!rest.empty() && last != Letter::kMark && last == KindOfLetter(rest[0])) continue;
        if (step.readings.empty() || step.readings.back().row != reading.row) {
          ++step.rows;
          step.bytes += text.size();
        }
        step.readings.push_back({reading.row, rest});
      }
    }
    if (step.rows >= needed_) steps->push_back(std::move(step));
  }

  void Continue(const PathTemplate& so_far, const std::vector<Reading>& readings) {
    if (++steps_ > kStepsMax || found_.size() >= kTemplatesMax) return;
    std::set<size_t> ended;
    std::set<std::string> fixed;
    for (const Reading& reading : readings) {
      if (reading.rest.empty()) ended.insert(reading.row);
      if (!reading.rest.empty()) fixed.emplace(FirstToken(reading.rest));
    }
    if (ended.size() >= needed_) return Note(so_far);
    std::vector<Step> steps;
    for (const Piece& piece : pieces_) {
      if (!piece.base.empty() && !so_far.path.empty()) continue;
      const auto texts_of = [&piece](size_t row) -> const auto& { return piece.texts[row]; };
      TryStep(
          {.written = piece.written, .base = piece.base, .readings = {}, .liking = piece.liking},
          readings, texts_of, &steps);
    }
    for (const std::string& token : fixed) {
      if (token != ":" && !FitsTemplate(token)) continue;
      const std::vector<std::string> texts = {token};
      const auto texts_of = [&texts](size_t) -> const auto& { return texts; };
      TryStep({.written = token, .base = {}, .readings = {}}, readings, texts_of, &steps);
    }
    std::ranges::stable_sort(steps, std::greater{}, [](const Step& step) {
      return std::tuple(step.rows, step.bytes, step.liking);
    });
    // The second best pieces matter only where they come close, or where the best leads nowhere.
    const size_t before = found_.size();
    for (size_t i = 0; i < std::min(kBranches, steps.size()); ++i) {
      const Step& step = steps[i];
      if (found_.size() > before && (step.liking <= 0 || step.bytes < steps[0].bytes / 2)) continue;
      Continue({so_far.path + step.written, so_far.base + step.base}, step.readings);
    }
  }

  void Note(PathTemplate whole) {
    const std::string own = "{" + anchor_.value;
    if (whole.path.find(own + "}") == kNowhere && whole.path.find(own + ":") == kNowhere) return;
    if (whole.path == own + "}") whole.path = anchor_.value;
    if (whole.base == "/" || whole.base == "./") whole.base.clear();  // paths lose these anyway
    if (std::ranges::count(found_, whole) == 0) found_.push_back(std::move(whole));
  }

  const Fields& fields_;
  const Field& anchor_;
  const FileIndex& files_;
  std::vector<size_t> rows_;  // of the sample; a Reading names a place in this list
  std::vector<Reading> start_;
  size_t needed_ = 0;  // a piece must fit so many rows
  std::vector<Piece> pieces_;
  size_t steps_ = 0;
  std::vector<PathTemplate> found_;
};

}  // namespace

FileIndex::FileIndex(std::vector<std::string> paths) : paths_(std::move(paths)) {
  std::sort(paths_.begin(), paths_.end());
  numbers_.reserve(paths_.size());
  std::vector<uint64_t> own;
  for (uint32_t number = 0; number < paths_.size(); ++number) {
    const std::string_view path = paths_[number];
    numbers_.emplace(path, number);
    const std::string_view name = LastParts(path, 1);
    const std::string_view folder =
        path.substr(0, std::max(path.size() - name.size(), size_t{1}) - 1);
    own = {PartHash(name), PartHash(LastParts(path, 2)), PartHash(LastParts(folder, 2))};
    for (const std::string_view part : Stretches(LastParts(path, 3))) own.push_back(PartHash(part));
    for (size_t i = 0; i < own.size(); ++i) {
      if (std::count(own.data(), &own[i], own[i]) == 0) parts_.push_back(own[i] | number);
    }
  }
  std::sort(parts_.data(), parts_.data() + parts_.size());
}

std::optional<uint32_t> FileIndex::Find(std::string_view path) const {
  const auto found = numbers_.find(path);
  return found == numbers_.end() ? std::nullopt : std::optional(found->second);
}

std::vector<uint32_t> FileIndex::WithPart(std::string_view part) const {
  const uint64_t hash = PartHash(part);
  std::vector<uint32_t> files;
  for (auto at = std::ranges::lower_bound(parts_, hash);
       at != parts_.end() && (*at ^ hash) <= UINT32_MAX; ++at) {
    if (files.size() == kFilesOfRowMax) return {};
    files.push_back(static_cast<uint32_t>(*at));
  }
  return files;
}

std::vector<uint32_t> FileIndex::NamedBy(std::string_view value) const {
  while (value.ends_with('/')) value.remove_suffix(1);
  for (std::string_view end = value; !end.empty();) {
    if (const std::optional<uint32_t> file = Find(end)) return {*file};
    end.remove_prefix(std::min(end.find('/'), end.size() - 1) + 1);
  }
  std::string_view longest;
  for (const std::string_view part : Stretches(value)) {
    if (part.size() > longest.size()) longest = part;
  }
  for (const std::string_view part : {LastParts(value, 2), LastParts(value, 1), longest}) {
    std::vector<uint32_t> files = part.empty() ? std::vector<uint32_t>() : WithPart(part);
    if (!files.empty()) return files;
  }
  // The beginning of a hash may have gone into the names of folders.
  for (const size_t cut : {2U, 3U, 4U, 6U}) {
    std::vector<uint32_t> files =
        LooksLikeHash(value) ? WithPart(value.substr(cut)) : std::vector<uint32_t>();
    if (!files.empty()) return files;
  }
  return {};
}

std::pair<uint32_t, uint32_t> FilesBelow(const std::vector<std::string>& paths,
                                         std::string_view folder) {
  const auto place = [&](char after) {
    return static_cast<uint32_t>(std::ranges::lower_bound(paths, std::string(folder) + after) -
                                 paths.begin());
  };
  // All paths that begin with "folder/" sort before "folder0", because '0' follows '/'.
  return {place('/'), place('/' + 1)};
}

std::vector<PathTemplate> FindTemplates(const Fields& fields, const Field& anchor,
                                        const FileIndex& files) {
  return TemplateSearch(fields, anchor, files).Run();
}

}  // namespace kembar::propose
