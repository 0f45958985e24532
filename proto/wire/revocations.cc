// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/revocations.h"

#include <algorithm>
#include <optional>

#include "replicator/base/time.h"

namespace kembar {
namespace {

// A serial number of this length is random, so it names one certificate of its institution.
constexpr size_t kRandomSerialDigits = 16;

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

std::string WithoutLeadingZeros(const std::string& digits) {
  return digits.substr(std::min(digits.find_first_not_of('0'), digits.size()));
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

// Reads "NAME issued-until TIME".
std::optional<Revocation> RevokedNameAt(const std::vector<TypedWord>& words, size_t at) {
  if (at + 2 >= words.size() || words[at + 1].text != "issued-until") return std::nullopt;
  std::string time = words[at + 2].text;
  std::ranges::replace(time, 't', 'T');
  std::ranges::replace(time, 'z', 'Z');
  const Result<int64_t> until_us = ParseTime(time);
  if (!time.ends_with('Z') || !until_us.ok() || !ParseIdentity(words[at].text).ok())
    return std::nullopt;
  return Revocation{words[at].text, "", *until_us};
}

}  // namespace

Revocations::Revocations(std::string_view text, const std::set<std::string>& institutions) {
  const std::vector<TypedWord> words = TypedWords(text);
  for (size_t i = 0; i < words.size(); ++i) {
    const TypedWord& word = words[i];
    if (word.text == "revoked-name") {
      if (const std::optional<Revocation> name = RevokedNameAt(words, i + 1)) {
        list_.push_back(*name);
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
    list_.push_back({who->ToString(), serials.back()});
    for (const std::string& serial : serials)
      entries_.push_back({who->institution, who->ToString(), WithoutLeadingZeros(serial)});
    const auto is_its = [&who](const std::string& one) {
      return InSmallLetters(one) == who->institution;
    };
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

bool Revocations::Has(const Identity& who, std::string_view serial) const {
  const std::string number = WithoutLeadingZeros(InSmallLetters(serial));
  return std::ranges::any_of(entries_, [&](const Entry& entry) {
    if (entry.serial != number) return false;
    return number.size() >= kRandomSerialDigits
               ? entry.institution == InSmallLetters(who.institution)
               : entry.uri == InSmallLetters(who.ToString());
  });
}

bool Revocations::HasName(const Identity& who, int64_t issued_us) const {
  const std::string uri = InSmallLetters(who.ToString());
  return std::ranges::any_of(list_, [&](const Revocation& one) {
    return one.serial.empty() && one.who == uri && issued_us <= one.issued_until_us;
  });
}

}  // namespace kembar
