// SPDX-License-Identifier: Apache-2.0
#include "node/view/summary_table.h"

#include <ranges>
#include <utility>
#include <vector>

#include "node/service/log.h"
#include "replicator/base/bytes.h"
#include "replicator/base/join.h"

namespace kembar {
namespace {

constexpr uint8_t kSummariesFormat = 1;
// In this order. The last two are followed by the name of a package.
constexpr char kSummariesDiscardedKey[] = "d";
constexpr char kSummaryHeaderKey[] = "h";
constexpr char kSummaryKeyPrefix[] = "p";
constexpr char kRowKeysKeyPrefix[] = "r";
constexpr size_t kSummaryWriteBytes = size_t{1} << 20;
constexpr std::string_view kBetweenNames = "\xff";  // no UTF-8 has it

// The two codecs have the same methods, so that one list of fields serves both.
class SummaryEncoder {
 public:
  template <class T>
  void Number(const T& number) {
    out_.Varint(static_cast<uint64_t>(number));
  }
  void Id(NameId id) { out_.U64(id); }
  void Text(const std::string& text) { out_.Str(text); }
  void Names(const std::vector<std::string>& names) { out_.Str(Join(names, kBetweenNames)); }
  void Hash(const Digest& digest) { out_.Raw(AsBytes(digest)); }
  template <class T, class Each>
  void List(const std::vector<T>& list, const Each& each) {
    out_.Varint(list.size());
    for (const T& one : list) each(one);
  }
  std::string bytes;

 private:
  ByteWriter out_{&bytes};
};

class SummaryDecoder {
 public:
  explicit SummaryDecoder(std::string_view bytes) : in(bytes) {}
  template <class T>
  void Number(T& number) {
    number = static_cast<T>(in.Varint());
  }
  void Id(NameId& id) { id = in.U64(); }
  void Text(std::string& text) { text = in.Str(); }
  void Names(std::vector<std::string>& names) {
    for (const auto name : std::views::split(in.Str(), kBetweenNames))
      names.emplace_back(std::string_view(name));
  }
  void Hash(Digest& digest) {
    const std::string_view raw = in.Raw(sizeof digest);
    if (in.ok()) digest = DigestFromBytes(raw);
  }
  template <class T, class Each>
  void List(std::vector<T>& list, const Each& each) {
    const uint64_t size = in.Varint();
    if (size > in.rest().size()) return in.Fail();
    list.resize(size);
    for (T& one : list) each(one);
  }
  ByteReader in;
};

template <class Codec, class Summary>
void CodeSummary(Codec& codec, Summary& summary) {
  const auto text = [&codec](auto& one) { codec.Text(one); };
  for (auto* one : {&summary.package, &summary.title, &summary.value}) text(*one);
  codec.Names(summary.units);
  for (auto* one : {&summary.items, &summary.last_index, &summary.attachments_to})
    codec.Number(*one);
  codec.Number(summary.last_time_us);
  for (auto* one : {&summary.gone, &summary.deleted, &summary.regrouped, &summary.captured,
                    &summary.refers, &summary.predates_loss}) {
    codec.Number(*one);
  }
  codec.List(summary.sound, [&codec](auto& record) { codec.Number(record); });
  codec.List(summary.flawed, [&codec](auto& need) {
    codec.Number(need.flaw);
    codec.Number(need.record);
    codec.Number(need.attachment);
    codec.Id(need.document);
    codec.Id(need.mark);
  });
  codec.List(summary.names, [&codec](auto& id) { codec.Id(id); });
  codec.List(summary.unassigned_documents, text);
  codec.List(summary.codes, text);
  codec.List(summary.former_codes, text);
  codec.List(summary.stages, [&codec](auto& stage) {
    codec.Text(stage.name);
    codec.Number(stage.begins_us);
    codec.Number(stage.ends_us);
  });
}

template <class Codec, class Header>
void CodeSummaryHeader(Codec& codec, Header& header) {
  codec.Number(header.applied.index);
  codec.Hash(header.applied.root);
  codec.Id(header.basis);
  codec.Number(header.packages);
  codec.Id(header.checksum);
  codec.Number(header.damaged);
  auto& loose = header.loose;
  for (auto* one : {&loose.rows, &loose.documents, &loose.numbered_rows}) codec.Number(*one);
  codec.Number(loose.took_us);
  codec.Number(loose.outdated);
}

std::string EncodeSummary(const TenderSummary& summary) {
  SummaryEncoder out;
  CodeSummary(out, summary);
  return std::move(out.bytes);
}

std::string EncodeRowKeys(const TenderSummary& summary) {
  std::string bytes;
  ByteWriter out(&bytes);
  out.U64(summary.last_index);
  for (const uint32_t hash : summary.row_keys) out.U32(hash);
  return bytes;
}

std::string EncodeSummaryHeader(const SummaryHeader& header) {
  SummaryEncoder out;
  out.Number(kSummariesFormat);
  CodeSummaryHeader(out, header);
  out.Id(IdOfName(out.bytes));
  return std::move(out.bytes);
}

std::optional<SummaryHeader> DecodeSummaryHeader(std::string_view bytes) {
  SummaryDecoder decoder(bytes);
  if (decoder.in.U8() != kSummariesFormat) return std::nullopt;
  SummaryHeader header;
  CodeSummaryHeader(decoder, header);
  // Encoding it again checks its length and its checksum at once.
  if (EncodeSummaryHeader(header) != bytes) return std::nullopt;
  return header;
}

}  // namespace

Result<bool> SummaryHeader::Matches(const LogStore& store, const std::string& log) const {
  const Result<Digest> root = store.RootAt(log, applied.index);
  const Code code = root.status().code();
  if (code != Code::kNotFound && code != Code::kCorrupt) RETURN_IF_ERROR(root.status());
  return root.ok() && *root == applied.root;
}

uint64_t ChecksumOf(const TenderSummary& summary) { return IdOfName(EncodeSummary(summary)); }

uint64_t ChecksumOfRowKeys(const TenderSummary& summary) {
  return IdOfName(EncodeRowKeys(summary));
}

Result<std::optional<SummaryHeader>> SummaryTable::Header() const {
  ASSIGN_OR_RETURN(const auto discarded, store_->GetSummary(log_, kSummariesDiscardedKey));
  if (discarded) return std::optional<SummaryHeader>();
  ASSIGN_OR_RETURN(const auto bytes, store_->GetSummary(log_, kSummaryHeaderKey));
  return DecodeSummaryHeader(bytes.value_or(""));
}

// One scan in the order of the keys: "discarded", the header, the summaries, the row keys. If the
// first key is no readable header, there is no table. The checksum is a sum, so that a writer can
// update it for one package. It can be checked only at the end, after `each` has seen everything.
Result<bool> SummaryTable::Read(const Accept& accept, const Visitor& each,
                                const RowKeysVisitor& row_keys) {
  std::optional<SummaryHeader> header;
  Result<bool> going = false;
  bool decoded = true;
  uint64_t packages = 0, sum = 0;
  const auto visit = [&](std::string_view key, std::string_view value) {
    if (!header) {
      if (key == kSummaryHeaderKey) header = DecodeSummaryHeader(value);
      if (header) going = accept(*header);
      return going.ok() && *going;
    }
    if (row_keys && key.starts_with(kRowKeysKeyPrefix)) {
      row_keys(key.substr(1), IdOfName(value));
      return true;
    }
    if (!key.starts_with(kSummaryKeyPrefix)) return false;
    TenderSummary summary;
    SummaryDecoder decoder(value);
    CodeSummary(decoder, summary);
    decoded = decoder.in.AtEnd() && summary.package == key.substr(1);
    if (!decoded) return false;
    const uint64_t checksum = IdOfName(value);
    ++packages;
    sum += checksum;
    if (Status taken = each(std::move(summary), checksum); !taken.ok()) going = std::move(taken);
    return going.ok();
  };
  RETURN_IF_ERROR(store_->VisitSummaries(log_, kSummariesDiscardedKey, visit));
  if (!going.ok() || !*going || !header) return going;
  if (decoded && packages == header->packages && sum == header->checksum) return true;
  LogWarning("summaries_discarded log={} reason=checksum", log_);
  RETURN_IF_ERROR(Discard());
  return false;
}

Result<std::optional<TenderSummary>> SummaryTable::Get(const std::string& package,
                                                       uint64_t checksum) const {
  std::optional<TenderSummary> none;
  ASSIGN_OR_RETURN(const auto bytes, store_->GetSummary(log_, kSummaryKeyPrefix + package));
  ASSIGN_OR_RETURN(const auto keys, store_->GetSummary(log_, kRowKeysKeyPrefix + package));
  if (!bytes || !keys || IdOfName(*bytes) != checksum) return none;
  TenderSummary summary;
  SummaryDecoder decoder(*bytes);
  CodeSummary(decoder, summary);
  ByteReader in(*keys);
  if (in.U64() != summary.last_index) return none;
  while (in.ok() && !in.rest().empty()) summary.row_keys.push_back(in.U32());
  if (!in.ok()) return none;
  return std::optional(std::move(summary));
}

Status SummaryTable::VisitWithoutRowKey(
    uint32_t hash, const std::function<void(std::string_view, uint64_t)>& each) const {
  const auto visit = [&](std::string_view key, std::string_view value) {
    ByteReader in(value);
    const uint64_t last_index = in.U64();
    bool found = false;
    while (!found && !in.rest().empty()) found = in.U32() == hash;
    if (!found && in.ok()) each(key.substr(1), last_index);
    return true;
  };
  return store_->VisitSummaries(log_, kRowKeysKeyPrefix, visit);
}

Status SummaryTable::Put(const TenderSummary& summary, uint64_t* checksum) {
  std::string bytes = EncodeSummary(summary);
  if (checksum != nullptr) {
    const uint64_t stored = std::exchange(*checksum, IdOfName(bytes));
    if (stored == *checksum) return {};
  }
  waiting_.emplace_back(kSummaryKeyPrefix + summary.package, std::move(bytes));
  waiting_bytes_ += waiting_.back().second.size();
  waiting_.emplace_back(kRowKeysKeyPrefix + summary.package, EncodeRowKeys(summary));
  waiting_bytes_ += waiting_.back().second.size();
  if (waiting_bytes_ < kSummaryWriteBytes) return {};
  return WriteWithHeader("");  // so that no reader sees them too early
}

Status SummaryTable::Commit(const SummaryHeader& header) {
  return WriteWithHeader(EncodeSummaryHeader(header));
}

Status SummaryTable::WriteWithHeader(std::string header) {
  waiting_.emplace_back(kSummaryHeaderKey, std::move(header));
  waiting_bytes_ = 0;
  return store_->PutSummaries(log_, std::exchange(waiting_, {}));
}

// The mark has its own key, because a count that has already begun will overwrite the header.
Status SummaryTable::Discard() {
  return store_->PutSummaries(log_, {{kSummariesDiscardedKey, ""}});
}

Status SummaryTable::Drop() {
  waiting_.clear();
  waiting_bytes_ = 0;
  return store_->DropSummaries(log_);
}

}  // namespace kembar
