// SPDX-License-Identifier: Apache-2.0
// config_file.cc — see config_file.h. The one file that knows TOML.
#include "node/service/config_file.h"

#include <toml++/toml.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>
#include <ranges>
#include <sstream>

#include "node/service/files.h"
#include "replicator/base/config_text.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr size_t kFileBytesMax = size_t{1} << 20;
constexpr size_t kTomlNestingMax = 32;
constexpr size_t kMistakesNamed = 5;
constexpr size_t kPlainNameBytesMax = 63;  // PostgreSQL's limit for an application_name

Status CheckName(const std::string& text) {
  if (IsPlainName(text, kPlainNameBytesMax)) return {};
  return {Code::kInvalid, Msg("{} is not a name: {}", {Quoted(text), kValidName.text})};
}

Status CheckListen(const std::string& text) {
  const Result<HostPort> parsed = ParseHostPort(text);
  if (parsed.ok()) return {};
  return {Code::kInvalid, parsed.status().what(), Msg("write e.g. \"127.0.0.1:7401\"")};
}

Status CheckDial(const std::string& text) {
  RETURN_IF_ERROR(CheckListen(text));
  if (ParseHostPort(text)->port != 0) return {};
  return {Code::kInvalid, Msg("{} has port 0, which nobody can connect to", {Quoted(text)})};
}

Status CheckAbsolute(const std::string& text) {
  if (text.starts_with('/')) return {};
  return {Code::kInvalid, Msg("{} does not begin with /", {Quoted(text)})};
}

Status CheckLogLevel(const std::string& text) {
  for (const char* level : {"debug", "info", "warn", "error", "off"}) {
    if (text == level) return {};
  }
  return {Code::kInvalid, Msg("{} is not a log level: {}", {Quoted(text), kLogLevel.text})};
}

// -- Reading ------------------------------------------------------------------------------------

// The position after the string or comment that begins at `at`.
size_t SkipTomlText(std::string_view text, size_t at) {
  const char quote = text[at];
  if (quote == '#') return std::min(text.find('\n', at), text.size());
  const std::string three(3, quote);
  const bool is_long = text.substr(at).starts_with(three);
  for (at += is_long ? 3 : 1; at < text.size(); ++at) {
    if (is_long && text.substr(at).starts_with(three)) {
      return std::min(text.find_first_not_of(quote, at), text.size());
    }
    if (!is_long && (text[at] == quote || text[at] == '\n')) return at + 1;
    if (quote == '"' && text[at] == '\\') ++at;
  }
  return text.size();
}

// A file, or the log's copy of one, may still have these. They are ignored.
constexpr std::string_view kRemovedKeys[] = {"references_every_s"};

// Finds what the TOML library would not survive or not explain. It descends into each part of a
// key such as "a.b.c" by recursion, and has no limit for them.
Status CheckTomlSigns(std::string_view text, const std::string& file) {
  RETURN_IF_ERROR(TextOfFile(text).status().Prepend(Msg::Plain(file)));
  size_t dots = 0;
  size_t brackets = 0;
  for (size_t at = 0; at < text.size();) {
    const auto wrong = [&](const Msg& what, const Msg& hint) {
      const auto line = std::ranges::count(text.substr(0, at), '\n') + 1;
      return Status(Code::kInvalid, Msg("{}:{}: {}", {file, line, what}), hint);
    };
    const Utf8Character sign = FirstCharacter(text.substr(at));
    if (sign.code == '"' || sign.code == '\'' || sign.code == '#') {
      at = SkipTomlText(text, at);
      continue;
    }
    if (sign.code >= 0x2018 && sign.code <= 0x201f) {
      return wrong(Msg("not TOML: it has curly quotes"),
                   Msg("write straight quotes (\"), in a plain text editor"));
    }
    if (sign.code == '\n' || sign.code == ',' || sign.code == '=') dots = 0;
    if (sign.code == '.') ++dots;
    if (sign.code == '[' || sign.code == '{') ++brackets;
    if ((sign.code == ']' || sign.code == '}') && brackets > 0) --brackets;
    if (dots + brackets > kTomlNestingMax) {
      return wrong(Msg("nested deeper than {}", {kTomlNestingMax}), Msg());
    }
    at += sign.bytes;
  }
  return {};
}

template <class T>
std::string TomlText(const T& value) {
  std::ostringstream out;
  out << value;
  return out.str();
}

std::string_view WithoutBrackets(std::string_view section) {
  const size_t brackets = section.find_first_not_of('[');
  return section.substr(brackets, section.size() - 2 * brackets);
}

Status WrongType(const toml::node& value, const Msg& wanted) {
  return {Code::kInvalid, Msg("must be {}, not {}", {wanted, TomlText(value.type())})};
}

Status CheckText(const std::string& text, const ConfigRange& range) {
  if (HasControlCharacter(text)) return {Code::kInvalid, Msg("contains a control character")};
  return range.check == nullptr ? Status() : range.check(text);
}

Status Take(const toml::node& value, const ConfigKey& key, std::string* place) {
  std::optional<std::string> text = value.value_exact<std::string>();
  if (value.is_date()) text = TomlText(*value.value_exact<toml::date>());  // a date counts as text
  if (!text) return WrongType(value, Msg("a string in quotes"));
  if (text->empty() && !key.example.empty()) return {Code::kInvalid, Msg("is empty")};
  // `place` still holds the default. If that is empty, an empty text needs no check.
  if (!text->empty() || !place->empty()) RETURN_IF_ERROR(CheckText(*text, key.range));
  *place = *text;
  return {};
}

Status Take(const toml::node& value, const ConfigKey& key, std::vector<std::string>* place) {
  const toml::array* const list = value.as_array();
  if (list == nullptr || (!list->empty() && !list->is_homogeneous(toml::node_type::string))) {
    return WrongType(value, Msg("a list of strings"));
  }
  if (list->empty() && !key.example.empty()) return {Code::kInvalid, Msg("is empty")};
  place->clear();
  for (const toml::node& element : *list) {
    const std::string& text = place->emplace_back(element.as_string()->get());
    if (text.empty()) return {Code::kInvalid, Msg("contains an empty string")};
    RETURN_IF_ERROR(CheckText(text, key.range));
  }
  return {};
}

Status Take(const toml::node& value, const ConfigKey&, bool* place) {
  const std::optional<bool> flag = value.value_exact<bool>();
  if (!flag) return WrongType(value, Msg("true or false"));
  *place = *flag;
  return {};
}

Status Take(const toml::node& value, const ConfigKey&, int* minute) {
  const std::optional<std::string> text = value.value_exact<std::string>();
  if (!text) return WrongType(value, Msg("a time of day in quotes"));
  const std::optional<int> parsed = ParseMinuteOfDay(*text);
  if (!parsed) {
    return {Code::kInvalid, Msg("{} is not a time of day", {Quoted(*text)}),
            Msg("write e.g. \"07:00\"")};
  }
  *minute = *parsed;
  return {};
}

std::string NumberText(int64_t value, const ConfigRange& range) {
  return range.bytes && value >= 0 ? SizeText(static_cast<uint64_t>(value)) : std::to_string(value);
}

template <class Number>
Status Take(const toml::node& value, const ConfigKey& key, Number* place) {
  std::optional<int64_t> read = value.value_exact<int64_t>();
  if (const auto text = value.value_exact<std::string>(); text && key.range.bytes) {
    read = ParseSize(*text);
    if (!read) {
      return {Code::kInvalid, Msg("{} is not a size", {Quoted(*text)}),
              Msg("write e.g. \"512MiB\" or \"2GiB\"")};
    }
  }
  if (!read)
    return WrongType(value,
                     key.range.bytes ? Msg("a size such as \"512MiB\"") : Msg("a whole number"));
  if (*read < key.range.min || *read > key.range.max) {
    return {Code::kInvalid, Msg("{} is out of range: {} to {}",
                                {NumberText(*read, key.range), NumberText(key.range.min, key.range),
                                 NumberText(key.range.max, key.range)})};
  }
  *place = static_cast<Number>(*read);
  return {};
}

bool SameValue(const ConfigKey& a, const ConfigKey& b) {
  return std::visit([&b](auto* value) { return *value == *std::get<decltype(value)>(b.value); },
                    a.value);
}

// -- Printing -----------------------------------------------------------------------------------

std::string Printed(const std::string& text, const ConfigRange& range) {
  return Quoted(range.show == nullptr ? text : range.show(text));
}

// The value as TOML.
std::string Printed(const ConfigKey& key) {
  const ConfigRange& range = key.range;
  if (const auto* text = std::get_if<std::string*>(&key.value)) return Printed(**text, range);
  if (const auto* flag = std::get_if<bool*>(&key.value)) return **flag ? "true" : "false";
  if (const auto* minute = std::get_if<int*>(&key.value)) return Quoted(MinuteText(**minute));
  if (const auto* texts = std::get_if<std::vector<std::string>*>(&key.value)) {
    std::string list;
    for (const std::string& text : **texts) {
      list += (list.empty() ? "" : ", ") + Printed(text, range);
    }
    return "[" + list + "]";
  }
  const auto* number = std::get_if<int64_t*>(&key.value);
  const int64_t value =
      number != nullptr ? **number : static_cast<int64_t>(*std::get<uint64_t*>(key.value));
  return range.bytes ? Quoted(NumberText(value, range)) : NumberText(value, range);
}

std::string RangeText(const ConfigKey& key) {
  if (!key.range.text.empty()) return std::string(key.range.text);
  if (std::holds_alternative<bool*>(key.value)) return "true or false";
  if (std::holds_alternative<int*>(key.value)) return "HH:MM, local time";
  return NumberText(key.range.min, key.range) + " to " + NumberText(key.range.max, key.range);
}

}  // namespace

constinit const ConfigRange kAnyText{.text = "text"};
constinit const ConfigRange kNotEmpty{
    .text = "text", .check = [](const std::string& text) {
      return text.empty() ? Status(Code::kInvalid, Msg("is empty")) : Status();
    }};
constinit const ConfigRange kAbsolutePath{.text = "an absolute path", .check = CheckAbsolute};
constinit const ConfigRange kValidName{.text = "1 to 63 letters, digits, '-', '_', '.'",
                                       .check = CheckName};
constinit const ConfigRange kListen{.text = "HOST:PORT", .check = CheckListen};
constinit const ConfigRange kDial{.text = "HOST:PORT", .check = CheckDial};
constinit const ConfigRange kLogLevel{.text = "debug, info, warn, error, off",
                                      .check = CheckLogLevel};

std::vector<ConfigKey> TlsKeys(std::string* certificate, std::string* key,
                               std::string* authorities) {
  constexpr ConfigRange kPem{.text = "a PEM file"};
  return {
      {"certificate", certificate, kPem,
       "who this program is; empty: connections are not encrypted"},
      {"key", key, kPem, "the key of the certificate; empty: it stands in the same file"},
      {"authorities", authorities, kPem, "the authorities of all institutions that are trusted"},
  };
}

struct ConfigSection::Written {
  std::string file;
  std::string name;
  uint32_t line = 1;
  toml::table values = {};  // moved, because a copy forgets the lines
};

ConfigSection::ConfigSection(Written written)
    : written_(std::make_shared<const Written>(std::move(written))) {}

Status ConfigSection::Error(std::string_view key, const Msg& what, const Msg& hint) const {
  const auto& [file, name, first_line, values] = *written_;
  const auto value = values.find(key);
  const uint32_t line = value == values.end() ? first_line : value->first.source().begin.line;
  return {Code::kInvalid,
          Msg("{}:{}: {}{}: {}", {file, line, name.empty() ? "" : name + ".", key, what}), hint};
}

std::map<std::string, std::string> ConfigSection::Texts() const {
  std::map<std::string, std::string> texts;
  for (auto&& [key, value] : written_->values) texts.emplace(key.str(), value.value_or(""));
  return texts;
}

std::string ConfigSection::Json(std::string_view key) const {
  const toml::node* const value = written_->values.get(key);
  std::ostringstream out;
  if (value != nullptr) out << toml::json_formatter(*value);
  return out.str();
}

Status ConfigSection::Read(const std::vector<ConfigKey>& keys) const {
  // A misspelt key is reported first, because it may be the reason why another one is missing.
  std::vector<std::string_view> known(std::from_range,
                                      std::views::transform(keys, &ConfigKey::name));
  for (const auto& [name, text] : Texts()) {
    if (!std::ranges::contains(known, name) && !std::ranges::contains(kRemovedKeys, name)) {
      return Error(name, Msg("unknown key"), DidYouMean(name, known));
    }
  }
  return ReadKnown(keys);
}

Status ConfigSection::ReadKnown(const std::vector<ConfigKey>& keys) const {
  for (const ConfigKey& key : keys) {
    const toml::node* const value = written_->values.get(key.name);
    if (value == nullptr) {
      if (key.example.empty()) continue;
      const bool list = std::holds_alternative<std::vector<std::string>*>(key.value);
      const std::string example = list ? "[" + Quoted(key.example) + "]" : Quoted(key.example);
      return Error(key.name, Msg("is missing"), Msg("write e.g. {} = {}", {key.name, example}));
    }
    const Status taken =
        std::visit([&](auto* place) { return Take(*value, key, place); }, key.value);
    if (!taken.ok()) return Error(key.name, taken.what(), taken.advice());
  }
  return {};
}

Result<ConfigFile> ConfigFile::Parse(std::string_view text, const std::string& file,
                                     const std::vector<std::string_view>& sections) {
  RETURN_IF_ERROR(CheckTomlSigns(text, file));
  toml::table root;
  try {
    root = toml::parse(text, file);
  } catch (const toml::parse_error& error) {
    return Status(Code::kInvalid, Msg("{}:{}: not TOML: {}",
                                      {file, error.source().begin.line, error.description()}));
  }
  std::vector<std::string_view> names(std::from_range,
                                      std::views::transform(sections, WithoutBrackets));
  ConfigFile config;
  config.file_ = file;
  const bool has_top = std::ranges::count(sections, kTopOfFile) > 0;
  for (auto&& [key, node] : root) {
    const std::string_view name = key.str();
    const std::string where =
        file + ":" + std::to_string(key.source().begin.line) + ": " + std::string(name);
    const auto known = std::find(names.begin(), names.end(), name);
    const bool empty_list = node.is_array() && node.as_array()->empty();
    if (has_top && (known == names.end() || name.empty() || empty_list)) continue;
    if (known == names.end()) {
      return Status(Code::kInvalid, Msg("{}: unknown section", {where}), DidYouMean(name, names));
    }
    const std::string_view written = sections[static_cast<size_t>(known - names.begin())];
    const bool repeated = written.starts_with("[[");
    const auto add = [&config, &file, name](toml::table* table) {
      const uint32_t line = table->source().begin.line;
      ConfigSection section({file, std::string(name), line, std::move(*table)});
      config.sections_[std::string(name)].push_back(std::move(section));
    };
    if (!repeated && node.is_table()) {
      add(node.as_table());
    } else if (repeated && node.is_array_of_tables()) {
      for (toml::node& one : *node.as_array()) add(one.as_table());
    } else {
      return Status(Code::kInvalid,
                    Msg("{}{}", {where, repeated ? Msg(": must be a list of sections")
                                                 : Msg(": must be a section")}),
                    Msg("write {}{}", {written, repeated ? Msg(", once for each") : Msg()}));
    }
  }
  if (has_top) config.sections_[""].push_back(ConfigSection({file, "", 1, std::move(root)}));
  return config;
}

const std::vector<ConfigSection>& ConfigFile::All(std::string_view name) const {
  static const std::vector<ConfigSection> kNone;
  const auto found = sections_.find(name);
  return found == sections_.end() ? kNone : found->second;
}

ConfigSection ConfigFile::One(std::string_view name) const {
  return Has(name) ? All(name).front() : ConfigSection({file_, std::string(name)});
}

std::vector<std::string> KeepFixed(const std::vector<ConfigTable>& running,
                                   const std::vector<ConfigTable>& next,
                                   const std::vector<std::string_view>& live) {
  const auto is_live = [&live](std::string_view name) { return std::ranges::contains(live, name); };
  std::vector<std::string> changed;
  for (const ConfigTable& table : next) {
    const auto before = std::ranges::find_if(
        running, [&table](const ConfigTable& one) { return one.name == table.name; });
    if (table.name.starts_with("[[") || before == running.end()) continue;
    const std::string section(WithoutBrackets(table.name));
    if (is_live(section)) continue;
    for (size_t i = 0; i < table.keys.size(); ++i) {
      const std::string name = section + "." + std::string(table.keys[i].name);
      if (is_live(name) || SameValue(before->keys[i], table.keys[i])) continue;
      std::visit([&](auto* place) { *place = *std::get<decltype(place)>(before->keys[i].value); },
                 table.keys[i].value);
      changed.push_back(name);
    }
  }
  return changed;
}

std::string ConfigText(const std::vector<ConfigTable>& tables) {
  std::string text;
  for (const ConfigTable& table : tables) {
    text += (text.empty() ? "" : "\n") + std::string(table.name) + "\n";
    for (const ConfigKey& key : table.keys) {
      text += std::string(key.name) + " = " + Printed(key) + "  # " + std::string(key.help) + "\n";
    }
  }
  return text;
}

std::string ConfigLine(const std::vector<ConfigTable>& tables) {
  std::string line;
  for (const ConfigTable& table : tables) {
    for (const ConfigKey& key : table.keys) {
      line += (line.empty() ? "" : " ") + std::string(WithoutBrackets(table.name)) + "." +
              std::string(key.name) + "=" + Printed(key);
    }
  }
  return line;
}

std::string ConfigRow(const ConfigKey& key) {
  return "| `" + std::string(key.name) + "` | " +
         (key.example.empty() ? "`" + Printed(key) + "`" : "must be given") + " | " +
         RangeText(key) + " | " + std::string(key.help) + " |";
}

void ConfigMistakes::Add(const Status& mistake) {
  if (mistake.ok() || ++count_ > kMistakesNamed) return;
  first_ = first_.ok() ? mistake
                       : Status(first_.code(), Msg("{}; {}", {first_.what(), mistake.what()}),
                                first_.advice());
}

Status ConfigMistakes::status() const {
  if (count_ <= kMistakesNamed) return first_;
  return {first_.code(), Msg("{}; and {} more", {first_.what(), count_ - kMistakesNamed}),
          first_.advice()};
}

Result<std::string> ReadConfigFile(const std::string& file) {
  return ReadFile(file, kFileBytesMax);
}

std::string BesideFile(const std::string& path, const std::string& file) {
  const std::filesystem::path given(path);
  if (path.empty() || given.is_absolute()) return path;
  return (std::filesystem::path(file).parent_path() / given).lexically_normal().string();
}

}  // namespace kembar
