// SPDX-License-Identifier: Apache-2.0
// links.h — which column refers to which table, also where no foreign key says so.
//
// That all values of a column are keys of a table proves little: where keys count 1, 2, 3, every
// status and every amount of pieces is "a key" of most tables. So all tables compete for a column,
// also those that belong to no package. The best one is certain only if one of these holds:
//   - the values avoid the gaps between its keys, beyond chance;
//   - the names agree, or a second column names the table (owners.cc);
//   - the rows were written together with the rows that they name (write_times.h).
// A link that rests only on the range and the order of numbers is doubtful, and a person must
// decide (docs/reference/mapping.md, "Proposing a mapping").
//
// Thread-safety: a Linker belongs to one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "tools/office/propose/name_matcher.h"
#include "tools/office/propose/write_times.h"

namespace kembar::propose {

// A table with more rows is a parent only by a foreign key, because all its keys would be read.
inline constexpr uint64_t kParentRowsMax = 2'000'000;

struct Link {
  size_t child = 0, parent = 0;     // tables
  const Field* field = nullptr;     // of the child; the first one, if the link has several columns
  const Field* target = nullptr;    // of the parent
  std::string value, parent_value;  // as a rule names them
  bool to_key = false;              // `target` is the whole key of the parent
  bool certain = false;             // it does not rest only on the range and the order of numbers
  bool cascades = false;
  std::string evidence = {};
  // If set, the link holds only for the rows in which the value `where` has the text `is`.
  std::string where = {}, is = {};
  const Field* part = nullptr;  // the values of these rows
};

// A column whose values are keys of these tables, although that proves no link.
struct AmbiguousColumn {
  const Field* field = nullptr;
  std::vector<size_t> parents;                        // the best ones
  std::set<const std::vector<size_t>*> as_good = {};  // further ones, which the Linker keeps
};

struct Links {
  std::vector<Link> found;
  std::vector<AmbiguousColumn> doubts;

  const Link* Of(const Field& field) const;  // null: it has none
};

class Linker {
 public:
  Linker(Fields* fields, const NameMatcher& names, WriteTimes* times)
      : fields_(fields), names_(names), times_(times) {}

  // Reads the keys of the tables. Call it first.
  Status Load();
  Links FindAll() const;
  // Finds the table whose keys are the names of these folders. `above` names their parent folder.
  std::optional<Link> OfFolders(const Field& folders, const std::string& above) const;
  // Returns a doubtful link to this table, if no other table explains the column clearly better.
  std::optional<Link> Toward(const Field& field, size_t table) const;

 private:
  struct Target {
    const Field* field = nullptr;
    const IdSet* ids = nullptr;
    std::vector<size_t>* alike = nullptr;  // the tables of all targets with the same Traits
  };
  // All that Rank reads of a target, except for names.
  using Traits =
      std::tuple<const std::vector<int64_t>&, bool, ValueKind, bool, bool, std::string, uint64_t>;
  struct Candidate {
    const Target* target = nullptr;
    IdOverlap fit;
    NameAgreement names = NameAgreement::kNone;
    double score = 0;
  };

  void Index(Target* target);
  void AddDeclared(size_t table, Links* links) const;
  bool MayBeParent(const Field& field, const Candidate& candidate) const;
  // The targets that may be among the best explanations of a column, and those of these `tables`.
  std::set<const Target*> Shortlist(const Field& field, std::set<size_t> tables) const;
  // Returns the best explanations of a column in their order, and any of the table `also`. `own`:
  // as in NameMatcher::Between.
  std::vector<Candidate> Rank(const Field& field, const std::string& name, const SurveyedTable* own,
                              std::set<size_t> also = {}) const;
  bool OnlyEchoes(const Link& link, const std::vector<Link>& all) const;
  bool RunsThrough(const Field& field, const Candidate& candidate) const;
  std::optional<Link> Decide(const Field& field, const std::vector<Candidate>& ranked) const;

  // Returns the best key for a column, among those of the tables that `word` names.
  std::optional<Candidate> NamedByWord(const Field& field, const std::string& word) const;
  void LinkPairs(size_t table, Links* links) const;

  // Returns the one candidate with whose rows those of `field` were written; null: there is none.
  const Candidate* WrittenWith(const Field& field, const std::vector<Candidate>& ranked) const;

  // ---- owners.cc: a column that refers to different tables in different rows ----
  struct Kind;
  std::vector<Kind> KindsBy(const Field& field, const Field& sorter, const Links& links) const;
  std::vector<Kind> KindsInside(const Field& field) const;
  const Target* NamedTarget(const std::vector<std::string>& labels) const;
  std::vector<Link> LinksOfKinds(const Field& field, const std::vector<Kind>& kinds,
                                 bool paired) const;
  bool FailsForOneKind(const Link& link, const Field& sorter) const;
  // Replaces the links of such columns of the table by one link for each kind of row.
  void SplitByOwner(size_t table, Links* links) const;

  Fields* const fields_;
  const NameMatcher& names_;
  WriteTimes* const times_;
  mutable std::map<std::vector<std::string>, const Target*> named_;  // by NamedTarget
  std::vector<Target> targets_;
  std::map<Traits, std::vector<size_t>> alike_;
  std::vector<std::vector<const Target*>> of_table_{fields_->table_count()};
  // The first few of the targets that are alike, by their ids. With very many ids: under 0.
  std::map<int64_t, std::vector<const Target*>> with_id_;
};

}  // namespace kembar::propose
