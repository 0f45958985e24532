// SPDX-License-Identifier: Apache-2.0
#include "node/migrate/steps.h"

#include "node/service/log.h"

namespace kembar::migrate {
namespace {

std::string UnderWay(const FormatStep& step) {
  return std::to_string(step.from) + ">" + std::to_string(step.from + 1);
}

}  // namespace

const FormatStep* NextStep(std::span<const FormatStep> steps, std::string_view format) {
  for (const FormatStep& step : steps) {
    if (format == std::to_string(step.from) || format == UnderWay(step)) return &step;
  }
  return nullptr;
}

Status TakeSteps(RocksDatabase* db, Family family, const std::string& key,
                 std::span<const FormatStep> steps) {
  const auto store = [&](const std::string& format) {
    rocksdb::WriteBatch batch;
    batch.Put(db->family(family), key, format);
    return db->Write(&batch);
  };
  while (true) {
    ASSIGN_OR_RETURN(const auto format, db->Get(family, key));
    const FormatStep* const step = NextStep(steps, format.value_or(""));
    if (step == nullptr) return {};
    LogInfo("migrating dir=\"{}\" from={} to={}", db->dir(), step->from, step->from + 1);
    RETURN_IF_ERROR(store(UnderWay(*step)));
    RETURN_IF_ERROR(step->run(db).Prepend(Msg("migrate from format {}", {step->from})));
    RETURN_IF_ERROR(store(std::to_string(step->from + 1)));
  }
}

}  // namespace kembar::migrate
