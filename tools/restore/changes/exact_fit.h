// SPDX-License-Identifier: Apache-2.0
// exact_fit.h — converts a row through all migrations of its table, without guessing. What
// capture::RowFit calls unknown at one step stays unknown.
//
// Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "replicator/schema/row_fit.h"
#include "tools/restore/repair/lineage.h"

namespace kembar::changes {

struct ExactRow {
  capture::Row row;  // only the known values, under today's names
  // `unknown` also has former columns whose values may live on in others.
  capture::FitNotes notes = {};
};

class ExactFit {
 public:
  // `evolution` must not be empty.
  explicit ExactFit(restore::TableEvolution evolution);

  ExactRow Apply(capture::Row row) const;

  const restore::TableEvolution& evolution() const { return evolution_; }
  const capture::TableShape& first() const { return evolution_.front().shape; }
  const capture::TableShape& today() const { return evolution_.back().shape; }
  // Whether the same columns were its key all the time.
  bool keeps_key() const { return keeps_key_; }
  // Today's name of a column of the first shape. Null: it is gone.
  const std::string* NameToday(const std::string& column) const;
  // Whether that column is certainly dropped, and no other has taken its name.
  bool IsDropped(const std::string& column) const { return dropped_.contains(column); }

 private:
  struct Step {
    capture::RowFit fit;
    std::vector<std::string> columns;  // afterwards
  };

  restore::TableEvolution evolution_;
  std::vector<Step> steps_;  // those that change something
  std::map<std::string, std::string> names_;
  std::set<std::string> dropped_;
  bool keeps_key_ = true;
};

}  // namespace kembar::changes
