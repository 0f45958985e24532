// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/example.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "replicator/base/decimal.h"

namespace kembar::propose {
namespace {

constexpr size_t kExampleBytesMax = 300, kExampleFitsMax = 8, kOtherTitlesShown = 2;

// How a value fits the example. Only the best way that any value has counts.
enum class ExampleMatch : uint8_t { kNone, kItsNumber, kSomeWords, kWhole };

// An application may show "Jalan Desa" for "jalan_desa". Each word gets a blank on both sides.
std::string SpacedWords(std::string_view text) {
  std::string words = " ";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte > 127 || std::isalnum(byte) != 0) {
      words += static_cast<char>(std::tolower(byte));
    } else if (words.back() != ' ') {
      words += ' ';
    }
  }
  return words.back() == ' ' ? words : words + ' ';
}

// The tables whose rows lead to those of `root`, and `root` itself.
std::set<size_t> TablesBelow(const Links& links, size_t root) {
  std::set<size_t> below = {root};
  for (size_t before = 0; before != below.size();) {
    before = below.size();
    for (const Link& link : links.found) {
      if (link.certain && link.field->held > 0 && below.contains(link.parent))
        below.insert(link.child);
    }
  }
  return below;
}

// All thresholds here are heuristics. `ids.size()` is the number of distinct values in the sample.
class ExampleSearch {
 public:
  ExampleSearch(const Study& study, const FileUse& files, std::string_view text)
      : fields_(study.fields), links_(study.links), files_(files), words_(SpacedWords(text)) {
    text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
    text = text.substr(0, text.find_last_not_of(' ') + 1);
    // An application may show the key 17 as "T-0017".
    const size_t digits = std::min(text.find_first_of("123456789"), text.size());
    if (text.find(' ') == text.npos && IsDigits(text.substr(digits))) number_ = text.substr(digits);
  }

  Result<std::vector<ExampleFit>> Run() {
    for (size_t table = 0; table < fields_.table_count() && words_.size() > 1; ++table)
      RETURN_IF_ERROR(Search(table));
    // A hit in a translation or in a round of a tender counts for the table above it.
    for (const auto& [table, hit] : std::map(hits_)) {
      if (hit.parent_key.empty()) continue;
      hits_.erase(table);
      const Field* const code = TranslatedParent(table) == nullptr ? hit.field : nullptr;
      hits_.try_emplace(TenderAbove(table)->parent,
                        Hit{.key = {hit.parent_key}, .code_below = code});
    }
    std::vector<std::pair<double, size_t>> ranked;
    for (const auto& [table, hit] : hits_) {
      if (!OnlyRepeats(table))
        ranked.emplace_back(MeritAsPackages(fields_, links_, files_, table, TitleIn(table)), table);
    }
    std::ranges::stable_sort(ranked, std::greater{}, &std::pair<double, size_t>::first);
    std::vector<ExampleFit> fits;
    for (size_t i = 0; i < std::min(ranked.size(), kExampleFitsMax); ++i) {
      ASSIGN_OR_RETURN(fits.emplace_back(), Describe(ranked[i].second));
    }
    return fits;
  }

 private:
  struct Hit {
    const Field* field = nullptr;  // null: a child has the example
    std::vector<std::string> key = {};
    std::string parent_key = {};        // see TenderAbove
    const Field* code_below = nullptr;  // the child's column that has the example as a code
  };

  bool MayHoldExample(const Field& field) const {
    if (!field.IsColumn() || field.filled == 0 || field.bytes > kExampleBytesMax) return false;
    if (&field == fields_.KeyOf(field.table)) return !field.ids.numeric || !number_.empty();
    // Codes and titles are in many rows, and vary.
    if (field.filled * 4 < field.sample->size() || field.ids.size() * 10 < field.filled)
      return false;
    if (!field.ids.numeric) return field.kind == ValueKind::kText;
    const Link* const link = links_.Of(field);
    return !number_.empty() && field.ids.size() == field.filled &&
           (link == nullptr || !link->certain);
  }

  ExampleMatch Match(const Field& field, const std::string& text) const {
    if (text.empty() || text.size() > 4 * kExampleBytesMax) return ExampleMatch::kNone;
    const std::string words = SpacedWords(text);
    if (words == words_) return ExampleMatch::kWhole;
    if (text == number_) return ExampleMatch::kItsNumber;
    // Many texts mention a code, so only a title may be given in part.
    const bool part = number_.empty() && HasWords(field) && words.find(words_) != std::string::npos;
    return part ? ExampleMatch::kSomeWords : ExampleMatch::kNone;
  }

  // The titles may be in a table that has a row for each tender and language.
  const Link* TranslatedParent(size_t table) const {
    const std::vector<std::string>& key = fields_.table(table).key;
    if (key.size() < 2 || files_.naming.contains(table) || TablesBelow(links_, table).size() > 1)
      return nullptr;
    const auto found = std::ranges::find_if(links_.found, [&](const Link& link) {
      return link.child == table && link.certain && link.to_key && link.part == nullptr &&
             std::ranges::count(key, link.value) > 0 &&
             link.field->ids.size() * 4 > link.field->sample->size() &&
             TitleOf(fields_, link.parent, files_) == nullptr;
    });
    return found == links_.found.end() ? nullptr : &*found;
  }

  // A code may be that of one round of a tender, while the title is in the table above.
  const Link* TenderAbove(size_t table) const {
    if (TitleOf(fields_, table, files_) != nullptr) return TranslatedParent(table);
    const auto found = std::ranges::find_if(links_.found, [&](const Link& link) {
      return link.child == table && link.certain && link.to_key && link.part == nullptr &&
             link.field->ids.size() * 2 > link.field->sample->size() &&
             LooksLikePackages(fields_, links_, link.parent, files_);
    });
    return found == links_.found.end() ? nullptr : &*found;
  }

  Status Search(size_t table) {
    const SurveyedTable& of = fields_.table(table);
    if (of.key.empty() || !of.unread.empty() || of.rows > kParentRowsMax) return {};
    std::vector<const Field*> asked;
    std::set<std::string> columns(of.key.begin(), of.key.end());
    for (const Field& field : fields_.Of(table)) {
      if (MayHoldExample(field)) columns.insert(asked.emplace_back(&field)->value);
    }
    if (asked.empty()) return {};
    const Link* const up = TenderAbove(table);
    if (up != nullptr) columns.insert(up->field->value);
    return fields_.survey()->Scan(
        of.name, {columns.begin(), columns.end()}, [&](const capture::Row& row) {
          for (const Field* const field : asked) {
            const ExampleMatch match =
                Match(*field, std::string(row.Text(field->value).value_or("")));
            if (match == ExampleMatch::kNone || match < best_) continue;
            if (std::exchange(best_, match) < match) hits_.clear();
            if (hits_.contains(table) && hits_[table].field <= field)
              continue;  // the first column counts
            hits_[table] = {
                field, KeyOfRow(of, row),
                std::string(up != nullptr ? row.Text(up->field->value).value_or("") : "")};
          }
        });
  }

  static std::vector<std::string> KeyOfRow(const SurveyedTable& table, const capture::Row& row) {
    std::vector<std::string> key;
    key.reserve(table.key.size());
    for (const std::string& column : table.key) key.emplace_back(row.Text(column).value_or(""));
    return key;
  }

  static bool HasWords(const Field& field) {
    return field.kind == ValueKind::kText && !field.ids.numeric;
  }

  const Field* TitleIn(size_t table) const {
    const auto has_titles = [](const Field& field) {
      const auto several = std::ranges::count_if(*field.sample, [](const Value& text) {
        return text && text->find_first_of(" _") != std::string::npos;
      });
      return HasWords(field) && field.IsColumn() && several * 2 > std::ssize(*field.sample);
    };
    const Field* const named = hits_.at(table).field;
    if (named != nullptr && has_titles(*named)) return named;
    if (const Field* const title = TitleOf(fields_, table, files_)) return title;
    for (const Field& field : fields_.Of(table)) {
      if (has_titles(field) && field.MostlyUnique() && field.bytes <= kExampleBytesMax)
        return &field;
    }
    return named != nullptr && HasWords(*named) ? named : nullptr;
  }

  // Whether the table only repeats the text of another one, as a history or a cache does.
  bool OnlyRepeats(size_t table) const {
    const Field* const field = hits_.at(table).field;
    if (field == nullptr || !HasWords(*field) || LooksLikePackages(fields_, links_, table, files_))
      return false;
    const std::set<size_t> own = TablesBelow(links_, table);
    return std::ranges::any_of(hits_, [&](const auto& other) {
      if (own.contains(other.first)) return false;
      const std::set<size_t> below = TablesBelow(links_, other.first);
      if (below.contains(table))
        return own.size() == 1 ||
               fields_.table(table).rows * 2 >= fields_.table(other.first).rows * 3;
      return own.size() == 1 && below.size() > 2 && !files_.naming.contains(table);
    });
  }

  Result<ExampleFit> Describe(size_t table) const {
    const SurveyedTable& of = fields_.table(table);
    ExampleFit fit{.table = of.name, .rows = of.rows, .key = hits_.at(table).key};
    const Field* const title = TitleIn(table);
    const Hit& hit = hits_.at(table);
    const Field* const code = hit.field != nullptr ? hit.field : hit.code_below;
    if (code != nullptr && code != title && code != fields_.KeyOf(table) &&
        best_ != ExampleMatch::kSomeWords) {
      fit.code = CodeColumn{fields_.table(code->table).name, code->value};
    }
    if (title == nullptr) return fit;
    fit.title_column = title->value;
    std::set<std::string> columns(of.key.begin(), of.key.end());
    columns.insert(title->value);
    RETURN_IF_ERROR(fields_.survey()->Scan(
        of.name, {columns.begin(), columns.end()}, [&](const capture::Row& row) {
          if (KeyOfRow(of, row) == fit.key)
            fit.title = OwnFileName(row.Text(title->value).value_or(""));
        }));
    for (size_t row = title->sample->size(); row > 0 && fit.others.size() < kOtherTitlesShown;
         --row) {
      std::string other = OwnFileName((*title->sample)[row - 1].value_or(""));
      if (!other.empty() && other != fit.title) fit.others.push_back(std::move(other));
    }
    return fit;
  }

  const Fields& fields_;
  const Links& links_;
  const FileUse& files_;
  const std::string words_;
  std::string number_;  // with which the example ends, if it is one word
  ExampleMatch best_ = ExampleMatch::kNone;
  std::map<size_t, Hit> hits_;  // by table
};

}  // namespace

Result<std::vector<ExampleFit>> FindExample(const Study& study, const FileUse& files,
                                            std::string_view text) {
  return ExampleSearch(study, files, text).Run();
}

void LinkToExample(const FileUse& files, const TableName& name, Study* study) {
  const std::optional<size_t> root = study->fields.IndexOf(name);
  if (!root) return;
  Links& links = study->links;
  const std::set<size_t> below = TablesBelow(links, *root);
  for (size_t table = 0; table < study->fields.table_count(); ++table) {
    const bool has_files = files.holding.contains(table) ||
                           (files.naming.contains(table) && !files.numbered.contains(table));
    // A table to which the packages refer, such as that of the vendors, does not belong to them.
    const auto serves = [&](const Link& link) {
      return link.certain && link.parent == table && below.contains(link.child);
    };
    if (!has_files || below.contains(table) || std::ranges::any_of(links.found, serves)) continue;
    std::vector<Link> ways;
    for (const Field& field : study->fields.Of(table)) {
      const Link* const known = links.Of(field);
      if (files.used.contains(&field) ||
          (known != nullptr && (known->certain || known->part != nullptr)))
        continue;
      if (std::optional<Link> way = study->linker.Toward(field, *root))
        ways.push_back(*std::move(way));
    }
    if (ways.size() != 1) continue;
    std::erase_if(links.found, [&ways](const Link& link) { return link.field == ways[0].field; });
    links.found.push_back(ways[0]);
  }
}

}  // namespace kembar::propose
