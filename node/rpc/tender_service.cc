// SPDX-License-Identifier: Apache-2.0
// tender_service.cc — see services.h. node/view/inventory.h defines what a package is.
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <future>
#include <utility>

#include "kembar/v1/tender.grpc.pb.h"
#include "node/rpc/services.h"
#include "node/view/bulk_read.h"
#include "node/view/inventory.h"
#include "proto/wire/convert.h"
#include "proto/wire/rpc_status.h"
#include "replicator/base/utf8.h"
#include "replicator/log/items.h"

namespace kembar {
namespace {

constexpr size_t kAnswerBytes = size_t{512} << 10;  // about; one entry may be larger

static_assert(ToProtoEnum<v1::PackageState>(PackageState::kAtRisk) == v1::PACKAGE_STATE_AT_RISK);

v1::RecordKind KindToProto(RecordKind kind) { return static_cast<v1::RecordKind>(kind); }

void ToProto(const PackageInfo& in, v1::Package* out) {
  out->set_package(ReadableText(in.package));
  out->set_title(ReadableText(in.title));
  out->set_value(ReadableText(in.value));
  out->set_unit(ReadableText(in.unit));
  out->set_items(in.items);
  out->set_documents(in.documents);
  out->set_missing_documents(in.missing_documents);
  out->set_last_index(in.last_index);
  out->set_last_time_us(in.last_time_us);
  out->set_state(ToProtoEnum<v1::PackageState>(in.state));
}

void ToProto(const ItemInfo& in, v1::Item* out) {
  out->set_item(ReadableText(in.latest.item));
  out->set_versions(in.versions);
  out->set_index(in.latest.index);
  out->set_time_us(in.latest.time_us);
  out->set_kind(KindToProto(in.latest.kind));
  out->set_payload_bytes(in.latest.payload_bytes);
  out->set_payload_sha256(std::string(AsBytes(in.latest.payload_sha256)));
  for (const std::string& document : in.missing) out->add_missing(ReadableText(document));
}

void ToProto(const ItemVersion& in, v1::ItemVersion* out) {
  out->set_package(ReadableText(in.package));
  out->set_item(ReadableText(in.item));
  out->set_index(in.index);
  out->set_time_us(in.time_us);
  out->set_kind(KindToProto(in.kind));
  for (const std::string& document : in.documents) out->add_documents(ReadableText(document));
  out->set_payload_bytes(in.payload_bytes);
  out->set_payload_sha256(std::string(AsBytes(in.payload_sha256)));
}

// Collects entries into answers and writes each answer when it is full, while the next one is
// filled. If an answer can't be written, the caller has gone away.
template <class Response>
class Answers {
 public:
  Answers(grpc::ServerWriter<Response>* writer, const TenderServiceOptions& options)
      : writer_(writer), options_(options) {}

  Response* current() { return &response_; }
  // Called after an entry of about `bytes` was added to current(). False: the caller has gone away.
  bool Added(size_t bytes) {
    bytes_ += bytes;
    if (++entries_ < options_.entries_per_answer && bytes_ < kAnswerBytes) return true;
    if (!Written()) return false;
    response_.Swap(&full_);
    response_.Clear();  // it keeps the memory of its entries
    writing_ = std::async(std::launch::async, [this] { return writer_->Write(full_); });
    entries_ = 0;
    bytes_ = 0;
    return true;
  }
  // Writes what is left. With `always`, also writes an empty answer.
  Status Finish(Status status, bool always = false) {
    if (!Written()) return {Code::kCancelled, "the caller went away"};
    if (!status.ok()) return status;
    if ((entries_ > 0 || always) && !writer_->Write(response_)) {
      return {Code::kCancelled, "the caller went away"};
    }
    return {};
  }

 private:
  // Whether all answers so far were written.
  bool Written() {
    gone_ = gone_ || (writing_.valid() && !writing_.get());
    return !gone_;
  }

  grpc::ServerWriter<Response>* const writer_;
  const TenderServiceOptions& options_;
  Response response_;
  size_t entries_ = 0;
  size_t bytes_ = 0;
  bool gone_ = false;
  Response full_;
  std::future<bool> writing_;  // writes full_; nothing else uses writer_ meanwhile
};

class TenderService final : public v1::Tender::Service {
 public:
  TenderService(const Gate& gate_in, const TenderServiceOptions& options_in)
      : gate(gate_in), engine(gate.engine()), options(options_in) {}

  grpc::Status ListPackages(grpc::ServerContext* context, const v1::ListPackagesRequest* request,
                            grpc::ServerWriter<v1::ListPackagesResponse>* writer) override {
    return Stream(context, *request,
                  [&](const InventoryScope& scope) { return List(scope, writer); });
  }
  grpc::Status ShowPackage(grpc::ServerContext* context, const v1::ShowPackageRequest* request,
                           grpc::ServerWriter<v1::ShowPackageResponse>* writer) override {
    return Stream(context, *request,
                  [&](const InventoryScope& scope) { return Show(scope, *request, writer); });
  }
  grpc::Status PackageHistory(grpc::ServerContext* context,
                              const v1::PackageHistoryRequest* request,
                              grpc::ServerWriter<v1::PackageHistoryResponse>* writer) override {
    return Stream(context, *request,
                  [&](const InventoryScope& scope) { return History(scope, *request, writer); });
  }
  grpc::Status ListItems(grpc::ServerContext* context, const v1::ListItemsRequest* request,
                         grpc::ServerWriter<v1::ListItemsResponse>* writer) override {
    return Stream(context, *request,
                  [&](const InventoryScope& scope) { return Items(scope, *request, writer); });
  }
  grpc::Status GetItem(grpc::ServerContext* context, const v1::GetItemRequest* request,
                       v1::GetItemResponse* response) override {
    const Result<InventoryScope> scope = Scope(*context, request->log(), request->as_of());
    return ToGrpc(scope.ok() ? Get(*scope, *request, response) : scope.status(), context);
  }

 private:
  // Answers with what `list` finds in the log that the request names.
  template <class Request, class List>
  grpc::Status Stream(grpc::ServerContext* context, const Request& request,
                      const List& list) const {
    return gate.Stream(context, [&] {
      const Result<InventoryScope> scope = Scope(*context, request.log(), request.as_of());
      return ToGrpc(scope.ok() ? list(*scope) : scope.status(), context);
    });
  }

  Result<InventoryScope> Scope(const grpc::ServerContext& call, const std::string& log,
                               const v1::AsOf& as_of) const {
    InventoryScope scope;
    ASSIGN_OR_RETURN(scope.log, gate.Log(call, Right::kRead, log));
    ASSIGN_OR_RETURN(auto statuses, engine->ReadStatus(scope.log));
    const ReplicaStatus& status = statuses[scope.log];
    scope.others =
        OtherSitesOf(status, options.ledgers ? options.ledgers->Others(scope.log) : Told());
    scope.as_of = status.commit_index;
    if (options.ledgers) scope.documents = options.ledgers->Documents(scope.log);
    if (as_of.at_case() == v1::AsOf::kIndex) {
      if (as_of.index() > status.commit_index) {
        return Status(Code::kGap, "as_of: index " + std::to_string(as_of.index()) + " of log " +
                                      scope.log + " is not committed here, only up to " +
                                      std::to_string(status.commit_index));
      }
      scope.as_of = as_of.index();
    } else if (as_of.at_case() == v1::AsOf::kTimeUs) {
      ASSIGN_OR_RETURN(scope.as_of, IndexAtTime(*engine->store(), scope.log, status.commit_index,
                                                as_of.time_us()));
    }
    return scope;
  }

  Status List(const InventoryScope& scope,
              grpc::ServerWriter<v1::ListPackagesResponse>* writer) const {
    Answers<v1::ListPackagesResponse> answers(writer, options);
    return answers.Finish(
        ForEachPackage(*engine->store(), scope, [&answers](const PackageInfo& package) {
          ToProto(package, answers.current()->add_packages());
          return answers.Added(package.package.size() + package.title.size() +
                               package.value.size() + package.unit.size());
        }));
  }

  Status Show(const InventoryScope& scope, const v1::ShowPackageRequest& request,
              grpc::ServerWriter<v1::ShowPackageResponse>* writer) const {
    const Store& store = *engine->store();
    ASSIGN_OR_RETURN(const PackageInfo package, FindPackage(store, scope, request.package()));
    Answers<v1::ShowPackageResponse> answers(writer, options);
    ToProto(package, answers.current()->mutable_package());
    Status unreadable;
    const auto add = [&](const ItemInfo& item) {
      v1::Item* out = answers.current()->add_items();
      ToProto(item, out);
      if (request.with_payload()) {
        auto record = ReadRecord(store, scope.log, item.latest.index);
        unreadable = record.status();
        if (!record.ok()) return false;
        out->set_payload(std::move(record->payload));
      }
      return answers.Added(item.latest.item.size() + out->payload().size());
    };
    Status visited = ForEachItem(store, scope, package.package, add);
    // The package itself is sent even if it has no items.
    return answers.Finish(unreadable.ok() ? visited : unreadable, answers.current()->has_package());
  }

  Status History(const InventoryScope& scope, const v1::PackageHistoryRequest& request,
                 grpc::ServerWriter<v1::PackageHistoryResponse>* writer) const {
    const Store& store = *engine->store();
    RETURN_IF_ERROR(FindPackage(store, scope, request.package()).status());
    const ItemQuery every_version{
        .package = request.package(), .as_of = scope.as_of, .versions_max = UINT64_MAX};
    Answers<v1::PackageHistoryResponse> answers(writer, options);
    return answers.Finish(
        ForEachRecord(store, scope.log, every_version, [&answers](const Record& record) {
          ToProto(record, answers.current()->add_records());
          return answers.Added(record.payload.size() + record.item.size() + record.title.size());
        }));
  }

  Status Items(const InventoryScope& scope, const v1::ListItemsRequest& request,
               grpc::ServerWriter<v1::ListItemsResponse>* writer) const {
    const Store& store = *engine->store();
    const ItemQuery query{.package = request.package(),
                          .package_prefix = request.package_prefix(),
                          .item_prefix = request.item_prefix(),
                          .as_of = scope.as_of,
                          .versions_max = std::max<uint64_t>(request.versions_max(), 1)};
    Answers<v1::ListItemsResponse> answers(writer, options);
    if (request.as_records()) {
      return answers.Finish(
          ReadMany(store, scope.log, query, [&answers](std::string_view frame, uint64_t found) {
            answers.current()->add_records(frame.data(), frame.size());
            answers.current()->set_records_found(found);
            return answers.Added(frame.size());
          }));
    }
    Status unreadable;
    const auto add = [&](const ItemVersion& version) {
      if (request.referring() && version.documents.empty()) return true;
      v1::ItemVersion* out = answers.current()->add_items();
      ToProto(version, out);
      if (request.with_payload()) {
        auto record = ReadRecord(store, scope.log, version.index);
        unreadable = record.status();
        if (!record.ok()) return false;
        out->set_payload(std::move(record->payload));
      }
      return answers.Added(version.package.size() + version.item.size() + sizeof(Digest) +
                           out->payload().size());
    };
    const Status visited = ForEachVersion(store, scope.log, query, add);
    return answers.Finish(unreadable.ok() ? visited : unreadable);
  }

  Status Get(const InventoryScope& scope, const v1::GetItemRequest& request,
             v1::GetItemResponse* response) const {
    const Store& store = *engine->store();
    ASSIGN_OR_RETURN(const ItemVersion version,
                     FindItem(store, scope.log, scope.as_of, request.package(), request.item()));
    ASSIGN_OR_RETURN(Record record, ReadRecord(store, scope.log, version.index));
    ToProto(version, response->mutable_item());
    response->mutable_item()->set_payload(std::move(record.payload));
    return Status::Ok();
  }

  const Gate gate;
  Engine* const engine;
  const TenderServiceOptions options;
};

}  // namespace

std::unique_ptr<grpc::Service> NewTenderService(const Gate& gate,
                                                const TenderServiceOptions& options) {
  return std::make_unique<TenderService>(gate, options);
}

}  // namespace kembar
