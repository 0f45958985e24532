// SPDX-License-Identifier: Apache-2.0
#include "tools/propose/propose.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/propose/folders.h"
#include "tools/propose/packages.h"
#include "tools/propose/preview.h"
#include "tools/propose/proposal_text.h"
#include "tools/propose/study.h"

namespace kembar::propose {
namespace {

constexpr size_t kFolderDepthMax = 6;
constexpr size_t kFileExamples = 3;

class Proposer {
 public:
  // `trusting`: it also proposes what only chance may support.
  Proposer(Study* study, const capture::Mapping& given, bool trusting)
      : given_(given),
        trusting_(trusting),
        study_(study),
        fields_(study->fields),
        linker_(study->linker),
        index_(study->index),
        links_(study->links),
        states_(index_.paths().size(), FileUseState::kUnnamed) {}

  // Whether Run has left something out that a trusting proposer may take.
  bool doubts() const { return doubts_; }

  Result<Proposal> Run() {
    ASSIGN_OR_RETURN(std::vector<FileTable> kept, KeptFileTables());
    ASSIGN_OR_RETURN(file_tables_, FindFileTables(fields_, index_, std::move(kept)));
    doubts_ = !std::ranges::all_of(links_.found, &Link::certain);
    if (!trusting_ &&
        std::erase_if(file_tables_, [](const FileTable& one) { return one.doubtful; }) > 0)
      doubts_ = true;
    RETURN_IF_ERROR(FindAllHolders());
    do {
      placed_ = PlaceTables(fields_, links_, use_, KeptTables(), trusting_);
    } while (ReleaseChildren());
    for (const Placed& placed : placed_) AddTableRules(placed);
    for (size_t i = 0; i < file_tables_.size(); ++i) AddFileRules(file_tables_[i], holders_[i]);
    for (const FileTable* const table : written_) RETURN_IF_ERROR(MarkReached(*table));
    AddFolderRules();
    NoteUnits();
    ListUnassignedTables();
    ListUnassignedFiles();
    RETURN_IF_ERROR(study_->times.status());
    proposal_.has_packages = !placed_.empty();
    return std::move(proposal_);
  }

  // Corrects the files of the proposal that Run has returned. `reached` are those of packages.
  void Recount(const std::set<std::string>& reached, Proposal* proposal) {
    for (size_t file = 0; file < states_.size(); ++file) {
      states_[file] = reached.contains(index_.paths()[file])
                          ? FileUseState::kAssigned
                          : std::min(states_[file], FileUseState::kNamed);
    }
    proposal_ = std::move(*proposal);
    proposal_.files_assigned = 0;
    proposal_.folders.clear();
    ListUnassignedFiles();
    *proposal = std::move(proposal_);
  }

 private:
  std::string NameOf(size_t table) const { return fields_.table(table).name.Display(); }
  const Placed* PlaceOf(size_t table) const {
    const auto found = std::ranges::find(placed_, table, &Placed::table);
    return found == placed_.end() ? nullptr : &*found;
  }
  void AddRule(const char* kind, size_t table, std::string evidence, std::string keys) {
    proposal_.rules.push_back({kind, NameOf(table), std::move(evidence), std::move(keys)});
  }

  // ---- What the given mapping has ----

  std::vector<Placed> KeptTables() const {
    std::vector<Placed> kept;
    for (size_t table = 0; table < fields_.table_count(); ++table) {
      const TableName& name = fields_.table(table).name;
      const capture::NumberedTable* const numbered = given_.attachments().Find(name);
      if (given_.FindPackage(name) != nullptr) {
        kept.push_back({.table = table, .tie = Tie::kPackage, .kept = true});
      } else if (given_.FindMember(name) != nullptr) {
        kept.push_back({.table = table, .tie = Tie::kMember, .kept = true});
      } else if (numbered != nullptr && !numbered->has_files) {
        const auto points_at = [&name](const capture::AttachmentColumn& rule) {
          return rule.to == name && !rule.optional;
        };
        const bool envelope = std::ranges::any_of(given_.attachments().columns(), points_at);
        kept.push_back(
            {.table = table, .tie = envelope ? Tie::kPointedAt : Tie::kByValue, .kept = true});
      }
    }
    return kept;
  }

  Result<std::vector<FileTable>> KeptFileTables() const {
    std::vector<FileTable> kept;
    for (const capture::NumberedTable& rule : FileRulesOf(given_)) {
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
    for (const capture::AttachmentColumn& rule : given_.attachments().columns()) {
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
      Holders& holders = holders_.emplace_back();
      // Only the first rule of a table can have a number, and only if it holds for all rows.
      if (!use_.naming.insert(table.table).second || !table.only.where.empty()) continue;
      // What refers to the table of packages means the package, even if that has a file.
      if (!table.kept && LooksLikePackages(fields_, links_, table.table, use_) &&
          IsParent(table.table)) {
        continue;
      }
      ASSIGN_OR_RETURN(holders, study_->HoldersOf(table, KeptHolders(table.table), taken));
      const auto unproven = [this](const Holder& one) { return !one.proven && !trusting_; };
      if (std::erase_if(holders.columns, unproven) > 0) doubts_ = true;
      if (holders.columns.empty()) holders = {};
      const bool only_paths = !table.kept && table.size.empty() && table.hash.empty();
      if (only_paths && IsListOfNames(table.table, holders)) holders = {};
      if (holders.number != nullptr) use_.numbered.insert(table.table);
      for (const Holder& holder : holders.columns) {
        taken.push_back(holder.field);
        if (holder.link == nullptr) use_.used.insert(holder.field);
        use_.holding.insert(holder.field->table);
      }
    }
    return {};
  }

  // Officials may have a photo. What refers to them, again and again, does not mean the photo.
  bool IsListOfNames(size_t table, const Holders& holders) const {
    const auto means_file = [](const Holder& one) {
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
  // other way to a package is then its child, and does not hold a number of a file. If all its rows
  // have a package, no guess about its numbers is needed either. Returns whether it changed
  // anything.
  bool ReleaseChildren() {
    bool any = false;
    for (size_t i = 0; i < file_tables_.size(); ++i) {
      const Placed* const placed = PlaceOf(file_tables_[i].table);
      if (placed == nullptr) continue;
      const Field* const up = placed->link == nullptr ? nullptr : placed->link->field;
      const bool all_placed = up == nullptr || up->filled == up->sample->size();
      const bool names_owner = up != nullptr && placed->link->part != nullptr;
      // A row would get the files of all owners whose rows have its number.
      const Field* const number = holders_[i].number;
      const bool mixes = names_owner && number != nullptr && number->ids.size() < number->held;
      std::erase_if(holders_[i].columns, [&](const Holder& holder) {
        const Link* const link = links_.Of(*holder.field);
        const bool child = link != nullptr && link->parent == placed->table &&
                           PlaceOf(holder.field->table) == nullptr;
        const bool release = child || mixes || holder.link != nullptr ||
                             ((all_placed || names_owner) && !holder.proven);
        if (release) use_.used.erase(holder.field);
        any = any || release;
        return release;
      });
    }
    return any;
  }

  void AddFilesRule(const FileTable& table, const std::string& number) {
    numbered_.insert(table.table);
    AddRule("files", table.table, FilesEvidence(table),
            KeyLine("number", number) + FilesKeys(table));
  }

  void Mark(const FileTable& table, FileUseState state) {
    for (const uint32_t file : table.files) {
      if (file != FileTable::kNoFile) states_[file] = std::max(states_[file], state);
    }
  }

  void AddFileRules(const FileTable& table, const Holders& holders) {
    const Placed* const placed = PlaceOf(table.table);
    const bool has_rule = numbered_.contains(table.table) ||
                          given_.attachments().Find(fields_.table(table.table).name) != nullptr;
    const auto in_package = [this](const Holder& one) {
      return PlaceOf(one.field->table) != nullptr;
    };
    Mark(table, FileUseState::kNamed);
    if (std::ranges::any_of(holders.columns, in_package) && (table.kept || !has_rule)) {
      if (!table.kept) AddFilesRule(table, holders.number->value);
      AddHolderRules(table, holders);
      if (placed != nullptr && !table.kept) AddOwnFiles(table, holders.number->value);
    } else if (placed == nullptr) {
      outside_[table.table] = table.paths.Text() + " paths in it exist, but no package leads to it";
    } else if (written_.contains(&table)) {
      return;
    } else if (table.kept) {
      Mark(table, FileUseState::kAssigned);
    } else if (table.path.find_first_of("{>") == std::string::npos && table.only.where.empty() &&
               (has_rule || (table.size.empty() && table.hash.empty() && table.name.empty()))) {
      AddRule("document_column", table.table, FilesEvidence(table),
              KeyLine("column", table.path) + KeyLine("base", table.rule.base));
      Mark(table, FileUseState::kAssigned);
    } else if (!has_rule) {
      const std::string number = OwnNumber(fields_, table);
      AddFilesRule(table, number);
      AddOwnFiles(table, number);
    } else {
      proposal_.notes.push_back(NameOf(table.table) + " also names files by " + table.path +
                                ", but a table can have only one [[files]].");
    }
  }

  // Marks the files of a table that hangs on another one by a link. Only some envelopes belong to
  // packages.
  Status MarkReached(const FileTable& table) {
    const Link& link = *PlaceOf(table.table)->link;
    const Placed& parent = *PlaceOf(link.parent);
    const auto ids = table.row_ids.find(link.field);
    if (parent.tie != Tie::kPointedAt || parent.link->target != link.target ||
        ids == table.row_ids.end()) {
      Mark(table, FileUseState::kAssigned);
      return {};
    }
    ASSIGN_OR_RETURN(const IdSet* const held, fields_.AllIds(*parent.link->field));
    for (size_t row = 0; row < table.files.size(); ++row) {
      if (table.files[row] != FileTable::kNoFile && held->RankOf(ids->second[row])) {
        states_[table.files[row]] = FileUseState::kAssigned;
      }
    }
    return {};
  }

  void AddOwnFiles(const FileTable& table, const std::string& number) {
    AddRule("attachment", table.table, "Each row of this table names its own file.",
            KeyLine("column", number) + KeyLine("to", NameOf(table.table)) +
                KeyLine("where", table.only.where) + KeyLine("is", table.only.is));
    Mark(table, FileUseState::kAssigned);
  }

  void AddHolderRules(const FileTable& table, const Holders& holders) {
    const std::vector<const Field*> kept = KeptHolders(table.table);
    const IdSet& numbers = table.all_ids.at(holders.number);
    std::vector<bool> needed(numbers.size());
    std::vector<Holder> columns = holders.columns;
    std::ranges::sort(columns, {},
                      [](const Holder& one) { return std::pair(one.field->table, one.field); });
    for (const Holder& holder : columns) {
      const Field& field = *holder.field;
      if (PlaceOf(field.table) == nullptr) {
        outside_[field.table] = field.value + " holds numbers of files";
        continue;
      }
      for (const int64_t id : holder.ids->ids) {
        if (const std::optional<size_t> rank = numbers.RankOf(id)) needed[*rank] = true;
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
    }
    const std::vector<int64_t>& ids = table.row_ids.at(holders.number);
    for (size_t row = 0; row < ids.size(); ++row) {
      const std::optional<size_t> rank = numbers.RankOf(ids[row]);
      if (rank && needed[*rank] && table.files[row] != FileTable::kNoFile) {
        states_[table.files[row]] = FileUseState::kAssigned;
      }
    }
  }

  // ---- Tables ----

  static std::string ConditionLines(const Link& link) {
    return KeyLine("where", link.where) + KeyLine("is", link.is);
  }

  void AddMemberRule(const Link& link) {
    // A given rule for this table decides, unless it only names other kinds of rows.
    const auto decides = [&](const capture::MemberTable& rule) {
      return rule.table == fields_.table(link.child).name &&
             (rule.only.where != link.where || rule.only.is == link.is);
    };
    if (std::ranges::any_of(given_.members(), decides)) return;
    AddRule("member", link.child, link.evidence,
            KeyLine("column", link.value) + KeyLine("parent", NameOf(link.parent)) +
                ConditionLines(link));
  }

  void AddTableRules(const Placed& placed) {
    if (placed.tie == Tie::kPackage) AddPackageRule(placed);
    if (placed.tie == Tie::kMember) {
      if (placed.link != nullptr) AddMemberRule(*placed.link);
      for (const Link* const other : placed.others) AddMemberRule(*other);
      return;
    }
    if (placed.link == nullptr) return;
    const Link& link = *placed.link;
    const bool down = placed.tie == Tie::kByValue;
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
    const bool optional = down && PlaceOf(link.parent)->tie != Tie::kPointedAt;
    AddRule("attachment", down ? link.parent : link.child, link.evidence,
            KeyLine("column", down ? link.parent_value : link.value) +
                KeyLine("to", NameOf(placed.table)) +
                KeyLine("none", down ? "" : link.field->ids.none) +
                (optional || (down && files == file_tables_.end()) ? "optional = true\n" : ""));
  }

  void AddPackageRule(const Placed& placed) {
    const TableName& name = fields_.table(placed.table).name;
    if (placed.kept) {
      prefixes_[placed.table] = given_.FindPackage(name)->prefix;
      return;
    }
    const auto is_free = [this](const std::string& prefix) {
      const auto has_it = [&prefix](const auto& other) { return other.second == prefix; };
      return std::ranges::none_of(prefixes_, has_it) &&
             std::ranges::count(given_.packages(), prefix, &capture::PackageTable::prefix) == 0;
    };
    std::string prefix = PercentEncode(name.table, {}) + "/";
    while (!is_free(prefix)) prefix = PercentEncode(name.schema, {}) + "-" + prefix;
    prefixes_[placed.table] = prefix;
    std::string evidence = "It has " + CountText(fields_.table(placed.table).rows) + " rows, and " +
                           CountText(placed.dependents) + " tables lead to it.";
    if (placed.title != nullptr) evidence += " " + placed.title->value + " holds titles.";
    if (placed.value != nullptr) evidence += " " + placed.value->value + " holds large amounts.";
    for (const size_t rival : placed.rivals) {
      const Placed* const other = PlaceOf(rival);
      if (other != nullptr && other->tie == Tie::kPackage) continue;
      evidence += " " + NameOf(rival) + " came close. If its rows are the packages, write that " +
                  "rule into a file, and name the file with --from.";
      break;
    }
    AddRule("package", placed.table, evidence,
            KeyLine("prefix", prefix) +
                KeyLine("title", placed.title != nullptr ? placed.title->value : "") +
                KeyLine("value", placed.value != nullptr ? placed.value->value : ""));
  }

  // Accounts are given to work units, so a wrong guess would show packages to the wrong people.
  void NoteUnits() {
    std::string tables;
    for (const Link& link : links_.found) {
      const Placed* const child = PlaceOf(link.child);
      if (child == nullptr || PlaceOf(link.parent) != nullptr || !link.to_key) continue;
      const auto to_package = [&](const Link& other) {
        return other.child == link.child && prefixes_.contains(other.parent);
      };
      const bool near =
          child->tie == Tie::kPackage || std::ranges::any_of(links_.found, to_package);
      const Field* const title = near ? TitleOf(fields_, link.parent, use_) : nullptr;
      if (title == nullptr || use_.naming.contains(link.parent)) continue;
      tables += (tables.empty() ? "" : "; ") + fields_.NameOf(*link.field) + " leads to " +
                fields_.NameOf(*title);
    }
    if (tables.empty() || given_.unit_table()) return;
    proposal_.notes.push_back(
        "The data does not show which table has the work units. To name them, add [[unit]] and the "
        "key unit. These may be they: " +
        tables + ".");
  }

  // ---- Folders that are named after packages ----

  void AddFolderRules() {
    for (uint32_t file = 0; file < states_.size(); ++file) {
      if (given_.PackageOfDocument(index_.paths()[file])) states_[file] = FileUseState::kAssigned;
    }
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
        if (!link->certain && !trusting_) {
          doubts_ = true;
          continue;
        }
        proposal_.rules.push_back(
            {"document", "",
             link->evidence + " No row names these files, so a missing one cannot be noticed.",
             KeyLine("path", pattern + "{key}/**") +
                 KeyLine("package", prefixes_.at(link->parent) + "{key}")});
        for (const auto& file : group.files) states_[file.second] = FileUseState::kAssigned;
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
    for (const Doubt& doubt : links_.doubts) {
      const auto placed = [this](size_t parent) { return PlaceOf(parent) != nullptr; };
      if (doubt.field->table != table || use_.used.contains(doubt.field)) continue;
      if (std::ranges::none_of(doubt.parents, placed)) continue;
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

  void ListUnassignedFiles() {
    std::map<std::string, UnassignedFiles> folders;
    proposal_.files_in_all = states_.size();
    for (size_t file = 0; file < states_.size(); ++file) {
      if (states_[file] == FileUseState::kAssigned) {
        ++proposal_.files_assigned;
        continue;
      }
      const std::string& path = index_.paths()[file];
      const size_t slash = path.find('/');
      UnassignedFiles& folder = folders[slash == std::string::npos ? "" : path.substr(0, slash)];
      ++folder.files;
      if (states_[file] == FileUseState::kNamed) ++folder.named;
      if (folder.examples.size() < kFileExamples) folder.examples.push_back(path);
    }
    for (auto& [name, folder] : folders) {
      folder.folder = name;
      proposal_.folders.push_back(std::move(folder));
    }
    std::ranges::stable_sort(proposal_.folders, std::greater{}, &UnassignedFiles::files);
  }

  const capture::Mapping& given_;
  const bool trusting_;
  Study* const study_;
  Fields& fields_;
  const Linker& linker_;
  const FileIndex& index_;
  const Links& links_;
  std::vector<FileUseState> states_;  // for each file

  bool doubts_ = false;
  std::vector<FileTable> file_tables_;
  std::vector<Holders> holders_;  // for each of file_tables_
  FileUse use_;
  std::vector<Placed> placed_;

  std::map<size_t, std::string> prefixes_;  // of the tables of packages
  std::set<size_t> numbered_;               // tables that have got [[files]] or [[linked]]
  std::set<const FileTable*> written_;      // those that a link has given their [[files]]
  std::map<size_t, std::string> outside_;  // what tables outside the packages have to do with files
  Proposal proposal_;
};

}  // namespace

Result<Proposal> ProposeMapping(Survey* survey, const capture::Mapping& given) {
  ASSIGN_OR_RETURN(std::vector<std::string> paths, survey->ListFiles());
  Study study(survey, std::move(paths));
  RETURN_IF_ERROR(study.Load());
  Proposer proposer(&study, given, false);
  ASSIGN_OR_RETURN(Proposal proposal, proposer.Run());
  const auto parsed = [&]() -> Result<capture::Mapping> {
    proposal.text = ProposalText(proposal, given.text());
    Result<capture::Mapping> whole = capture::Mapping::Parse(proposal.text, "the proposal");
    RETURN_IF_ERROR(
        whole.status().Prepend(Msg("the new rules do not go together with the given ones")));
    return whole;
  };
  ASSIGN_OR_RETURN(const capture::Mapping in_force, parsed());
  // What a trusting proposer would add to the rules in force is doubtful.
  if (proposer.doubts()) {
    ASSIGN_OR_RETURN(Proposal more, Proposer(&study, in_force, true).Run());
    proposal.doubtful = std::move(more.rules);
  }
  // Not every row of a table of files has an owner in a package, so the files are counted by rows.
  const auto conditional = [](const auto& rule) { return !rule.only.where.empty(); };
  if (std::ranges::any_of(in_force.members(), conditional) ||
      std::ranges::any_of(in_force.attachments().columns(), conditional)) {
    ASSIGN_OR_RETURN(const std::set<std::string> reached, PathsOfPackages(survey, in_force));
    proposer.Recount(reached, &proposal);
  }
  const auto about_files = [&](const ProposedRule& rule) {
    const auto has_files = [&rule](const capture::AttachmentColumn& one) {
      return one.table.Display() == rule.table;
    };
    return rule.kind == "member" ? std::ranges::any_of(in_force.attachments().columns(), has_files)
                                 : rule.kind != "package" && rule.kind != "linked" &&
                                       rule.keys.find("optional = ") == std::string::npos;
  };
  proposal.doubts_about_files = std::ranges::any_of(proposal.doubtful, about_files);
  if (!given.text().empty()) {
    ASSIGN_OR_RETURN(const auto findings, CheckMapping(survey, given, proposal.files_in_all > 0));
    for (const Check& finding : findings) {
      if (!finding.result.ok())
        proposal.notes.push_back("A rule that was kept is wrong: " + finding.result.message() +
                                 ".");
    }
  }
  RETURN_IF_ERROR(parsed().status());
  return proposal;
}

}  // namespace kembar::propose
