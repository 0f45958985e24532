// SPDX-License-Identifier: Apache-2.0
// page_config.h — where the committee's page listens, and with which certificate.
#pragma once

#include <string>

namespace kembar {

// The section [page] of the configuration.
struct PageConfig {
  std::string listen;  // empty: the page is off
  std::string certificate;
  std::string key;  // empty: the key is in the file of the certificate
};

}  // namespace kembar
