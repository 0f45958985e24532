// SPDX-License-Identifier: Apache-2.0
// bytes_test.cc — stored bytes and link messages do not change without a new number. Each case
// writes fixed data, and compares the bytes with the file in tests/formats/bytes that has the
// format's number in its name. Those files never change.
#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "node/chunks/blob_store.h"
#include "node/chunks/chunk_index.h"
#include "node/chunks/local_packs.h"
#include "node/rpc/convert_link.h"
#include "node/signing/checkpoint_files.h"
#include "proto/wire/release.h"
#include "replicator/content/chunk_rule.h"
#include "replicator/erasure/rules.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/database_items.h"
#include "replicator/schema/document.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/missing_files.h"
#include "replicator/schema/writer.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/store/open_store.h"
#include "tests/unit/node/store/rocks_test_util.h"
#include "tests/unit/node/store/store_test_log.h"

namespace kembar {
namespace {

void ExpectFrozen(const std::string& name, const std::string& bytes) {
  const std::string file = std::string(KEMBAR_SOURCE_DIR) + "/tests/formats/bytes/" + name + ".txt";
  if (BytesOfFile(file) == bytes) return;
  const std::string today = ::testing::TempDir() + name + ".txt";
  PutFile(today, bytes);
  ADD_FAILURE()
      << today << " differs from " << file << ". Other bytes need a new number, a step "
      << "in node/migrate and a new file here: see \"Evolution\" in docs/internals/formats.md.";
}

// One line for each key of each family. A value with the wall clock is shown by its size.
std::string AllKeysOf(const std::string& dir) {
  std::vector<std::string> families;
  EXPECT_OK(rocksdb::DB::ListColumnFamilies({}, dir, &families));
  std::string text;
  Tamper(dir, [&](rocksdb::DB* db, const auto& family) {
    for (const std::string& name : std::set(families.begin(), families.end())) {
      text += "family " + name + "\n";
      const std::unique_ptr<rocksdb::Iterator> at(db->NewIterator({}, family(name)));
      for (at->SeekToFirst(); at->Valid(); at->Next()) {
        const bool is_time = at->key().starts_with("unnamed/");
        text += ToHex(at->key().ToStringView()) + " " +
                (is_time ? std::to_string(at->value().size()) : ToHex(at->value().ToStringView())) +
                "\n";
      }
      EXPECT_OK(at->status());
    }
  });
  return text;
}

Document FixedDocument() {
  return {.path = "paket/1/é a.pdf",
          .size = 3,
          .mode = 0640,
          .mtime_ns = 7,
          .sha256 = Sha256({"abc"}),
          .chunks = {Sha256({"abc"})},
          .source = "documents/d"};
}

// Between them, they use every field of a frame and every kind of payload.
std::vector<Record> FixedRecords() {
  ControlState control = Reign("tebo", /*lossy=*/true);
  control.config.left_out = {{"bungo", "bungo:1", 0xabc}};
  control.assurance = control.actor = control.approved_by = control.known = "a\\b\nc";
  Record row = From("postgres/p", 300, Put("paket/1", "row/public.paket/1", R"({"a":"1"})"), false);
  row.clock_us = 5;
  row.title = "Jalan";
  row.value = "1.50";
  row.unit = "PUPR";
  row.documents = {"document/a"};
  Record gone = From("postgres/p", 300, Put("paket/1", "row/public.paket/2", ""));
  gone.kind = RecordKind::kDelete;
  Record note = Put("-", "note", "text");
  note.kind = RecordKind::kNote;
  const capture::TableShape table{{"s", "t"}, {"s", "r"}, {{"a", "int", true}}, {"a"}, "1"};
  return {Control(RecordKind::kEpochStart, control),
          row,
          gone,
          note,
          Put("paket/1", "document/a", EncodeDocument(FixedDocument())),
          Put("-", "table/s.t", capture::EncodeTable(table)),
          Put("-", "sequence/s.n", capture::EncodeSequence({"-4", true})),
          Put("-", "transaction/postgres/p", capture::EncodeMarker({1, 2, 3, 4, 5, true})),
          Put("paket/1", "left-behind")};
}

// It has a key of its own, because 0.9.0 must still read the identity.
TEST(FrozenBytes, TheProtocolOfAPeer) {
  const TempDir dir;
  const RocksOptions options = Options(dir.path());
  ASSERT_OK(MustOpen(options)->SavePeer("jambi", {"other", 12, "jambi.go.id", 7}));
  EXPECT_TRUE(AllKeysOf(options.dir)
                  .contains(ToHex(keys::NodeKey("peer-protocol:jambi")) + " " + ToHex("7") + "\n"));
}

TEST(FrozenBytes, TheLogAndItsIndex) {
  const TempDir dir;
  RocksOptions options = Options(dir.path());
  options.node_name = "tebo";
  options.now_us = 11;
  options.new_uuid = "uuid";
  {
    const auto store = MustOpen(options);
    TestLog log("tebo");
    LogWrite write = log.Append(FixedRecords());
    write.hard = HardState{1, "tebo", 2, 3, "alarm", 4};
    ASSERT_OK(store->Write({&write, 1}));
    write = log.Truncate(8);
    ASSERT_OK(store->Write({&write, 1}));
    write = {.log = "gone", .remove = true};
    ASSERT_OK(store->Write({&write, 1}));
    ASSERT_OK(store->SavePeer("jambi", {"other", 12, "jambi.go.id"}));
  }
  ExpectFrozen(std::string("log-") + kLogFormat, AllKeysOf(options.dir));
  // The index also depends on the table of authors. The last two of these records are ignored.
  const LogWrite of_program =
      TestLog("own").Append({Control(RecordKind::kEpochStart, Reign("tebo")),
                             From("keuangan", 1, Put("paket/1", "transaction/17")),
                             From("keuangan", 2, Put("paket/1", "table/s.t")),
                             From("keuangan", 3, Put("-", "sequence/1")),
                             From("keuangan", 4, Put("paket/1", "row/s.t/1")),
                             From("keuangan", 5, Put("-", "transaction/17"))});
  ASSERT_OK(MustOpen(options)->Write({&of_program, 1}));
  std::string index_format;
  Tamper(options.dir + "/index", [&](rocksdb::DB* db, const auto& family) {
    EXPECT_OK(db->Get({}, family("positions"), keys::NodeKey("format"), &index_format));
  });
  ExpectFrozen("index-" + index_format, AllKeysOf(options.dir + "/index"));
}

template <class Value, class Encode, class Decode>
std::string LineThatIsReadBack(const Value& value, Encode encode, Decode decode) {
  const std::string bytes = encode(value);
  const auto read = decode(bytes);
  EXPECT_TRUE(read.ok() && encode(*read) == bytes) << bytes;
  return bytes + "\n";
}

// Readers of 0.3.0 ignore these keys, so the log's format has kept its number.
TEST(FrozenBytes, ThePayloadsWithKeysOf04) {
  capture::TableShape table{{"s", "t"}, {"s", "t"}, {{"a", "int"}}, {"a"}};
  table.identity = {"7/8", 1, 2, 3, "p", true, {{1, 23, 4, 5, true, "0", "l", true}}, true};
  table.gap = table.doubt = true;
  const capture::SqlTables tables{"00ff", "7/8", {1}, {table}, {{9, {"s", "n"}}}};
  const capture::Marker marker{1, 0, 3, 4, 5, false, capture::Continuity::kDoubted};
  Document document = FixedDocument();
  document.ctime_ns = 8;
  document.left_by = "documents/e";
  const Attachment row{.row = "row/s.t/1",
                       .package = "paket/1",
                       .folder = "document/a/",
                       .watched = {{{"s.f", "2"}}, {"document/b"}}};
  const Incident incident{.id = "7",
                          .source = "postgres/p",
                          .kind = IncidentKind::kRowsVanished,
                          .dsn = "dbname=epns",
                          .rows = {1, 2}};
  ExpectFrozen("payloads-0.4",
               LineThatIsReadBack(table, capture::EncodeTable, capture::DecodeTable) +
                   LineThatIsReadBack(tables, capture::EncodeSqlTables, capture::DecodeSqlTables) +
                   LineThatIsReadBack(marker, capture::EncodeMarker, capture::DecodeMarker) +
                   LineThatIsReadBack(document, EncodeDocument, DecodeDocument) +
                   LineThatIsReadBack(row, EncodeAttachment, DecodeAttachment) +
                   EncodeIncident(incident) + "\n" + RoutineItem("thumbs/") + " " +
                   EncodeRoutine(true, "rutin") + "\n");
}

TEST(FrozenBytes, AFillAndTheMissingFiles) {
  const FileFill fill{"mark", "tebo", 5, 7, "spse:spse", "1:2", 3'000'000, true};
  const std::string item = WriterItemName("documents/d", WriterItem::kFill);
  WriterItems read;
  read.Add(item, EncodeFileFill(fill), 9, 0);
  std::string text = item + " " + EncodeFileFill(read.fill.value_or(FileFill())) + "\n";
  for (const MissingState state : {MissingState::kFew, MissingState::kMany, MissingState::kHeld}) {
    EXPECT_EQ(DecodeMissingState(EncodeMissingState(state)), state);
    text += MissingFilesItem("documents/d") + " " + EncodeMissingState(state) + "\n";
  }
  ExpectFrozen("payloads-0.10", text);
}

TEST(FrozenBytes, TheChunksAndTheirLedger) {
  const TempDir dir;
  {
    const auto store = BlobStore::Open({.dir = dir.path()});
    ASSERT_OK(store.status());
    const std::vector<std::string_view> chunks = {"abc", "no record names this"};
    ASSERT_OK((*store)->Put("tebo", chunks).status());
    const LogWrite write = TestLog("tebo").Append(FixedRecords());
    ASSERT_OK((*store)->SaveLedger("tebo", StepOf({}, *ViewRecords(*write.batch), Sha256({"r"}))));
  }
  // The number of a pack is a time. Keys have it big-endian, and its header little-endian.
  const PackId pack = (*OpenLocalPacks(dir.path() + kPacksFolder))->ListLocal().at(0).id;
  std::string path = PackPath(pack), number = keys::WithNumber({}, pack.number);
  path.insert(path.rfind('.'), ".open");
  std::string text = AllKeysOf(dir.path()) + "file " + path + "\n" +
                     ToHex(BytesOfFile(dir.path() + kPacksFolder + "/" + path)) + "\n";
  for (const char* name : {"NUMBER", "REBMUN"}) {
    for (size_t at = 0; (at = text.find(ToHex(number))) != text.npos;) text.replace(at, 16, name);
    std::ranges::reverse(number);
  }
  ExpectFrozen(std::string("chunks-") + kChunksFormat, text);
}

std::string LinesOfMessages(const std::vector<LinkPayload>& payloads) {
  std::string text;
  for (const LinkPayload& payload : payloads) {
    v1::LinkMessage message;
    ToProto("tebo", payload, &message);
    text += ToHex(message.SerializeAsString()) + "\n";
  }
  return text;
}

// Every peer gets these messages, so they belong to the oldest protocol.
TEST(FrozenBytes, TheMessagesOfALink) {
  const Digest root = Sha256({"root"});
  const EpochHistory history({{1, 1, false, false}, {2, 5, true, true}});
  const SharedBatch batch = TestLog("tebo").Append(FixedRecords()).batch;
  const std::vector<LinkPayload> payloads = {
      Message(Heartbeat{1, "tebo", "tebo:1", "uuid", 2, 3, 4, 5, root}),
      Message(Position{1, 2, 3, "uuid", history, 6, 5, root, 4, 3, true, true}),
      Message(Entries{1, "tebo", "uuid", batch, history, 2}),
      Message(Ack{1, 2, 3, root}),
      Message(Fetch{1, 2}),
      Message(Refusal{Refusal::Why::kDiverged, 1, "tebo", 2, "text"}),
      blob::Message(blob::Offer{"tebo", {root}}),
      blob::Message(blob::Request{"tebo", {root}}),
      blob::Message(blob::NotHeld{"tebo", {root}}),
      blob::Message(blob::Held{"tebo", {root}}),
      blob::Message(blob::Piece{{"tebo", root}, 1, 9, "data", 5}),
      blob::Message(blob::PieceAck{5}),
      blob::Message(blob::DiskFull{}),
      Holding{9, 1, {2, 3}},
      SpotCheck{std::string(32, 'n'), 1, std::string(32, 'c'), "-"},
      Ping{1, 2}};
  ExpectFrozen("link-messages-" + std::to_string(kOldestProtocol), LinesOfMessages(payloads));
}

void AddFieldsOf(const google::protobuf::Descriptor* message, std::set<std::string>* lines) {
  for (int i = 0; i < message->field_count(); ++i) {
    const google::protobuf::FieldDescriptor* field = message->field(i);
    const bool is_new =
        lines
            ->insert(field->full_name() + " " + std::to_string(field->number()) +
                     (field->is_repeated() ? " repeated " : " ") + field->type_name() + "\n")
            .second;
    if (is_new && field->message_type() != nullptr) AddFieldsOf(field->message_type(), lines);
  }
}

// A new field or message may be sent only to a peer that speaks a new protocol.
TEST(FrozenBytes, TheFieldsOfALink) {
  std::set<std::string> lines;
  AddFieldsOf(v1::LinkMessage::descriptor(), &lines);
  std::string text;
  for (const std::string& line : lines) text += line;
  ExpectFrozen("link-fields-" + std::to_string(kNewestProtocol), text);
}

TEST(FrozenBytes, TheMessagesOfProtocol5) {
  const Digest root = Sha256({"root"});
  const SharedBatch batch = TestLog("tebo").Append({FixedRecords().front()}).batch;
  const std::vector<LinkPayload> payloads = {
      Message(Position{.no_space = "disk nearly full", .no_contents = "over its quota of 1MiB"}),
      Message(Entries{.epoch = 1, .batch = batch, .frees_to = 9}),
      blob::Message(blob::Offer{"tebo", {root}, true, {1, 2, 3}}),
      blob::Message(blob::Abandon{"tebo", {1, 2, 3}, {root}, 4, 5}),
      blob::Message(blob::DiskFull{"tebo", "disk nearly full"}),
      CheckpointMessage{.wants_from = 7},
      CheckpointMessage{.handed = "notes"}};
  ExpectFrozen("link-messages-5", LinesOfMessages(payloads));
}

TEST(FrozenBytes, TheRevocationsOfPeers) {
  const std::string ca = "0123456789abcdef01234567", of_tebo = "spiffe://tebo.go.id/";
  constexpr int64_t kUntilUs = 1'798'944'600'000'000;
  ReceivedRevocations received;
  received.Add({of_tebo + "person/siti", "", kUntilUs, ca}, "tebo");
  received.Add({of_tebo + "agent/spse", "1a2b3c4d5e6f708192a3", 0, ca}, "tebo");
  received.Add({of_tebo + "node/tebo", "2a2b3c4d5e6f708192a3", kUntilUs + 1'000'000, ca}, "tebo");
  ExpectFrozen("revocations-1", received.Encode());
  Status damage;
  EXPECT_TRUE(*ReceivedRevocations::Parse(received.Encode(), &damage) == received);
}

TEST(FrozenBytes, TheNotesAndKeysThatWereHandedOver) {
  const TempDir dir;
  const NoteSigner signer("tebo", NoteKeyType::kSigning, AsBytes(Sha256({"seed"})));
  const Checkpoint checkpoint{"kembar/tebo/uuid", 7, Sha256({"root"})};
  const std::string text = FormatCheckpoint(checkpoint), folder = dir.path() + "/checkpoints/";
  std::filesystem::create_directory(folder);
  CheckpointFiles written(dir.path()), read(dir.path());
  ASSERT_OK(written.Load());
  written.PutHandover("tebo", "jambi", {8, {signer.key()}});
  ASSERT_OK(written.Sync());
  ASSERT_OK(written.AddHandedNotes("tebo", {{checkpoint, {text, {signer.Sign(text)}}}}));
  ExpectFrozen("handed-1", BytesOfFile(folder + "state") + BytesOfFile(folder + "tebo.handed"));
  ASSERT_OK(read.Load());
  EXPECT_EQ(read.WantedFrom("tebo", "jambi"), 8U);
  EXPECT_OK(VerifyNote(read.HandedNotes("tebo")->at(0).note, read.HandedKeys("tebo").at("jambi")));
}

TEST(FrozenBytes, TheMarkOfAChunkAndItsClaim) {
  std::string text = ToHex(ClaimKey({"tebo", {}})) + "\n";
  for (const bool asked : {false, true}) {
    const ChunkMark mark{9, asked, {1, 2, 3}};
    text += ToHex(EncodeChunkMark(mark)) + " " + ToHex(EncodeClaimOfMark(mark)) + "\n";
  }
  ExpectFrozen("chunk-claim-1", text);
}

TEST(FrozenBytes, ARelease) {
  const Digest root = Sha256({"root"});
  const std::string order =
      EncodeErasureOrder({"uuid", 9, root, {2, 9}, {"jambi", "tebo"}, "salah"});
  const Digest digest = Sha256({order});
  const LocalErasure own{digest, "siti", 300, "budi", 5, true, false, {2, 300}, 9, root, true};
  ExpectFrozen("release-1", ErasureItem({ErasureAct::kOrder, ErasureId(digest)}) + "\n" + order +
                                "\n" + ErasureTextOfPerson(digest, "tebo") +
                                ErasureTextOfSite(ErasureAct::kSigned, digest, "tebo", "siti") +
                                ErasureTextOfSite(ErasureAct::kDone, digest, "tebo", "siti") +
                                EncodeErasureSeal({"siti", "note", "signature"}) + "\n" +
                                ToHex(EncodeLocalErasure(own)) + "\n");
}

}  // namespace
}  // namespace kembar
