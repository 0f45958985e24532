// SPDX-License-Identifier: Apache-2.0
// reader.h — reads long answers of a node as a stream, one record or one row at a time.
//
// Each function asks one node. It blocks until the answer ends, `each` returns false, or an error
// occurs. No function retries: the caller decides what to do after an error. A function without a
// deadline has no time limit.
//
// Thread-safety: may be called from many threads.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "tools/client/channel.h"
#include "tools/client/deadline.h"

namespace kembar::client {

template <class T>
using Each = std::function<bool(const T&)>;

Status ReadRecords(NodeStubs* node, const v1::ReadRequest& request, const Deadline& deadline,
                   const Each<v1::Record>& each);
// Like ReadRecords, but then waits for new records. Ends only when `each` returns false, at the
// deadline, or with an error.
Status WatchRecords(NodeStubs* node, const v1::ReadRequest& request, const Deadline& deadline,
                    const Each<v1::Record>& each);
// Returns all packages that the request asks for. A log has some tens of thousands.
Result<std::vector<v1::Package>> ListPackages(NodeStubs* node,
                                              const v1::ListPackagesRequest& request);
// Sets `package` before the first item.
Status ShowPackage(NodeStubs* node, const v1::ShowPackageRequest& request, const Deadline& deadline,
                   v1::Package* package, const Each<v1::ItemVersion>& each);
Status PackageHistory(NodeStubs* node, const v1::PackageHistoryRequest& request,
                      const Each<v1::Record>& each);
Status ListItems(NodeStubs* node, const v1::ListItemsRequest& request,
                 const Each<v1::ItemVersion>& each);
// Like ListItems, for a request with as_records. DecodeRecord reads the records.
Status ListItemRecords(NodeStubs* node, const v1::ListItemsRequest& request,
                       const Each<v1::ListItemsResponse>& each);
// The items of a package ("": of all packages) that are not deleted and whose name begins with
// `item_prefix`, with payload. Ends with the first error of `each`.
Status ForEachLiving(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                     const std::string& package, std::string_view item_prefix,
                     const std::function<Status(const v1::ItemVersion&)>& each);
// One item with its payload. kNotFound: the log never had this item.
Status GetItem(NodeStubs* node, const v1::GetItemRequest& request, const Deadline& deadline,
               v1::ItemVersion* item);
// Reads chunks in this order. kNotFound, kCorrupt: the node has no intact copy of the next one.
Status GetChunks(NodeStubs* node, const std::string& log, std::span<const Digest> digests,
                 const Deadline& deadline, const Each<v1::GetResponse>& each);
Status ReadQuarantine(NodeStubs* node, const v1::ReadQuarantineRequest& request,
                      const Each<v1::Record>& each);
Status Verify(NodeStubs* node, const v1::VerifyRequest& request,
              const Each<v1::VerifyResponse>& each);

}  // namespace kembar::client
