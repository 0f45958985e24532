// SPDX-License-Identifier: Apache-2.0
// proven_log.h — a log with two sites that sign it, for the tests of proofs.
//
// Thread-safety: none; used by the test's thread.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "replicator/proof/make.h"
#include "replicator/proof/verify.h"
#include "replicator/schema/attachment.h"
#include "tests/unit/node/memory_log.h"

namespace kembar::proof {

inline NoteSigner TestSigner(const std::string& name, NoteKeyType type = NoteKeyType::kCosigning,
                             const std::string& seed = "") {
  const std::string kind = std::to_string(static_cast<int>(type));
  return {name, type, AsBytes(Sha256({seed.empty() ? name : seed, kind}))};
}

class ProvenLog : public ::testing::Test, protected MemoryLog {
 protected:
  static constexpr char kOurs[] = "paket/1";
  static constexpr char kTheirs[] = "paket/RAHASIA";

  void Write(RecordKind kind, const std::string& package, const std::string& item,
             const std::string& payload, std::vector<std::string> documents = {},
             bool batch_end = true) {
    Record record;
    record.kind = kind;
    record.batch_end = batch_end;
    record.package = package;
    record.item = item;
    record.payload = payload;
    record.documents = std::move(documents);
    AppendRecord(std::move(record));
  }
  void Row(const std::string& package, const std::string& item, const std::string& path = "") {
    std::vector<std::string> documents;
    if (!path.empty()) documents.push_back("document/" + path);
    Write(RecordKind::kPut, package, item, "{}", std::move(documents));
  }
  void Delete(const std::string& package, const std::string& item) {
    Write(RecordKind::kDelete, package, item, "");
  }
  void File(const std::string& package, const std::string& path, const std::string& content) {
    Document document;
    document.path = path;
    document.size = content.size();
    document.sha256 = Sha256({content});
    document.chunks = {document.sha256};
    Write(RecordKind::kPut, package, "document/" + path, EncodeDocument(document));
  }
  // What the agent does after a change of the mapping.
  void Move(const std::string& from, const std::string& to, const std::string& path,
            const std::string& content) {
    Write(RecordKind::kDelete, from, "document/" + path, "", {}, /*batch_end=*/false);
    File(to, path, content);
  }
  // A row of the package holds this number. Returns the item that says so.
  std::string Hold(const std::string& package, const std::string& row, const std::string& number) {
    std::string item = AttachmentItem({HolderOfPackage(package), IdOfRow(row, false)});
    Write(RecordKind::kPut, kNoPackage, item,
          EncodeAttachment({.row = row, .package = package, .numbers = {{"content", number}}}));
    return item;
  }
  // A row has this number. Returns the item that says so.
  std::string Number(const std::string& number, const Attachment& attachment) {
    std::string item =
        AttachmentItem({HolderOfNumber("content", number), IdOfRow(attachment.row, true)});
    Write(RecordKind::kPut, kNoPackage, item, EncodeAttachment(attachment));
    return item;
  }
  std::string Number(const std::string& number, const char* path,
                     const std::string& package = kNoPackage) {
    return Number(number, Attachment{.row = "row/content/" + number,
                                     .package = package,
                                     .document = std::string("document/") + path});
  }

  // The log as it is now. The first signer's time is `time_s`, and each next one is a second later.
  CheckpointNote NoteBy(const std::vector<const NoteSigner*>& signers, int64_t time_s) const {
    const Checkpoint checkpoint{FormatOrigin({kLog, "uuid"}), last_, frontier_.Root()};
    SignedNote note{FormatCheckpoint(checkpoint), {}};
    for (const NoteSigner* one : signers) note.signatures.push_back(one->Sign(note.text, time_s++));
    return {checkpoint, note};
  }
  // Both have signed at `time_s`.
  void SignBoth(int64_t time_s = 1'000) {
    kept_.notes.push_back(NoteBy({&maker_, &tebo_, &jambi_}, time_s - 2));
  }
  Result<ProofFile> Make(ProofOrder order = {}) const {
    order.log = kLog;
    if (order.package.empty()) order.package = kOurs;
    order.commit_index = last_;
    return MakeProof(store_, kept_, order);
  }
  std::string Sealed(const std::string& text) const {
    return FormatNote({text, {maker_.Sign(text)}});
  }

  const NoteSigner maker_ = TestSigner("tebo.go.id/tebo", NoteKeyType::kSigning);
  const NoteSigner tebo_ = TestSigner("tebo.go.id/tebo");
  const NoteSigner jambi_ = TestSigner("jambi.go.id/jambi");
  KeptCheckpoints kept_{{maker_.key(), tebo_.key(), jambi_.key()}, {}};
};

}  // namespace kembar::proof
