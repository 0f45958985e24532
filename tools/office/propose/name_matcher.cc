// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/name_matcher.h"

#include <algorithm>

namespace kembar::propose {
namespace {

using WordList = std::vector<std::string>;

// Whether `brief` is `word` without its plural or its ending, or some of its letters: "pkt".
bool IsShortFor(std::string_view brief, std::string_view word) {
  const size_t stem = brief.size() >= 5 ? brief.size() - 1 : brief.size();
  if (brief.size() > word.size() || brief[0] != word[0]) return false;
  if (word.size() <= brief.size() + 3 && word.starts_with(brief.substr(0, stem))) return true;
  if (brief.size() > 4) return false;
  size_t at = 0;
  for (const char letter : word) {
    if (at < brief.size() && brief[at] == letter) ++at;
  }
  return at == brief.size();
}

bool IsAmong(const std::string& word, const WordList& words) {
  return std::ranges::any_of(words, [&word](const std::string& other) {
    return IsShortFor(word, other) || IsShortFor(other, word);
  });
}

bool HasWord(const WordList& words, const std::string& word) {
  return std::ranges::count(words, word) > 0;
}

// Adds the words that at least half of the names have.
void AddCommonWords(const WordList& names, size_t at_least, std::set<std::string>* common) {
  std::map<std::string, size_t> counts;
  for (const std::string& name : names) {
    const WordList words = WordsOfName(name);
    for (const std::string& word : std::set<std::string>(words.begin(), words.end())) {
      ++counts[word];
    }
  }
  for (const auto& [word, count] : counts) {
    if (count >= at_least && count * 2 >= names.size()) common->insert(word);
  }
}

}  // namespace

std::vector<std::string> WordsOfName(std::string_view name) {
  WordList words;
  bool in_word = false, after_lower = false;
  for (const char c : name) {
    const bool upper = c >= 'A' && c <= 'Z', lower = c >= 'a' && c <= 'z';
    if (upper || lower) {
      if (!in_word || (upper && after_lower)) words.emplace_back();
      words.back() += upper ? static_cast<char>(c - 'A' + 'a') : c;
    }
    in_word = upper || lower;
    after_lower = lower;
  }
  return words;
}

int NamesTable(std::string_view text, const TableName& table) {
  const WordList text_words = WordsOfName(text), words = WordsOfName(table.table);
  const auto joined = [](const WordList& list, size_t from) {
    std::string all;
    for (size_t i = from; i < list.size(); ++i) all += list[i];
    return all;
  };
  const auto same = [](const std::string& one, const std::string& many) {
    return one.size() >= 3 &&
           (many == one || many == one + "s" || many == one + "es" ||
            (one.ends_with('y') && many == one.substr(0, one.size() - 1) + "ies"));
  };
  for (size_t from = 0; from < text_words.size(); ++from) {
    if (same(joined(text_words, from), joined(words, 0))) return from == 0 ? 3 : 2;
  }
  for (size_t from = 1; from < words.size(); ++from) {
    if (same(joined(text_words, 0), joined(words, from))) return 1;
  }
  return 0;
}

bool RepeatsKey(std::string_view column, std::string_view key) {
  if (column.ends_with(key)) return true;  // "paketid"
  const WordList words = WordsOfName(column);
  return std::ranges::all_of(WordsOfName(key),
                             [&words](const std::string& word) { return HasWord(words, word); });
}

NameMatcher::NameMatcher(const Fields& fields) : fields_(fields) {
  WordList keys, tables;
  for (size_t index = 0; index < fields.table_count(); ++index) {
    tables.push_back(fields.table(index).name.table);
    if (const Field* const key = fields.KeyOf(index)) keys.push_back(key->value);
  }
  AddCommonWords(keys, 3, &empty_words_);
  // A word of many tables says nothing, unless it is the whole name of one: "paket_satker".
  std::set<std::string> of_tables;
  AddCommonWords(tables, 3, &of_tables);
  for (const std::string& table : tables) {
    if (const WordList words = WordsOfName(table); words.size() == 1 && table.ends_with(words[0])) {
      of_tables.erase(words[0]);
    }
  }
  empty_words_.merge(of_tables);
  for (size_t index = 0; index < fields.table_count(); ++index) {
    WordList words = SignificantWords(tables[index]);
    for (const Field& field : fields.Of(index)) {
      if (field.column->unique || &field == fields.KeyOf(index))
        words.append_range(SignificantWords(field.value));
    }
    for (const std::string& word : words) tables_with_[word].insert(index);
  }
}

std::set<size_t> NameMatcher::TablesLike(std::string_view column) const {
  std::set<size_t> tables;
  for (const std::string& word : SignificantWords(column)) {
    // A short form keeps the first letter.
    for (auto at = tables_with_.lower_bound(word.substr(0, 1));
         at != tables_with_.end() && at->first[0] == word[0]; ++at) {
      if (IsShortFor(word, at->first) || IsShortFor(at->first, word))
        tables.insert_range(at->second);
    }
  }
  return tables;
}

const std::vector<std::string>& NameMatcher::SignificantWords(std::string_view name) const {
  if (const auto known = significant_words_.find(name); known != significant_words_.end())
    return known->second;
  WordList& words = significant_words_[std::string(name)] = WordsOfName(name);
  std::erase_if(words, [this](const std::string& word) {
    return word.size() < 3 || empty_words_.contains(word);
  });
  return words;
}

NameAgreement NameMatcher::Between(std::string_view column, const SurveyedTable* own,
                                   const Field& target) const {
  const WordList& words = SignificantWords(column);
  const WordList& key = SignificantWords(target.value);
  const WordList& table = SignificantWords(fields_.table(target.table).name.table);
  const auto of_target = [&](const std::string& word) {
    return HasWord(key, word) || IsAmong(word, table);
  };
  if (std::ranges::none_of(words, of_target)) return NameAgreement::kNone;
  const bool has_key = !key.empty() && std::ranges::all_of(key, [&](const auto& one) {
    return HasWord(words, one);
  });
  const bool has_table = !table.empty() && std::ranges::all_of(table, [&](const auto& one) {
    return IsAmong(one, words);
  });
  // Many schemas begin each column with a short form of its table's name.
  const WordList own_table = own == nullptr ? WordList() : SignificantWords(own->name.table);
  const WordList own_key =
      own == nullptr || own->key.empty() ? WordList() : SignificantWords(own->key[0]);
  const bool explained = std::ranges::all_of(words, [&](const std::string& word) {
    return of_target(word) || HasWord(own_key, word) || IsAmong(word, own_table);
  });
  return (has_key || has_table) && explained ? NameAgreement::kWhole : NameAgreement::kPartial;
}

bool NameMatcher::NamesOnly(std::string_view column, const TableName& table) const {
  const WordList& words = SignificantWords(column);
  const WordList& of_table = SignificantWords(table.table);
  const auto named = [&of_table](const std::string& word) { return IsAmong(word, of_table); };
  return !words.empty() && std::ranges::all_of(words, named);
}

std::vector<std::string> NameMatcher::OwnWords(const Field& field) const {
  const SurveyedTable& table = fields_.table(field.table);
  const WordList& of_table = SignificantWords(table.name.table);
  const WordList of_key = table.key.empty() ? WordList() : SignificantWords(table.key[0]);
  WordList words = SignificantWords(field.value);
  std::erase_if(words, [&](const std::string& word) {
    return HasWord(of_key, word) || IsAmong(word, of_table);
  });
  return words;
}

}  // namespace kembar::propose
