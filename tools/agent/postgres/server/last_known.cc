// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/last_known.h"

#include "tools/agent/base/log_client.h"
#include "tools/common/mapping/office.h"

namespace kembar::agent {

Result<LastKnown> ReadLastKnown(const common::AgentConfig& config) {
  const std::string source = config.postgres->Source();
  LogClient log(config, source, client::Millis(3'000));
  RETURN_IF_ERROR(log.Connect());
  ASSIGN_OR_RETURN(const auto office, log.Get(kNoPackage, mapping::OfficeItem(source)));
  LastKnown known{mapping::DecodeDatabaseOffice(office.value_or("")).standby_names};
  RETURN_IF_ERROR(log.Read([&](history::LogReader* reader, const v1::AsOf& as_of) -> Status {
    ASSIGN_OR_RETURN(const auto last,
                     reader->Get(kNoPackage, TransactionItem(source, true), as_of));
    if (last) known.transaction_us = last->time_us;
    return {};
  }));
  return known;
}

}  // namespace kembar::agent
