// SPDX-License-Identifier: Apache-2.0
// msg.h — a message for people: an English pattern and its values, kept apart until it is printed.
//
//   Msg("{} lacks {} {document|documents}", {site, CountMsg(n)})
//
// Each "{}" stands for the next value. "{one|many}" is the first text if the value before it is 1,
// and otherwise the second. A value is never translated, unless it is a message itself. The pattern
// must be a literal, because xgettext looks for it. replicator/text/catalog.h translates.
//
// Thread-safety: a value; a const Msg may be read from many threads.
#pragma once

#include <concepts>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kembar {

// A pattern in a table or a constant. It gets its values later.
struct MsgPattern {
  constexpr MsgPattern() = default;
  explicit constexpr MsgPattern(const char* pattern) : english(pattern) {}
  std::string_view english;
};

class Msg {
 public:
  class Value;

  // The numbers are sent between programs.
  enum class Kind : uint8_t {
    kPattern = 0,
    kPlain = 1,     // a name, a path, a command, or the text of another program
    kLayout = 2,    // blanks, line breaks and signs between other messages
    kFinished = 3,  // an English sentence that Kembar has sent or stored with its values in it
    kNumber = 4,    // its points and commas are those of English
    kClock = 5,     // its colons are those of English
    kSequence = 6,  // its values, one after the other
    kCapital = 7,   // its value, beginning with a capital letter
  };

  Msg() = default;  // empty
  explicit Msg(const char* pattern) : pattern_(pattern) {}
  Msg(const char* pattern, std::initializer_list<Value> values);
  // NOLINTNEXTLINE(google-explicit-constructor)
  Msg(MsgPattern msg_pattern) : pattern_(msg_pattern.english) {}
  Msg(MsgPattern msg_pattern, std::initializer_list<Value> values);
  Msg(Kind kind, std::string text, std::vector<Msg> values = {});

  static Msg Plain(std::string_view text) { return {Kind::kPlain, std::string(text)}; }
  // Its pattern is looked for when it is shown. So text that a person has typed must be Plain.
  static Msg Finished(std::string_view english) { return {Kind::kFinished, std::string(english)}; }
  static Msg Join(const std::vector<Msg>& parts, std::string_view between);

  bool empty() const { return text().empty() && values().empty(); }
  Kind kind() const;
  std::string_view text() const;  // the pattern, or the text of another kind
  const std::vector<Msg>& values() const;

  // The text for gRPC, JSON, records, /healthz, `check` and log lines.
  std::string English() const;
  // `text_of` returns what stands for the text() of this message, and of each one within it.
  std::string Render(const std::function<std::string(const Msg&)>& text_of) const;

  // The bytes with which another program can translate the message. Decode takes foreign input.
  std::string Encode() const;
  static std::optional<Msg> Decode(std::string_view bytes);

  bool operator==(const Msg& other) const { return English() == other.English(); }

 private:
  struct Rep;
  std::string_view pattern_;  // a literal; a message without values needs no memory
  std::shared_ptr<const Rep> rep_;
};

// NOLINTBEGIN(google-explicit-constructor)
class Msg::Value {
 public:
  Value(Msg message) : message_(std::move(message)) {}
  Value(MsgPattern msg_pattern) : message_(msg_pattern) {}
  Value(std::string_view text) : message_(Plain(text)) {}
  Value(const std::string& text) : message_(Plain(text)) {}
  Value(const char* text) : message_(Plain(text)) {}
  template <std::integral Number>
  requires(sizeof(Number) > 1) Value(Number number) : message_(Plain(std::to_string(number))) {}
  template <class Path>
  requires requires(const Path& path) { path.native(); }
  Value(const Path& path) : message_(Plain(path.native())) {}

  const Msg& message() const { return message_; }

 private:
  Msg message_;
};
// NOLINTEND(google-explicit-constructor)

// The text that is added to a message is not translated, so it must have no words.
Msg operator+(const Msg& first, const Msg& second);
Msg operator+(const Msg& first, std::string_view layout);
Msg operator+(std::string_view layout, const Msg& second);
inline Msg& operator+=(Msg& first, const Msg& second) { return first = first + second; }
inline Msg& operator+=(Msg& first, std::string_view layout) { return first = first + layout; }

inline Msg Capitalised(Msg message) { return {Msg::Kind::kCapital, "", {std::move(message)}}; }
// "a and b and c".
Msg AndMsg(const std::vector<std::string>& names);
// The reason of a failed system call, such as "No such file or directory".
Msg ErrnoMsg(int error);

// Fills the placeholders of a pattern. "{2}" is the second value, for a translation with another
// order. `named` returns the text of any other one, such as "{site}"; without it, that one stays.
using NamedPlaces = std::function<std::string(std::string_view name)>;
std::string Fill(std::string_view pattern, const std::vector<std::string>& values,
                 const NamedPlaces& named = {});
// How many "{}" there are.
size_t PlacesIn(std::string_view pattern);

}  // namespace kembar
