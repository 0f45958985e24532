// SPDX-License-Identifier: Apache-2.0
// office_job.h — records what another site needs to create this database.
#pragma once

#include <string>
#include <vector>

#include "tools/agent/postgres/jobs/session_part.h"

namespace kembar::agent {

class OfficeJob : public SessionPart {
 public:
  using SessionPart::SessionPart;
  Status AddOffice(std::vector<v1::Draft>* drafts);
  Status RecordOffice();

 private:
  std::string office_;  // the description of the database that the log has
};

}  // namespace kembar::agent
