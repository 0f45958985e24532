// SPDX-License-Identifier: Apache-2.0
#include "node/copy/copy_summary.h"

#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

constexpr std::string_view kSummaryStart = "kembar-summary/1\n";

void WriteSummaryDigests(const std::vector<Digest>& digests, ByteWriter* out) {
  out->Str({reinterpret_cast<const char*>(digests.data()), digests.size() * sizeof(Digest)});
}

std::vector<Digest> ReadSummaryDigests(ByteReader* in) {
  const std::string_view bytes = in->Str();
  if (bytes.size() % sizeof(Digest) != 0) in->Fail();
  std::vector<Digest> digests(bytes.size() / sizeof(Digest));
  bytes.copy(reinterpret_cast<char*>(digests.data()), digests.size() * sizeof(Digest));
  return digests;
}

}  // namespace

std::string EncodeCopySummary(const CopySummary& summary) {
  std::string bytes(kSummaryStart);
  ByteWriter out(&bytes);
  out.I64(summary.read_whole_us);
  for (const FileStamp& stamp : {summary.records, summary.chunks}) {
    out.U64(stamp.bytes);
    out.I64(stamp.modified_ns);
    out.I64(stamp.changed_ns);
  }
  out.U64(summary.tree.size());
  WriteSummaryDigests(summary.tree.edge(), &out);
  out.Raw(AsBytes(summary.last_leaf));
  out.U8(summary.root_known ? 1 : 0);
  out.Varint(summary.gaps.size());
  for (const auto& [first, last] : summary.gaps) {
    out.Varint(first);
    out.Varint(last);
  }
  out.Varint(summary.erased.size());
  for (const uint64_t index : summary.erased) out.Varint(index);
  WriteSummaryDigests(summary.missing, &out);
  WriteSummaryDigests(summary.held, &out);
  const Digest seal = Sha256({bytes});
  return bytes.append(AsBytes(seal));
}

std::optional<CopySummary> DecodeCopySummary(std::string_view bytes) {
  if (bytes.size() < kSummaryStart.size() + sizeof(Digest) || !bytes.starts_with(kSummaryStart)) {
    return std::nullopt;
  }
  const std::string_view sealed = bytes.substr(0, bytes.size() - sizeof(Digest));
  if (Sha256({sealed}) != DigestFromBytes(bytes.substr(sealed.size()))) return std::nullopt;
  ByteReader in(sealed.substr(kSummaryStart.size()));
  CopySummary summary;
  summary.read_whole_us = in.I64();
  for (FileStamp* stamp : {&summary.records, &summary.chunks}) {
    *stamp = {.bytes = in.U64(), .modified_ns = in.I64(), .changed_ns = in.I64()};
  }
  const uint64_t records = in.U64();
  const std::vector<Digest> edge = ReadSummaryDigests(&in);
  // LoadFrontier asks for the nodes in the order of edge(). It must ask for exactly these.
  size_t taken = 0;
  Result<merkle::Frontier> tree = merkle::LoadFrontier(records, [&](uint8_t, uint64_t) {
    return Result<Digest>(taken++ < edge.size() ? edge[taken - 1] : Digest{});
  });
  const std::string_view last_leaf = in.Raw(sizeof(Digest));
  summary.root_known = in.U8() != 0;
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const uint64_t first = in.Varint();
    summary.gaps[first] = in.Varint();
  }
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    summary.erased.insert(summary.erased.end(), in.Varint());
  }
  summary.missing = ReadSummaryDigests(&in);
  summary.held = ReadSummaryDigests(&in);
  if (!in.AtEnd() || !tree.ok() || taken != edge.size()) return std::nullopt;
  summary.tree = *std::move(tree);
  summary.last_leaf = DigestFromBytes(last_leaf);
  return summary;
}

bool IsSummaryFresh(const CopySummary& summary, int64_t now_us) {
  return summary.read_whole_us <= now_us && summary.read_whole_us > now_us - kSummaryDays * kDayUs;
}

}  // namespace kembar
