// SPDX-License-Identifier: Apache-2.0
// documents_packages.h — checks what a simulated site says about its packages. The verdicts come
// from the inventory that ships. They are compared with the chunks that the sites really hold.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/documents_site.h"

namespace kembar::sim {

// Checks each package of the committed log. "Complete" means that `site` holds all that the package
// needs, and that `needed` other sites held it when they last reported. "Incomplete" means that
// `site` lacks something. Returns how many packages are complete. Throws a Violation.
uint64_t CheckPackages(const Site& site, const std::string& log,
                       const std::vector<std::unique_ptr<Site>>& sites, size_t needed);

}  // namespace kembar::sim
