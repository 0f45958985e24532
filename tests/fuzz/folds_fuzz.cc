// SPDX-License-Identifier: Apache-2.0
// folds_fuzz.cc — any records, as a node's folds and pages read them (tests/fold_trial.h).
#include <cstddef>
#include <cstdint>

#include "tests/fold_trial.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using kembar::FoldTrial;
  const FoldTrial trial(FoldTrial::RecordsOf({reinterpret_cast<const char*>(data), size}));
  CHECK(!trial.output.empty());
  return 0;
}
