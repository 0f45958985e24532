// SPDX-License-Identifier: Apache-2.0
// erasure_records.h — the items of an erasure, for the tests of its readers.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "replicator/log/note.h"
#include "replicator/schema/erasure_order.h"

namespace kembar {

struct ErasureRecords {
  using Item = std::pair<std::string, std::string>;  // its name and its payload

  // The order is the next record of a log with `size` records.
  ErasureRecords(std::vector<uint64_t> puts, uint64_t size) {
    ErasureOrder order;
    order.log_uuid = "uuid";
    order.size = size;
    order.puts = std::move(puts);
    order.sites = {"jambi", "tebo"};
    order.reason = "a mistake";
    payload = EncodeErasureOrder(order);
  }
  std::string Id() const { return ErasureId(Sha256({payload})); }
  Item Order() const { return {ErasureItem({ErasureAct::kOrder, Id()}), payload}; }
  Item Seal(ErasureAct act, const std::string& site, const NoteSigner& signer) const {
    const std::string text = ErasureTextOfSite(act, Sha256({payload}), site, "siti");
    return {ErasureItem({act, Id(), site}),
            EncodeErasureSeal({"siti", FormatNote({text, {signer.Sign(text)}})})};
  }

  std::string payload;
};

}  // namespace kembar
