// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/draft.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "replicator/base/config_text.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/office/propose/proposal_text.h"
#include "tools/office/propose/row_folders.h"
#include "tools/office/propose/row_kinds.h"

namespace kembar::propose {
namespace {

constexpr size_t kFolderDepthMax = 6;
constexpr char kOptionalLine[] = "optional = true\n";

// Works in phases, each on the results of those before:
// 1. Find the tables whose rows name files (`file_tables_`), and their "holders": the columns that
//    refer to such a row by its number (`holders_`).
// 2. "Place" the tables: decide which are packages, and how the others lead to one (`placed_`).
// 3. Write the rules for tables, then for files, then for folders. `states_` tracks the files that
//    a rule explains, so that rules for folders take only the rest.
// "Kept" is what the given mapping has already. It counts as true, and is not proposed again.
class Proposer {
 public:
  // `trusting`: it also proposes what only chance may support.
  Proposer(Study* study, const mapping::Mapping& given, bool trusting)
      : given_(given),
        trusting_(trusting),
        study_(study),
        fields_(study->fields),
        linker_(study->linker),
        index_(study->index),
        links_(study->links),
        states_(index_.paths().size(), FileUseState::kUnnamed) {}

  Result<FileUse> FindFiles() {
    ASSIGN_OR_RETURN(std::vector<FileTable> kept, KeptFileTables());
    ASSIGN_OR_RETURN(file_tables_, FindFileTables(fields_, index_, std::move(kept)));
    DropPartsOfFolders(*study_, &file_tables_);
    for (FileTable& table : file_tables_) RETURN_IF_ERROR(SettleKind(fields_, index_, &table));
    doubts_ = !std::ranges::all_of(links_.found, &Link::certain);
    if (!trusting_ &&
        std::erase_if(file_tables_, [](const FileTable& one) { return one.doubtful; }) > 0)
      doubts_ = true;
    RETURN_IF_ERROR(FindAllHolders());
    return use_;
  }

  Result<RuleDraft> Run(const ExampleFit* example) {
    RETURN_IF_ERROR(FindFiles().status());
    example_ = example;
    const auto first = example != nullptr ? fields_.IndexOf(example->table) : std::nullopt;
    // Dropping a holder frees its column to be a link, which may place further tables. Holders only
    // get fewer, so this ends.
    do {
      placed_ = PlaceTables(fields_, links_, use_, KeptTables(), trusting_, first);
    } while (DropChildHolders());
    for (const PlacedTable& placed : placed_) AddTableRules(placed);
    for (size_t i = 0; i < file_tables_.size(); ++i) AddFileRules(file_tables_[i], holders_[i]);
    for (const FileTable& table : file_tables_) {
      AddVersionRules(table);
      if (table.kept)
        RETURN_IF_ERROR(AddOtherKinds(fields_, index_, given_, table, &proposal_.rules));
    }
    RETURN_IF_ERROR(AddFolderRules());
    NoteUnits();
    ListUnassignedTables();
    RETURN_IF_ERROR(study_->times.status());
    proposal_.has_packages = !placed_.empty();
    return RuleDraft{std::move(proposal_), std::move(states_), doubts_, std::move(units_)};
  }

 private:
  std::string NameOf(size_t table) const { return fields_.table(table).name.Display(); }
  const PlacedTable* PlaceOf(size_t table) const {
    const auto found = std::ranges::find(placed_, table, &PlacedTable::table);
    return found == placed_.end() ? nullptr : &*found;
  }
  void AddRule(const char* kind, size_t table, std::string evidence, std::string keys) {
    proposal_.rules.push_back({kind, NameOf(table), std::move(evidence), std::move(keys)});
  }

  // ---- What the given mapping has ----

  std::vector<PlacedTable> KeptTables() const {
    std::vector<PlacedTable> kept;
    for (size_t table = 0; table < fields_.table_count(); ++table) {
      const TableName& name = fields_.table(table).name;
      const mapping::NumberedTable* const numbered = given_.attachments().Find(name);
      if (given_.FindPackage(name) != nullptr) {
        kept.push_back({.table = table, .tie = PackageRelation::kPackage, .kept = true});
      } else if (given_.FindMember(name) != nullptr) {
        kept.push_back({.table = table, .tie = PackageRelation::kMember, .kept = true});
      } else if (numbered != nullptr && !numbered->has_files) {
        const auto points_at = [&name](const mapping::AttachmentColumn& rule) {
          return rule.to == name && !rule.optional;
        };
        const bool envelope = std::ranges::any_of(given_.attachments().columns(), points_at);
        kept.push_back({.table = table,
                        .tie = envelope ? PackageRelation::kPointedAt : PackageRelation::kByValue,
                        .kept = true});
      }
    }
    return kept;
  }

  Result<std::vector<FileTable>> KeptFileTables() const {
    std::vector<FileTable> kept;
    for (const mapping::NumberedTable& rule : FileRulesOf(given_)) {
      const std::optional<size_t> table = fields_.IndexOf(rule.table);
      if (!table || !fields_.table(*table).unread.empty()) continue;
      const auto exists = [&](const auto& name) { return fields_.Column(*table, name) != nullptr; };
      if (!std::ranges::all_of(rule.path.Columns(), exists)) continue;
      FileTable& read = kept.emplace_back(FileTable{
          .table = *table, .rule = rule, .only = OwnCondition(given_, rule.table), .kept = true});
      const Field* const number = fields_.Matching(*table, rule.number);
      RETURN_IF_ERROR(ReadFileTable(fields_, index_, number, &read));
      if (number == nullptr) read.all_ids.clear();
    }
    return kept;
  }

  std::vector<const Field*> KeptHolders(size_t to) const {
    std::vector<const Field*> kept;
    for (const mapping::AttachmentColumn& rule : given_.attachments().columns()) {
      const std::optional<size_t> table = fields_.IndexOf(rule.table);
      if (!table || rule.to != fields_.table(to).name) continue;
      if (const Field* const field = fields_.Matching(*table, rule.column)) kept.push_back(field);
    }
    return kept;
  }

  // ---- Files ----

  Status FindAllHolders() {
    std::vector<const Field*> taken;
    for (const FileTable& table : file_tables_) {
      for (const Field& field : fields_.Of(table.table)) {
        const bool in_path = table.path == field.value ||
                             (field.kind == ValueKind::kText &&
                              table.path.find("{" + field.value + "}") != std::string::npos);
        if ((in_path && links_.Of(field) == nullptr) || field.value == table.size) {
          use_.used.insert(&field);
        }
      }
      FileNumberHolders& holders = holders_.emplace_back();
      // Only the first rule of a table can have a number, and only if it holds for all rows.
      if (!use_.naming.insert(table.table).second || !table.only.where.empty()) continue;
      // What refers to the table of packages means the package, even if that has a file.
      if (!table.kept && LooksLikePackages(fields_, links_, table.table, use_) &&
          IsParent(table.table)) {
        continue;
      }
      ASSIGN_OR_RETURN(holders, study_->HoldersOf(table, KeptHolders(table.table), taken));
      const auto unproven = [this](const FileNumberHolder& one) {
        return !one.proven && !trusting_;
      };
      if (std::erase_if(holders.columns, unproven) > 0) doubts_ = true;
      if (holders.columns.empty()) holders = {};
      const bool only_paths = !table.kept && table.size.empty() && table.hash.empty();
      if (only_paths && IsListOfNames(table.table, holders)) holders = {};
      if (holders.number != nullptr) use_.numbered.insert(table.table);
      for (const FileNumberHolder& holder : holders.columns) {
        taken.push_back(holder.field);
        if (holder.link == nullptr) use_.used.insert(holder.field);
        use_.holding.insert(holder.field->table);
      }
    }
    return {};
  }

  // Officials may have a photo. What refers to them, again and again, does not mean the photo.
  bool IsListOfNames(size_t table, const FileNumberHolders& holders) const {
    const auto means_file = [](const FileNumberHolder& one) {
      return one.field->held > 0 && one.field->MostlyUnique();
    };
    return TitleOf(fields_, table, use_) != nullptr &&
           std::ranges::none_of(holders.columns, means_file);
  }

  // Whether several rows of some table refer to one row of this table.
  bool IsParent(size_t table) const {
    return std::ranges::any_of(links_.found, [table](const Link& link) {
      return link.parent == table && !link.field->MostlyUnique();
    });
  }

  // A table with a path may be an ordinary member, such as that of the bids. A table that has no
  // other path to a package is then its child, and does not hold a number of a file. If all its
  // rows have a package, no guess about its numbers is needed either. Returns whether it changed
  // anything.
  bool DropChildHolders() {
    bool any = false;
    for (size_t i = 0; i < file_tables_.size(); ++i) {
      const PlacedTable* const placed = PlaceOf(file_tables_[i].table);
      if (placed == nullptr) continue;
      const Field* const up = placed->link == nullptr ? nullptr : placed->link->field;
      const bool all_placed = up == nullptr || up->filled == up->sample->size();
      // `part` is set for a polymorphic link, whose parent table depends on the row.
      const bool names_owner = up != nullptr && placed->link->part != nullptr;
      // A row would get the files of all owners whose rows have its number.
      const Field* const number = holders_[i].number;
      const bool mixes = names_owner && number != nullptr && number->ids.size() < number->held;
      std::erase_if(holders_[i].columns, [&](const FileNumberHolder& holder) {
        const Link* const link = links_.Of(*holder.field);
        const bool child = link != nullptr && link->parent == placed->table &&
                           PlaceOf(holder.field->table) == nullptr;
        const bool drops = child || mixes || holder.link != nullptr ||
                           ((all_placed || names_owner) && !holder.proven);
        if (drops) use_.used.erase(holder.field);
        any = any || drops;
        return drops;
      });
    }
    return any;
  }

  void AddFilesRule(const FileTable& table, const std::string& number) {
    numbered_.insert(table.table);
    AddRule("files", table.table, FilesEvidence(table),
            KeyLine("number", number) + FilesKeys(table));
  }

  void MarkNamed(const FileTable& table) {
    for (const uint32_t file : table.files) {
      if (file != FileTable::kNoFile) states_[file] = FileUseState::kNamed;
    }
  }

  bool HasNumberRule(size_t table) const {
    return numbered_.contains(table) ||
           given_.attachments().Find(fields_.table(table).name) != nullptr;
  }

  // Such a column of a placed table does not say that its parent has a file.
  bool NamesItsParent(const Field& field, size_t parent) const {
    if (const Link* const link = PlaceOf(field.table)->link)
      return link->field == &field && link->parent == parent;
    const mapping::MemberTable* const rule = given_.FindMember(fields_.table(field.table).name);
    return rule != nullptr && rule->column == field.value &&
           rule->parent == fields_.table(parent).name;
  }

  void AddFileRules(const FileTable& table, const FileNumberHolders& holders) {
    const PlacedTable* const placed = PlaceOf(table.table);
    const bool has_rule = HasNumberRule(table.table);
    const auto in_package = [&](const FileNumberHolder& one) {
      return PlaceOf(one.field->table) != nullptr && !NamesItsParent(*one.field, table.table);
    };
    MarkNamed(table);
    if (std::ranges::any_of(holders.columns, in_package) && (table.kept || !has_rule)) {
      if (!table.kept) AddFilesRule(table, holders.number->value);
      AddHolderRules(table, holders);
      if (placed != nullptr && !table.kept) AddOwnFiles(table, holders.number->value);
    } else if (placed == nullptr) {
      outside_[table.table] = table.paths.Text() + " paths in it exist, but no package leads to it";
    } else if (written_.contains(&table) || table.kept) {
      return;
    } else if (table.path.find_first_of("{>") == std::string::npos && table.only.where.empty() &&
               (has_rule || (table.size.empty() && table.hash.empty() && table.name.empty()))) {
      AddRule("document_column", table.table, FilesEvidence(table),
              KeyLine("column", table.path) + KeyLine("base", table.rule.base));
    } else if (!has_rule) {
      const std::string number = OwnNumber(fields_, table);
      AddFilesRule(table, number);
      AddOwnFiles(table, number);
    } else {
      proposal_.notes.push_back(NameOf(table.table) + " also names files by " + table.path +
                                ", but a table can have only one [[files]].");
    }
  }

  // A table of files may hang on another one, as the earlier versions of a file do.
  void AddVersionRules(const FileTable& table) {
    for (const Link& link : links_.found) {
      if (link.child != table.table || PlaceOf(table.table) != nullptr ||
          HasNumberRule(table.table))
        continue;
      if (!link.certain || link.part != nullptr || !table.only.where.empty()) continue;
      if (!use_.numbered.contains(link.parent) || !HasNumberRule(link.parent) || table.kept)
        continue;
      if (!FitsTemplate(link.value) || !FitsTemplate(link.parent_value)) continue;
      AddFilesRule(table, link.value);
      AddRule("attachment", link.parent, link.evidence,
              KeyLine("column", link.parent_value) + KeyLine("to", NameOf(table.table)) +
                  kOptionalLine);
    }
  }

  void AddOwnFiles(const FileTable& table, const std::string& number) {
    proposal_.rules.push_back(OwnFilesRule(NameOf(table.table), number, table.only));
    proposal_.rules.back().doubt = table.doubt;
    if (table.doubtful && !table.rule.is_folder)
      proposal_.rules.back().rests_on = RuleBasis::kNumbersOfFiles;
  }

  // A number that repeats, such as that of an author, leads to a row. That row need not be a file.
  static RuleBasis GroundOf(const FileTable& table, const FileNumberHolder& holder) {
    if (!holder.ids->numeric) return RuleBasis::kMore;
    if (table.doubtful) return RuleBasis::kNumbersOfFiles;
    const bool only_paths = !table.kept && table.size.empty() && table.hash.empty();
    return !holder.proven || (only_paths && !holder.field->MostlyUnique())
               ? RuleBasis::kNumbersOfRows
               : RuleBasis::kMore;
  }

  void AddHolderRules(const FileTable& table, const FileNumberHolders& holders) {
    const std::vector<const Field*> kept = KeptHolders(table.table);
    const IdSet& numbers = table.all_ids.at(holders.number);
    std::vector<FileNumberHolder> columns = holders.columns;
    std::ranges::sort(columns, {}, [](const FileNumberHolder& one) {
      return std::pair(one.field->table, one.field);
    });
    for (const FileNumberHolder& holder : columns) {
      const Field& field = *holder.field;
      if (PlaceOf(field.table) == nullptr) {
        outside_[field.table] = field.value + " holds numbers of files";
        continue;
      }
      if (std::ranges::count(kept, &field) > 0) continue;
      const std::string found =
          holder.numbers.tried == 0
              ? "It has no values yet. "
              : holder.numbers.Text() + " numbers have a row in " + NameOf(table.table) + ". ";
      const Link* const only = holder.link;
      AddRule("attachment", field.table, (only != nullptr ? "" : found) + holder.why,
              KeyLine("column", only != nullptr ? only->value : field.value) +
                  KeyLine("to", NameOf(table.table)) +
                  (only != nullptr ? ConditionLines(*only) : "") +
                  KeyLine("none", numbers.none == holder.ids->none ? "" : holder.ids->none));
      ProposedRule& rule = proposal_.rules.back();
      rule.doubt = table.doubt;
      rule.rests_on = GroundOf(table, holder);
      if (HoldsOtherTextsToo(holder, *holders.number)) {
        rule.evidence += " The other texts do not look like those of files.";
        rule.keys += kOptionalLine;
      }
    }
  }

  // ---- Tables ----

  static std::string ConditionLines(const Link& link) {
    return KeyLine("where", link.where) + KeyLine("is", link.is);
  }

  void AddMemberRule(const Link& link) {
    // A given rule for this table decides, unless it only names other kinds of rows.
    const auto decides = [&](const mapping::MemberTable& rule) {
      return rule.table == fields_.table(link.child).name &&
             (rule.only.where != link.where || rule.only.is == link.is);
    };
    if (std::ranges::any_of(given_.members(), decides)) return;
    AddRule("member", link.child, link.evidence,
            KeyLine("column", link.value) + KeyLine("parent", NameOf(link.parent)) +
                ConditionLines(link));
  }

  void AddTableRules(const PlacedTable& placed) {
    if (placed.tie == PackageRelation::kPackage) AddPackageRule(placed);
    if (placed.tie == PackageRelation::kMember) {
      if (placed.link != nullptr) AddMemberRule(*placed.link);
      for (const Link* const other : placed.others) AddMemberRule(*other);
      return;
    }
    if (placed.link == nullptr) return;
    const Link& link = *placed.link;
    const bool down = placed.tie == PackageRelation::kByValue;
    const std::string& number = down ? link.value : link.parent_value;
    const auto files = std::ranges::find(file_tables_, placed.table, &FileTable::table);
    if (given_.attachments().Find(fields_.table(placed.table).name) != nullptr) return;
    if (files != file_tables_.end()) {
      AddFilesRule(*files, number);
      written_.insert(&*files);
    } else {
      numbered_.insert(placed.table);
      AddRule("linked", placed.table, link.evidence, KeyLine("number", number));
    }
    // A parent need not have children. But an envelope exists only for its files.
    const bool optional = down && PlaceOf(link.parent)->tie != PackageRelation::kPointedAt;
    AddRule("attachment", down ? link.parent : link.child, link.evidence,
            KeyLine("column", down ? link.parent_value : link.value) +
                KeyLine("to", NameOf(placed.table)) +
                KeyLine("none", down ? "" : link.field->ids.none) +
                (optional || (down && files == file_tables_.end()) ? kOptionalLine : ""));
  }

  void AddPackageRule(const PlacedTable& placed) {
    const TableName& name = fields_.table(placed.table).name;
    if (placed.kept) {
      prefixes_[placed.table] = given_.FindPackage(name)->prefix;
      return;
    }
    const auto is_free = [this](const std::string& prefix) {
      const auto has_it = [&prefix](const auto& other) { return other.second == prefix; };
      return std::ranges::none_of(prefixes_, has_it) &&
             std::ranges::count(given_.packages(), prefix, &mapping::PackageTable::prefix) == 0;
    };
    std::string prefix = PercentEncode(name.table, {}) + "/";
    while (!is_free(prefix)) prefix = PercentEncode(name.schema, {}) + "-" + prefix;
    prefixes_[placed.table] = prefix;
    std::string evidence = "It has " + CountText(fields_.table(placed.table).rows) + " rows, and " +
                           CountText(placed.dependents) + " tables lead to it.";
    const bool named = example_ != nullptr && example_->table == name;
    const std::string title = named                     ? example_->title_column
                              : placed.title != nullptr ? placed.title->value
                                                        : "";
    const Field* const value = MoneyOf(fields_, links_, placed.table, use_);
    if (named) evidence += " It has the tender that was named as an example.";
    if (!title.empty()) evidence += " " + title + " holds titles.";
    if (value != nullptr) evidence += " " + value->value + " holds large amounts.";
    for (const size_t rival : placed.rivals) {
      const PlacedTable* const other = PlaceOf(rival);
      if (other != nullptr && other->tie == PackageRelation::kPackage) continue;
      evidence += " " + NameOf(rival) +
                  " came close. If its rows are the packages, name one of them with --example.";
      break;
    }
    AddRule("package", placed.table, evidence,
            KeyLine("prefix", prefix) + KeyLine("title", title) +
                KeyLine("value", value != nullptr ? value->value : ""));
  }

  // Accounts are given to work units, so a wrong guess would show packages to the wrong people.
  void NoteUnits() {
    std::string tables;
    for (const Link& link : links_.found) {
      const PlacedTable* const child = PlaceOf(link.child);
      if (child == nullptr || PlaceOf(link.parent) != nullptr || !link.to_key) continue;
      const auto to_package = [&](const Link& other) {
        return other.child == link.child && prefixes_.contains(other.parent);
      };
      const bool near =
          child->tie == PackageRelation::kPackage || std::ranges::any_of(links_.found, to_package);
      const Field* const title = near ? TitleOf(fields_, link.parent, use_) : nullptr;
      if (title == nullptr || use_.naming.contains(link.parent)) continue;
      units_.push_back({&link, title});
      tables += (tables.empty() ? "" : "; ") + fields_.NameOf(*link.field) + " leads to " +
                fields_.NameOf(*title);
    }
    if (tables.empty() || given_.unit_table()) return;
    proposal_.notes.push_back(
        std::string(kUnitNoteBegins) +
        " To name them, add [[unit]] and the key unit. These may be they: " + tables + ".");
  }

  // ---- Folders that rows name, and folders that are named after packages ----

  // The surer rules take their files first.
  Status AddFolderRules() {
    ASSIGN_OR_RETURN(const auto folders, FindRowFolders(*study_, given_, placed_, &states_));
    for (uint32_t file = 0; file < states_.size(); ++file) {
      if (given_.PackageOfDocument(index_.paths()[file])) states_[file] = FileUseState::kNamed;
    }
    for (const bool sure : {true, false}) {
      for (const FileTable& one : folders) {
        if (one.doubtful != sure && !prefixes_.contains(one.table) && PlaceOf(one.table) != nullptr)
          AddRowFolder(one);
      }
      if (sure || trusting_) AddPatternRules(!sure);
    }
    for (const FileTable& one : folders) AddRowFolder(one);
    return {};
  }

  void AddRowFolder(const FileTable& table) {
    const auto is_free = [this](uint32_t file) { return states_[file] == FileUseState::kUnnamed; };
    const PlacedTable* const placed = PlaceOf(table.table);
    const bool taken =
        std::ranges::count_if(table.files, is_free) * 10 < std::ssize(table.files) * 9;
    if (taken || HasNumberRule(table.table)) return;
    if (placed == nullptr) {
      outside_[table.table] =
          table.paths.Text() + " rows name a folder, but no package leads to it";
      return;
    }
    doubts_ = doubts_ || table.doubtful;
    if (table.doubtful && !trusting_) return;
    const std::string number = OwnNumber(fields_, table);
    AddFilesRule(table, number);
    AddOwnFiles(table, number);
    proposal_.rules.back().evidence = "Each row of this table names its own folder.";
    if (table.paths.hits < table.paths.tried) proposal_.rules.back().keys += kOptionalLine;
    MarkNamed(table);
  }

  void AddPatternRules(bool trusting) {
    for (size_t depth = 0; depth < kFolderDepthMax; ++depth) {
      for (const auto& [pattern, group] : FolderGroups(index_, states_, depth)) {
        Field folders{.value = "the folders", .ids = {}, .order = 1};
        for (const auto& file : group.files) {
          folders.ids.Add(file.first);
          folders.bytes += file.first.size();
        }
        folders.bytes /= group.files.size();
        folders.ids.Finish();
        folders.held = folders.ids.size();
        const auto link =
            folders.held == 0 ? std::nullopt : linker_.OfFolders(folders, group.above);
        if (!link || !link->to_key || !prefixes_.contains(link->parent)) continue;
        if (!link->certain && !trusting) {
          doubts_ = true;
          continue;
        }
        proposal_.rules.push_back(
            {"document", "",
             link->evidence + " No row names these files, so a missing one cannot be noticed.",
             KeyLine("path", pattern + "{key}/**") +
                 KeyLine("package", prefixes_.at(link->parent) + "{key}")});
        for (const auto& file : group.files) states_[file.second] = FileUseState::kNamed;
      }
    }
  }

  // ---- What is left ----

  std::string WhyUnassigned(size_t table) const {
    if (!fields_.table(table).unread.empty()) return fields_.table(table).unread;
    std::string why = outside_.contains(table) ? outside_.at(table) : "";
    for (const Link& link : links_.found) {
      if (link.child != table || link.certain || PlaceOf(link.parent) == nullptr) continue;
      why += (why.empty() ? "" : "; ") + link.value + " may refer to " + NameOf(link.parent) +
             ", but its values do not prove it";
    }
    for (const AmbiguousColumn& doubt : links_.doubts) {
      const auto placed = [this](size_t parent) { return PlaceOf(parent) != nullptr; };
      if (doubt.field->table != table || use_.used.contains(doubt.field)) continue;
      const auto has_placed = [&](const auto* some) { return std::ranges::any_of(*some, placed); };
      if (!has_placed(&doubt.parents) && std::ranges::none_of(doubt.as_good, has_placed)) continue;
      std::string parents;
      for (size_t i = 0; i < std::min<size_t>(doubt.parents.size(), 4); ++i) {
        parents += (i == 0 ? "" : " or ") + NameOf(doubt.parents[i]);
      }
      why += (why.empty() ? "" : "; ") + doubt.field->value + " may refer to " + parents +
             ", but its values do not prove it";
    }
    return why;
  }

  void ListUnassignedTables() {
    proposal_.tables_in_all = fields_.table_count();
    for (size_t table = 0; table < fields_.table_count(); ++table) {
      const SurveyedTable& facts = fields_.table(table);
      const bool named = given_.attachments().Find(facts.name) != nullptr ||
                         given_.IsUnitTable(facts.name) || numbered_.contains(table);
      if (PlaceOf(table) != nullptr || named) continue;
      proposal_.tables.push_back({NameOf(table), facts.rows, WhyUnassigned(table)});
    }
  }

  const mapping::Mapping& given_;
  const bool trusting_;
  Study* const study_;
  Fields& fields_;
  const Linker& linker_;
  const FileIndex& index_;
  const Links& links_;
  std::vector<FileUseState> states_;  // for each file

  const ExampleFit* example_ = nullptr;
  bool doubts_ = false;
  std::vector<FileTable> file_tables_;
  std::vector<FileNumberHolders> holders_;  // for each of file_tables_
  FileUse use_;
  std::vector<PlacedTable> placed_;

  std::map<size_t, std::string> prefixes_;  // of the tables of packages
  std::set<size_t> numbered_;               // tables that have got [[files]] or [[linked]]
  std::set<const FileTable*> written_;      // those that a link has given their [[files]]
  std::map<size_t, std::string> outside_;  // what tables outside the packages have to do with files
  std::vector<UnitLink> units_;
  Proposal proposal_;
};

}  // namespace

Result<RuleDraft> DraftRules(Study* study, const mapping::Mapping& given, bool trusting,
                             const ExampleFit* example) {
  return Proposer(study, given, trusting).Run(example);
}

Result<FileUse> FindFileUse(Study* study, const mapping::Mapping& given) {
  return Proposer(study, given, true).FindFiles();
}

}  // namespace kembar::propose
