// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/revocations.h"

#include <algorithm>
#include <optional>

#include "replicator/base/time.h"

namespace kembar {
namespace {

struct TypedWord {
  std::string text;  // in small letters
  size_t line = 0;
  bool in_comment = false;
};

std::string InSmallLetters(std::string_view text) {
  std::string small(text);
  for (char& c : small) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return small;
}

// Anything that is no part of a name or a number ends a word: also a mail's '>', and all that is
// not ASCII. The zero bytes of UTF-16 are skipped. The base64 of a certificate is one word a line.
std::vector<TypedWord> TypedWords(std::string_view text) {
  std::vector<TypedWord> words;
  TypedWord word{.line = 1};
  for (const char c : InSmallLetters(text) + "\n") {
    if (c == '\0') continue;
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
        std::string_view(":/._-+").find(c) != std::string_view::npos) {
      word.text += c;
      continue;
    }
    if (!word.text.empty()) words.push_back(word);
    word.text.clear();
    word.in_comment = c == '#' || (word.in_comment && c != '\n');
    if (c == '\n') ++word.line;
  }
  return words;
}

// It may stand directly behind the dashes that end a certificate.
bool SaysRevoked(std::string_view word) {
  constexpr size_t kLettersMax = 12;
  word.remove_prefix(word.rfind('-') + 1);
  return word.starts_with("revo") && word.size() <= kLettersMax;
}

// The name of a CA is not meant: `openssl x509 -text` prints that one.
bool LooksLikeName(std::string_view word) {
  const size_t scheme = word.find("://");
  return scheme != word.npos && !word.starts_with("http") &&
         word.find('/', scheme + 3) != word.npos;
}

// Returns the digits of a hexadecimal number. Empty: the word is none.
std::string SerialDigits(std::string word) {
  if (word.starts_with("0x")) word.erase(0, 2);
  if (word.ends_with('.')) word.pop_back();
  std::erase_if(word, [](char c) { return c == ':' || c == '-'; });
  return word.find_first_not_of("0123456789abcdef") == word.npos ? word : "";
}

// Returns the numbers that the words from `at` on can mean, the longest last. Blanks or a line
// break may divide a number, but what follows a number may also be a remark.
std::vector<std::string> SerialsAt(const std::vector<TypedWord>& words, size_t at) {
  constexpr size_t kDigitsMax = 40;  // RFC 5280, 4.1.2.2
  if (at < words.size() && words[at].text.starts_with("serial")) ++at;
  std::vector<std::string> serials;
  for (std::string digits; at < words.size() && digits.size() < kDigitsMax; ++at) {
    const std::string more = SerialDigits(words[at].text);
    if (more.empty() || (!digits.empty() && words[at].in_comment)) break;
    serials.push_back(digits += more);
  }
  return serials;
}

std::optional<int64_t> TypedTimeUs(std::string time) {
  std::ranges::replace(time, 't', 'T');
  std::ranges::replace(time, 'z', 'Z');
  const Result<int64_t> time_us = ParseTime(time);
  return time.ends_with('Z') && time_us.ok() ? std::optional(*time_us) : std::nullopt;
}

// Reads "NAME issued-until TIME".
std::optional<Revocation> RevokedNameAt(const std::vector<TypedWord>& words, size_t at) {
  if (at + 2 >= words.size() || words[at + 1].text != "issued-until") return std::nullopt;
  const std::optional<int64_t> until_us = TypedTimeUs(words[at + 2].text);
  if (!until_us || !ParseIdentity(words[at].text).ok()) return std::nullopt;
  return Revocation{words[at].text, "", *until_us};
}

// Returns the word at `at`, if it continues the line of the word before it.
std::string WordInLine(const std::vector<TypedWord>& words, size_t at) {
  return at < words.size() && words[at].line == words[at - 1].line ? words[at].text : "";
}

}  // namespace

std::string WithoutLeadingZeros(const std::string& digits) {
  return digits.substr(std::min(digits.find_first_not_of('0'), digits.size()));
}

bool IsKeyId(std::string_view text) {
  return text.size() == 24 && text.find_first_not_of("0123456789abcdef") == text.npos;
}

bool Revocation::IsOf(std::string_view institution) const {
  return who.starts_with(std::string(kIdentityScheme) + InSmallLetters(institution) + "/");
}

std::string Revocation::Time() const {
  const std::string time = JsonTime(issued_until_us);
  return time.substr(0, time.find('.')) + "Z";
}

std::string Revocation::Line() const {
  std::string line = serial.empty() ? "# revoked-name " + who + " issued-until " + Time()
                                    : "revoked " + who + " " + serial;
  if (!issuer.empty()) return line + " issuer " + issuer;
  if (!serial.empty() && issued_until_us != 0) return line + " # issued " + Time();
  return also_by_name ? line + " # also-by-name" : line;
}

Revocations::Revocations(std::string_view text, const std::set<std::string>& institutions) {
  const std::vector<TypedWord> words = TypedWords(text);
  // A line whose key ID cannot be read covers every CA, as it does in 0.8.0.
  const auto issuer_at = [&words](size_t at) {
    const std::string key_id = WordInLine(words, at + 1);
    return WordInLine(words, at) == "issuer" && IsKeyId(key_id) ? key_id : "";
  };
  for (size_t i = 0; i < words.size(); ++i) {
    const TypedWord& word = words[i];
    if (word.text == "distrusted") distrusted_.insert(WordInLine(words, i + 1));
    if (word.text == "ignore-received")
      ignored_.insert(WordInLine(words, i + 1) + " " + WordInLine(words, i + 2));
    if (word.text == "revoked-name") {
      if (const std::optional<Revocation> name = RevokedNameAt(words, i + 1)) {
        list_.push_back(*name);
        list_.back().issuer = issuer_at(i + 4);
        ++i;
      } else {
        NoteMistake(word.line, Msg("it is not \"revoked-name NAME issued-until TIME\""));
      }
      continue;
    }
    if (!SaysRevoked(word.text) && !LooksLikeName(word.text)) continue;
    const bool named = SaysRevoked(word.text) && i + 1 < words.size();
    const Result<Identity> who = ParseIdentity(named ? words[i + 1].text : "");
    const std::vector<std::string> serials = SerialsAt(words, i + 2);
    // A whole revocation counts also in a comment, as in every release.
    if (!who.ok() || serials.empty()) {
      if (!word.in_comment) NoteMistake(word.line, Msg("it is not \"revoked NAME SERIAL\""));
      continue;
    }
    ++i;
    const std::string issuer = issuer_at(i + 2);
    list_.push_back(
        {who->ToString(), serials.back(), 0, issuer, WordInLine(words, i + 2) == "also-by-name"});
    if (who->kind == Identity::Kind::kNode && WordInLine(words, i + 2) == "issued")
      list_.back().issued_until_us = TypedTimeUs(WordInLine(words, i + 3)).value_or(0);
    // It is not known where the number ends, so each possible reading is revoked.
    for (const std::string& serial : serials)
      entries_.push_back({who->institution, who->ToString(), WithoutLeadingZeros(serial), issuer});
    const auto is_its = [&who](const std::string& one) {
      return InSmallLetters(one) == who->institution;
    };
    // A serial number is printed as whole bytes, so an odd number of digits suggests a typing
    // error.
    const auto is_whole = [](const std::string& serial) { return serial.size() % 2 == 0; };
    if (std::ranges::none_of(institutions, is_its)) {
      NoteMistake(word.line, Msg("the file has no CA of {}", {who->institution}));
    } else if (std::ranges::none_of(serials, is_whole)) {
      NoteMistake(word.line, Msg("its serial number has a digit too few or too many"));
    }
  }
}

void Revocations::NoteMistake(size_t line, const Msg& what) {
  if (!mistake_.ok()) return;
  mistake_ = {Code::kInvalid, Msg("the revocation in line {} may have no effect: {}", {line, what}),
              Msg("write it as kembar-certificates revoke has printed it")};
}

bool Revocations::Has(const Identity& who, std::string_view serial, std::string_view issuer) const {
  const std::string number = WithoutLeadingZeros(InSmallLetters(serial));
  return std::ranges::any_of(entries_, [&](const Entry& entry) {
    if (entry.serial != number) return false;
    if (!entry.issuer.empty() && entry.issuer != issuer) return false;
    // A line with an issuer may come from a peer, which must not hit a node under another name.
    return number.size() >= kRandomSerialDigits && entry.issuer.empty()
               ? entry.institution == InSmallLetters(who.institution)
               : entry.uri == InSmallLetters(who.ToString());
  });
}

bool Revocations::HasName(const Identity& who, int64_t issued_us, std::string_view issuer) const {
  const std::string uri = InSmallLetters(who.ToString());
  return std::ranges::any_of(list_, [&](const Revocation& one) {
    return one.serial.empty() && one.who == uri && issued_us <= one.issued_until_us &&
           (one.issuer.empty() || one.issuer == issuer);
  });
}

bool Revocations::Includes(const Revocation& one) const {
  const Result<Identity> who = ParseIdentity(one.who);
  if (!who.ok()) return false;
  return one.serial.empty() ? HasName(*who, one.issued_until_us, one.issuer)
                            : Has(*who, one.serial, one.issuer);
}

bool Revocations::Ignores(const Revocation& one) const {
  return !ignored_.empty() &&
         ignored_.contains(one.who + " " +
                           (one.serial.empty() ? InSmallLetters(one.Time()) : one.serial));
}

}  // namespace kembar
