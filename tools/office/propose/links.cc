// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/links.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <ranges>
#include <utility>

namespace kembar::propose {
namespace {

constexpr uint64_t kKeysInMemoryMax = 12'000'000;
// Without foreign keys, some rows have lost their parent.
constexpr double kShareByName = 0.6, kShareByValues = 0.8;
// What speaks for a parent besides the values, in nats.
constexpr double kForWholeName = 25, kForPartOfName = 8, kForSameSchema = 2.5, kForTitle = 2.5;
// The best parent must be so much better than the next one.
constexpr double kLead = 2;
// No decision looks at more candidates.
constexpr size_t kCandidatesTried = 8;

bool CanHoldId(const Field& field) {
  return field.IsColumn() && (field.kind == ValueKind::kNumber || field.kind == ValueKind::kText);
}

// Names several columns as one value: "{a}/{b}".
std::string JoinedValue(const std::vector<std::string>& columns) {
  if (columns.size() == 1) return columns[0];
  std::string value;
  for (const std::string& column : columns) value += (value.empty() ? "n{" : "/{") + column + "}";
  return value;
}

bool HasForeignKey(const SurveyedTable& table, const Field& field) {
  return std::ranges::any_of(table.references, [&field](const Reference& reference) {
    return std::ranges::count(reference.columns, field.value) > 0;
  });
}

}  // namespace

const Link* Links::Of(const Field& field) const {
  const auto link = std::ranges::find(found, &field, &Link::field);
  return link == found.end() ? nullptr : &*link;
}

Status Linker::Load() {
  std::vector<const Field*> keys;
  for (size_t table = 0; table < fields_->table_count(); ++table) {
    for (const Field& field : fields_->Of(table)) {
      const bool identifies = field.column->unique || &field == fields_->KeyOf(table);
      if (identifies && CanHoldId(field) && fields_->table(table).unread.empty()) {
        keys.push_back(&field);
      }
    }
  }
  const auto rows_of = [this](const Field* key) { return fields_->table(key->table).rows; };
  std::ranges::stable_sort(keys, {}, rows_of);
  uint64_t read = 0;
  for (const Field* const key : keys) {
    read += rows_of(key);
    if (rows_of(key) > kParentRowsMax || read > kKeysInMemoryMax) break;
    ASSIGN_OR_RETURN(const IdSet* const ids, fields_->AllIds(*key));
    targets_.push_back({key, ids});
  }
  for (Target& target : targets_) Index(&target);
  return {};
}

void Linker::Index(Target* target) {
  const Field& key = *target->field;
  const SurveyedTable& table = fields_->table(key.table);
  const IdSet& ids = *target->ids;
  const bool titled = std::ranges::any_of(fields_->Of(key.table), &Field::is_title);
  target->alike = &alike_[{ids.ids, ids.numeric, key.kind, &key == fields_->KeyOf(key.table),
                           titled, table.name.schema, table.rows}];
  if (target->alike->empty() || target->alike->back() != key.table)
    target->alike->push_back(key.table);
  of_table_[key.table].push_back(target);
  if (target->alike->size() > kCandidatesTried + 1) return;  // one may be the column's own table
  for (const int64_t id : ids.size() <= kSampleRows ? ids.ids : std::vector<int64_t>{0})
    with_id_[id].push_back(target);
}

void Linker::AddDeclared(size_t table, Links* links) const {
  for (const Reference& reference : fields_->table(table).references) {
    const std::optional<size_t> parent = fields_->IndexOf(reference.parent);
    if (!parent) continue;
    const Field* const field = fields_->Column(table, reference.columns.front());
    const Field* const target = fields_->Column(*parent, reference.parent_columns.front());
    if (field == nullptr || target == nullptr) continue;
    links->found.push_back(
        {.child = table,
         .parent = *parent,
         .field = field,
         .target = target,
         .value = JoinedValue(reference.columns),
         .parent_value = JoinedValue(reference.parent_columns),
         .to_key = reference.columns.size() == 1 && target == fields_->KeyOf(*parent),
         .certain = true,
         .cascades = reference.cascades,
         .evidence = "A foreign key leads from " + field->value + " to " +
                     reference.parent.Display() + "."});
  }
}

// A key that counts by itself is among the keys of every larger table. So a key refers to another
// table only if its gaps or its name show it.
bool Linker::MayBeParent(const Field& field, const Candidate& candidate) const {
  const Field& target = *candidate.target->field;
  const bool proven = candidate.fit.gaps >= kBeyondChance;
  // `field.column` is null if the values are the names of folders (OfFolders).
  // A column often begins like its own table's key, and numbers that count its rows equal that key.
  const bool own_table = field.column != nullptr && target.table == field.table;
  const bool unlikely = own_table || &target != fields_->KeyOf(target.table);
  if (unlikely && !proven && candidate.names != NameAgreement::kWhole) return false;
  if (field.column == nullptr || &field != fields_->KeyOf(field.table)) return true;
  const SurveyedTable& own = fields_->table(field.table);
  const SurveyedTable& parent = fields_->table(target.table);
  if (field.column->counts || parent.rows * 10 < own.rows * 9) return false;
  return proven ||
         (candidate.names == NameAgreement::kWhole && own.name.table != parent.name.table &&
          names_.NamesOnly(field.value, parent.name));
}

std::set<const Linker::Target*> Linker::Shortlist(const Field& field,
                                                  std::set<size_t> tables) const {
  std::set<const Target*> targets;
  if (field.column != nullptr) tables.insert(field.table);
  for (const size_t table : tables) targets.insert_range(of_table_[table]);
  // Without a name, a target needs kShareByValues of the ids. So it has one of the highest fifth.
  std::vector<int64_t> ids = {0};
  const auto highest = std::views::reverse(field.ids.ids);
  ids.append_range(std::views::take(highest, std::ssize(highest) / 5 + 1));
  for (const int64_t id : ids) {
    if (with_id_.contains(id)) targets.insert_range(with_id_.at(id));
  }
  return targets;
}

std::vector<Linker::Candidate> Linker::Rank(const Field& field, const std::string& name,
                                            const SurveyedTable* own, std::set<size_t> also) const {
  also.merge(names_.TablesLike(name));
  std::vector<Candidate> ranked;
  for (const Target* const listed : Shortlist(field, std::move(also))) {
    const Target& target = *listed;
    if (target.field == &field) continue;
    Candidate candidate{.target = &target, .fit = IdOverlapOf(field, *target.ids)};
    const bool empty = field.ids.size() == 0;
    if (empty && target.field != fields_->KeyOf(target.field->table)) continue;
    if (empty ? field.kind != target.field->kind : candidate.fit.share() < kShareByName) continue;
    candidate.names = names_.Between(name, own, *target.field);
    const bool whole = candidate.names == NameAgreement::kWhole;
    if (!whole && candidate.fit.share() < kShareByValues) continue;
    if (!MayBeParent(field, candidate)) continue;
    const TableName& parent = fields_->table(target.field->table).name;
    candidate.score = candidate.fit.likelihood;
    if (candidate.names != NameAgreement::kNone) {
      candidate.score += whole ? kForWholeName : kForPartOfName;
    }
    if (own != nullptr && own->name.schema == parent.schema) candidate.score += kForSameSchema;
    // A table that only extends another one has the same keys, and often the same name for them.
    if (whole && names_.NamesOnly(parent.table, {"", name})) candidate.score += kLead + 1;
    // Of two tables with one row for each thing, the one with its name stands for that thing.
    const bool titled = std::ranges::any_of(fields_->Of(target.field->table), &Field::is_title);
    if (titled && own != nullptr) candidate.score += kForTitle;
    ranked.push_back(candidate);
  }
  std::ranges::stable_sort(ranked, std::greater{}, &Candidate::score);
  return ranked;
}

// Whether the values span most of the parent's keys and grow with the age of the rows, as
// references to new rows do.
bool Linker::RunsThrough(const Field& field, const Candidate& candidate) const {
  const IdOverlap& fit = candidate.fit;
  if (fit.distinct < 5 || fit.reach < 0.8 || field.order < 0.7) return false;
  double rows_for_each = Ratio(field.held, candidate.target->ids->size());
  if (field.column != nullptr) {
    const SurveyedTable& own = fields_->table(field.table);
    rows_for_each *= Ratio(own.rows, own.sampled());
  }
  if (rows_for_each > 1.2 || !field.MostlyUnique()) return true;
  // Numbers that never repeat may only count the rows. So they must be all keys, or many of them
  // with gaps in between.
  return std::abs(rows_for_each - 1) < 0.02 ||
         (rows_for_each >= 0.5 && rows_for_each < fit.reach * 0.9);
}

const Linker::Candidate* Linker::WrittenWith(const Field& field,
                                             const std::vector<Candidate>& ranked) const {
  const Candidate* found = nullptr;
  for (size_t i = 0; i < std::min(ranked.size(), kCandidatesTried) && field.column != nullptr;
       ++i) {
    if (!times_->Compare(field, *ranked[i].target->field).proves) continue;
    if (found != nullptr) return nullptr;  // two tables grow in step
    found = &ranked[i];
  }
  return found;
}

// `gaps`, `place` and `reach` are those of IdOverlap (fields.h). The thresholds are heuristics.
std::optional<Link> Linker::Decide(const Field& field, const std::vector<Candidate>& ranked) const {
  if (ranked.empty()) return std::nullopt;
  const bool plain =
      ranked[0].fit.gaps >= kBeyondChance || ranked[0].names == NameAgreement::kWhole;
  const Candidate* const together = plain ? nullptr : WrittenWith(field, ranked);
  const Candidate& best = together != nullptr ? *together : ranked.front();
  const IdOverlap& fit = best.fit;
  const Field& target = *best.target->field;
  const bool leads = ranked.size() == 1 || best.score - ranked[1].score >= kLead;
  // Amounts are round numbers, and they may grow from row to row.
  const int64_t step = field.ids.step;
  const bool round =
      fit.distinct >= 8 && step > best.target->ids->step && field.ids.ids.front() % step == 0;
  const bool unusual = !round && (fit.place >= 9 || (fit.distinct >= 2 && fit.place >= 6) ||
                                  (fit.distinct >= 3 && fit.place >= 3 && fit.reach >= 0.5));
  const bool runs = !round && RunsThrough(field, best);
  std::string why;
  bool certain = true;
  if (together != nullptr) {
    why = times_->Compare(field, target).why;
  } else if (fit.gaps >= kBeyondChance) {
    why = "Chance cannot explain that.";
  } else if (best.names == NameAgreement::kWhole && (leads || fit.distinct > 0)) {
    why = "The names agree.";
    // Two tables whose keys have one telling name hold the same things.
    certain = leads || ranked[1].names != NameAgreement::kWhole ||
              (ranked[1].target->field->value == target.value && field.value == target.value);
    const bool spreads = fit.distinct >= 3 && fit.reach >= 0.5;
    if (field.column != nullptr && !spreads && !unusual && !RepeatsKey(field.value, target.value))
      certain = false;
  } else if (best.names == NameAgreement::kPartial && leads && (fit.reach >= 0.6 || unusual)) {
    why = "The names agree in part, and no other table fits as well.";
    // A count may have the name of what it counts. But it does not grow with the age of the rows.
    certain =
        fit.gaps >= kBeyondChance / 3 || (!field.MostlyUnique() && fit.distinct >= 5 &&
                                          fit.reach >= 0.8 && (field.order >= 0.5 || unusual));
  } else if (ranked.size() == 1 && fit.gaps >= kBeyondChance / 3) {
    why = "No other table has these keys.";
    certain = false;
  } else if (leads && (unusual || runs)) {
    why = unusual ? "No other table has keys in that range that fit as well."
                  : "They grow with the age of the rows, and no other table fits as well.";
    certain = false;
  } else {
    return std::nullopt;
  }
  const std::string found = fit.distinct == 0
                                ? field.value + " has no values yet."
                                : PartText(fit.matched, fit.distinct) + " values of " +
                                      field.value + " are in " + fields_->NameOf(target) + ".";
  return Link{.child = field.table,
              .parent = target.table,
              .field = &field,
              .target = &target,
              .value = field.value,
              .parent_value = target.value,
              .to_key = &target == fields_->KeyOf(target.table),
              .certain = certain,
              .evidence = found + " " + why};
}

// A column may repeat the key of its own row, as the root of a tree does. It then fits each table
// that grows in step with its own. If that table names this one as its owner, it is no parent.
bool Linker::OnlyEchoes(const Link& link, const std::vector<Link>& all) const {
  if (HasForeignKey(fields_->table(link.child), *link.field)) return false;
  const Field* const key = fields_->KeyOf(link.child);
  if (key == nullptr || link.part != nullptr || *key->sample != *link.field->sample) return false;
  return std::ranges::any_of(all, [&link](const Link& back) {
    return back.certain && back.part != nullptr && back.child == link.parent &&
           back.parent == link.child;
  });
}

std::optional<Linker::Candidate> Linker::NamedByWord(const Field& field,
                                                     const std::string& word) const {
  for (const Candidate& one : Rank(field, word, nullptr)) {
    const Field& key = *one.target->field;
    if (one.names == NameAgreement::kWhole && &key == fields_->KeyOf(key.table) &&
        one.fit.share() >= 0.95)
      return one;
  }
  return std::nullopt;
}

// A table of pairs may have the names of its two parents, while its columns say nothing:
// "paket_berkas" with "kiri" and "kanan". The values must show which column means which parent.
void Linker::LinkPairs(size_t table, Links* links) const {
  const std::vector<std::string> words = WordsOfName(fields_->table(table).name.table);
  const std::vector<Field>& two = fields_->Of(table);
  const auto may_refer = [&](const Field& one) {
    return CanHoldId(one) && one.ids.size() >= 5 && &one != fields_->KeyOf(table);
  };
  if (words.size() != 2 || two.size() != 2 || !std::ranges::all_of(two, may_refer)) return;
  std::vector<std::pair<double, std::array<Candidate, 2>>> readings;
  for (const size_t first : {0U, 1U}) {
    const auto left = NamedByWord(two[0], words[first]),
               right = NamedByWord(two[1], words[1 - first]);
    if (left && right) readings.push_back({left->score + right->score, {*left, *right}});
  }
  std::ranges::sort(readings, std::greater{}, [](const auto& one) { return one.first; });
  if (readings.empty() ||
      (readings.size() > 1 && readings[0].first - readings[1].first < kBeyondChance))
    return;
  for (const size_t side : {0U, 1U}) {
    const Field& field = two[side];
    const Link* const known = links->Of(field);
    if ((known != nullptr && known->certain) || HasForeignKey(fields_->table(table), field))
      continue;
    std::optional<Link> link = Decide(field, {readings[0].second[side]});
    if (!link) continue;
    link->evidence += " Its table is named after both parents.";
    std::erase_if(links->found, [&field](const Link& one) { return one.field == &field; });
    std::erase_if(links->doubts,
                  [&field](const AmbiguousColumn& one) { return one.field == &field; });
    links->found.push_back(*std::move(link));
  }
}

Links Linker::FindAll() const {
  Links links;
  for (size_t table = 0; table < fields_->table_count(); ++table) {
    AddDeclared(table, &links);
    const SurveyedTable& own = fields_->table(table);
    for (const Field& field : fields_->Of(table)) {
      // `counts`: a sequence fills the column, so it refers to nothing.
      if (!CanHoldId(field) || field.column->counts || HasForeignKey(own, field)) continue;
      const std::vector<Candidate> ranked = Rank(field, field.value, &own);
      if (std::optional<Link> link = Decide(field, ranked)) {
        links.found.push_back(*std::move(link));
        continue;
      }
      AmbiguousColumn doubt{.field = &field, .parents = {}};
      for (const Candidate& candidate : ranked) {
        const bool near = ranked.front().score - candidate.score < kLead;
        if (near && candidate.fit.distinct >= 3 && candidate.fit.reach >= 0.5) {
          doubt.parents.push_back(candidate.target->field->table);
          if (candidate.names == NameAgreement::kNone)
            doubt.as_good.insert(candidate.target->alike);
        }
      }
      if (!doubt.parents.empty()) links.doubts.push_back(std::move(doubt));
    }
    LinkPairs(table, &links);
  }
  for (size_t table = 0; table < fields_->table_count(); ++table) SplitByOwner(table, &links);
  const std::vector<Link> all = links.found;
  std::erase_if(links.found, [&](const Link& link) { return OnlyEchoes(link, all); });
  return links;
}

std::optional<Link> Linker::Toward(const Field& field, size_t table) const {
  if (!CanHoldId(field) || field.column->counts || field.ids.size() < 5) return std::nullopt;
  const Field* const key = fields_->KeyOf(table);
  const auto ranked = Rank(field, field.value, &fields_->table(field.table), {table});
  const auto own = std::ranges::find_if(
      ranked, [key](const Candidate& one) { return one.target->field == key; });
  if (own == ranked.end() || own->fit.share() < 0.9) return std::nullopt;
  // A status or a count stays among the lowest keys.
  const std::vector<int64_t>& keys = own->target->ids->ids;
  const bool goes_on = field.ids.ids.back() >= keys[keys.size() * 3 / 4] ||
                       (own->fit.reach >= 0.2 && field.order >= 0.7);
  const bool near = ranked.front().score - own->score <= kForTitle + kLead;
  if (!(near && goes_on) && !times_->Compare(field, *key).proves) return std::nullopt;
  return Link{
      .child = field.table,
      .parent = table,
      .field = &field,
      .target = key,
      .value = field.value,
      .parent_value = key->value,
      .to_key = true,
      .evidence = PartText(own->fit.matched, own->fit.distinct) + " values of " + field.value +
                  " are in " + fields_->NameOf(*key) +
                  ". That table has the example, and nothing else leads from it to these files."};
}

std::optional<Link> Linker::OfFolders(const Field& folders, const std::string& above) const {
  return Decide(folders, Rank(folders, above, nullptr));
}

}  // namespace kembar::propose
