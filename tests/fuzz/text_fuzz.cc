// SPDX-License-Identifier: Apache-2.0
// text_fuzz.cc — any bytes as an HTTP request, the SQL of a schema, an identity, an address, a
// time, a file of a node, or a text for a terminal. Nothing may crash.
#include "node/config/config.h"
#include "node/rpc/access.h"
#include "proto/wire/identity.h"
#include "replicator/base/check.h"
#include "replicator/base/config_text.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "tools/kembarctl/terminal/format.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar {
namespace {

void Run(std::string_view text) {
  for (const restore::SchemaObject& object : restore::SplitSchema(text).objects) {
    restore::CheckSchemaSql(object.sql).IgnoreError();
  }
  const Result<Identity> identity = ParseIdentity(text);
  CHECK(!identity.ok() || identity->ToString() == text);
  ParseHostPort(text).status().IgnoreError();
  ParseTime(text).status().IgnoreError();
  ParseConfig(text, "fuzz").status().IgnoreError();
  AccessRules::Parse(text, "fuzz").status().IgnoreError();
  if (const std::optional<Msg> sent = Msg::Decode(text)) {
    CHECK(Msg::Decode(sent->Encode()) == sent);
  }
  const std::string shown = ctl::Printable(text);
  CHECK(IsUtf8(shown) && shown.find_first_of("\x1b\a\r\n") == std::string::npos);
}

}  // namespace
}  // namespace kembar

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kembar::Run({reinterpret_cast<const char*>(data), size});
  return 0;
}
