// SPDX-License-Identifier: Apache-2.0
// large_objects_job.h — records the large objects, which are not in the stream.
#pragma once

#include <map>
#include <string>

#include "tools/agent/postgres/jobs/session_part.h"

namespace kembar::agent {

class LargeObjectsJob : public SessionPart {
 public:
  using SessionPart::SessionPart;
  Status LargeObjects();

 private:
  Status OneLargeObject(const std::string& oid, std::map<std::string, Digest>* known);
  Status AddObjectOwners();
};

}  // namespace kembar::agent
