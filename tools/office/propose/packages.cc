// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/packages.h"

#include <algorithm>
#include <cmath>
#include <tuple>
#include <utility>

#include "replicator/base/decimal.h"

namespace kembar::propose {
namespace {

constexpr double kAmountMin = 100'000;  // in rupiah, for most rows

// Returns the sum of the amounts in the sample; 0: these are no amounts of money.
double AmountOf(const Field& field) {
  std::vector<double> amounts;
  size_t round = 0;
  for (const Value& text : *field.sample) {
    int64_t whole = 0;
    if (!text || !IsDecimal(*text) || !ReadNumber(text->substr(0, text->find('.')), &whole))
      continue;
    amounts.push_back(static_cast<double>(whole));
    if (whole % 100 == 0 || text->find('.') != std::string::npos) ++round;
  }
  if (amounts.empty() || amounts.size() * 2 < field.sample->size()) return 0;
  std::ranges::sort(amounts);
  const double median = amounts[amounts.size() / 2];
  // Codes, and times in seconds, are large too. But they are close together, and not round.
  const auto lowest = std::ranges::upper_bound(amounts, 0.0);  // 0 stands for none
  if (lowest == amounts.end()) return 0;
  const bool money = round * 2 > amounts.size() || amounts.back() >= 2 * *lowest;
  const bool constant = amounts.size() >= 3 && amounts.front() == amounts.back();
  if (median < kAmountMin || !money || constant) return 0;
  return median * static_cast<double>(amounts.size());
}

// Sizes, times and telephone numbers are large, too. Money has cents, or is round, or is called so.
bool IsSurelyMoney(const Field& field) {
  constexpr std::string_view kMoneyWords[] = {"pagu",     "hps",    "harga",  "nilai",
                                              "anggaran", "biaya",  "rupiah", "amount",
                                              "price",    "budget", "cost"};
  std::set<int64_t> amounts;
  size_t cents = 0, thousands = 0, millions = 0, hours = 0;
  for (const Value& text : *field.sample) {
    int64_t whole = 0;
    if (!text || !ReadNumber(text->substr(0, text->find('.')), &whole) || whole <= 0 ||
        !amounts.insert(whole).second)
      continue;
    if (text->size() > 3 && (*text)[text->size() - 3] == '.') ++cents;
    if (whole % 1'000 == 0) ++thousands;
    if (whole % 1'000'000 == 0) ++millions;
    if (whole % 3'600 == 0) ++hours;
  }
  const std::vector<std::string> words = WordsOfName(field.value);
  if (amounts.empty() || cents * 2 > amounts.size()) return !amounts.empty();
  if (std::ranges::find_first_of(words, kMoneyWords) != words.end()) return true;
  // Times lie close together. In milliseconds they are round, and so are whole hours.
  if (*amounts.rbegin() / 3 < *amounts.begin() / 2)
    return millions == amounts.size() && *amounts.begin() < 1'000'000'000'000;
  return thousands * 2 > amounts.size() && hours < amounts.size();
}

// `sure`: only a column that IsSurelyMoney counts.
const Field* ValueOf(const Fields& fields, const Links& links, size_t table, const FileUse& files,
                     bool sure = false) {
  const Field* best = nullptr;
  double most = 0;
  for (const Field& field : fields.Of(table)) {
    const bool in_key = std::ranges::count(fields.table(table).key, field.value) > 0;
    if (field.kind != ValueKind::kNumber || !field.IsColumn() || in_key) continue;
    if (files.used.contains(&field) || links.Of(field) != nullptr) continue;
    if (sure && !IsSurelyMoney(field)) continue;
    if (const double amount = AmountOf(field); amount > most) {
      most = amount;
      best = &field;
    }
  }
  return best;
}

struct Root {
  PlacedTable placed;
  double score = 0;
};

// To "place" a table is to find its way to a package. Run picks the best table of packages (a
// "root"), adds all that leads to it (Grow), and repeats that for further roots. `Link::part` is
// set for a polymorphic link, which holds only for some kinds of rows.
class Placer {
 public:
  Placer(const Fields& fields, const Links& links, const FileUse& files,
         std::vector<PlacedTable> kept, bool trusting)
      : fields_(fields), files_(files), placed_(std::move(kept)), all_(links), trusting_(trusting) {
    for (const Link& link : links.found) {
      if (link.child != link.parent && !files.used.contains(link.field)) links_.push_back(&link);
    }
    for (const Link* const link : links_) to_parent_[link->parent].push_back(link);
    for (size_t table = 0; table < fields.table_count(); ++table) {
      if (!files.naming.contains(table) && LooksLikePackages(fields, links, table, files))
        priced_.push_back(table);
    }
    for (const PlacedTable& one : placed_) ties_[one.table] = {one.tie, 0};
    for (const Link* const link : links_) {
      if (NamesOwnerOfMostFiles(*link)) AddOwner(link->parent, link->child);
    }
  }

  std::vector<PlacedTable> Run(std::optional<size_t> first) {
    std::optional<PlacedTable> root;
    if (first && !IsPlaced(*first)) {
      root = PlacedTable{.table = *first};
    } else {
      Grow();
      root = NextRoot();
    }
    for (; root; root = NextRoot()) {
      ties_[root->table] = {PackageRelation::kPackage, 0};
      placed_.push_back(*std::move(root));
      const size_t at = placed_.size() - 1;
      Grow();
      placed_[at].dependents = placed_.size() - at - 1;
    }
    for (PlacedTable& one : placed_) AddOtherWays(&one);
    return std::move(placed_);
  }

  double MeritOf(size_t table, const Field* title) const { return Judge(table, title).score; }

 private:
  bool IsPlaced(size_t table) const { return ties_.contains(table); }
  double Filled(const Link& link) const {
    const size_t rows = link.field->sample->size();
    if (rows == 0) return 1;
    if (link.part == nullptr) return Ratio(link.field->held, rows);
    size_t held = 0;
    for (const Link* const other : links_) {
      if (other->field == link.field) held += other->part->held;
    }
    return Ratio(held, rows);
  }

  bool NamesOwnerOfMostFiles(const Link& link) const {
    return files_.naming.contains(link.child) && link.certain && link.part != nullptr &&
           link.part->held * 2 > link.field->sample->size() &&
           TitleOf(fields_, link.parent, files_) != nullptr;
  }

  // Also adds the tables that sort its rows into several groups. But a table that the row of a file
  // names beside its owner only says who has uploaded it.
  void AddOwner(size_t table, size_t of_files) {
    if (!owners_.insert(table).second) return;
    for (const Link* const link : links_) {
      if (link->child != table || !link->certain || link->field->ids.size() < 2) continue;
      const auto beside = [&](const Link* other) {
        return other->child == of_files && other->parent == link->parent &&
               other->part == nullptr && other->field->held > 0;
      };
      if (std::ranges::none_of(links_, beside)) AddOwner(link->parent, of_files);
    }
  }

  bool HangsOn(size_t table, size_t above) const {
    if (table == above) return true;
    const auto placed = std::ranges::find(placed_, table, &PlacedTable::table);
    // The way of a given rule is not known here.
    if (placed->link == nullptr)
      return placed->tie != PackageRelation::kPackage &&
             std::ranges::find(placed_, above, &PlacedTable::table)->kept;
    const auto leads_there = [&](const Link* link) { return HangsOn(link->parent, above); };
    return placed->tie != PackageRelation::kMember || leads_there(placed->link) ||
           std::ranges::any_of(placed->others, leads_there);
  }

  // Rows of one table may have owners of different kinds: one column refers to several tables, or
  // each row fills only one of several columns.
  void AddOtherWays(PlacedTable* placed) {
    if (placed->tie != PackageRelation::kMember) return;
    const Link* const first = placed->link;
    for (const Link* const link : links_) {
      if (link->child != placed->table || link == first || !IsPlaced(link->parent)) continue;
      if ((!link->certain && !trusting_) || !CanBeMember(*link) ||
          HangsOn(link->parent, placed->table))
        continue;
      const Field& field = link->part != nullptr ? *link->part : *link->field;
      const auto overlaps = [&](const Link* other) {
        const Field& known = other->part != nullptr ? *other->part : *other->field;
        for (size_t row = 0; row < field.sample->size(); ++row) {
          if ((*field.sample)[row] && (*known.sample)[row]) return true;
        }
        return false;
      };
      const bool apart =
          first == nullptr ? link->part != nullptr : field.held > 0 && !overlaps(first);
      if (apart && std::ranges::none_of(placed->others, overlaps)) placed->others.push_back(link);
    }
  }

  // Returns the tables that lead to `root` and are not placed yet, and `root` itself.
  std::set<size_t> Below(size_t root) const {
    std::set<size_t> below = {root};
    for (std::vector<size_t> open = {root}; !open.empty();) {
      for (const size_t table : std::exchange(open, {})) {
        for (const Link* const link : to_parent_[table]) {
          if (!IsPlaced(link->child) && below.insert(link->child).second)
            open.push_back(link->child);
        }
      }
    }
    return below;
  }

  bool HasFiles(size_t table) const {
    return files_.naming.contains(table) || files_.holding.contains(table);
  }

  // Whether a table with titles, amounts and dependents refers to these tables, but in no order.
  // Then they are lists from which packages choose, such as the vendors.
  bool ServesPackages(const std::set<size_t>& tables) const {
    std::map<size_t, bool> owned;
    for (const size_t table : tables) {
      for (const Link* const link : to_parent_[table]) {
        if (link->field->held > 0)
          owned[link->child] |= link->cascades || link->field->order >= 0.5;
      }
    }
    return std::ranges::any_of(owned, [this](const auto& child) {
      return !child.second && LooksLikePackages(fields_, all_, child.first, files_) &&
             (HasFiles(child.first) || Below(child.first).size() > 1);
    });
  }

  // Scores a table as that of the packages. All weights are heuristics.
  Root Judge(size_t table, const Field* title) const {
    Root root{
        .placed = {.table = table, .title = title, .value = ValueOf(fields_, all_, table, files_)}};
    const PlacedTable& placed = root.placed;
    if (files_.naming.contains(table) && placed.value == nullptr) return root;
    const std::set<size_t> below = Below(table);
    // Large applications have many tables that an office never uses.
    for (const size_t one : below)
      root.score += HasFiles(one) ? 3 : fields_.table(one).rows > 0 ? 1 : 0.1;
    if (placed.value == nullptr && ServesPackages(below)) root.score *= 0.1;
    // Vendors and their papers are no packages only because the way from the real ones is not
    // found.
    const auto in_use =
        std::ranges::count_if(below, [this](size_t one) { return fields_.table(one).rows > 0; });
    const auto outside = [&below](size_t one) { return !below.contains(one); };
    if (placed.value == nullptr && in_use <= 5 && std::ranges::any_of(priced_, outside))
      root.score *= 0.05;
    // Many tables hang on the people, and on the only project. But the files say whose they are.
    if (placed.value == nullptr && !owners_.empty() && !owners_.contains(table)) root.score *= 0.2;
    const bool leads_to_files =
        std::ranges::any_of(below, [this](size_t one) { return HasFiles(one); });
    if (!leads_to_files && !files_.naming.empty())
      root.score *= placed.value == nullptr ? 0.3 : 0.6;
    if (placed.title != nullptr) {
      root.score *= 3 + static_cast<double>(std::min<size_t>(placed.title->bytes, 60)) / 100;
    }
    if (placed.value != nullptr) root.score *= 2;
    std::set<size_t> children;
    bool owns = false;
    for (const Link* const link : to_parent_[table]) {
      children.insert(link->child);
      owns = owns || link->cascades || link->field->order >= 0.5;
    }
    if (!owns) root.score *= 0.6;
    // A table that only sorts the rows of one other table into groups, such as budget lines.
    if (children.size() == 1 && !files_.holding.contains(table)) {
      const size_t child = *children.begin();
      const bool many = fields_.table(child).rows >= 3 * fields_.table(table).rows;
      if (many && TitleOf(fields_, child, files_) != nullptr && Below(child).size() > 2) {
        root.score *= 0.7;
      }
    }
    return root;
  }

  // A second table of packages must look like the first, and no package may refer to it.
  bool IsFurtherRoot(const PlacedTable& root) const {
    const auto mentions = [this](const Link* link) { return IsPlaced(link->child); };
    const bool has_files =
        files_.holding.contains(root.table) || files_.naming.contains(root.table);
    return root.title != nullptr && root.value != nullptr &&
           (Below(root.table).size() > 1 || has_files) &&
           std::ranges::none_of(to_parent_[root.table], mentions);
  }

  std::optional<PlacedTable> NextRoot() const {
    std::vector<Root> roots;
    for (size_t table = 0; table < fields_.table_count(); ++table) {
      if (IsPlaced(table) || fields_.table(table).key.empty()) continue;
      Root root = Judge(table, TitleOf(fields_, table, files_));
      const bool alone = Below(table).size() == 1 && !files_.holding.contains(table);
      if (root.score == 0 || (alone && root.placed.title == nullptr)) continue;
      if (placed_.empty() || IsFurtherRoot(root.placed)) roots.push_back(std::move(root));
    }
    if (roots.empty()) return std::nullopt;
    std::ranges::stable_sort(roots, std::greater{}, &Root::score);
    PlacedTable best = roots.front().placed;
    for (size_t i = 1; i < roots.size() && roots[i].score >= 0.6 * roots[0].score; ++i) {
      best.rivals.push_back(roots[i].placed.table);
    }
    return best;
  }

  // A vendor may note his last package. He does not belong to it, because packages refer to him.
  bool OnlyMentions(const Link& link) const {
    const auto is_placed = [this](const Link* other) { return IsPlaced(other->child); };
    return Filled(link) < 0.9 && std::ranges::any_of(to_parent_[link.child], is_placed);
  }

  bool CanBeMember(const Link& link) const {
    const PackageRelation parent = ties_.at(link.parent).first;
    return link.to_key &&
           (parent == PackageRelation::kPackage || parent == PackageRelation::kMember);
  }

  bool LeadsDown(const Link& link) const {
    if (IsPlaced(link.child) || !IsPlaced(link.parent) || OnlyMentions(link)) return false;
    if ((!link.certain && !trusting_) || (link.part != nullptr && !CanBeMember(link))) return false;
    // Vendors may have envelopes too, so only files hang on an envelope.
    const bool has_files =
        files_.naming.contains(link.child) ||
        (files_.holding.contains(link.child) && TitleOf(fields_, link.child, files_) == nullptr);
    if (ties_.at(link.parent).first == PackageRelation::kPointedAt && !has_files) return false;
    // A table of files has only one number.
    if (files_.numbered.contains(link.child)) return link.certain && CanBeMember(link);
    return CanBeMember(link) ||
           (link.certain && FitsTemplate(link.field->value) && FitsTemplate(link.target->value));
  }

  // An envelope has files and no name, and one row refers to it. A vendor has a name.
  bool LeadsToEnvelope(const Link& link) const {
    if (!IsPlaced(link.child) || IsPlaced(link.parent) || !link.certain || link.part != nullptr)
      return false;
    if (files_.naming.contains(link.parent) || link.field->held == 0) return false;
    const auto has_files = [this](size_t table) { return HasFiles(table); };
    return link.field->MostlyUnique() && TitleOf(fields_, link.parent, files_) == nullptr &&
           std::ranges::any_of(Below(link.parent), has_files);
  }

  // Of several ways to a package, the one wins that most rows have, then the surest and shortest.
  auto Merit(const Link& link) const {
    // A link for some kinds of rows waits for one that holds for all. A file's owner does not wait.
    const auto for_all = [&](const Link* other) {
      return other->child == link.child && other->part == nullptr && other->certain &&
             other->field->held > 0 && Filled(*other) >= 0.9;
    };
    const bool waits = link.part != nullptr && !files_.naming.contains(link.child) &&
                       std::ranges::any_of(links_, for_all);
    return std::tuple(CanBeMember(link), !waits, std::lround(Filled(link) * 10), link.certain,
                      -ties_.at(link.parent).second, link.field->ids.size());
  }

  // Once a link's parent is placed, its merit is fixed, and it can only cease to lead down.
  void Grow() {
    std::map<std::pair<decltype(Merit({})), ptrdiff_t>, const Link*, std::greater<>> ways;
    for (size_t seen = 0;;) {
      for (; seen < placed_.size(); ++seen) {
        for (const Link* const link : to_parent_[placed_[seen].table])
          ways[{Merit(*link), links_.front() - link}] = link;  // of equal ones, the first wins
      }
      if (!ways.empty()) {
        const Link* const best = ways.extract(ways.begin()).mapped();
        if (!LeadsDown(*best)) continue;
        Add(best->child, CanBeMember(*best) ? PackageRelation::kMember : PackageRelation::kByValue,
            best, best->parent);
        continue;
      }
      const auto up =
          std::ranges::find_if(links_, [this](auto* one) { return LeadsToEnvelope(*one); });
      if (up == links_.end()) return;
      Add((*up)->parent, PackageRelation::kPointedAt, *up, (*up)->child);
    }
  }

  void Add(size_t table, PackageRelation tie, const Link* link, size_t through) {
    ties_[table] = {tie, ties_.at(through).second + 1};
    placed_.push_back({.table = table, .tie = tie, .link = link});
  }

  const Fields& fields_;
  const FileUse& files_;
  std::vector<PlacedTable> placed_;
  const Links& all_;
  const bool trusting_;
  std::vector<size_t> priced_;      // the tables with titles and amounts
  std::set<size_t> owners_;         // of the files, if their rows name a table
  std::vector<const Link*> links_;  // without those that lead to files
  std::vector<std::vector<const Link*>> to_parent_{fields_.table_count()};  // the same, by parent
  std::map<size_t, std::pair<PackageRelation, int>> ties_;  // with the distance from the package
};

}  // namespace

const Field* TitleOf(const Fields& fields, size_t table, const FileUse& files) {
  const Field* best = nullptr;
  double most = 0;
  for (const Field& field : fields.Of(table)) {
    if (!field.is_title || files.used.contains(&field)) continue;
    const double filled = Ratio(field.filled, field.sample->size());
    const double distinct = Ratio(field.ids.size(), field.filled);
    // The title usually stands before descriptions and notes, so a later one must be much better.
    if (filled * distinct > most * 1.3) {
      most = filled * distinct;
      best = &field;
    }
  }
  return best;
}

bool LooksLikePackages(const Fields& fields, const Links& links, size_t table,
                       const FileUse& files) {
  return TitleOf(fields, table, files) != nullptr &&
         ValueOf(fields, links, table, files) != nullptr;
}

const Field* MoneyOf(const Fields& fields, const Links& links, size_t table, const FileUse& files) {
  return ValueOf(fields, links, table, files, true);
}

double MeritAsPackages(const Fields& fields, const Links& links, const FileUse& files, size_t table,
                       const Field* title) {
  Links sure = links;
  std::erase_if(sure.found,
                [](const Link& link) { return !link.certain || link.field->held == 0; });
  return Placer(fields, sure, files, {}, false).MeritOf(table, title);
}

std::vector<PlacedTable> PlaceTables(const Fields& fields, const Links& links, const FileUse& files,
                                     std::vector<PlacedTable> kept, bool trusting,
                                     std::optional<size_t> first) {
  return Placer(fields, links, files, std::move(kept), trusting).Run(first);
}

}  // namespace kembar::propose
