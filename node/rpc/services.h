// SPDX-License-Identifier: Apache-2.0
// services.h — the gRPC services that a node offers to clients: Log, Blob, Tender and Admin of
// kembar.v1.
//
// The node owns them and registers them with its server. To shut down, stop the BlobRunner and the
// engine, which answer everyone who waits. Then stop the server, and destroy these.
//
// An append, an Ensure, a Read and a Watch run on the server's loop, so that one that waits (for
// another node, or for the next record) holds no thread. All other calls use the synchronous API:
// there are few, and some take long. A slow reader of a streamed answer holds one thread.
//
// Thread-safety: the functions in the options are called from any thread, at the same time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/content/blob_store.h"
#include "node/content/ledgers.h"
#include "node/content/runner.h"
#include "node/rpc/gate.h"
#include "node/rpc/server.h"
#include "replicator/health/alarms.h"

namespace kembar {

struct LogServiceOptions {
  // How long an append waits for its commit when the client sets no deadline.
  int64_t append_wait_ms = 30'000;
  // How many requests AppendStream accepts before it has answered them.
  size_t stream_requests_max = 1024;
};
std::unique_ptr<grpc::Service> NewLogService(RpcServer* server, const Gate& gate,
                                             const LogServiceOptions& options);

// Contents of documents. `wait_ms`: for an Ensure whose caller sets no deadline.
std::unique_ptr<grpc::Service> NewBlobService(RpcServer* server, const Gate& gate, BlobStore* blobs,
                                              BlobRunner* runner, int64_t wait_ms);

// Shows a log as packages. Answers contain only committed records: as_of beyond the commit index is
// OUT_OF_RANGE, and "now" is fixed when a call begins.
struct TenderServiceOptions {
  size_t entries_per_answer = 5000;  // packages or items
  const Ledgers* ledgers = nullptr;  // null: nothing is known about documents
};
std::unique_ptr<grpc::Service> NewTenderService(const Gate& gate,
                                                const TenderServiceOptions& options);

// What kembarctl calls.
struct AdminServiceOptions {
  std::string node;          // this node's name
  std::string address;       // where tools and clients reach it
  std::string http_address;  // status page and metrics; empty: none
  std::string version;       // of the program
  // Nodes with a live link, and where clients reach them; may be empty.
  std::function<std::map<std::string, std::string>()> linked;
  // The names of the peers of an institution. It is needed with TLS only.
  std::function<std::set<std::string>(const std::string& institution)> peers_of;
  // What the node knows about itself and about these logs.
  std::function<NodeFacts(std::map<std::string, ReplicaStatus> logs)> facts;
  std::function<Status()> check_files;  // checks the store's files, for Verify; may be empty
  BlobStore* blobs = nullptr;           // for Verify; null: documents are not checked
  const Ledgers* ledgers = nullptr;     // which documents are missing here; null: not known
};
std::unique_ptr<grpc::Service> NewAdminService(const Gate& gate, AdminServiceOptions options);

// grpc.health.v1. gRPC's own version starts threads that take the sockets away from the loop.
std::unique_ptr<grpc::Service> NewHealthService(const Gate& gate, std::function<bool()> serving);

}  // namespace kembar
