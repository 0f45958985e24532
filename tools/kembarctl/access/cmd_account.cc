// SPDX-License-Identifier: Apache-2.0
// cmd_account.cc — `account add`, `remove` and `list`: who may log in to the committee's page.
// `page set` and `show`: what the page knows about the office. Both are items of the log.
#include <algorithm>
#include <fstream>
#include <iostream>
#include <map>
#include <set>

#include "node/service/random.h"
#include "replicator/base/config_text.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/accounts.h"
#include "replicator/schema/database_items.h"
#include "tools/common/history/log_reader.h"
#include "tools/copies/import/mailed_text.h"
#include "tools/copies/import/text.h"
#include "tools/kembarctl/access/access.h"
#include "tools/office/site/site_files.h"

namespace kembar::ctl {
namespace {

// The newest version that a person has appended of each item with this prefix, unless it is a
// deletion.
Result<std::map<std::string, Record>> ItemsOfPersons(const client::LogHandle& handle,
                                                     const std::string& prefix) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  v1::ListItemsRequest request = client::ItemsRequest(handle.log(), {}, kNoPackage, prefix);
  request.set_versions_max(UINT32_MAX);
  request.set_as_records(true);
  ASSIGN_OR_RETURN(const auto answer,
                   client::ReadWhole(node->tender, &v1::Tender::Stub::ListItems, request));
  std::map<std::string, Record> items;
  for (const std::string& frame : answer.records()) {
    ASSIGN_OR_RETURN(Record record, DecodeRecord(frame));
    if (!IsFromPerson(record.source, OwnIdentity() != nullptr)) continue;
    Record& newest = items[record.item];
    if (record.index > newest.index) newest = std::move(record);
  }
  std::erase_if(items, [](const auto& item) { return item.second.kind != RecordKind::kPut; });
  return items;
}

// The page would ignore what anybody else appends.
Status RequirePerson() {
  if (IsFromPerson(client::OwnSource(), OwnIdentity() != nullptr)) return {};
  return {Code::kDenied,
          Msg("only a person can change the page, and {} is none", {client::Actor()}),
          Msg("use the certificate of a person")};
}

// ---- account -----------------------------------------------------------------------------------

constexpr size_t kPasswordFileBytesMax = 4'096;

struct AccountOptions {
  std::string name;
  bool all = false;
  std::vector<std::string> units;
  std::string password_file;
  bool replace = false;
};

// 16 of 32 characters that are not confused on paper: 80 bits.
std::string NewPassword() {
  constexpr std::string_view kCharacters = "abcdefghijkmnpqrstuvwxyz23456789";
  std::string password;
  for (const char byte : RandomBytes(16)) {
    if (password.size() % 5 == 4) password += '-';
    password += kCharacters[static_cast<unsigned char>(byte) % kCharacters.size()];
  }
  return password;
}

Result<std::string> ReadPassword(const std::string& file) {
  std::ifstream opened;
  if (file != "-") opened.open(file);
  std::istream& in = file == "-" ? std::cin : opened;
  if (!in) return Status(Code::kIo, Msg("the file {} cannot be read", {file}));
  // A terminal or a pipe may not end after the line.
  std::string bytes;
  for (char c = 0; bytes.size() < kPasswordFileBytesMax && in.get(c);) {
    bytes += c;
    if (c == '\n' && !import::Trim(bytes).empty()) break;
  }
  ASSIGN_OR_RETURN(const std::string password,
                   import::FirstTypedLine(bytes).Prepend(Msg::Plain(file)));
  const auto begins_character = [](char c) { return (static_cast<unsigned char>(c) >> 6) != 2; };
  const auto characters = static_cast<size_t>(std::ranges::count_if(password, begins_character));
  if (characters >= kPasswordCharactersMin && password.size() <= kPasswordBytesMax &&
      !HasControlCharacter(password)) {
    return password;
  }
  return Status(Code::kInvalid, Msg("a password is one line of 12 to 256 characters"),
                Msg("without --password-file, Kembar makes one"));
}

// Counts the packages that the account allows, and warns of a work unit that has none.
Result<uint64_t> CountSeenPackages(Context* context, const Account& account) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  ASSIGN_OR_RETURN(const std::vector<v1::Package> packages, log->Packages({}));
  std::set<std::string_view> known;
  uint64_t seen = 0;
  for (const v1::Package& package : packages) {
    std::set<std::string_view> units(package.units().begin(), package.units().end());
    if (units.empty() && !package.unit().empty()) units = {package.unit()};  // a node of 0.9.0
    known.insert_range(units);
    const auto is_own = [&account](std::string_view unit) { return account.Sees(unit); };
    if (account.all || std::ranges::any_of(units, is_own)) ++seen;
  }
  for (const std::string& unit : account.units) {
    const Account one{.units = {unit}};
    if (std::ranges::any_of(known, [&one](std::string_view name) { return one.Sees(name); }))
      continue;
    Note(Msg("Warning: no package has the work unit {} yet.", {Quoted(unit)}));
    if (!known.empty()) Note(DidYouMean(unit, {known.begin(), known.end()}));
  }
  return seen;
}

struct AccountAdded {
  Account account;
  std::string log, page;
  uint64_t packages = 0;
  std::string password;  // empty: the operator has chosen it
  bool at_one_site = false;

  common::Json Json() const {
    return {{"name", account.name},
            {"log", log},
            {"all", account.all},
            {"units", account.units},
            {"packages", packages},
            {"password", common::OrNull(!password.empty(), password)},
            {"page", common::OrNull(!page.empty(), page)}};
  }
  std::string Text() const {
    std::string text =
        at_one_site
            ? SayLine("{name} can log in here, and sees {packages} {package|packages}.",
                      account.name, packages)
            : SayLine("{name} can log in at every site, and sees {packages} {package|packages}.",
                      account.name, packages);
    if (!page.empty()) text += SayLine("The committee's page: {page}", page);
    if (!password.empty())
      text += SayLine("The password, which is shown only now: {password}", password);
    return text;
  }
};

Result<AccountAdded> RunAccountAdd(Context* context, const AccountOptions& options) {
  const auto is_blank = [](const std::string& unit) {
    return unit.find_first_not_of(' ') == std::string::npos || !IsUtf8(unit);
  };
  if ((!options.all && options.units.empty()) || std::ranges::any_of(options.units, is_blank)) {
    return WrongUsage(Msg("say which packages this person may see"),
                      Msg("add --all, or --unit with the name of a work unit"));
  }
  Account account{.all = options.all, .units = options.units};
  ASSIGN_OR_RETURN(account.name, AccountName(options.name));
  const bool made = options.password_file.empty();
  ASSIGN_OR_RETURN(const std::string password,
                   made ? Result(NewPassword()) : ReadPassword(options.password_file));
  RETURN_IF_ERROR(context->handle.Open());
  RETURN_IF_ERROR(RequirePerson());
  const std::string item = kAccountPrefix + account.name;
  ASSIGN_OR_RETURN(const auto accounts, ItemsOfPersons(context->handle, item));
  if (accounts.contains(item) && !options.replace) {
    return Status(Code::kExists, Msg("there is an account {} already", {account.name}),
                  Msg("--replace gives it these packages and a new password"));
  }
  ASSIGN_OR_RETURN(const uint64_t packages, CountSeenPackages(context, account));
  ASSIGN_OR_RETURN(account.password, HashPassword(password, RandomBytes(kSaltBytes)));
  const std::string payload = EncodeAccount(account);
  RETURN_IF_ERROR(DecodeAccount(account.name, payload).status());
  ASSIGN_OR_RETURN(const auto appended, context->handle.Put(kNoPackage, item, payload));
  return AccountAdded{account,  context->handle.log(), office::PageAddressIn(common::kConfigDir),
                      packages, made ? password : "",  appended.uncommitted()};
}

struct AccountRemoved {
  std::string name, log;
  bool at_one_site = false;

  common::Json Json() const { return {{"name", name}, {"log", log}}; }
  std::string Text() const {
    if (at_one_site)
      return SayLine("{name} is logged out here, but can still log in at the other site.", name);
    return SayLine("{name} cannot log in any more, and is logged out.", name);
  }
};

Result<AccountRemoved> RunAccountRemove(Context* context, const AccountOptions& options) {
  ASSIGN_OR_RETURN(const std::string name, AccountName(options.name));
  RETURN_IF_ERROR(context->handle.Open());
  RETURN_IF_ERROR(RequirePerson());
  ASSIGN_OR_RETURN(const auto accounts, ItemsOfPersons(context->handle, kAccountPrefix + name));
  if (!accounts.contains(kAccountPrefix + name)) {
    return Status(Code::kNotFound, Msg("there is no account {}", {name}),
                  Msg("kembarctl account list"));
  }
  v1::Draft draft;
  draft.set_kind(v1::RECORD_KIND_DELETE);
  draft.set_package(kNoPackage);
  draft.set_item(kAccountPrefix + name);
  ASSIGN_OR_RETURN(const auto appended, context->handle.Append(std::move(draft)));
  return AccountRemoved{name, context->handle.log(), appended.uncommitted()};
}

Result<PageAccounts> RunAccountList(Context* context) { return ListPageAccounts(context->handle); }

// ---- page --------------------------------------------------------------------------------------

struct PageOptions {
  PageSettings given{.tenders = {}, .schedules = {}, .stages = {}};
  bool reset = false;
};

Result<PageSettings> SettingsOfPage(Context* context) {
  ASSIGN_OR_RETURN(const auto items, ItemsOfPersons(context->handle, kPageSettingsItem));
  const auto found = items.find(kPageSettingsItem);
  if (found == items.end()) return PageSettings();
  return DecodePageSettings(found->second.payload);
}

// A table or a column that the log does not have would only make the page say less, unnoticed.
Status RequireColumns(Context* context, const TableName& table,
                      const std::vector<std::string>& columns) {
  ASSIGN_OR_RETURN(const auto node, context->handle.Reader());
  std::optional<capture::TableShape> shape;
  const auto take = [&](const LoggedVersion& item) -> Status {
    if (item.item != TableItem(table)) return {};
    ASSIGN_OR_RETURN(shape, capture::DecodeTable(item.payload));
    return {};
  };
  history::LogReader log(node, context->handle.log());
  RETURN_IF_ERROR(log.List(
      {.package = kNoPackage, .item_prefix = TableItem(table), .with_payload = true}, take));
  if (!shape)
    return {Code::kNotFound, Msg("the log does not hold the table {}", {table.Display()})};
  std::vector<std::string_view> known;
  for (const capture::Column& column : shape->columns) known.push_back(column.name);
  for (const std::string& column : columns) {
    if (column.empty() || std::ranges::count(known, column) > 0) continue;
    return {Code::kNotFound, Msg("the table {} lacks the column {}", {table.Display(), column}),
            DidYouMean(column, known)};
  }
  return {};
}

Status RequireTablesOfPage(Context* context, const PageSettings& given) {
  for (const std::string& table : given.tenders) {
    RETURN_IF_ERROR(RequireColumns(context, *ParseTableName(table), {}));
  }
  for (const std::string& text : given.schedules) {
    ASSIGN_OR_RETURN(const ScheduleRule rule, ParseScheduleRule(text));
    RETURN_IF_ERROR(RequireColumns(context, rule.table, {rule.begins, rule.ends, rule.stage}));
  }
  if (given.stages.empty()) return {};
  const size_t colon = given.stages.find(':');
  return RequireColumns(context, *ParseTableName(given.stages.substr(0, colon)),
                        {given.stages.substr(colon + 1)});
}

struct PageSetup {
  PageSettings settings;
  std::string page;

  common::Json Json() const {
    return {{"page", common::OrNull(!page.empty(), page)},
            {"office", settings.office},
            {"calls", settings.calls},
            {"tenders", settings.tenders},
            {"schedules", settings.schedules},
            {"stages", settings.stages},
            {"zone", settings.zone},
            {"hide_names", true}};
  }
  std::string Text() const {
    std::string text;
    if (!page.empty()) text += SayLine("The committee's page: {page}", page);
    if (!settings.office.empty()) text += SayLine("Office: {office}", settings.office);
    for (const std::string& one : settings.calls) text += SayLine("Whom to call: {}", one);
    for (const std::string& one : settings.tenders) text += SayLine("Codes of tenders: {}", one);
    for (const std::string& one : settings.schedules) text += SayLine("Schedule: {}", one);
    if (!settings.stages.empty()) text += SayLine("Names of stages: {stages}", settings.stages);
    if (!settings.zone.empty()) text += SayLine("Zone of the schedules: {zone}", settings.zone);
    return text;
  }
};

Result<PageSetup> RunPageShow(Context* context) {
  RETURN_IF_ERROR(context->handle.Open());
  ASSIGN_OR_RETURN(const PageSettings settings, SettingsOfPage(context));
  return PageSetup{settings, office::PageAddressIn(common::kConfigDir)};
}

Result<PageSetup> RunPageSet(Context* context, const PageOptions& options) {
  const PageSettings& given = options.given;
  if (given == PageOptions().given && !options.reset) {
    return WrongUsage(Msg("say what is to be changed"), Msg("kembarctl page set --help"));
  }
  RETURN_IF_ERROR(ValidatePageSettings(given));
  RETURN_IF_ERROR(context->handle.Open());
  RETURN_IF_ERROR(RequirePerson());
  RETURN_IF_ERROR(RequireTablesOfPage(context, given));
  PageSettings settings;
  if (!options.reset) {
    ASSIGN_OR_RETURN(settings, SettingsOfPage(context));
  }
  for (const auto text : {&PageSettings::office, &PageSettings::stages, &PageSettings::zone}) {
    if (!(given.*text).empty()) settings.*text = given.*text;
  }
  for (const auto list : {&PageSettings::calls, &PageSettings::tenders, &PageSettings::schedules}) {
    if (!(given.*list).empty()) settings.*list = given.*list;
  }
  std::erase(settings.calls, "");
  RETURN_IF_ERROR(
      context->handle.Put(kNoPackage, kPageSettingsItem, EncodePageSettings(settings)).status());
  return PageSetup{settings, office::PageAddressIn(common::kConfigDir)};
}

}  // namespace

common::Json PageAccount::Json() const {
  return {{"name", account.name},
          {"all", account.all},
          {"units", account.units},
          {"time", JsonTime(made_us)},
          {"by", made_by}};
}

common::Json PageAccount::Sees() const {
  return account.all ? common::Json(Say("all packages")) : common::Json(account.units);
}

std::string PageAccounts::Text() const {
  const auto row = [](const PageAccount& one) {
    return Columns(one.account.name, one.Sees(), one.made_us);
  };
  return SayTable("ACCOUNT {name} | SEES {units} | MADE {time:time}", accounts, row) +
         SayLine("{:size} {account|accounts}", accounts.size());
}

Result<PageAccounts> ListPageAccounts(const client::LogHandle& handle) {
  RETURN_IF_ERROR(handle.Open());
  ASSIGN_OR_RETURN(const auto items, ItemsOfPersons(handle, kAccountPrefix));
  PageAccounts list;
  for (const auto& [item, record] : items) {
    const auto account = DecodeAccount(item.substr(sizeof kAccountPrefix - 1), record.payload);
    if (!account.ok()) {
      list.error = account.status().WithHint(Msg("kembarctl account remove"));
      continue;
    }
    list.accounts.push_back({*account, handle.log(), record.source.substr(sizeof kPersonSource - 1),
                             RecordTime(record)});
  }
  return list;
}

void AddAccountCommands(CommandLine* line) {
  const auto a = std::make_shared<AccountOptions>();
  line->Add("account", Msg("Who may log in to the committee's page"))
      .Is({.brief = MsgPattern("Who may log in to the committee's page")});
  line->Add("account add", Msg("Let a person see all packages, or those of some work units"),
            RunAccountAdd, a)
      .Option("name", &a->name, Msg("The name with which the person logs in, such as siti"),
              kRequired)
      .Option("--all", &a->all, Msg("All packages"))
      .Option("--unit", &a->units, Msg("The whole name of a work unit; may be repeated"),
              {.one_value = true, .excludes = "--all"})
      .Option(
          "--password-file", &a->password_file,
          Msg("Its first line is the password; - is standard input (default: Kembar makes one)"))
      .Option("--replace", &a->replace,
              Msg("Replace an account of this name, and end its sessions"));
  line->Add("account remove", Msg("Remove an account, and end its sessions"), RunAccountRemove, a)
      .Option("name", &a->name, Msg("The name of the account"), kRequired);
  line->Add("account list", Msg("All accounts, and what each may see"), RunAccountList);
  const auto p = std::make_shared<PageOptions>();
  line->Add("page", Msg("What the committee's page says about the office"));
  line->Add("page show", Msg("The address of the page, and its settings"), RunPageShow);
  line->Add("page set", Msg("Change settings of the page, at all sites"), RunPageSet, p)
      .Option("--office", &p->given.office,
              Msg("The office's name, such as \"LPSE Kabupaten Tebo\""))
      .Option("--call", &p->given.calls,
              Msg("Whom to call: a name, then a number; may be repeated"), {.one_value = true})
      .Option("--tenders", &p->given.tenders,
              Msg("SCHEMA.TABLE whose keys are the codes of tenders; may be repeated"),
              {.one_value = true})
      .Option("--schedule", &p->given.schedules,
              Msg("SCHEMA.TABLE:BEGINS:ENDS[:STAGE], the stages of tenders; may be repeated"),
              {.one_value = true})
      .Option("--stages", &p->given.stages, Msg("SCHEMA.TABLE:COLUMN with the names of the stages"))
      .Option("--zone", &p->given.zone,
              Msg("WIB, WITA, WIT or UTC, for times of schedules without one"))
      .Option("--reset", &p->reset,
              Msg("Begin with the usual settings, and not with the present ones"));
}

}  // namespace kembar::ctl
