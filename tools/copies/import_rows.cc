// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/import_rows.h"

#include <algorithm>
#include <cstring>
#include <set>

#include "replicator/base/bytes.h"
#include "replicator/base/json.h"
#include "replicator/schema/items.h"
#include "tools/common/files/upload.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/json/json.h"
#include "tools/copies/attachments.h"
#include "tools/copies/import/manual.h"
#include "tools/copies/import/plan.h"
#include "tools/copies/import/row.h"
#include "tools/copies/import/text.h"
#include "tools/copies/import_plan.h"

namespace kembar::copies {
namespace {

// One run of an import: finds what the log lacks of the files, and appends it.
//
// Each file is a source of its own, and a row's position in that source follows from its number.
// The log takes each position once, so an import that is repeated or interrupted adds no twins.
class Importer {
 public:
  Importer(const client::LogHandle& handle, const RowsToImport& options,
           std::vector<import::ImportFile>* files)
      : handle_(handle), options_(options), files_(*files) {}

  // Asks the log, and completes the drafts with what it holds. May reject more rows.
  Status Prepare() {
    ASSIGN_OR_RETURN(node_, handle_.Primary());
    if (options_.manual()) {
      RETURN_IF_ERROR(ReadPackages(""));
      std::set<std::string> names;
      import::TenderCodes codes;
      for (const auto& [name, package] : packages_) {
        names.insert(name);
        for (const std::string& code : package.codes()) codes[code].push_back(name);
      }
      import::ChoosePackages(names, files_, codes);
      // KeepItemsOfContracts needs the log's items. The plan reads them again below.
      RETURN_IF_ERROR(ReadKnown());
      for (import::ImportFile& file : files_) {
        KeepItemsOfContracts(&file);
        DescribeAttachments(&file);
      }
    }
    // The positions are read before the items. So if the same import runs twice at once, both send
    // the same positions, and the log takes each row once.
    for (const import::ImportFile& file : files_) {
      const std::string source = ImportSource(options_.name, file);
      ASSIGN_OR_RETURN(const auto appender, handle_.StartAppender(source, nullptr));
      positions_[source] = appender->last_position();
    }
    RETURN_IF_ERROR(ReadKnown());
    plan_ = import::PlanImport(options_.format, files_, known_);
    RETURN_IF_ERROR(import::CheckReplacedPlans(options_.format, files_, known_, plan_));
    return options_.manual() ? ReadKnownOtherwise() : StatePackages();
  }

  Status Append(const import::ImportFile& file, const client::ProgressFn& progress) {
    ASSIGN_OR_RETURN(client::PrimaryFollower * follower, handle_.Follower());
    files::Uploader uploader(follower, {.timeout = handle_.timeout()}, /*stop=*/{});
    const auto upload = [&uploader](const Digest& digest, std::string bytes) {
      return uploader.Add(digest, std::move(bytes));
    };
    const std::string source = ImportSource(options_.name, file);
    const auto count = [this](const v1::AppendResponse&) { ++appended_; };
    ASSIGN_OR_RETURN(const auto appender, handle_.StartAppender(source, count));
    for (const import::RowDraft& row : file.drafts) {
      const uint64_t position = positions_[source] + row.row;
      if (!plan_.contains(&row) || position <= appender->last_position()) continue;
      std::vector<v1::Draft> drafts;
      if (!row.attachments.empty()) {
        ASSIGN_OR_RETURN(const std::string payload, DescribeRow(file, row, upload, &drafts));
        if (payload != row.payload) {
          return {Code::kUnavailable, Msg("an attachment changed while it was read")};
        }
        RETURN_IF_ERROR(uploader.Ensure().Prepend(Msg("attachments")));
      }
      documents_ += drafts.size();
      drafts.push_back(ToDraft(row));
      RETURN_IF_ERROR(appender->Append(position, std::move(drafts)));
      progress(appended_, plan_.size());
    }
    positions_[source] = appender->last_position();  // the same file may follow again
    return appender->Finish();
  }

  uint64_t appended() const { return appended_; }
  uint64_t documents() const { return documents_; }

 private:
  Status ReadPackages(const std::string& prefix) {
    auto request = client::RequestFor<v1::ListPackagesRequest>(handle_.log());
    request.set_with_codes(options_.manual());
    const auto take = [&](const v1::ListPackagesResponse& answer) {
      for (const v1::Package& one : answer.packages()) {
        if (one.package().starts_with(prefix)) packages_[one.package()] = one;
      }
      return true;
    };
    return client::ReadStream(node_->tender, &v1::Tender::Stub::ListPackages, request, take)
        .Prepend(Msg("read what the log already holds"));
  }

  history::LogReader Reader() const { return history::LogReader(node_, handle_.log()).AsOf({}); }

  // Reads the versions that the log holds of the items in the files.
  Status ReadKnown() {
    const HistoryQuery query{.prefix = options_.manual() ? kManualPrefix : "",
                             .as_of = kNewestRecord,
                             .older = true,
                             .with_payload = options_.manual(),
                             .older_max = import::VersionsNeeded(files_),
                             .package_prefix = import::CommonPackagePrefix(files_)};
    known_.clear();
    const auto add = [this](const LoggedVersion& version) {
      Digest digest{};
      if (!version.deleted) {
        digest = options_.manual() ? import::VersionDigest(options_.format, version.payload)
                                   : version.sha256;
      }
      auto& versions = known_[{version.package, version.item}];
      versions.insert(versions.begin(), digest);  // the newest comes first
      return true;
    };
    return Reader().Versions(query, add).Prepend(Msg("read what the log already holds"));
  }

  // The log may hold a contract under a number with a pasted no-break space in it. Its row
  // keeps that item, so that no twin appears.
  void KeepItemsOfContracts(import::ImportFile* file) const {
    std::map<std::pair<std::string, std::string>, std::string> items;
    for (const auto& [key, versions] : known_) {
      const std::string number = PercentToBytes(key.second.substr(std::strlen(kManualPrefix)));
      const std::string plain = import::PlainSpaces(number);
      if (plain != number) items[{key.first, ManualItem(plain)}] = key.second;
    }
    for (import::RowDraft& row : file->drafts) {
      const auto found = items.find({row.package, row.item});
      if (found != items.end() && !known_.contains(found->first)) row.item = found->second;
    }
  }

  // The releases that the log holds of a package, in the order of the log, without their payloads.
  Result<std::vector<import::RowDraft>> ReadReleases(const std::string& package) {
    std::vector<import::RowDraft> releases;
    const auto add = [&releases](const LoggedVersion& version) {
      Result<import::MappedRow> mapped =
          import::MapRow(import::ImportFormat::kOcds, version.payload, {.compiled = true});
      if (!mapped.ok()) return Status();  // somebody has appended something else under this name
      mapped->draft.payload.clear();
      mapped->draft.row = version.index;
      releases.push_back(std::move(mapped->draft));
      return Status();
    };
    RETURN_IF_ERROR(
        Reader().List({.package = package, .item_prefix = "release/", .with_payload = true}, add));
    std::ranges::sort(releases, {}, &import::RowDraft::row);
    return releases;
  }

  // Makes sure that each package ends with the right title, value and unit. A log may hold a row
  // whose amount or order was once read differently. Such a row is appended again.
  Status StatePackages() {
    const bool ocds = options_.format == import::ImportFormat::kOcds;
    std::map<std::string, std::vector<import::RowDraft*>> stating;
    for (import::ImportFile& file : files_) {
      for (import::RowDraft& row : file.drafts) {
        if (ocds || !row.title.empty() || !row.value.empty()) stating[row.package].push_back(&row);
      }
    }
    std::vector<import::RowDraft*> doubtful;
    for (const auto& [package, rows] : stating) {
      const bool planned =
          std::ranges::any_of(rows, [this](auto* row) { return plan_.contains(row); });
      const auto by_date = [](const import::RowDraft* row) { return row->date_us; };
      // The log may show other values for the package if its last row had to be interpreted, or if
      // its releases are not in the order of their dates. If no row of it is appended anyway, the
      // last one is compared with the log below.
      const bool doubt = rows.back()->interpreted || !std::ranges::is_sorted(rows, {}, by_date);
      if (!planned && doubt) doubtful.push_back(rows.back());
      if (!ocds || (!planned && !doubt)) continue;
      std::vector<import::RowDraft> held;
      const auto first = known_.lower_bound({package, ""});
      if (first != known_.end() && first->first.first == package) {
        ASSIGN_OR_RETURN(held, ReadReleases(package));
      }
      const import::ImportPlan last = {rows.back()};
      import::MergeReleases(held, rows, planned ? plan_ : last);
    }
    if (doubtful.empty()) return {};
    RETURN_IF_ERROR(ReadPackages(import::CommonPackagePrefix(files_)));
    for (const import::RowDraft* row : doubtful) {
      const v1::Package& package = packages_[row->package];
      if ((!row->title.empty() && row->title != package.title()) ||
          (!row->value.empty() && row->value != package.value())) {
        plan_.insert(row);
      }
    }
    return {};
  }

  // Finds the packages with items that no manual import wrote, such as captured rows. A manual
  // import must not change their title, value and unit.
  Status ReadKnownOtherwise() {
    for (const import::RowDraft* row : plan_) {
      if (!packages_.contains(row->package)) continue;
      const auto entry = known_otherwise_.try_emplace(row->package, false);
      if (!entry.second) continue;
      bool& found = entry.first->second;
      RETURN_IF_ERROR(
          Reader().Versions({row->package, "", kNewestRecord}, [&found](const auto& version) {
            const std::string& item = version.item;
            found = found || (!item.starts_with(kManualPrefix) &&
                              !item.starts_with(kEnteredPrefix) && !IsDocument(item));
            return true;
          }));
    }
    return {};
  }

  v1::Draft ToDraft(const import::RowDraft& row) const {
    std::string payload = row.payload;
    if (options_.manual()) {
      common::Json json = ParseJson<common::Json>(payload);
      json["recorded_by"] = client::Actor();
      payload = common::Dump(json);
    }
    v1::Draft draft =
        client::MakeDraft(v1::RECORD_KIND_PUT, row.package, row.item, std::move(payload));
    const auto otherwise = known_otherwise_.find(row.package);
    if (otherwise != known_otherwise_.end() && otherwise->second) return draft;
    draft.set_title(row.title);
    draft.set_value(row.value);
    draft.set_unit(row.unit);
    return draft;
  }

  const client::LogHandle& handle_;
  const RowsToImport& options_;
  std::vector<import::ImportFile>& files_;
  std::shared_ptr<client::NodeStubs> node_;
  std::map<std::string, v1::Package> packages_;
  import::KnownVersions known_;
  std::map<std::string, bool> known_otherwise_;  // by package
  std::map<std::string, uint64_t> positions_;    // source -> the position before its first row
  import::ImportPlan plan_;
  uint64_t appended_ = 0;
  uint64_t documents_ = 0;
};

}  // namespace

Result<ImportedRows> ImportRows(const client::LogHandle& handle, const RowsToImport& options) {
  // Read all files before anything is appended, so that a truncated file stops the whole import.
  ImportedRows done;
  for (const std::string& path : options.files) {
    Result<import::ImportFile> file = ReadImportFile(options.format, path);
    RETURN_IF_ERROR(file.status().Prepend(Msg("nothing was imported")));
    done.files.push_back(*std::move(file));
  }
  Importer importer(handle, options, &done.files);
  RETURN_IF_ERROR(importer.Prepare());
  const client::ProgressFn progress = handle.audience()->Progress(Msg("import"));
  uint64_t accepted = 0;
  for (const import::ImportFile& file : done.files) {
    accepted += file.drafts.size();
    done.rejected += file.rejected.size();
    const Status status = importer.Append(file, progress);
    if (status.ok()) continue;
    return status.Prepend(Msg("import {}, after {} {row|rows}", {file.path, importer.appended()}))
        .WithHint(Msg("run the same import again: it continues where it stopped"));
  }
  done.appended = importer.appended();
  done.unchanged = accepted - done.appended;
  done.documents = importer.documents();
  return done;
}

}  // namespace kembar::copies
