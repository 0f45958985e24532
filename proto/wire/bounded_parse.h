// SPDX-License-Identifier: Apache-2.0
// bounded_parse.h — refuses a message with too many elements before it is parsed.
//
// An empty element of a list takes two bytes on the wire, and a hundred in memory. So the limit of
// a message's size does not bound what parsing costs. The generated code of every service includes
// this file (proto/CMakeLists.txt), so the check holds for all requests and all answers.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/wire_format_lite.h>
#include <grpc/support/log.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <concepts>
#include <cstdint>
#include <type_traits>

namespace kembar {

// The limit for the elements of all lists in a message, plus its unknown fields.
inline constexpr int64_t kMessageElementsMax = 600'000;

// Subtracts the message's elements from `*left`. False: there are too many, or it is malformed.
inline bool CountElements(google::protobuf::io::CodedInputStream* in,
                          const google::protobuf::Descriptor& type, int64_t* left) {
  using Wire = google::protobuf::internal::WireFormatLite;
  while (const uint32_t tag = in->ReadTag()) {
    const auto* const field = type.FindFieldByNumber(Wire::GetTagFieldNumber(tag));
    const Wire::WireType kind = Wire::GetTagWireType(tag);
    // The parser keeps a field of the wrong kind as an unknown one.
    const bool single =
        field != nullptr && !field->is_repeated() &&
        kind == Wire::WireTypeForFieldType(static_cast<Wire::FieldType>(field->type()));
    if ((!single && --*left < 0) || kind == Wire::WIRETYPE_START_GROUP) return false;
    if (field == nullptr || kind != Wire::WIRETYPE_LENGTH_DELIMITED) {
      if (!Wire::SkipField(in, tag)) return false;
      continue;
    }
    int size = 0;
    if (!in->ReadVarintSizeAsInt(&size)) return false;
    if (field->message_type() == nullptr) {
      if (field->is_packable()) *left -= size / 8;  // a number costs much less than a message
      if (!in->Skip(size)) return false;
      continue;
    }
    const auto [outer, depth_left] = in->IncrementRecursionDepthAndPushLimit(size);
    if (depth_left < 0 || !CountElements(in, *field->message_type(), left) ||
        !in->DecrementRecursionDepthAndPopLimit(outer)) {
      return false;
    }
  }
  return *left >= 0;
}

inline bool HasFewElements(grpc::ByteBuffer* bytes, const google::protobuf::Descriptor& type) {
  if (bytes == nullptr || bytes->Length() <= 2 * kMessageElementsMax) return true;
  grpc::ProtoBufferReader reader(bytes);
  google::protobuf::io::CodedInputStream in(&reader);
  int64_t left = kMessageElementsMax;
  return CountElements(&in, type, &left);
}

// gRPC hides why it could not parse the request of an asynchronous call. So a refused append gets
// to the service, without its contents and with only this unknown field.
inline constexpr int kRefusedField = (1 << 29) - 1;

}  // namespace kembar

namespace grpc {

// The constraint makes the compiler prefer this to gRPC's own specialization.
template <std::derived_from<google::protobuf::MessageLite> T>
class SerializationTraits<
    T, typename std::enable_if<std::is_base_of<grpc::protobuf::MessageLite, T>::value>::type> {
 public:
  static Status Serialize(const T& message, ByteBuffer* bytes, bool* own_buffer) {
    return GenericSerialize<ProtoBufferWriter, T>(message, bytes, own_buffer);
  }
  static Status Deserialize(ByteBuffer* bytes, T* message) {
    // Generated code passes some messages as MessageLite, but all of ours have a descriptor.
    auto* const whole = static_cast<google::protobuf::Message*>(message);
    const auto& type = *whole->GetDescriptor();
    if (kembar::HasFewElements(bytes, type))
      return GenericDeserialize<ProtoBufferReader, T>(bytes, message);
    const char* const why =
        "the message is malformed, or its lists have more than 600,000 elements";
    gpr_log(GPR_ERROR, "message_refused type=%s: %s", type.name().c_str(), why);
    bytes->Clear();
    if (type.name() != "AppendRequest") return {StatusCode::INVALID_ARGUMENT, why};
    whole->Clear();
    whole->GetReflection()->MutableUnknownFields(whole)->AddVarint(kembar::kRefusedField, 1);
    return Status::OK;
  }
};

}  // namespace grpc
