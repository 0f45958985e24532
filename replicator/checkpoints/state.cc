// SPDX-License-Identifier: Apache-2.0
#include "replicator/checkpoints/state.h"

#include <utility>

#include "replicator/base/bytes.h"

namespace kembar {
namespace {

constexpr uint8_t kSigningStateFormat = 1;

// Calls `each` with every field, in the order of the bytes.
template <class State, class Each>
void ForSigningFields(State& state, Each& each) {
  each(state.log_uuid);
  each(state.last);
  each(state.last_epoch);
  each(state.cosigned);
  each.List(state.evidence, [&each](auto& one) {
    each(one.primary);
    each(one.first);
    each(one.second);
    each(one.found_us);
    each(one.acknowledged);
  });
  each(state.primaries.epoch);
  each(state.primaries.primary);
  each.List(state.primaries.orders, [&each](auto& one) {
    each(one.epoch);
    each(one.primary);
    each(one.institution);
  });
  each.List(state.primaries.unordered, [&each](auto& one) {
    each(one.epoch);
    each(one.primary);
    each(one.found_us);
  });
}

struct SigningFieldWriter {
  ByteWriter out;

  void operator()(const std::string& text) { out.Str(text); }
  void operator()(uint64_t number) { out.U64(number); }
  void operator()(int64_t number) { out.I64(number); }
  void operator()(bool yes) { out.U8(yes ? 1 : 0); }
  void operator()(const CheckpointNote& one) { out.Str(FormatNote(one.note)); }
  void operator()(const std::optional<CheckpointNote>& one) {
    out.Str(one ? FormatNote(one->note) : std::string());
  }
  template <class Element, class Fields>
  void List(const std::vector<Element>& list, const Fields& fields) {
    out.Varint(list.size());
    for (const Element& element : list) fields(element);
  }
};

struct SigningFieldReader {
  ByteReader in;

  void operator()(std::string& text) { text = in.Str(); }
  void operator()(uint64_t& number) { number = in.U64(); }
  void operator()(int64_t& number) { number = in.I64(); }
  void operator()(bool& yes) { yes = in.U8() != 0; }
  void operator()(CheckpointNote& one) { Parse(in.Str(), &one); }
  void operator()(std::optional<CheckpointNote>& one) {
    if (const std::string_view text = in.Str(); !text.empty()) Parse(text, &one.emplace());
  }
  template <class Element, class Fields>
  void List(std::vector<Element>& list, const Fields& fields) {
    for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) fields(list.emplace_back());
  }
  void Parse(std::string_view text, CheckpointNote* one) {
    Result<CheckpointNote> parsed = ParseCheckpointNote(text);
    if (!parsed.ok()) return in.Fail();
    *one = *std::move(parsed);
  }
};

}  // namespace

std::string EncodeSigningState(const SigningState& state) {
  std::string bytes;
  SigningFieldWriter writer{ByteWriter(&bytes)};
  writer.out.U8(kSigningStateFormat);
  ForSigningFields(state, writer);
  return bytes;
}

Result<SigningState> DecodeSigningState(std::string_view bytes) {
  SigningState state;
  SigningFieldReader reader{ByteReader(bytes)};
  if (reader.in.U8() != kSigningStateFormat) reader.in.Fail();
  ForSigningFields(state, reader);
  if (!reader.in.AtEnd())
    return Status(Code::kCorrupt, Msg("the state of the signatures is malformed"));
  return state;
}

}  // namespace kembar
