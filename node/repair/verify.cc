// SPDX-License-Identifier: Apache-2.0
#include "node/repair/verify.h"

#include <map>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/log/item_index.h"
#include "replicator/log/items.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"

namespace kembar {
namespace {

// Errors that are reported for one log; more would say nothing new.
constexpr size_t kErrorsMax = 1'000;
constexpr uint64_t kReportEvery = 64;  // chunks

// Sums of the hashes of entries of the index, by package and by source. A sum does not depend on
// the order. It finds faults, not forgery: the index can be rebuilt from the records, which have
// proofs.
struct EntrySums {
  std::map<std::string, uint64_t> by_name;

  void Add(const ItemVersion& version) {
    std::string text;
    ByteWriter writer(&text);
    writer.Str(version.item);
    writer.U64(version.index);
    writer.I64(version.time_us);
    writer.U8(static_cast<uint8_t>(version.kind));
    writer.U64(version.payload_bytes);
    writer.Raw(AsBytes(version.payload_sha256));
    writer.Str(version.title);
    writer.Str(version.value);
    writer.Str(version.unit);
    for (const std::string& document : version.documents) writer.Str(document);
    by_name["item entries of package " + version.package] += std::hash<std::string>()(text);
  }
  void Add(const std::string& source, const SourcePosition& batch) {
    const std::string text = std::to_string(batch.position) + " " + std::to_string(batch.index);
    by_name["positions of source " + source] += std::hash<std::string>()(text);
  }
};

class Verifier {
 public:
  Verifier(Store* store, const VerifyRange& range, const VerifyReport& report)
      : store_(store),
        range_(range),
        report_(report),
        root_(store->RootAt(range.log, range.last_index)) {}

  void Run() {
    if (!root_.ok()) Error(0, Msg("root of the whole log: {}", {root_.status().ToMsg()}).English());
    while (next_ <= range_.last_index && !cut_) {
      CheckSomeRecords();
      Report(/*done=*/false);
      if (stopped_) return;
    }
    if (root_.ok() && frontier_.Root() != *root_) {
      Error(range_.last_index, Msg("the root of the records is not the stored root").English());
    }
    if (!cut_) CheckControl();
    if (!cut_) CheckIndex();
    CheckQuarantine();
    for (const uint64_t index : documents_) {
      if (cut_ || range_.blobs == nullptr) break;
      CheckDocument(index);
      if (stopped_) return;
    }
    // What could not be checked completely counts as failed.
    if (cut_) AddError(": records were moved to quarantine while it was verified; verify it again");
    Report(/*done=*/true);
  }

 private:
  void CheckSomeRecords() {
    size_t bytes = 0;
    const auto check = [&](std::string_view frame, std::string_view hashes) {
      Check(frame, hashes);
      bytes += frame.size();
      return bytes < range_.read_bytes && !cut_;
    };
    const Status read = store_->VisitStored(range_.log, next_, range_.last_index, check);
    if (read.ok()) return;
    Error(next_, read.ToString());
    unreadable_ = true;
    // The stored leaf takes its place, so that the rest can still be checked.
    const Result<Digest> leaf = store_->TreeNode(range_.log, 0, next_ - 1);
    frontier_.Append(leaf.ok() ? *leaf : Digest{}, &nodes_);
    ++next_;
  }

  // `hashes` are those that were stored with the record, its own leaf first.
  void Check(std::string_view frame, std::string_view hashes) {
    const Result<RecordView> record = ViewRecord(frame);
    const Digest leaf = DigestFromBytes(hashes.substr(0, sizeof(Digest)));
    if (!record.ok()) {
      Error(next_, record.status().ToString());
      unreadable_ = true;
    } else if (record->index != next_) {
      Error(next_, Msg("contains record {}", {record->index}).English());
    } else if (merkle::HashLeaf(frame) != leaf) {
      Error(next_, Msg("frame differs from its leaf hash").English());
      unreadable_ = true;
    } else {
      CollectFrom(*record);
    }
    nodes_.clear();
    frontier_.Append(leaf, &nodes_);
    for (const merkle::Node& node : nodes_) {
      if (hashes.substr(node.level * sizeof(Digest), sizeof(Digest)) == AsBytes(node.hash))
        continue;
      Error(next_,
            Msg("tree node {}/{}: does not match the records", {uint32_t{node.level}, node.offset})
                .English());
    }
    ++checked_;
    ++next_;
  }

  void CollectFrom(const RecordView& record) {
    if (record.kind == RecordKind::kPut && IsDocument(record.item) && !IsIgnored(record)) {
      documents_.push_back(record.index);
    }
    if (IsItem(record.kind)) {
      ItemVersion version = MakeItemVersion(record);
      ForIndexedNames(record, [&](std::string_view package, std::string_view name) {
        version.package = package;
        version.item = name;
        sums_.Add(version);
      });
    }
    // Uncommitted records may be truncated, and their last batch may be incomplete.
    if (record.index > range_.commit_index) return;
    if (record.batch_end && !record.source.empty()) {
      sums_.Add(std::string(record.source), {record.position, record.index});
    }
    if (!IsControl(record.kind)) return;
    const Result<ControlState> control = DecodeControl(record.payload);
    if (!control.ok()) return Error(record.index, control.status().ToString());
    control_ = *control;
    epochs_.push_back(EntryOf(record.epoch, record.index, control_));
  }

  // A restart relies on copies of the control records.
  void CheckControl() {
    if (unreadable_)
      return Error(0, Msg("control records not checked, because records are unreadable").English());
    const Result<Recovered> kept = store_->Recover(range_.log);
    if (!kept.ok()) return Error(0, Msg("control records: {}", {kept.status().ToMsg()}).English());
    std::vector<EpochEntry> epochs = kept->history.entries();
    std::erase_if(epochs, [this](const EpochEntry& epoch) {
      return epoch.first_index > range_.commit_index;
    });
    // `control_` comes from committed records only, so a later control record cannot be compared.
    const bool newer = kept->control_index > range_.commit_index;
    if (epochs == epochs_ && (newer || kept->control == control_)) return;
    Error(
        0,
        Msg("the copies of control records do not match the records: rebuild this node").English());
  }

  void CheckIndex() {
    if (unreadable_)
      return Error(0, Msg("the index is not checked, because records are unreadable").English());
    EntrySums index;
    const auto add_item = [&](const ItemVersion& version) {
      index.Add(version);
      return Visit::kNext;
    };
    const auto add_position = [&](const std::string& source, const SourcePosition& batch) {
      if (batch.index <= range_.commit_index) index.Add(source, batch);
    };
    Status status =
        store_->VisitItems(range_.log, {.as_of = range_.last_index, .attributes = true}, add_item);
    if (status.ok()) status = store_->VisitPositions(range_.log, add_position);
    if (!status.ok()) return Error(0, Msg("the index: {}", {status.ToString()}).English());
    if (index.by_name == sums_.by_name || NoticeCut()) return;
    for (const auto& [name, sum] : sums_.by_name) {
      if (index.by_name[name] != sum)
        Error(0, Msg("{} do not match its records", {name}).English());
    }
    for (const auto& [name, sum] : index.by_name) {
      if (!sums_.by_name.contains(name)) Error(0, Msg("{} have no records", {name}).English());
    }
    const Status marked = store_->MarkStale();
    Error(0, marked.ok()
                 ? Msg("restart this node: it will rebuild its index from its records").English()
                 : marked.ToString());
  }

  void CheckQuarantine() {
    const auto sets = store_->Quarantines(range_.log);
    if (!sets.ok()) return Error(0, "quarantine: " + sets.status().ToString());
    for (const QuarantineInfo& set : *sets) {
      for (uint64_t next = set.first_index; next <= set.last_index;) {
        const auto frames = store_->QuarantinedFrames(range_.log, set.id, next, range_.read_bytes);
        Status status = frames.status();
        for (size_t i = 0; status.ok() && i < frames->size(); ++i, ++next) {
          status = ViewRecord((*frames)[i]).status();
        }
        if (status.ok()) continue;
        Error(0, "quarantine " + std::to_string(set.id) + ": " + status.ToString());
        break;
      }
    }
  }

  void CheckDocument(uint64_t index) {
    if (range_.is_erased(index)) return;
    const Result<Record> record = ReadRecord(*store_, range_.log, index);
    if (!record.ok()) return;  // Check has reported it
    const std::string place = " (record " + std::to_string(index) + "): ";
    const std::string where = " package " + record->package + " document ";
    const Result<Document> document = DecodeDocument(record->payload);
    if (!document.ok()) return AddError(where + record->item + place + document.status().message());
    std::string first;
    size_t bad = 0;
    for (const Digest& digest : document->chunks) {
      const std::string& trouble = CheckChunk(digest);
      if (stopped_) return;
      if (!trouble.empty() && bad++ == 0) first = trouble;
    }
    // The content may have been erased while its chunks were read.
    if (bad == 0 || range_.is_erased(index)) return;
    if (bad > 1) {
      first = Msg("{} (and {} more of its {} {chunk|chunks})",
                  {first, bad - 1, document->chunks.size()})
                  .English();
    }
    AddError(where + EncodePath(document->path) + place + first);
  }

  // What is wrong with a chunk; empty: nothing. Each is read once, even if many documents have it.
  const std::string& CheckChunk(const Digest& digest) {
    const auto [known, is_new] = chunks_.try_emplace(digest);
    std::string& trouble = known->second;
    if (!is_new) return trouble;
    const Status status = range_.blobs->Get(range_.log, digest, PackRead::kFresh).status();
    const std::string damage = range_.blobs->TakeDamage(range_.log, digest);
    if (!damage.empty()) {
      trouble = Msg("{}; it will be fetched again", {damage}).English();
    } else if (!status.ok()) {
      trouble = (status.code() == Code::kNotFound ? "missing: " : "") + status.ToString();
    }
    if (chunks_.size() % kReportEvery == 0) Report(/*done=*/false);
    return trouble;
  }

  // Whether the log was truncated since the verification began. Sets cut_.
  bool NoticeCut() {
    const Result<Digest> now = store_->RootAt(range_.log, range_.last_index);
    cut_ = root_.ok() && !(now.ok() && *now == *root_);
    return cut_;
  }

  // Index 0: the error concerns no single record.
  void Error(uint64_t index, const std::string& text) {
    if (cut_ || (index > range_.commit_index && NoticeCut())) return;
    AddError((index == 0 ? "" : " index " + std::to_string(index)) + ": " + text);
  }

  // Reports the error `what` for the log.
  void AddError(const std::string& what) {
    if (++error_count_ <= kErrorsMax) errors_.push_back("log " + range_.log + what);
  }

  void Report(bool done) {
    if (done && error_count_ > kErrorsMax) {
      errors_.push_back(
          Msg("log {}: {} more {error|errors}", {range_.log, error_count_ - kErrorsMax}).English());
    }
    stopped_ = !report_({.records = checked_,
                         .chunks = chunks_.size(),
                         .errors = std::exchange(errors_, {}),
                         .done = done});
  }

  Store* const store_;
  const VerifyRange range_;
  const VerifyReport& report_;
  const Result<Digest> root_;  // as stored when the verification began
  merkle::Frontier frontier_;
  std::vector<merkle::Node> nodes_;
  // What the records say.
  EntrySums sums_;
  std::vector<EpochEntry> epochs_;
  ControlState control_;
  std::vector<uint64_t> documents_;       // records of documents
  std::map<Digest, std::string> chunks_;  // each chunk that was read, and what is wrong with it
  uint64_t next_ = 1;
  uint64_t checked_ = 0;
  uint64_t error_count_ = 0;
  std::vector<std::string> errors_;
  bool stopped_ = false;
  bool unreadable_ = false;  // a record is damaged, so what the records say is incomplete
  bool cut_ = false;         // the log was truncated meanwhile, so differences prove nothing
};

}  // namespace

void VerifyLog(Store* store, const VerifyRange& range, const VerifyReport& report) {
  Verifier(store, range, report).Run();
}

}  // namespace kembar
