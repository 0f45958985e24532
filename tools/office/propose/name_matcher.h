// SPDX-License-Identifier: Apache-2.0
// name_matcher.h — whether the name of a column repeats the name of a table, or of that table's
// key.
//
// No name is known in advance. Names are only compared with each other, and which words say
// nothing, such as "id" or "tbl", is learnt from the database itself. An agreement of names decides
// only between explanations that the values allow.
//
// Thread-safety: a NameMatcher belongs to one thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/office/propose/fields.h"

namespace kembar::propose {

// Cuts "dokIdAttachment_2" into "dok", "id" and "attachment".
std::vector<std::string> WordsOfName(std::string_view name);

// How well a text such as "WikiPage" or "App\Models\Tender" names a table: 3 if they differ only by
// marks, case and a plural; 2 if the text has more words in front; 1 if the table has; else 0.
int NamesTable(std::string_view text, const TableName& table);

// Whether a column has all words of the key's name, as "paket_id" has those of "id". A column that
// is only called "version" or "files" may as well count something.
bool RepeatsKey(std::string_view column, std::string_view key);

enum class NameAgreement : uint8_t {
  kNone,
  kPartial,  // "jumlah_peserta" and "peserta": the column has a word of its own
  kWhole,    // "peserta_id" and "peserta", or "psr_id" and the key "psr_id"
};

class NameMatcher {
 public:
  explicit NameMatcher(const Fields& fields);

  // `own` is the table of the column; null: the name is that of a folder.
  NameAgreement Between(std::string_view column, const SurveyedTable* own,
                        const Field& target) const;
  // All tables with a unique column or a key for which Between may find an agreement.
  std::set<size_t> TablesLike(std::string_view column) const;
  // Whether all that the name says is the name of the table, perhaps shortened.
  bool NamesOnly(std::string_view column, const TableName& table) const;
  // Returns the words of a column that say something, and that its table and key do not have.
  std::vector<std::string> OwnWords(const Field& field) const;

 private:
  const std::vector<std::string>& SignificantWords(std::string_view name) const;

  const Fields& fields_;
  std::set<std::string> empty_words_;
  std::map<std::string, std::set<size_t>> tables_with_;  // each word, in their name or in a key
  mutable std::map<std::string, std::vector<std::string>, std::less<>>
      significant_words_;  // a cache
};

}  // namespace kembar::propose
