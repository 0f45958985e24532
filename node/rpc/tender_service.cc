// SPDX-License-Identifier: Apache-2.0
// The service Tender (tender.proto). replicator/content/inventory.h defines what a package is.
// Answers contain only the records of the caller's sight, and "now" is fixed when a call begins.
#include <algorithm>
#include <future>
#include <optional>
#include <utility>

#include "kembar/v1/tender.grpc.pb.h"
#include "node/connection/connection.h"
#include "node/rpc/lost_records.h"
#include "node/rpc/proof_calls.h"
#include "node/rpc/read_trace.h"
#include "node/rpc/services.h"
#include "node/rpc/space_calls.h"
#include "node/service/clock.h"
#include "node/view/arrivals.h"
#include "node/view/bulk_read.h"
#include "node/view/tender_list.h"
#include "proto/wire/convert.h"
#include "replicator/base/utf8.h"
#include "replicator/content/history.h"
#include "replicator/content/inventory.h"
#include "replicator/log/items.h"

namespace kembar {
namespace {

constexpr size_t kAnswerBytes = size_t{512} << 10;  // approximate; one entry may be larger

static_assert(ToProtoEnum<v1::PackageState>(PackageState::kDeleted) == v1::PACKAGE_STATE_DELETED);
static_assert(ToProtoEnum<v1::Assignment>(Assignment::kByRows) == v1::ASSIGNMENT_BY_ROWS);
static_assert(ToProtoEnum<v1::Flaw>(Flaw::kEmptied) == v1::FLAW_EMPTIED);

void ToProto(const PackageInfo& in, v1::Package* out) {
  out->set_package(ReadableText(in.package));
  out->set_title(ReadableText(in.title));
  out->set_value(ReadableText(in.value));
  out->set_unit(ReadableText(UnitsText(in)));
  for (const std::string& unit : in.units) out->add_units(ReadableText(unit));
  out->set_regrouped(in.regrouped);
  out->set_items(in.items);
  out->set_documents(in.documents);
  out->set_missing_documents(in.missing_documents);
  out->set_last_index(in.last_index);
  out->set_last_time_us(in.last_time_us);
  out->set_state(ToProtoEnum<v1::PackageState>(in.state));
  out->set_assignment(ToProtoEnum<v1::Assignment>(in.assignment));
  out->set_unchecked_documents(in.unchecked_documents);
  out->set_awaits_first_copy(in.awaits_initial_sync);
  out->set_arriving_documents(in.arriving_documents);
  for (const std::string& item : in.unassigned_documents)
    out->add_unassigned_documents(ReadableText(item));
}

void AddTenderCodes(const TenderInfo& in, int64_t since_us, v1::Package* out) {
  out->set_with_codes(true);
  for (const std::string& code : in.codes) out->add_codes(ReadableText(code));
  for (const std::string& code : in.former_codes) out->add_former_codes(ReadableText(code));
  out->set_deadline_us(in.Label(since_us == 0 ? WallUs() : since_us).deadline_us);
}

void ToProto(const NeededDocument& in, v1::NeededDocument* out) {
  out->set_flaw(ToProtoEnum<v1::Flaw>(in.flaw));
  out->set_item(ReadableText(in.item));
  out->set_row(ReadableText(in.row));
  out->set_table(ReadableText(in.table));
  out->set_number(ReadableText(in.number));
  out->set_index(in.index);
  out->set_received_us(in.received_us);
  out->set_size(in.size);
  constexpr Digest kUnknown{};
  if (in.sha256 != kUnknown) out->set_sha256(std::string(AsBytes(in.sha256)));
  out->set_stated_size(in.stated_size);
  out->set_algorithm(in.algorithm);
  out->set_arriving(in.arriving);
  out->set_name(in.name);
  out->set_release(in.erasure_id);
}

void ToProto(const ItemVersion& in, v1::ItemVersion* out) {
  out->set_package(ReadableText(in.package));
  out->set_item(ReadableText(in.item));
  out->set_index(in.index);
  out->set_time_us(in.time_us);
  out->set_kind(static_cast<v1::RecordKind>(in.kind));
  for (const std::string& document : in.documents) out->add_documents(ReadableText(document));
  out->set_payload_bytes(in.payload_bytes);
  out->set_payload_sha256(std::string(AsBytes(in.payload_sha256)));
}

// With `past_damage`, a version whose record is damaged is replaced by its *stand-in*: the newest
// older version that can be read. There is none (kNotFound) if a deletion comes first.
ItemVersion VersionOfStandIn(const Record& record) {
  const std::string frame = EncodeRecord(record);
  return MakeItemVersion(*ViewRecord(frame));
}

// Tells the client that it need not look for versions that do not count.
template <class Response>
void MarkAsJudged(Response* response) {
  if constexpr (requires { response->set_judged(true); }) response->set_judged(true);
}

// Collects entries into answers and writes each answer when it is full, while the next one is
// filled. The methods that return a bool say whether the listing should go on.
template <class Response>
class Answers {
 public:
  Answers(grpc::ServerWriter<Response>* writer, size_t entries_max)
      : writer_(writer), entries_max_(entries_max) {}

  Response* current() { return &response_; }
  // Call this after an entry of about `bytes` was added to current().
  bool Added(size_t bytes) {
    bytes_ += bytes;
    if (++entries_ < entries_max_ && bytes_ < kAnswerBytes) return true;
    if (!Written()) return false;
    MarkAsJudged(&response_);
    response_.Swap(&full_);
    response_.Clear();  // it keeps the memory of its entries
    writing_ = std::async(std::launch::async, [this] { return writer_->Write(full_); });
    entries_ = 0;
    bytes_ = 0;
    return true;
  }
  // Like Added, for an item whose payload must still be put into the answer.
  bool AddedWith(Result<Record> record, v1::ItemVersion* item) {
    if (!record.ok()) failure_ = record.status();
    if (record.ok()) item->set_payload(std::move(record->payload));
    return record.ok() && Added(item->ByteSizeLong());
  }
  // Writes what is left, unless the listing has failed.
  Status Finish(const Status& listed) {
    if (!Written()) return failure_;
    RETURN_IF_ERROR(listed);
    if (response_.ByteSizeLong() == 0) return {};
    MarkAsJudged(&response_);
    return writer_->Write(response_) ? Status() : CallerGone();
  }

 private:
  // Waits for the last write. False: something has failed.
  bool Written() {
    if (writing_.valid() && !writing_.get()) failure_ = CallerGone();
    return failure_.ok();
  }

  grpc::ServerWriter<Response>* const writer_;
  const size_t entries_max_;
  Response response_, full_;
  size_t entries_ = 0;
  size_t bytes_ = 0;
  Status failure_;
  std::future<bool> writing_;  // writes full_; nothing else uses writer_ meanwhile
};

// So few packages are read faster by their names than all summaries are.
constexpr size_t kFewNames = 8;

class TenderService final : public v1::Tender::Service {
 public:
  explicit TenderService(ServiceParts parts) : parts_(std::move(parts)) {}

  grpc::Status ListPackages(grpc::ServerContext* call, const v1::ListPackagesRequest* request,
                            grpc::ServerWriter<v1::ListPackagesResponse>* writer) override {
    return Stream(call, *request, writer, [&](InventoryScope scope, auto& answers) {
      scope.with_gone = request->with_deleted();
      RETURN_IF_ERROR(AddArrivals(*request, &scope));
      const auto add = [&](const PackageInfo& package, const TenderInfo* tender) {
        if (package.gone && !scope.with_gone) return true;
        if (request->lacking() && package.missing_documents == 0) return true;
        v1::Package* const out = answers.current()->add_packages();
        ToProto(package, out);
        out->set_found(request->find());
        if (request->with_codes()) AddTenderCodes(*tender, request->deadlines_since_us(), out);
        return answers.Added(package.package.size() + package.title.size() + package.value.size() +
                             out->unit().size());
      };
      return VisitChosen(*call, *request, scope, add);
    });
  }

  grpc::Status ShowPackage(grpc::ServerContext* call, const v1::ShowPackageRequest* request,
                           grpc::ServerWriter<v1::ShowPackageResponse>* writer) override {
    return Stream(call, *request, writer, [&](InventoryScope scope, auto& answers) {
      RETURN_IF_ERROR(AddArrivals(*request, &scope));
      ASSIGN_OR_RETURN(const InspectedPackage package,
                       InspectPackage(store_, scope, request->package()));
      if (request->with_payload()) AccessGate::NoteReading(*call, scope.log);
      ToProto(package.info, answers.current()->mutable_package());
      for (const NeededDocument& document : package.documents) {
        v1::NeededDocument* out = answers.current()->add_documents();
        ToProto(document, out);
        if (!answers.Added(out->ByteSizeLong())) return Status();
      }
      const auto add = [&](const ItemInfo& item) {
        v1::ItemVersion* out = answers.current()->add_items();
        ToProto(item.latest, out);
        if (!request->living()) out->set_versions(item.versions);
        for (const std::string& document : item.missing) out->add_missing(ReadableText(document));
        if (!request->with_payload()) return answers.Added(out->ByteSizeLong());
        return answers.AddedWith(ReadRecord(store_, scope.log, item.latest.index), out);
      };
      return ForEachItem(store_, scope, package, add, request->living());
    });
  }

  grpc::Status PackageHistory(grpc::ServerContext* call, const v1::PackageHistoryRequest* request,
                              grpc::ServerWriter<v1::PackageHistoryResponse>* writer) override {
    return Stream(call, *request, writer, [&](const InventoryScope& scope, auto& answers) {
      RETURN_IF_ERROR(FindPackage(store_, scope, request->package()).status());
      AccessGate::NoteReading(*call, scope.log);
      if (request->whole()) return ListHistory(scope, *request, &answers);
      const ItemQuery every_version{
          .package = request->package(), .as_of = scope.as_of, .versions_max = UINT64_MAX};
      return ForEachRecord(store_, scope.log, every_version, [&](const Record& record) {
        ToProto(record, answers.current()->add_records());
        return answers.Added(record.payload.size() + record.item.size() + record.title.size());
      });
    });
  }

  grpc::Status Statement(grpc::ServerContext* call, const v1::StatementRequest* request,
                         grpc::ServerWriter<v1::StatementResponse>* writer) override {
    return parts_.gate->Serve(call, Right::kRead, request->log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const auto slot, parts_.gate->EnterStream(*call));
      v1::StatementResponse whole, part;
      RETURN_IF_ERROR(parts_.statement(log, *request, &whole));
      const std::string &text = whole.text(), &facts = whole.facts();
      for (size_t at = 0; at < std::max(text.size(), facts.size()); at += kAnswerBytes) {
        part.set_text(text.substr(std::min(at, text.size()), kAnswerBytes));
        part.set_facts(facts.substr(std::min(at, facts.size()), kAnswerBytes));
        if (!writer->Write(part)) return CallerGone();
      }
      return Status();
    });
  }

  grpc::Status ListItems(grpc::ServerContext* call, const v1::ListItemsRequest* request,
                         grpc::ServerWriter<v1::ListItemsResponse>* writer) override {
    return Stream(call, *request, writer, [&](const InventoryScope& scope, auto& answers) {
      if (request->ignored()) return ListIgnored(scope, &answers);
      const bool by_names = !request->names().empty();
      answers.current()->set_by_names(by_names);
      if ((request->with_payload() || request->as_records()) &&
          (by_names || !IsOnlyBookkeeping(request->package(), request->item_prefix()))) {
        AccessGate::NoteReading(*call, scope.log);
      }
      const ItemQuery query{.package = request->package(),
                            .package_prefix = request->package_prefix(),
                            .item_prefix = request->item_prefix(),
                            .as_of = scope.as_of,
                            .versions_max = std::max<uint64_t>(request->versions_max(), 1),
                            .living = request->living(),
                            .names = {std::from_range, request->names()}};
      // Records that were lost before they were indexed may be versions of any item. The answer
      // names their ranges, or the call fails if the caller needs every record.
      RETURN_IF_ERROR(AddUnindexed(parts_, scope.log, scope.as_of, *request, answers.current()));
      if (request->as_records()) return ListRecords(scope.log, query, *request, &answers);
      return ForEachVersion(store_, scope.log, query, [&](const ItemVersion& version) {
        if (request->referring() && version.documents.empty()) return true;
        Result<Record> record = Record();
        if (request->with_payload()) record = ReadRecord(store_, scope.log, version.index);
        const bool lost = record.status().code() == Code::kCorrupt && request->past_damage();
        if (lost) {
          record = ReadStandIn(store_, scope.log, version, answers.current()->add_lost_items());
          const bool none = record.status().code() == Code::kNotFound;
          // Only the loss is listed. A listing of several versions reaches the stand-in by itself.
          if (none || (record.ok() && query.versions_max > 1)) return answers.Added(kNameBytesMax);
        }
        v1::ItemVersion* out = answers.current()->add_items();
        ToProto(lost && record.ok() ? VersionOfStandIn(*record) : version, out);
        if (!request->with_payload()) return answers.Added(out->ByteSizeLong());
        return answers.AddedWith(std::move(record), out);
      });
    });
  }

  grpc::Status GetItem(grpc::ServerContext* call, const v1::GetItemRequest* request,
                       v1::GetItemResponse* response) override {
    return parts_.gate->Serve(call, Right::kRead, request->log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const InventoryScope scope, Scope(*call, log, request->as_of()));
      MarkAsJudged(response);
      ASSIGN_OR_RETURN(const ItemVersion version,
                       FindItem(store_, log, scope.as_of, request->package(), request->item()));
      if (!IsOnlyBookkeeping(request->package(), request->item()))
        AccessGate::NoteReading(*call, log);
      Result<Record> record = ReadRecord(store_, log, version.index);
      const bool lost = record.status().code() == Code::kCorrupt && request->past_damage();
      if (lost) record = ReadStandIn(store_, log, version, response->add_lost_items());
      if (lost && record.status().code() == Code::kNotFound) return Status();
      RETURN_IF_ERROR(record.status());
      ToProto(lost ? VersionOfStandIn(*record) : version, response->mutable_item());
      response->mutable_item()->set_payload(std::move(record->payload));
      return Status();
    });
  }

  grpc::Status Prove(grpc::ServerContext* call, const v1::ProveRequest* request,
                     grpc::ServerWriter<v1::ProveResponse>* writer) override {
    return parts_.gate->Serve(call, Right::kRead, request->log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const auto slot, parts_.gate->EnterStream(*call));
      ASSIGN_OR_RETURN(const std::string file, ProvePackage(parts_, log, *request));
      AccessGate::NoteReading(*call, log);
      v1::ProveResponse answer;
      for (size_t at = 0; at < file.size(); at += kAnswerBytes) {
        answer.set_part(file.substr(at, kAnswerBytes));
        if (!writer->Write(answer)) return CallerGone();
      }
      return Status();
    });
  }

  grpc::Status TreeProof(grpc::ServerContext* call, const v1::TreeProofRequest* request,
                         v1::TreeProofResponse* response) override {
    return parts_.gate->Serve(call, Right::kRead, request->log(), [&](const std::string& log) {
      return ProveTree(parts_, log, *request, response);
    });
  }

  grpc::Status Space(grpc::ServerContext* call, const v1::SpaceRequest* request,
                     grpc::ServerWriter<v1::SpaceResponse>* writer) override {
    return parts_.gate->Serve(call, Right::kRead, request->log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const auto slot, parts_.gate->EnterStream(*call));
      return AnswerSpace(parts_, log, *request,
                         [writer](const v1::SpaceResponse& part) { return writer->Write(part); });
    });
  }

 private:
  // Visits the packages that the request chooses. Only without `with_codes`, `tender` may be null.
  // The packages come from the stored summaries if these are usable. Otherwise they come from the
  // index: directly, or summarized first if tender codes are needed (`find`, `with_codes`). Each
  // source applies `search`, except that `find` replaces it, and a matching tender code passes it.
  using ChosenVisitor = std::function<bool(const PackageInfo& package, const TenderInfo* tender)>;
  Status VisitChosen(const grpc::ServerContext& call, const v1::ListPackagesRequest& request,
                     const InventoryScope& scope, const ChosenVisitor& each) const {
    const LogReadContext context{&store_,         scope, {}, {}, parts_.gate->knows_callers(),
                                 parts_.summaries};
    const auto go_on = [&call] { return !call.IsCancelled(); };
    const PackageSearch search{.text = request.text(),
                               .code = request.code(),
                               .names = {request.names().begin(), request.names().end()}};
    const bool few = !request.find() && !search.names.empty() && search.names.size() <= kFewNames;
    ASSIGN_OR_RETURN(const PageSettings settings, SettingsOfSummaries(context));
    std::optional<std::vector<TenderInfo>> all;
    // Only reading the records shows which documents an unreadable one hides.
    if (!few && scope.documents.damaged == nullptr) {
      ASSIGN_OR_RETURN(all, StoredTenders(context, settings, go_on));
    }
    if (!all && !request.find() && !request.with_codes()) {
      const auto plain = [&](const PackageInfo& one) {
        return !search.Selects(one) || each(one, nullptr);
      };
      if (search.IsForAll()) return ForEachPackage(store_, scope, plain);
      ASSIGN_OR_RETURN(const PackageNames names, SearchPackages(store_, scope, search));
      return ForPackages(store_, scope, names, plain);
    }
    if (!all) {
      std::optional<PackageNames> only;
      if (!request.find() && !search.names.empty()) only = search.names;
      ASSIGN_OR_RETURN(all, ReadTenders(context, settings, go_on, only));
    }
    FoundTenders found;
    for (const TenderInfo& one : *all) {
      const bool coded =
          request.with_codes() && (std::ranges::count(one.codes, search.code) > 0 ||
                                   std::ranges::count(one.former_codes, search.code) > 0);
      if (request.find() || coded || search.Selects(one)) found.tenders.push_back(&one);
    }
    if (request.find()) {
      ASSIGN_OR_RETURN(found, FindTenders(context, found.tenders, request.text(), go_on));
    }
    for (const TenderInfo* one : found.tenders) {
      if (!each(*one, one)) break;
    }
    return {};
  }

  Status ListHistory(const InventoryScope& scope, const v1::PackageHistoryRequest& request,
                     Answers<v1::PackageHistoryResponse>* answers) const {
    ASSIGN_OR_RETURN(const auto history,
                     HistoryOfPackage(store_, scope.log, scope.as_of, request.package()));
    answers->current()->set_whole(true);
    IndexSet indices;
    for (const auto& [index, entry] : history.records) {
      if (!request.only_rewrites()) indices.Add(index);
      if (!entry.rewrite) continue;
      answers->current()->add_rewrites(index);
      if (!answers->Added(sizeof index)) return {};
    }
    Status failed;
    const auto add = [&](uint64_t /*index*/, std::string_view frame) {
      const Result<Record> record = DecodeRecord(frame);
      failed = record.status();
      if (record.ok()) ToProto(*record, answers->current()->add_records());
      return record.ok() && answers->Added(frame.size());
    };
    RETURN_IF_ERROR(ForEachFrame(store_, scope.log, std::move(indices), add));
    return failed;
  }

  Status ListIgnored(const InventoryScope& scope, Answers<v1::ListItemsResponse>* answers) const {
    const ItemRange range{.package = kNoPackage,
                          .item_prefix = std::string(kIgnoredItem),
                          .as_of = scope.as_of,
                          .attributes = true};
    std::vector<uint64_t> indices;
    RETURN_IF_ERROR(store_.VisitItems(scope.log, range, [&indices](const ItemVersion& version) {
      indices.push_back(version.index);
      return Visit::kNext;
    }));
    for (const uint64_t index : indices) {
      Result<Record> record = ReadRecord(store_, scope.log, index);
      // Of a damaged record only the index is known.
      if (record.status().code() == Code::kCorrupt) record = Record{.index = index};
      RETURN_IF_ERROR(record.status());
      record->payload.clear();
      v1::Record* const out = answers->current()->add_ignored();
      ToProto(*record, out);
      if (!answers->Added(out->ByteSizeLong())) break;
    }
    return {};
  }

  Status ListRecords(const std::string& log, const ItemQuery& query,
                     const v1::ListItemsRequest& request,
                     Answers<v1::ListItemsResponse>* answers) const {
    const auto add = [answers](std::string_view frame, uint64_t found) {
      answers->current()->add_records(frame.data(), frame.size());
      answers->current()->set_records_found(found);
      return answers->Added(frame.size());
    };
    if (!request.past_damage()) return ReadMany(store_, log, query, add);
    return ReadManyPastDamage(store_, log, query, add, [answers](const v1::LostItem& lost) {
      *answers->current()->add_lost_items() = lost;
      return answers->Added(lost.ByteSizeLong());
    });
  }

  // Answers with what `list` finds in the log that the request names.
  template <class Request, class Response, class List>
  grpc::Status Stream(grpc::ServerContext* call, const Request& request,
                      grpc::ServerWriter<Response>* writer, const List& list) const {
    return parts_.gate->Serve(call, Right::kRead, request.log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const auto slot, parts_.gate->EnterStream(*call));
      ASSIGN_OR_RETURN(const InventoryScope scope, Scope(*call, log, request.as_of()));
      Answers<Response> answers(writer, parts_.entries_per_answer);
      return answers.Finish(list(scope, answers));
    });
  }

  // Restores do not ask for this, and at a named time nothing is on its way.
  template <class Request>
  Status AddArrivals(const Request& request, InventoryScope* scope) const {
    scope->counts_on_others = request.count_on_others();
    if (!request.with_arriving() || request.as_of().at_case() != v1::AsOf::AT_NOT_SET) return {};
    ASSIGN_OR_RETURN(const auto statuses, parts_.engine->ReadStatus(scope->log));
    scope->waiting =
        WaitingPackages(store_, scope->log, statuses.at(scope->log), WallUs(), scope->as_of);
    ASSIGN_OR_RETURN(scope->filled_to, FilledTo(store_, *scope));
    ASSIGN_OR_RETURN(scope->without_rows, PackagesWithoutRows(store_, scope->log, scope->as_of));
    ASSIGN_OR_RETURN(scope->arriving_after, ArrivingAfter(store_, scope->log, scope->as_of,
                                                          statuses.at(scope->log), WallUs()));
    return {};
  }

  Result<InventoryScope> Scope(const grpc::ServerContext& call, const std::string& log,
                               const v1::AsOf& as_of) const {
    ASSIGN_OR_RETURN(const auto statuses, parts_.engine->ReadStatus(log));
    const ReplicaStatus& status = statuses.at(log);
    const uint64_t last = status.IndexFor(SightOf(call));
    const DocumentLedgers* const ledgers = parts_.ledgers;
    InventoryScope scope{
        .log = log,
        .as_of = as_of.has_index() ? as_of.index() : last,
        .others = OtherSitesOf(status, ledgers ? ledgers->HoldingsOfPeers(log) : PeerHoldings()),
        .documents = ledgers ? ledgers->Documents(log) : DocumentsHere()};
    if (scope.as_of > last) {
      return Status(Code::kGap,
                    Msg("as_of: index {} of log {} is not committed here, only up to {}",
                        {scope.as_of, log, last}));
    }
    if (as_of.has_time_us()) {
      ASSIGN_OR_RETURN(scope.as_of, IndexAtTime(store_, log, scope.as_of, as_of.time_us()));
    }
    return scope;
  }

  const ServiceParts parts_;
  const Store& store_ = *parts_.engine->store();
};

}  // namespace

std::unique_ptr<grpc::Service> NewTenderService(const ServiceParts& parts) {
  return std::make_unique<TenderService>(parts);
}

}  // namespace kembar
