// SPDX-License-Identifier: Apache-2.0
// owners.cc — columns that refer to different tables in different rows; see links.h.
//
// A second column sorts the rows into kinds, or the value itself begins with its kind: "tender,12".
// Each kind is then a column of its own. The text of a kind may name its table, which is evidence
// of names, but only if the two columns are known to be a pair.
#include <algorithm>
#include <map>
#include <utility>

#include "replicator/base/decimal.h"
#include "replicator/base/utf8.h"
#include "tools/office/propose/links.h"

namespace kembar::propose {
namespace {

constexpr size_t kOwnerKindsMax = 40;

// Whether it may be the "sorter": the type column of a polymorphic reference, with few values.
// `counts`: a sequence fills it. The limits in this file are heuristics.
bool MaySortRows(const Field& field) {
  const bool plain = field.kind == ValueKind::kText || field.kind == ValueKind::kNumber;
  return plain && field.IsColumn() && FitsTemplate(field.value) && field.filled > 0 &&
         field.bytes <= 80 && field.ids.size() <= kOwnerKindsMax && !field.column->unique &&
         !field.column->counts;
}

// Whether two names begin alike, as hardly another name of the table does: "owner_type",
// "owner_id".
bool AreNamedAsPair(const Field& a, const Field& b, const SurveyedTable& table) {
  const auto same =
      static_cast<size_t>(std::ranges::mismatch(a.value, b.value).in1 - a.value.begin());
  const std::vector<std::string> of_a = WordsOfName(a.value), of_b = WordsOfName(b.value);
  // "jenis_pemilik" and "id_pemilik" end alike.
  const bool by_end =
      of_a.size() > 1 && of_b.size() > 1 && of_a.back() == of_b.back() && of_a.back().size() > 3;
  if (same < 3 && !by_end) return false;
  const auto alike = [&](const SurveyedColumn& column) {
    const std::vector<std::string> words = WordsOfName(column.name);
    return by_end ? !words.empty() && words.back() == of_a.back()
                  : column.name.starts_with(a.value.substr(0, same));
  };
  return std::ranges::count_if(table.columns, alike) == 2;
}

// "owner_type" speaks of "owner_id", and of no other column.
bool HasNamedPartner(const Fields& fields, const Field& sorter) {
  return std::ranges::any_of(fields.Of(sorter.table), [&](const Field& other) {
    return &other != &sorter && other.ids.numeric && other.ids.size() >= 5 &&
           &other != fields.KeyOf(sorter.table) &&
           AreNamedAsPair(other, sorter, fields.table(sorter.table));
  });
}

}  // namespace

struct Linker::Kind {
  std::string where, is, value;
  const Target* named = nullptr;  // the table that its text names
  std::vector<Value> sample = {};
};

const Linker::Target* Linker::NamedTarget(const std::vector<std::string>& labels) const {
  const auto has_words = [](const std::string& label) { return !WordsOfName(label).empty(); };
  const auto [known, is_new] = named_.try_emplace(labels);
  const Target*& best = known->second;
  if (!is_new || std::ranges::none_of(labels, has_words)) return best;
  int most = 0;
  for (const Target& target : targets_) {
    if (target.field != fields_->KeyOf(target.field->table)) continue;
    int score = 0;
    for (const std::string& label : labels)
      score = std::max(score, NamesTable(label, fields_->table(target.field->table).name));
    if (score >= most) best = score > most ? &target : nullptr;
    most = std::max(most, score);
  }
  return best;
}

std::vector<Linker::Kind> Linker::KindsBy(const Field& field, const Field& sorter,
                                          const Links& links) const {
  // The kind may be the number of a row in a list of kinds, which has the names.
  const Link* const list = links.Of(sorter);
  std::map<std::string, Kind> kinds;
  for (size_t row = 0; row < field.sample->size(); ++row) {
    const Value& text = (*sorter.sample)[row];
    if (!text || text->empty() || !IsUtf8(*text) || !(*field.sample)[row]) continue;
    Kind& kind = kinds.try_emplace(*text, Kind{sorter.value, *text, field.value}).first->second;
    kind.sample.resize(field.sample->size());
    kind.sample[row] = (*field.sample)[row];
  }
  std::vector<Kind> all;
  for (auto& [text, kind] : kinds) {
    std::vector<std::string> labels = {text};
    if (list != nullptr && list->certain && list->part == nullptr) {
      const auto& keys = *list->target->sample;
      const auto row = static_cast<size_t>(std::ranges::find(keys, Value(text)) - keys.begin());
      std::string joined;
      for (const Field& label : fields_->Of(list->parent)) {
        if (row < keys.size() && label.kind == ValueKind::kText && label.bytes <= 80)
          joined += " " + labels.emplace_back((*label.sample)[row].value_or(""));
      }
      labels.push_back(joined);
    }
    kind.named = NamedTarget(labels);
    all.push_back(std::move(kind));
  }
  return all;
}

std::vector<Linker::Kind> Linker::KindsInside(const Field& field) const {
  std::map<std::string, Kind> kinds;
  for (size_t row = 0; row < field.sample->size() && field.kind == ValueKind::kText; ++row) {
    const std::string text = (*field.sample)[row].value_or("");
    const size_t mark = text.find_last_of(",:/#");
    if (text.empty()) continue;
    if (mark == std::string::npos || !IsUtf8(text) || kinds.size() > kOwnerKindsMax) return {};
    if (!IsDigits(text.substr(mark + 1))) continue;
    const std::string cut = std::to_string(mark + 1), is = text.substr(0, mark + 1);
    Kind& kind = kinds
                     .try_emplace(is, Kind{"{" + field.value + ":0.." + cut + "}", is,
                                           "{" + field.value + ":" + cut + "..999}"})
                     .first->second;
    kind.sample.resize(field.sample->size());
    kind.sample[row] = text.substr(mark + 1);
  }
  std::vector<Kind> all;
  for (auto& [text, kind] : kinds) {
    kind.named = NamedTarget({text});
    if (kind.named != nullptr) all.push_back(std::move(kind));
  }
  return all;
}

std::vector<Link> Linker::LinksOfKinds(const Field& field, const std::vector<Kind>& kinds,
                                       bool paired) const {
  std::vector<Link> found;
  for (const Kind& kind : kinds) {
    const Field& part = fields_->Part(field, kind.sample);
    std::optional<Link> link;
    if (kind.named == nullptr) {
      // The name of the column is the same for all kinds, so it says nothing.
      if (part.ids.size() > 0) link = Decide(part, Rank(part, "", &fields_->table(field.table)));
    } else if (const IdOverlap fit = IdOverlapOf(part, *kind.named->ids); fit.share() >= 0.6) {
      const Field& key = *kind.named->field;
      link =
          Link{.child = field.table,
               .parent = key.table,
               .target = &key,
               .parent_value = key.value,
               .to_key = true,
               .certain = paired || fit.gaps >= kBeyondChance || times_->Compare(part, key).proves,
               .evidence = PartText(fit.matched, fit.distinct) + " values of " + field.value +
                           " are in " + fields_->NameOf(key) + ". That text names the table."};
    }
    if (!link) continue;
    link->field = &field;
    link->part = &part;
    link->value = kind.value;
    link->where = kind.where;
    link->is = kind.is;
    link->evidence = "Where " + kind.where + " is " + kind.is + ", " + link->evidence;
    found.push_back(*std::move(link));
  }
  return found;
}

// Whether the evidence for a link of the whole column comes from only some kinds of rows.
bool Linker::FailsForOneKind(const Link& link, const Field& sorter) const {
  const auto target = std::ranges::find(targets_, link.target, &Target::field);
  if (target == targets_.end()) return false;
  const bool by_gaps = IdOverlapOf(*link.field, *target->ids).gaps >= kBeyondChance;
  const TimeCorrelation none;
  const TimeCorrelation& together = by_gaps ? none : times_->Compare(*link.field, *link.target);
  std::map<Value, std::pair<size_t, size_t>> tallies;  // rows that agree, and all rows
  size_t agreeing = 0, all = 0;
  for (size_t row = 0; row < sorter.sample->size(); ++row) {
    const int64_t id = IdSet().Add((*link.field->sample)[row].value_or(""));
    if (id == 0) continue;
    const size_t agrees =
        (together.proves ? together.agrees[row] : target->ids->RankOf(id).has_value()) ? 1 : 0;
    auto& [hits, rows] = tallies[(*sorter.sample)[row]];
    hits += agrees;
    agreeing += agrees;
    ++rows;
    ++all;
  }
  return std::ranges::any_of(tallies, [&](const auto& kind) {
    const auto [hits, rows] = kind.second;
    return rows >= 3 && hits * 4 <= rows * 3 && Ratio(agreeing - hits, all - rows) >= 0.95;
  });
}

void Linker::SplitByOwner(size_t table, Links* links) const {
  const SurveyedTable& own = fields_->table(table);
  const auto is_free = [&](const Field& field) {
    const auto declares = [&field](const Reference& one) {
      return std::ranges::count(one.columns, field.value) > 0;
    };
    const bool plain = field.kind == ValueKind::kNumber || field.kind == ValueKind::kText;
    return plain && field.IsColumn() && FitsTemplate(field.value) && field.ids.size() > 0 &&
           !field.column->counts && &field != fields_->KeyOf(table) &&
           std::ranges::none_of(own.references, declares);
  };
  const auto is_named = [](const Kind& kind) { return kind.named != nullptr; };
  for (const Field& field : fields_->Of(table)) {
    if (!is_free(field)) continue;
    std::vector<Link> split = LinksOfKinds(field, KindsInside(field), true);
    const Link* const whole = links->Of(field);
    const bool sure = whole != nullptr && whole->certain;
    const bool by_name =
        sure && names_.Between(field.value, &own, *whole->target) != NameAgreement::kNone;
    bool mixed = !split.empty();
    for (const Field& sorter : fields_->Of(table)) {
      if (mixed || &sorter == &field || !MaySortRows(sorter)) continue;
      // "rule_action" and "rule_condition" begin alike, but each has a table of its own.
      const Link* const list = links->Of(sorter);
      if (by_name && list != nullptr && list->certain &&
          names_.NamesOnly(field.value, fields_->table(whole->parent).name))
        continue;
      // A sorter is tried if the two are named as a pair, or if the link of the whole column
      // `fails` for one kind. Otherwise it must be a text, and most of its values must name tables.
      const bool paired = AreNamedAsPair(field, sorter, own);
      const bool fails = sure && !by_name && FailsForOneKind(*whole, sorter);
      if (!paired && !fails && (by_name || !field.ids.numeric || field.ids.size() < 5)) continue;
      if (!paired && !fails &&
          (sorter.kind != ValueKind::kText || HasNamedPartner(*fields_, sorter)))
        continue;
      const std::vector<Kind> kinds = KindsBy(field, sorter, *links);
      const auto named = static_cast<size_t>(std::ranges::count_if(kinds, is_named));
      if (!fails && named == 0 &&
          (!paired || sure || kinds.size() < 2 || field.ids.size() <= kinds.size()))
        continue;
      if (!fails && !paired && named * 2 <= kinds.size()) continue;
      // Without a pair of names, the only column that can hold the keys is the partner.
      const auto may_hold = [&](const Field& other) {
        const Link* const link = links->Of(other);
        const auto fits = [&](const Kind& kind) {
          return kind.named == nullptr ||
                 IdOverlapOf(fields_->Part(other, kind.sample), *kind.named->ids).share() >= 0.9;
        };
        if (!is_free(other) || !other.ids.numeric || other.ids.size() < 5) return false;
        return (&other == &field || link == nullptr || !link->certain || link->part != nullptr) &&
               std::ranges::all_of(KindsBy(other, sorter, *links), fits);
      };
      const bool alone = !paired && named >= 2 && may_hold(field) &&
                         std::ranges::count_if(fields_->Of(table), may_hold) == 1;
      split = LinksOfKinds(field, kinds, paired || alone);
      const auto agrees = [&](const Link& one) {
        return !one.certain || one.parent == whole->parent;
      };
      // A link of the whole column stays unless some kind of row speaks against it.
      if (sure && !fails && !paired && std::ranges::all_of(split, agrees)) continue;
      mixed = fails || !split.empty();
    }
    if (!mixed) continue;
    std::erase_if(links->found, [&field](const Link& link) { return link.field == &field; });
    std::erase_if(links->doubts,
                  [&field](const AmbiguousColumn& doubt) { return doubt.field == &field; });
    links->found.insert(links->found.end(), split.begin(), split.end());
  }
}

}  // namespace kembar::propose
