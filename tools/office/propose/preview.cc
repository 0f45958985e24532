// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/preview.h"

#include <algorithm>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "replicator/base/config_text.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/accounts.h"
#include "replicator/schema/code_columns.h"
#include "tools/common/mapping/path_pattern.h"

namespace kembar::propose {
namespace {

// A list of this length is short enough to compare.
constexpr size_t kExampleFilesMax = 15;
constexpr size_t kPreviewCodesMax = 3;
constexpr size_t kLacksNamedMax = 10;

// Reads each table on the way to a file, and keeps only the rows of the chosen packages.
class PackageWalk {
 public:
  PackageWalk(Survey* survey, const mapping::Mapping& mapping, bool all, std::set<std::string> also)
      : survey_(survey), mapping_(mapping), all_(all), also_(std::move(also)) {
    if (all_) return;
    codes_ = CodeColumnsOf(mapping_.text());
    for (const std::string& name : PageSettings().tenders) {
      const SurveyedTable* const table = Readable(*ParseTableName(name));
      if (table != nullptr && table->key.size() == 1 && !HasCodes(table->name))
        codes_.push_back({table->name, table->key[0]});
    }
  }

  Result<MappingTrial> Run() {
    if (!mapping_.documents().empty() ||
        std::ranges::any_of(mapping_.attachments().tables(), &mapping::NumberedTable::is_folder)) {
      ASSIGN_OR_RETURN(paths_, survey_->ListFiles());
      std::ranges::sort(paths_);
    }
    for (const mapping::PackageTable& rule : mapping_.packages())
      RETURN_IF_ERROR(ReadPackages(rule));
    std::set<std::pair<size_t, TableName>> members;
    for (const mapping::MemberTable& rule : mapping_.members()) {
      if (IsOnTheWay(rule.table)) members.emplace(mapping_.Rank(rule.table), rule.table);
    }
    for (const auto& [rank, table] : members) RETURN_IF_ERROR(ReadMembers(table));
    // Numbers may lead in a circle, but no true way has more steps than there are tables.
    for (size_t step = 0; step <= mapping_.attachments().tables().size(); ++step) {
      for (const auto& [table, wanted] : std::exchange(wanted_, {}))
        RETURN_IF_ERROR(ReadNumbered(table, wanted));
    }
    ReadFolders();
    std::erase_if(packages_, [](const PreviewPackage& one) { return one.files.empty(); });
    return MappingTrial{std::move(packages_), std::move(trials_)};
  }

 private:
  using Rules = std::set<RuleMark>;
  // How a row belongs to a package.
  struct Way {
    size_t package = 0;
    const Rules* rules = nullptr;
    RuleTrial* trial = nullptr;  // of the last rule that has named a number or a path
    bool optional = false;
  };
  using Wanted = std::unordered_multimap<std::string, Way>;  // by number

  const SurveyedTable* Readable(const TableName& name) const {
    const auto at = std::ranges::find(survey_->tables(), name, &SurveyedTable::name);
    return at == survey_->tables().end() || !at->unread.empty() ? nullptr : &*at;
  }

  bool HasCodes(const TableName& table) const {
    return std::ranges::count(codes_, table, &CodeColumn::table) > 0;
  }

  // Whether the table, or one below it, has files or codes.
  bool IsOnTheWay(const TableName& table) const {
    const auto below = [&](const mapping::MemberTable& rule) {
      return rule.parent == table && IsOnTheWay(rule.table);
    };
    return std::ranges::count(mapping_.attachments().columns(), table,
                              &mapping::AttachmentColumn::table) > 0 ||
           std::ranges::count(mapping_.document_columns(), table, &mapping::DocumentColumn::table) >
               0 ||
           HasCodes(table) || std::ranges::any_of(mapping_.members(), below);
  }

  // Returns `way` with one more rule. `rule` is only its identity, and `mark` makes its RuleMark.
  template <class Mark>
  Way Through(Way way, const void* rule, const Mark& mark) {
    const auto [at, is_new] = longer_.try_emplace({way.rules, rule});
    if (is_new) {
      if (way.rules != nullptr) at->second = *way.rules;
      at->second.insert(mark());
    }
    way.rules = &at->second;
    return way;
  }

  // The same for a rule that names a number or a path.
  template <class Mark>
  Way Trying(Way way, const void* rule, const Mark& mark, bool optional) {
    RuleTrial*& trial = trial_of_[rule];
    if (trial == nullptr) trial = &trials_[mark()];
    trial->packages.insert(way.package);
    way.trial = trial;
    way.optional = optional;
    return Through(way, rule, mark);
  }

  void NoteLack(const Way& way, const std::string& what) {
    way.trial->lacking.insert(way.package);
    packages_[way.package].lacks.insert(what);
    if (!noted_.emplace(way.trial, what).second) return;
    if (way.trial->lacks++ < kLacksNamedMax) way.trial->examples.push_back(ReadableText(what));
  }

  // Reads the key, the columns that the rules of the table name, and `more`.
  Status Scan(const SurveyedTable& table, std::set<std::string> more,
              const std::function<void(const capture::Row&)>& each) {
    more.insert(table.key.begin(), table.key.end());
    for (const CodeColumn& code : codes_) {
      if (code.table == table.name) more.insert(code.column);
    }
    const auto add = [&more](const mapping::RowTemplate& value) {
      for (std::string& column : value.Columns()) more.insert(std::move(column));
    };
    for (const mapping::MemberTable& rule : mapping_.members()) {
      if (rule.table != table.name) continue;
      more.insert(rule.column);
      add(rule.value);
      add(rule.only.value);
    }
    for (const mapping::AttachmentColumn& rule : mapping_.attachments().columns()) {
      if (rule.table != table.name) continue;
      add(rule.column);
      add(rule.only.value);
    }
    for (const mapping::DocumentColumn& rule : mapping_.document_columns()) {
      if (rule.table == table.name) more.insert(rule.column);
    }
    if (const mapping::NumberedTable* const rule = mapping_.attachments().Find(table.name)) {
      for (const mapping::RowTemplate* value :
           {&rule->number, &rule->path, &rule->name, &rule->size})
        add(*value);
    }
    std::vector<std::string> columns;
    for (const SurveyedColumn& column : table.columns) {
      if (more.contains(column.name)) columns.push_back(column.name);
    }
    return columns.empty() ? Status() : survey_->Scan(table.name, columns, each);
  }

  void AddFile(const Way& way, const std::string& path, const std::string& name) {
    PreviewPackage& package = packages_[way.package];
    package.files[path] = name.empty() ? path.substr(path.rfind('/') + 1) : name;
    if (!all_) package.rules.insert(way.rules->begin(), way.rules->end());
  }

  void AddNamedFile(const Way& way, const std::string& path, const std::string& name,
                    std::optional<uint64_t> stated) {
    AddFile(way, path, name);
    const std::optional<uint64_t> size = survey_->SizeOf(path);
    if (size && (!stated || stated == size)) return;
    NoteLack(way, path);
    way.trial->lacks_named_file = true;
    packages_[way.package].missing.insert(path);
  }

  void AddFilesOfRow(const Way& way, const mapping::NumberedTable& rule, const capture::Row& row) {
    const std::optional<std::string> path = rule.PathOf(row);
    if (!path) return NoteLack(way, "number " + rule.number.Of(row).value_or(""));
    if (!rule.is_folder)
      return AddNamedFile(way, *path, rule.name.Of(row).value_or(""), rule.StatedBy(row).size);
    const auto [first, end] = FilesBelow(paths_, *path);
    if (first == end && !way.optional) NoteLack(way, *path + "/");
    for (uint32_t file = first; file < end; ++file) AddFile(way, paths_[file], "");
  }

  void FollowNumbers(const TableName& table, const capture::Row& row, const Way& way) {
    for (const mapping::AttachmentColumn& rule : mapping_.attachments().columns()) {
      if (rule.table != table) continue;
      const auto mark = [&] {
        return RuleMark{"attachment",
                        {KeyLine("table", table.Display()), KeyLine("column", rule.written),
                         KeyLine("is", rule.only.is)}};
      };
      for (std::string& number : rule.NumbersOf(row))
        wanted_[rule.to].emplace(std::move(number), Trying(way, &rule, mark, rule.optional));
    }
  }

  void TakeRow(const SurveyedTable& table, const capture::Row& row, const Way& way) {
    if (table.key.size() == 1) rows_[table.name].emplace(row.Text(table.key[0]).value_or(""), way);
    for (const CodeColumn& code : codes_) {
      if (code.table != table.name) continue;
      PreviewPackage& package = packages_[way.package];
      const std::string text(row.Text(code.column).value_or(""));
      if (!text.empty() && !package.package.ends_with("/" + text) &&
          package.codes.size() < kPreviewCodesMax)
        package.codes.insert(ReadableText(text));
    }
    FollowNumbers(table.name, row, way);
    for (const mapping::DocumentColumn& rule : mapping_.document_columns()) {
      const auto path = rule.table == table.name
                            ? mapping::CleanPath(row.Text(rule.column).value_or(""), rule.base)
                            : std::nullopt;
      const auto mark = [&] {
        return RuleMark{"document_column",
                        {KeyLine("table", rule.table.Display()), KeyLine("column", rule.column)}};
      };
      if (path) AddNamedFile(Trying(way, &rule, mark, false), *path, "", std::nullopt);
    }
  }

  Status ReadPackages(const mapping::PackageTable& rule) {
    const SurveyedTable* const table = Readable(rule.table);
    if (table == nullptr || table->key.empty()) return {};
    const auto& sample =
        std::ranges::find(table->columns, table->key[0], &SurveyedColumn::name)->sample;
    const std::set<Value> chosen(sample.begin(), sample.end());
    mapping::PackageIndex index(&mapping_);
    const capture::TableShape shape{.name = rule.table, .root = rule.table, .key = table->key};
    const auto mark = [&] { return RuleMark{"package", {KeyLine("table", rule.table.Display())}}; };
    return Scan(*table, {rule.title}, [&](const capture::Row& row) {
      std::vector<std::string_view> key;
      key.reserve(table->key.size());
      for (const std::string& column : table->key) key.push_back(row.Text(column).value_or(""));
      mapping::Placement place = index.Place(shape, RowItem(rule.table, key), row);
      if (!all_ && !chosen.contains(std::string(key[0])) && !also_.contains(place.package)) return;
      packages_.push_back({std::move(place.package), std::move(place.title)});
      TakeRow(*table, row, Through({.package = packages_.size() - 1}, &rule, mark));
    });
  }

  Status ReadMembers(const TableName& name) {
    const SurveyedTable* const table = Readable(name);
    if (table == nullptr) return {};
    return Scan(*table, {}, [&](const capture::Row& row) {
      const mapping::MemberTable* const rule = mapping_.MemberFor(name, row);
      if (rule == nullptr) return;
      const auto& parents = rows_[rule->parent];
      const auto parent = parents.find(rule->KeyIn(row).value_or(""));
      const auto mark = [&] {
        return RuleMark{"member",
                        {KeyLine("table", name.Display()), KeyLine("column", rule->column),
                         KeyLine("is", rule->only.is)}};
      };
      if (parent != parents.end()) TakeRow(*table, row, Through(parent->second, rule, mark));
    });
  }

  Status ReadNumbered(const TableName& name, const Wanted& wanted) {
    const SurveyedTable* const table = Readable(name);
    const mapping::NumberedTable& rule = *mapping_.attachments().Find(name);
    if (table == nullptr) return {};
    const auto mark = [&] {
      return RuleMark{rule.has_files ? "files" : "linked", {KeyLine("table", name.Display())}};
    };
    std::unordered_set<const Way*> answered;
    RETURN_IF_ERROR(Scan(*table, {}, [&](const capture::Row& row) {
      const std::vector<std::string> own = mapping::NumbersIn(rule.number.Of(row).value_or(""));
      if (own.empty()) return;
      for (auto [at, end] = wanted.equal_range(own.front()); at != end; ++at) {
        answered.insert(&at->second);
        const Way way = Through(at->second, &rule, mark);
        if (way.rules->size() == at->second.rules->size()) continue;  // it has been in this table
        if (rule.has_files) AddFilesOfRow(way, rule, row);
        FollowNumbers(name, row, way);
      }
    }));
    for (const auto& [number, way] : wanted) {
      if (!way.optional && !answered.contains(&way)) NoteLack(way, "number " + number);
    }
    return {};
  }

  void ReadFolders() {
    if (mapping_.documents().empty()) return;
    std::map<std::string, size_t> by_name;
    for (size_t i = 0; i < packages_.size(); ++i) by_name[packages_[i].package] = i;
    for (const std::string& path : paths_) {
      const auto package = by_name.find(mapping_.PackageOfDocument(path).value_or(""));
      if (package == by_name.end()) continue;
      const auto rule = std::ranges::find_if(mapping_.documents(), [&path](const auto& one) {
        return one.path.Matches(path, nullptr);
      });
      const auto mark = [&] { return RuleMark{"document", {KeyLine("path", rule->written)}}; };
      AddFile(Through({.package = package->second}, &*rule, mark), path, "");
    }
  }

  Survey* const survey_;
  const mapping::Mapping& mapping_;
  const bool all_;  // not only the packages of the sample
  const std::set<std::string> also_;
  std::vector<CodeColumn> codes_;
  std::vector<std::string> paths_;  // sorted; read only for rules about folders
  std::map<RuleMark, RuleTrial> trials_;
  std::map<const void*, RuleTrial*> trial_of_;
  std::set<std::pair<const RuleTrial*, std::string>> noted_;  // each lack counts once
  std::vector<PreviewPackage> packages_;
  std::map<TableName, std::unordered_map<std::string, Way>> rows_;  // by key
  std::map<TableName, Wanted> wanted_;
  std::map<std::pair<const Rules*, const void*>, Rules> longer_;  // many rows share one way
};

}  // namespace

Result<std::vector<PreviewPackage>> PreviewPackages(Survey* survey, const mapping::Mapping& mapping,
                                                    const std::set<std::string>& also) {
  ASSIGN_OR_RETURN(MappingTrial trial, PackageWalk(survey, mapping, false, also).Run());
  return std::move(trial.packages);
}

std::vector<PreviewPackage> ChooseExamples(std::vector<PreviewPackage> packages, size_t count,
                                           const std::set<std::string>& first,
                                           const std::set<RuleMark>& wanted) {
  std::vector<PreviewPackage> chosen;
  std::set<RuleMark> shown;
  while (chosen.size() < (std::ranges::includes(shown, wanted) ? count : 2 * count) &&
         !packages.empty()) {
    // The newest comes first: numbers that only drift apart still agree in the oldest.
    const size_t aim = (packages.size() - 1) * (count - chosen.size() % count) / count;
    const auto merit = [&](const PreviewPackage& one) {
      const auto place = static_cast<size_t>(&one - packages.data());
      const auto news = std::ranges::count_if(
          one.rules, [&shown](const RuleMark& rule) { return !shown.contains(rule); });
      return std::tuple(chosen.empty() && first.contains(one.package), news,
                        one.files.size() > 1 && one.files.size() <= kExampleFilesMax,
                        SIZE_MAX - (std::max(place, aim) - std::min(place, aim)));
    };
    const auto best = std::ranges::max_element(packages, {}, merit);
    shown.insert(best->rules.begin(), best->rules.end());
    chosen.push_back(std::move(*best));
    packages.erase(best);
  }
  return chosen;
}

RuleTrial MappingTrial::OfAllRules() const {
  RuleTrial all;
  for (const auto& [mark, one] : rules) {
    all.packages.insert(one.packages.begin(), one.packages.end());
    all.lacking.insert(one.lacking.begin(), one.lacking.end());
    all.lacks += one.lacks;
    all.examples.insert(all.examples.end(), one.examples.begin(), one.examples.end());
  }
  all.examples.resize(std::min(all.examples.size(), kLacksNamedMax));
  return all;
}

Result<MappingTrial> TryMapping(Survey* survey, const mapping::Mapping& mapping) {
  return PackageWalk(survey, mapping, true, {}).Run();
}

}  // namespace kembar::propose
