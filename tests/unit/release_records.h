// SPDX-License-Identifier: Apache-2.0
// release_records.h — the items of an erasure, for the tests of its readers.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "replicator/log/note.h"
#include "replicator/schema/release_order.h"

namespace kembar {

struct ReleaseRecords {
  using Item = std::pair<std::string, std::string>;  // its name and its payload

  // The order is the next record of a log with `size` records.
  ReleaseRecords(std::vector<uint64_t> puts, uint64_t size) {
    ReleaseOrder order;
    order.log_uuid = "uuid";
    order.size = size;
    order.puts = std::move(puts);
    order.sites = {"jambi", "tebo"};
    order.reason = "a mistake";
    payload = EncodeReleaseOrder(order);
  }
  std::string Id() const { return ReleaseId(Sha256({payload})); }
  Item Order() const { return {ReleaseItem({ReleaseAct::kOrder, Id()}), payload}; }
  Item Seal(ReleaseAct act, const std::string& site, const NoteSigner& signer) const {
    const std::string text = ReleaseTextOfSite(act, Sha256({payload}), site, "siti");
    return {ReleaseItem({act, Id(), site}),
            EncodeReleaseSeal({"siti", FormatNote({text, {signer.Sign(text)}})})};
  }

  std::string payload;
};

}  // namespace kembar
