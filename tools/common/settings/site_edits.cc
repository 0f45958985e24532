// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/site_edits.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <set>

#include "node/service/config_file.h"
#include "proto/wire/identity.h"
#include "replicator/base/config_text.h"

namespace kembar::common {
namespace {

using TomlLines = std::vector<std::string>;

bool LineBegins(const std::string& line, char first) {
  const size_t at = line.find_first_not_of(" \t");
  return at != line.npos && line[at] == first;
}

bool SetsKey(const std::string& line, std::string_view key) {
  const size_t equals = line.find('=');
  return equals != line.npos &&
         std::string(absl::StripAsciiWhitespace(line.substr(0, equals))) == key;
}

// The position of the quote that closes the one at `open`. npos: the string has several lines.
size_t EndOfTomlString(const std::string& line, size_t open) {
  const char quote = line[open];
  if (line.compare(open, 3, std::string(3, quote)) == 0) return line.npos;
  for (size_t at = open + 1; at < line.size(); ++at) {
    if (line[at] == quote) return at;
    if (quote == '"' && line[at] == '\\') ++at;
  }
  return line.npos;
}

// The lines of one section such as "[[peer]]", and its values.
struct TomlBlock {
  size_t begin, end;
  ConfigSection values;
};

std::vector<TomlBlock> BlocksOf(const TomlLines& lines, const std::string& name) {
  const std::string header = "[[" + name + "]]";
  std::vector<TomlBlock> blocks;
  for (size_t begin = 0, end = 0; begin < lines.size(); begin = end) {
    std::string text = lines[begin] + "\n";
    for (end = begin + 1; end < lines.size() && !LineBegins(lines[end], '['); ++end) {
      text += lines[end] + "\n";
    }
    const Result<ConfigFile> block = ConfigFile::Parse(text, name, {header});
    if (block.ok() && block->Has(name)) blocks.push_back({begin, end, block->All(name).front()});
  }
  return blocks;
}

std::string WithLastLineEnded(std::string text) {
  if (!text.empty() && !text.ends_with('\n')) text += '\n';
  return text;
}

// `decided` has the callers that the file names already for this log.
std::string EntriesBeside(const std::set<std::string>& decided, const std::string& institution,
                          const std::string& log, bool administer) {
  const auto entry = [&](const std::string& about, const std::string& who, const std::string& may) {
    const std::string kind = "spiffe://" + institution + "/" + who.substr(0, who.find('/'));
    const std::string name = "spiffe://" + institution + "/" + who;
    if (decided.contains(kind + "/*") || decided.contains(name)) return std::string();
    return "\n# " + about + "\n[[caller]]\nwho = " + Quoted(name) + "\nmay = [\"status\", " + may +
           "]\nlogs = [" + Quoted(log) + "]\n";
  };
  const char* const about_people =
      administer
          ? "Your institution decides what the people of the other one may do here. The runbook\n"
            "# needs these rights: \"administer\" to make the other site the primary one, to "
            "repair\n"
            "# and to verify, \"append\" to add records again, and \"read\" to find a package."
          : "The people of the hub acknowledge its alarms here, and may find a package.";
  return entry(about_people, "person/*",
               administer ? R"("read", "append", "administer")" : R"("read", "report")") +
         entry("Its drills and its archive report here.", "agent/drill", R"("read", "report")") +
         entry("Its agents record here when this site is the primary one.", "agent/*",
               R"("read", "report", "append:postgres/*", "append:documents/*", "append:agent/*")") +
         entry("Its node brings and copies this log, and no other.", "node/*", R"("replicate")");
}

// The entry for the people alone.
std::string PeopleEntry(const std::string& institution, const std::string& log, bool administer) {
  const std::string all = "spiffe://" + institution;
  return EntriesBeside({all + "/agent/*", all + "/node/*"}, institution, log, administer).substr(1);
}

std::string PeopleEntryForNow(const std::string& institution, const std::string& log) {
  const std::string entry = PeopleEntry(institution, log, /*administer=*/false);
  return "# These rights hold until that site has joined this server, and has said whether it is a "
         "hub." +
         entry.substr(entry.find('\n'));
}

}  // namespace

std::string WithPeer(const std::string& text, const std::string& name, const std::string& address,
                     const std::string& institution) {
  const std::string values = "name = " + Quoted(name) + "\naddress = " + Quoted(address) +
                             "\ninstitution = " + Quoted(institution);
  const TomlLines lines = absl::StrSplit(text, '\n');
  for (const TomlBlock& peer : BlocksOf(lines, "peer")) {
    if (peer.values.Texts()["name"] != name) continue;
    TomlLines changed;
    for (size_t i = 0; i < lines.size(); ++i) {
      const auto is = [&](std::string_view key) {
        return i > peer.begin && i < peer.end && SetsKey(lines[i], key);
      };
      if (!is("address") && !is("institution")) changed.push_back(is("name") ? values : lines[i]);
    }
    return absl::StrJoin(changed, "\n");
  }
  return WithLastLineEnded(text) + "\n[[peer]]\n" + values + "\n";
}

std::string WithListValue(std::string text, std::string_view key, const std::string& value) {
  for (size_t at = 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find('\n', at), text.size());
    if (!SetsKey(text.substr(at, end - at), key)) continue;
    const size_t open = text.find('[', at);
    if (open >= end) break;
    std::string list = text.substr(open + 1, text.find(']', open) - open - 1);
    std::ranges::replace(list, '\'', '"');
    if (list.find(Quoted(value)) != list.npos || list.find("\"*\"") != list.npos) break;
    return text.insert(open + 1, Quoted(value) + (list.empty() ? "" : ", "));
  }
  return text;
}

std::string WithWatchedLog(const std::string& text, const std::string& log) {
  const TomlLines lines = absl::StrSplit(text, '\n');
  const auto section =
      std::ranges::find_if(lines, [](const std::string& line) { return LineBegins(line, '['); });
  const std::string top = absl::StrJoin(lines.begin(), section, "\n");
  return WithListValue(top, "logs", log) + text.substr(top.size());
}

std::string WithHubFor(const std::string& text, const std::string& log) {
  TomlLines lines = absl::StrSplit(text, '\n');
  const auto is_key = [](const std::string& line) { return SetsKey(line, "hub_for"); };
  if (std::ranges::any_of(lines, is_key)) return WithListValue(text, "hub_for", log);
  const std::string key = "hub_for = [" + Quoted(log) + "]";
  const auto section = std::ranges::find_if(lines, [](const std::string& line) {
    return absl::StrReplaceAll(line, {{" ", ""}, {"\t", ""}}).starts_with("[mirror]");
  });
  if (section == lines.end()) return WithLastLineEnded(text) + "\n[mirror]\n" + key + "\n";
  lines.insert(section + 1, key);
  return absl::StrJoin(lines, "\n");
}

Result<std::string> WithSourcePlace(const std::string& text, bool is_database,
                                    const std::string& place) {
  const std::string header = is_database ? "[postgres]" : "[documents]";
  const std::string key = is_database ? "dsn" : "dir";
  TomlLines lines = absl::StrSplit(text, '\n');
  bool inside = false;
  for (std::string& line : lines) {
    if (LineBegins(line, '['))
      inside = absl::StrReplaceAll(line, {{" ", ""}, {"\t", ""}}).starts_with(header);
    if (!inside || !SetsKey(line, key)) continue;
    const size_t open = line.find_first_of("\"'");
    const size_t close = open == line.npos ? open : EndOfTomlString(line, open);
    if (close == line.npos) break;
    line.replace(open, close + 1 - open, Quoted(place));
    return absl::StrJoin(lines, "\n");
  }
  return Status(Code::kInvalid,
                Msg("the key {} of {} cannot be changed automatically", {key, header}),
                Msg("write it on one line below {}, and type the command again", {header}));
}

std::string WithAddress(std::string text, const std::string& from, const std::string& to) {
  const auto is_border = [&text](size_t at) {
    return at < text.size() && std::string_view("\"', ").find(text[at]) != std::string_view::npos;
  };
  for (size_t at = 0; !from.empty() && (at = text.find(from, at + 1)) != text.npos;) {
    if (is_border(at - 1) && is_border(at + from.size())) text.replace(at, from.size(), to);
  }
  return text;
}

std::string AccessEntries(const std::string& institution, const std::string& log, bool administer) {
  return EntriesBeside({}, institution, log, administer);
}

std::string OwnDrillEntry(const std::string& institution) {
  return "\n# The drills and the archive of this site only report.\n[[caller]]\nwho = " +
         Quoted("spiffe://" + institution + "/agent/drill") +
         "\nmay = [\"status\", \"read\", \"report\"]\n";
}

std::string WithAccess(const std::string& text, const std::string& institution,
                       const std::string& log, bool administer) {
  if (const std::string for_now = PeopleEntryForNow(institution, log); text.contains(for_now))
    return absl::StrReplaceAll(text, {{for_now, PeopleEntry(institution, log, administer)}});
  TomlLines lines = absl::StrSplit(text, '\n');
  size_t everybody = lines.size();
  std::set<std::string> decided;
  for (const TomlBlock& caller : BlocksOf(lines, "caller")) {
    const std::string who = caller.values.Texts()["who"];
    const std::string logs = caller.values.Json("logs");
    const bool has_log = logs.empty() || logs.find(Quoted(log)) != logs.npos;
    if (has_log && who == "spiffe://" + institution + "/node/*") return text;
    if (has_log) decided.insert(who);
    if (who == "*" || who == "spiffe://*") everybody = std::min(everybody, caller.begin);
  }
  const std::string entries = EntriesBeside(decided, institution, log, administer);
  if (everybody == lines.size()) return WithLastLineEnded(text) + entries;
  while (everybody > 0 && LineBegins(lines[everybody - 1], '#')) --everybody;
  lines.insert(lines.begin() + static_cast<ptrdiff_t>(everybody), entries.substr(1));
  return absl::StrJoin(lines, "\n");
}

std::string WithAccessForNow(const std::string& text, const std::string& institution,
                             const std::string& log) {
  const std::string of_hub = PeopleEntry(institution, log, /*administer=*/false);
  if (text.find(of_hub) != text.npos) return text;
  return absl::StrReplaceAll(WithAccess(text, institution, log, /*administer=*/false),
                             {{of_hub, PeopleEntryForNow(institution, log)}});
}

std::string WithoutAccess(const std::string& text, const std::string& institution) {
  TomlLines lines = absl::StrSplit(text, '\n');
  const auto is_blank = [&lines](size_t at) {
    return absl::StripAsciiWhitespace(lines[at]).empty();
  };
  const std::vector<TomlBlock> callers = BlocksOf(lines, "caller");
  std::vector<bool> removed(lines.size());
  for (const TomlBlock& caller : callers) {
    if (!caller.values.Texts()["who"].starts_with("spiffe://" + institution + "/")) continue;
    size_t begin = caller.begin, end = caller.end;
    while (is_blank(end - 1) || LineBegins(lines[end - 1], '#')) --end;
    while (begin > 0 && LineBegins(lines[begin - 1], '#')) --begin;
    // A comment that no blank line precedes may be about the file, or about the previous entry.
    begin = begin > 0 && is_blank(begin - 1) ? begin - 1 : caller.begin;
    for (size_t i = begin; i < end; ++i) removed[i] = true;
  }
  TomlLines kept;
  for (size_t i = 0; i < lines.size(); ++i) {
    if (!removed[i]) kept.push_back(std::move(lines[i]));
  }
  return absl::StrJoin(kept, "\n");
}

bool HasEntryOfHub(const std::string& text, const std::string& institution) {
  const TomlLines lines = absl::StrSplit(text, '\n');
  bool found = false;
  for (const TomlBlock& caller : BlocksOf(lines, "caller")) {
    if (caller.values.Texts()["who"] != "spiffe://" + institution + "/person/*") continue;
    if (caller.values.Json("may").find("administer") != std::string::npos) return false;
    // Few rights alone prove nothing, because an office may give a mirror no more.
    found = found ||
            (caller.begin > 0 && lines[caller.begin - 1].starts_with("# The people of the hub "));
  }
  return found;
}

std::vector<std::string> CaCertificatesOf(const std::string& pem, const std::string& institution) {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----";
  constexpr std::string_view kEnd = "-----END CERTIFICATE-----";
  std::vector<std::string> found;
  for (size_t end = pem.find(kEnd); end != pem.npos; end = pem.find(kEnd, end + 1)) {
    const size_t begin = pem.rfind(kBegin, end);
    if (begin == pem.npos) continue;
    const std::string body = pem.substr(begin + kBegin.size(), end - begin - kBegin.size());
    std::string one = std::string(kBegin).append(body).append(kEnd) + "\n";
    const Result<std::string> its = InstitutionOf(one);
    // Base64 has no '-', so this keeps out a block that has another PEM block inside it.
    if (body.find('-') == body.npos && its.ok() && *its == institution) {
      found.push_back(std::move(one));
    }
  }
  return found;
}

std::string WithCaCertificates(std::string pem, const std::string& more,
                               const std::string& institution) {
  pem = WithLastLineEnded(std::move(pem));
  for (const std::string& one : CaCertificatesOf(more, institution)) {
    if (pem.find(one) == pem.npos) pem += one;
  }
  return pem;
}

}  // namespace kembar::common
