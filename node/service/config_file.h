// SPDX-License-Identifier: Apache-2.0
// config_file.h — a configuration in TOML whose keys are described once, in tables.
//
//   std::vector<ConfigKey> LimitKeys(NodeConfig* c) {
//     return {{"heartbeat_ms", &c->heartbeat_ms, Between(10, 10'000), "how often …"}, …};
//   }
//   RETURN_IF_ERROR(file.One("limits").Read(LimitKeys(&config)));
//
// The same table is used to read a section of the file, to print it with all defaults, and to
// generate the documentation's rows. An unknown key is an error. Every error is kInvalid and one
// line, which names the file, line, key and fault. Its hint says what to write instead.
//
// Only ReadConfigFile does I/O. Thread-safety: value types.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "replicator/base/status.h"

namespace kembar {

// Which values a key takes.
struct ConfigRange {
  std::string_view text = {};  // the range as people read it; empty: made of `min` and `max`
  int64_t min = 0;
  int64_t max = INT64_MAX;
  bool bytes = false;  // a size, which may be written as "512MiB"
  // Checks a text, or each text of a list. Null: every text is valid.
  Status (*check)(const std::string& text) = nullptr;
  // How a text is printed, if it must not be printed as it is.
  std::string (*show)(const std::string& text) = nullptr;
};
constexpr ConfigRange Between(int64_t min, int64_t max) { return {.min = min, .max = max}; }
constexpr ConfigRange BytesBetween(int64_t min, int64_t max) {
  return {.min = min, .max = max, .bytes = true};
}
extern const ConfigRange kAnyText;
extern const ConfigRange kNotEmpty;
extern const ConfigRange kAbsolutePath;
extern const ConfigRange kValidName;  // the name of a node, an agent or a source
extern const ConfigRange kListen;     // HOST:PORT of a server; port 0: any free port
extern const ConfigRange kDial;       // HOST:PORT that others connect to
extern const ConfigRange kLogLevel;   // debug, info, warn, error, off

struct ConfigKey {
  std::string_view name;
  // Where the value is stored. The default is what is there before Read. An int is a time of day
  // ("07:00") in minutes.
  std::variant<std::string*, std::vector<std::string>*, bool*, int64_t*, uint64_t*, int*> value;
  // An empty text is always valid if the default is empty.
  ConfigRange range;
  std::string_view help;
  // If there is an example, the key must be given, and must not be empty.
  std::string_view example = {};
};

// The section [tls] of every daemon; see node/connection/credentials.h.
std::vector<ConfigKey> TlsKeys(std::string* certificate, std::string* key,
                               std::string* authorities);

// A section for printing. `name` is written as in the file: "[limits]", or "[[peer]]" for a section
// that may occur several times.
struct ConfigTable {
  std::string_view name;
  std::vector<ConfigKey> keys;
};
// For a reload: resets each key in `next` that cannot change now to its value in `running`. Returns
// the names of the keys that were reset: "node.listen". `live` names what can change: a key,
// "limits.append_wait_ms", or a whole section, "mirror". Sections that may occur several times can
// always change.
std::vector<std::string> KeepFixed(const std::vector<ConfigTable>& running,
                                   const std::vector<ConfigTable>& next,
                                   const std::vector<std::string_view>& live);
// The configuration as TOML, with the help of each key.
std::string ConfigText(const std::vector<ConfigTable>& tables);
// The configuration on one line, without help, for the log.
std::string ConfigLine(const std::vector<ConfigTable>& tables);
// The key's row in a table "| key | default | range | meaning |" of the documentation.
std::string ConfigRow(const ConfigKey& key);

// One section of a file, as it was written.
class ConfigSection {
 public:
  // Checks every value, and stores it in the variable that its key points to.
  Status Read(const std::vector<ConfigKey>& keys) const;
  // The same, but other keys of the section are ignored.
  Status ReadKnown(const std::vector<ConfigKey>& keys) const;
  // A value of any type, as JSON. Empty: the section does not have the key.
  std::string Json(std::string_view key) const;
  // An error at the line of `key`, or at the section's line if the section does not have the key.
  Status Error(std::string_view key, const Msg& what, const Msg& hint = {}) const;
  // All keys, each with its text; empty if the value has another type.
  std::map<std::string, std::string> Texts() const;

 private:
  friend class ConfigFile;
  struct Written;
  explicit ConfigSection(Written written);

  std::shared_ptr<const Written> written_;
};

// Among the sections of a file, this stands for all that is in no other section: the keys at the
// top, and unknown sections. They are the keys of One("").
inline constexpr std::string_view kTopOfFile = "[]";

class ConfigFile {
 public:
  // `file` is used in errors. `sections` lists all that the file may have: "[limits]", "[[peer]]".
  static Result<ConfigFile> Parse(std::string_view text, const std::string& file,
                                  const std::vector<std::string_view>& sections);

  // All sections of this name, in the order of the file.
  const std::vector<ConfigSection>& All(std::string_view name) const;
  bool Has(std::string_view name) const { return !All(name).empty(); }
  // The only section of this name; one without values if the file does not have it.
  ConfigSection One(std::string_view name) const;

 private:
  std::string file_;
  std::map<std::string, std::vector<ConfigSection>, std::less<>> sections_;
};

// Collects the lines of a file that are well-formed, but cannot mean what they say: a name that
// nobody can have, or a column that does not exist. A program still starts with such a file, so
// that an upgrade stops no installation. It raises an alarm, and its --check fails.
class ConfigMistakes {
 public:
  void Add(const Status& mistake);  // ignores OK
  // Names the first mistakes in one line, and counts the others. OK: there is none.
  Status status() const;

 private:
  Status first_;
  size_t count_ = 0;
};

// ReadFile (files.h) with a limit of 1 MiB.
Result<std::string> ReadConfigFile(const std::string& file);
// Resolves `path` relative to the directory of `file`. An empty path stays empty.
std::string BesideFile(const std::string& path, const std::string& file);

}  // namespace kembar
