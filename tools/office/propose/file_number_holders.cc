// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/file_number_holders.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <tuple>
#include <utility>

namespace kembar::propose {
namespace {

constexpr size_t kFirstChoicesMax = 12;
// So many rows are read for columns that nothing but their values speaks for.
constexpr uint64_t kDoubtfulRowsMax = 6'000'000;

// How many different values of the sample look like names of files.
size_t CountFileNames(const Field& field) {
  std::set<std::string_view> names;
  for (const Value& text : *field.sample) {
    if (text && LooksLikeFileName(*text)) names.insert(*text);
  }
  return names.size();
}

bool NamesAmongOthers(const Field& field, const Field& number) {
  return field.kind == ValueKind::kText && !number.ids.numeric &&
         CountFileNames(number) * 10 >= number.ids.size() * 9 &&
         CountFileNames(field) < field.ids.size();
}

// A column that may hold the numbers.
struct Suspect {
  FileNumberHolder holder;  // `why` is empty until it is chosen
  IdOverlap fit;
  NameAgreement names = NameAgreement::kNone;
  std::vector<size_t> ranks = {};  // of its numbers among all
};

// Which numbers the chosen columns hold.
struct Cover {
  std::vector<bool> held;
  size_t count = 0, twice = 0;
  std::vector<Suspect*> chosen = {};

  size_t Overlap(const Suspect& suspect) const {
    return static_cast<size_t>(
        std::ranges::count_if(suspect.ranks, [this](size_t rank) { return held[rank]; }));
  }
  void Add(Suspect* suspect) {
    for (const size_t rank : suspect->ranks) {
      ++(held[rank] ? twice : count);
      held[rank] = true;
    }
    // A number that has no row counts against the column, too.
    twice += suspect->holder.numbers.tried - suspect->holder.numbers.hits;
    chosen.push_back(suspect);
  }
  double Worth() const { return static_cast<double>(count) - static_cast<double>(twice) / 2; }
};

// Finds the holders for one field that may be the number. Run takes the columns with direct
// evidence first, then the best cover of the remaining numbers (ShareOut, a greedy set cover), and
// last the columns that resemble a chosen one (AddRelatives). All thresholds are heuristics.
class HolderSearch {
 public:
  HolderSearch(Fields* fields, const NameMatcher& names, const Links& links, WriteTimes* times,
               const Field& number, const IdSet& numbers)
      : fields_(fields),
        names_(names),
        links_(links),
        times_(times),
        number_(number),
        numbers_(numbers),
        cover_{.held = std::vector<bool>(numbers.size())} {}

  Status Run(const std::vector<const Field*>& kept, const std::vector<const Field*>& taken) {
    for (size_t table = 0; table < fields_->table_count(); ++table) {
      for (const Field& field : fields_->Of(table)) {
        if (table == number_.table || std::ranges::count(taken, &field) > 0) continue;
        Examine(field, std::ranges::count(kept, &field) > 0);
      }
    }
    std::ranges::stable_sort(suspects_, std::greater{}, [this](const Suspect& suspect) {
      const Field& field = *suspect.holder.field;
      const SurveyedTable& table = fields_->table(field.table);
      const double size =
          Ratio(field.ids.size(), table.sampled()) * static_cast<double>(table.rows);
      // Where all else is equal, the number is at the end of a chain, and late in its row.
      const bool last = std::ranges::count(links_.found, field.table, &Link::parent) == 0;
      const auto place = &field - fields_->Of(field.table).data();
      return std::tuple(suspect.names, suspect.fit.reach >= 0.5, std::lround(size), last, place);
    });
    for (Suspect& suspect : suspects_) {
      if (suspect.holder.why.empty()) continue;
      RETURN_IF_ERROR(Read(&suspect));
      cover_.Add(&suspect);
      suspect.holder.proven = true;
      ++proven_;
    }
    RETURN_IF_ERROR(ShareOut());
    RETURN_IF_ERROR(ProveChosen());
    RETURN_IF_ERROR(AddRelatives());
    DoubtUnlessIdentifying(kept);
    return {};
  }

  // What speaks for this field as the number.
  std::pair<size_t, double> Merit() const {
    return {proven_, cover_.Worth() / static_cast<double>(std::max<size_t>(numbers_.size(), 1))};
  }
  FileNumberHolders Found() const {
    FileNumberHolders found{.number = cover_.chosen.empty() ? nullptr : &number_, .columns = {}};
    for (const Suspect* const suspect : cover_.chosen) found.columns.push_back(suspect->holder);
    return found;
  }

 private:
  void Examine(const Field& field, bool kept) {
    const bool may_hold = field.kind == ValueKind::kNumber || field.kind == ValueKind::kText ||
                          field.kind == ValueKind::kList;
    // `counts`: a sequence fills the column, so it refers to nothing.
    if (!may_hold || field.column->counts || !FitsTemplate(field.column->name)) return;
    Suspect suspect{.holder = {.field = &field, .ids = nullptr, .numbers = {}, .why = {}},
                    .fit = IdOverlapOf(field, numbers_)};
    const IdOverlap& fit = suspect.fit;
    const Link* const link = links_.Of(field);
    // A polymorphic column: only the kinds of rows with a certain link to the number count.
    if (!kept && link != nullptr && link->part != nullptr) {
      for (const Link& one : links_.found) {
        if (one.field != &field || one.target != &number_ || !one.certain) continue;
        suspect.holder.link = &one;
        suspect.holder.why = one.evidence;
        suspects_.push_back(suspect);
      }
      return;
    }
    const bool linked =
        link != nullptr && link->target == &number_ && link->certain && link->value == field.value;
    if (kept || linked) {
      const bool plain = kept || fit.gaps >= kBeyondChance;
      const TimeCorrelation* const together = plain ? nullptr : &times_->Compare(field, number_);
      suspect.holder.why = kept ? "The given mapping has this rule."
                           : link->evidence.starts_with("A foreign key") ? "A foreign key says so."
                           : !plain && together->proves                  ? together->why
                                                                         : WhyCertain(fit);
      suspects_.push_back(std::move(suspect));
      return;
    }
    // Many empty columns are called "name" or "code". Only the name of a key says enough.
    if (fit.distinct == 0 &&
        std::ranges::count(fields_->table(number_.table).key, number_.value) == 0)
      return;
    // Two columns with the same few values, such as the author, both refer to a third table.
    const auto repeats = [](const Field& one) { return one.ids.size() * 4 < one.held; };
    if (repeats(field) && repeats(number_) && fit.gaps < kBeyondChance) return;
    const bool among_others = fit.matched >= 3 && NamesAmongOthers(field, number_) &&
                              fit.matched * 10 >= CountFileNames(field) * 6;
    if ((fit.distinct > 0 && fit.share() < 0.6 && !among_others) || IsExplained(field, link))
      return;
    const SurveyedTable& own = fields_->table(field.table);
    suspect.names = names_.Between(field.value, &own, number_);
    const bool is_key = &field == fields_->KeyOf(field.table);
    const bool no_count =
        RepeatsKey(field.value, number_.value) || (field.MostlyUnique() && fit.reach >= 0.5);
    if (fit.gaps >= kBeyondChance ||
        (suspect.names == NameAgreement::kWhole && !is_key && no_count &&
         (fit.distinct > 0 || field.kind == number_.kind))) {
      suspect.holder.why = WhyCertain(fit);
    } else if (is_key) {
      return;
    } else if (const TimeCorrelation& together = times_->Compare(field, number_); together.proves) {
      suspect.holder.why = together.why;
    }
    suspects_.push_back(std::move(suspect));
  }

  // Many tables have a "score" or a "line", with the same name and the same values. A number that
  // is no key of the files therefore needs wide gaps.
  void DoubtUnlessIdentifying(const std::vector<const Field*>& kept) {
    const SurveyedTable& table = fields_->table(number_.table);
    const bool in_key = !table.key.empty() && table.key[0] == number_.value;
    if (in_key || number_.column->unique || numbers_.ids.empty()) return;
    const auto steps =
        static_cast<size_t>((numbers_.ids.back() - numbers_.ids.front()) / numbers_.step);
    const bool sparse = steps >= 5 * numbers_.size() || numbers_.ids.front() >= 1'000;
    const bool shared_out = table.key.empty() && numbers_.ids.front() >= 1'000;
    for (Suspect* const suspect : cover_.chosen) {
      const bool by_gaps = sparse && suspect->fit.gaps >= kBeyondChance;
      if (!by_gaps && !shared_out && std::ranges::count(kept, suspect->holder.field) == 0)
        suspect->holder.proven = false;
    }
    proven_ = static_cast<size_t>(std::ranges::count_if(
        cover_.chosen, [](const Suspect* one) { return one->holder.proven; }));
  }

  static std::string WhyCertain(const IdOverlap& fit) {
    return fit.gaps >= kBeyondChance ? "Chance cannot explain that." : "The names agree.";
  }

  // Numbers that never repeat may look like references to any table of their size. So such a link
  // gives way, unless its table has no other.
  bool IsExplained(const Field& field, const Link* link) const {
    if (link == nullptr || link->target == &number_) return false;
    const auto another = [&](const Link& other) {
      return other.child == field.table && other.field != &field && other.parent != number_.table;
    };
    return link->certain || !field.MostlyUnique() || std::ranges::none_of(links_.found, another);
  }

  Status Read(Suspect* suspect) {
    FileNumberHolder& holder = suspect->holder;
    if (holder.ids != nullptr) return {};
    if (holder.link != nullptr) {
      holder.ids = &holder.link->part->ids;
    } else {
      ASSIGN_OR_RETURN(holder.ids, fields_->AllIds(*holder.field));
    }
    for (const int64_t id : holder.ids->ids) {
      if (const std::optional<size_t> rank = numbers_.RankOf(id)) suspect->ranks.push_back(*rank);
    }
    holder.numbers = {suspect->ranks.size(), holder.ids->size()};
    return {};
  }

  // Whether the sample alone shows that the chosen columns hold a part of its numbers.
  double HeldShare(const Suspect& suspect) const {
    const std::vector<int64_t>& ids = suspect.holder.field->ids.ids;
    const auto held = std::ranges::count_if(ids, [this](int64_t id) {
      const std::optional<size_t> rank = numbers_.RankOf(id);
      return rank && cover_.held[*rank];
    });
    return Ratio(static_cast<size_t>(held), ids.size());
  }

  Status ShareOut() {
    std::vector<Suspect*> open;
    uint64_t rows = 0;
    for (Suspect& suspect : suspects_) {
      const Field& field = *suspect.holder.field;
      const SurveyedTable& table = fields_->table(field.table);
      const bool large = table.rows > table.sampled();
      // A file that several packages share repeats its number. A status repeats it far more often.
      const bool varied = field.ids.size() * 5 >= field.held * 2 || field.kind == ValueKind::kList;
      if (!suspect.holder.why.empty() || suspect.fit.share() < 0.75 || !varied) continue;
      if (HeldShare(suspect) > 0.34) continue;
      if (large && suspect.names == NameAgreement::kNone && field.order < 0.3) continue;
      if (large && rows + table.rows > kDoubtfulRowsMax) continue;
      if (large) rows += table.rows;
      RETURN_IF_ERROR(Read(&suspect));
      open.push_back(&suspect);
    }
    Cover best = cover_;
    for (size_t first = 0; first < std::min(open.size(), kFirstChoicesMax); ++first) {
      Cover cover = cover_;
      cover.Add(open[first]);
      for (Suspect* const suspect : open) {
        const bool fits = cover.Overlap(*suspect) * 3 <= suspect->ranks.size();
        if (suspect != open[first] && fits) cover.Add(suspect);
      }
      if (cover.Worth() > best.Worth()) best = std::move(cover);
    }
    // Many files may belong to nobody. In an unusual range, few numbers are evidence enough.
    const bool unusual = !numbers_.ids.empty() && numbers_.ids.front() >= 100;
    if (best.count * (unusual ? 10 : 2) < numbers_.size()) return {};
    cover_ = std::move(best);
    for (Suspect* const suspect : cover_.chosen) {
      if (!suspect->holder.why.empty()) continue;
      suspect->holder.why = "With the other such columns it holds " +
                            PartText(cover_.count, numbers_.size()) + " numbers, and few twice.";
    }
    return {};
  }

  // How unlikely it is, in nats, that the column meets so few numbers of the other chosen columns.
  // Only the stretch counts in which both have numbers.
  double Interleaving(const Suspect& suspect) const {
    std::vector<bool> others(numbers_.size());
    size_t low = SIZE_MAX, high = 0;
    for (const Suspect* const other : cover_.chosen) {
      if (other == &suspect || other->ranks.empty()) continue;
      for (const size_t rank : other->ranks) others[rank] = true;
    }
    // A run of numbers avoids other runs by itself, so each run counts once.
    size_t runs = 0, twice = 0;
    for (size_t i = 0; i < suspect.ranks.size(); ++i) {
      const size_t rank = suspect.ranks[i];
      if (others[rank]) ++twice;
      if (rank > 0 && others[rank - 1] && !others[rank] && i > 0) ++runs;
      low = std::min(low, rank);
      high = rank;
    }
    if (runs < 5 || twice * 20 > suspect.ranks.size()) return 0;
    size_t taken = 0;
    for (size_t rank = low; rank <= high; ++rank) taken += others[rank] ? 1U : 0U;
    // Draw as many numbers from that stretch, and miss all that are taken.
    const size_t all = high - low + 1;
    double evidence = 0;
    for (size_t i = 0; i < suspect.ranks.size() - 4 * twice; ++i)
      evidence += std::log(Ratio(all - i, all - taken - i));
    return evidence;
  }

  // Whether the chosen columns may as well share out the keys of another table.
  Result<bool> HasRival() {
    IdSet held;
    for (size_t rank = 0; rank < numbers_.size(); ++rank) {
      if (cover_.held[rank]) held.ids.push_back(numbers_.ids[rank]);
    }
    for (size_t table = 0; table < fields_->table_count(); ++table) {
      const Field* const key = fields_->KeyOf(table);
      const uint64_t rows = fields_->table(table).rows;
      if (key == nullptr || table == number_.table || rows > kParentRowsMax) continue;
      if (rows * 10 < held.size() * 8 || rows * 10 > numbers_.size() * 12) continue;
      ASSIGN_OR_RETURN(const IdSet* const keys, fields_->AllIds(*key));
      const auto is_key = [keys](int64_t id) { return keys->RankOf(id).has_value(); };
      if (keys->size() <= numbers_.size() && std::ranges::all_of(held.ids, is_key)) return true;
    }
    return false;
  }

  // Looks for a second kind of evidence for the columns that ShareOut has chosen.
  Status ProveChosen() {
    const auto open = [](const Suspect* one) { return !one->holder.proven; };
    if (std::ranges::none_of(cover_.chosen, open)) return {};
    ASSIGN_OR_RETURN(const bool rival, HasRival());
    // Columns that share out the keys of a smaller table never reach the newest numbers.
    size_t newest = 0;
    for (const Suspect* const one : cover_.chosen)
      newest = std::max(newest, one->ranks.empty() ? 0 : one->ranks.back() + 1);
    const bool whole =
        !rival && cover_.count * 10 >= newest * 8 && newest * 20 >= numbers_.size() * 19;
    for (Suspect* const suspect : cover_.chosen) {
      FileNumberHolder& holder = suspect->holder;
      if (holder.proven || holder.numbers.share() < 0.9) continue;
      const double apart = whole ? Interleaving(*suspect) : 0;
      if (apart >= kBeyondChance / 2 && apart + suspect->fit.place >= kBeyondChance * 0.75) {
        holder.why +=
            " Its numbers fall into the gaps that they leave, which chance cannot explain.";
      } else if (suspect->names == NameAgreement::kPartial && holder.field->MostlyUnique() &&
                 !rival) {
        holder.why += " The names agree in part.";
      } else {
        continue;
      }
      holder.proven = true;
      ++proven_;
    }
    return {};
  }

  // Columns of that name may refer to something else in other tables.
  bool NameMeansFiles(const FileNumberHolder& holder) const {
    const auto means_other = [&](const Link& link) {
      return link.certain && link.field->held > 0 && link.field->value == holder.field->value &&
             link.child != number_.table && link.parent != number_.table;
    };
    return !HoldsOtherTextsToo(holder, number_) && std::ranges::none_of(links_.found, means_other);
  }

  // Returns a proven column whose own words end like those of this one: "…_attachment".
  const Field* ProvenNamesake(const Field& field) const {
    const std::vector<std::string> words = names_.OwnWords(field);
    for (const Suspect* const other : cover_.chosen) {
      if (!NameMeansFiles(other->holder)) continue;
      const std::vector<std::string> its = names_.OwnWords(*other->holder.field);
      if (other->holder.proven && !words.empty() && !its.empty() && words.back() == its.back())
        return other->holder.field;
    }
    return nullptr;
  }

  // Returns what speaks for a column whose numbers repeat, or that has none yet. Empty: nothing.
  std::string WhyRelative(const Suspect& suspect, const std::vector<Suspect*>& sure) const {
    const Field& field = *suspect.holder.field;
    const IdOverlap& fit = suspect.fit;
    if (fit.distinct > 0 ? fit.share() < 0.75 : field.kind != number_.kind) return {};
    const std::vector<std::string> words = names_.OwnWords(field);
    for (const Suspect* const other : sure) {
      const Field& known = *other->holder.field;
      if (!NameMeansFiles(other->holder)) continue;
      const std::vector<std::string> its_words = names_.OwnWords(known);
      if (!words.empty() && !its_words.empty() && words.back() == its_words.back()) {
        return "Its name ends like that of " + fields_->NameOf(known) + ".";
      }
      if (IdOverlapOf(field, *other->holder.ids).gaps >= kBeyondChance) {
        return "It repeats the numbers of " + fields_->NameOf(known) + ".";
      }
    }
    if (fit.distinct == 0 || HeldShare(suspect) > 0) return {};
    const double free = 1 - Ratio(cover_.count, numbers_.size());
    const bool rare = std::pow(free, static_cast<double>(fit.distinct)) <= 0.05 || fit.place >= 6;
    const bool like_status = field.ids.ids.back() <= 10 && suspect.names == NameAgreement::kNone;
    return rare && !like_status ? "No other column holds these numbers." : "";
  }

  Status AddRelatives() {
    const std::vector<Suspect*> sure = cover_.chosen;
    for (Suspect& suspect : suspects_) {
      if (sure.empty() || !suspect.holder.why.empty()) continue;
      suspect.holder.why = WhyRelative(suspect, sure);
      if (suspect.holder.why.empty()) continue;
      RETURN_IF_ERROR(Read(&suspect));
      const size_t twice = cover_.twice;
      cover_.Add(&suspect);
      cover_.twice = twice;  // it is expected to repeat numbers
    }
    for (Suspect* const suspect : cover_.chosen) {
      FileNumberHolder& holder = suspect->holder;
      const Field* const known = holder.proven ? nullptr : ProvenNamesake(*holder.field);
      // "jumlah_berkas" ends like "id_berkas", but it counts.
      const IdSet& ids = holder.field->ids;
      const bool may_count = ids.size() > 0 && ids.ids.front() <= 20 &&
                             (ids.size() < 8 || ids.size() < holder.field->held);
      if (known == nullptr || may_count) continue;
      holder.why = "Its name ends like that of " + fields_->NameOf(*known) + ".";
      holder.proven = true;
    }
    return {};
  }

  Fields* const fields_;
  const NameMatcher& names_;
  const Links& links_;
  WriteTimes* const times_;
  const Field& number_;
  const IdSet& numbers_;
  std::vector<Suspect> suspects_;
  Cover cover_;
  size_t proven_ = 0;
};

}  // namespace

bool HoldsOtherTextsToo(const FileNumberHolder& holder, const Field& number) {
  return holder.numbers.hits < holder.numbers.tried && NamesAmongOthers(*holder.field, number);
}

Result<FileNumberHolders> FindHolders(Fields* fields, const NameMatcher& names, const Links& links,
                                      WriteTimes* times, const FileTable& table,
                                      const std::vector<const Field*>& kept,
                                      const std::vector<const Field*>& taken) {
  FileNumberHolders best;
  std::pair<size_t, double> best_merit;
  // The fields of a table lie in one vector, so the map has them in the order of the columns.
  for (const auto& [number, ids] : table.all_ids) {
    // A column that refers to another table names the owner of a file, not the file.
    const Link* const link = links.Of(*number);
    if (link != nullptr && (link->certain || link->part != nullptr) && !table.kept) continue;
    HolderSearch search(fields, names, links, times, *number, ids);
    RETURN_IF_ERROR(search.Run(kept, taken));
    if (search.Merit() <= best_merit) continue;
    best_merit = search.Merit();
    best = search.Found();
  }
  return best;
}

}  // namespace kembar::propose
