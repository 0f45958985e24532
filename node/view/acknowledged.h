// SPDX-License-Identifier: Apache-2.0
// acknowledged.h — what people have said about alarms, as records of the log tell.
//
// Thread-safety: a function over the store, for any thread.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "replicator/base/status.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/store.h"

namespace kembar {

struct Acknowledged {
  std::set<std::string> keys;  // of the alarms that a person of the site has acknowledged
  // Epochs that began with a loss to which no second person has agreed, neither before nor since.
  std::set<uint64_t> losses_by_one_person;
};

// `site` is the name of its node, and only people of `institution` speak for it. Records up to
// `as_of` count. Without certificates (`institution` is empty) nobody knows who a person is: every
// record counts, and nobody asks for a second person.
Result<Acknowledged> ReadAcknowledged(const Store& store, const std::string& log,
                                      const std::string& site, uint64_t as_of,
                                      const EpochHistory& history, const std::string& institution);

}  // namespace kembar
