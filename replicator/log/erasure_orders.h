// SPDX-License-Identifier: Apache-2.0
// erasure_orders.h — the erasure orders of a log and their state, read from its records
// (replicator/schema/erasure_order.h). An export, an archive and a proof need nothing else to learn
// why a content is gone.
//
// A primary can write any record under any source. So a signature counts only if the key of its
// site has sealed it. A later version of an item takes nothing back, not even a deletion.
//
// Each site deletes after its own wait. So one may have deleted while another still holds the
// content. A reader first tries to get it, and asks here only why it is absent.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "replicator/log/note.h"
#include "replicator/log/record.h"
#include "replicator/log/store.h"
#include "replicator/schema/erasure_order.h"

namespace kembar {

// The indices of puts, each with the id of the order that erases it.
using ErasedPuts = std::map<uint64_t, std::string>;

// The puts whose contents the sites have agreed to delete, as one node knows them.
struct ErasedContents {
  ErasedPuts here = {};      // this node has erased them, after its own wait
  ErasedPuts anywhere = {};  // these, and those that another site may have erased already
  uint64_t shown_at = 0;     // the records up to this index show the orders of `here` as agreed
};

struct ErasureEntry {
  struct Act {
    std::string person;
    uint64_t index = 0;  // of its record; 0: there is none
    int64_t time_us = 0;
  };
  std::string id;
  Digest digest{};
  ErasureOrder order;
  Act ordered;
  std::map<std::string, Act> signatures;  // by site
  // Signatures whose key is not known here. A site with a new disk has lost its old keys.
  std::map<std::string, Act> unchecked;
  std::map<std::string, Act> done;  // by site. Only a primary can say so in the log
  Act cancelled;
  bool reported_done = false;  // a record says that a site is done, with a good seal or without

  // Whether all sites of the order have signed. From then on, a site may delete after its wait.
  bool Agreed() const;
  // Whether a site that was the primary has deleted the contents. It has checked the signatures,
  // so some may be `unchecked` here.
  bool Gone() const;
  // The indices of the records from which all this follows, ascending.
  std::vector<uint64_t> Records() const;
};

class ErasureOrders {
 public:
  // `keys` are the public keys of the log's sites, the old ones too. With `log_uuid`, an order that
  // was copied from another log of the same sites is ignored.
  explicit ErasureOrders(std::vector<NoteKey> keys, std::string log_uuid = {})
      : keys_(std::move(keys)), log_uuid_(std::move(log_uuid)) {}

  // Whether Take looks at this record at all.
  static bool Concerns(const RecordView& record);
  // Takes any records of the log, the oldest first.
  void Take(const RecordView& record);

  const std::map<std::string, ErasureEntry>& entries() const { return entries_; }  // by id
  const ErasureEntry* Find(const std::string& id) const;                           // null: none
  // The puts of the orders that are Gone. The primary does not have their contents any more.
  ErasedPuts Gone() const;
  // These, and the puts of orders that are Agreed and not cancelled. If one of their contents is
  // absent, it is gone on purpose.
  ErasedPuts MayBeGone() const;
  // The puts of all orders that were carried out or may still be, whoever has signed them. No disk
  // brings their contents back. This needs no keys, which a new site may lack.
  ErasedPuts Ordered() const;

 private:
  // kDenied: no known key of this site has signed.
  Status CheckSeal(const ErasureEntry& entry, const ErasureItemName& name,
                   const ErasureSeal& seal) const;

  std::vector<NoteKey> keys_;
  std::string log_uuid_;
  std::map<std::string, ErasureEntry> entries_;
};

// Reads all records of erasures up to `as_of`, or only those of the order `id`. It ignores an order
// that was made for another log.
Result<ErasureOrders> ReadErasureOrders(const Store& store, const std::string& log, uint64_t as_of,
                                        std::vector<NoteKey> keys, const std::string& id = {});

}  // namespace kembar
