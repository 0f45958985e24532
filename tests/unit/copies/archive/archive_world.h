// SPDX-License-Identifier: Apache-2.0
// archive_world.h — a log and a bucket in memory, with which tests can fail each request and move
// the clock. tests/e2e/copies/archive/archive_test.py does the same things with real servers.
#pragma once

#include <algorithm>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "node/objects/objects.h"
#include "node/service/random.h"
#include "replicator/base/time.h"
#include "replicator/log/items.h"
#include "replicator/log/record.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "tools/copies/archive/format.h"
#include "tools/copies/archive/source.h"

namespace kembar::archive {

class BucketInMemory final : public ObjectStore {
 public:
  struct Stored {
    std::string id, bytes;
    int64_t until_us = 0;
  };
  using Objects = std::map<std::string, std::vector<Stored>>;  // the oldest version first
  Objects objects;
  int64_t now_us = 1'800'000'000'000'000;
  int puts_left = INT32_MAX;  // later ones fail
  bool enforces = true;
  uint64_t gets = 0;
  std::set<std::string> broken;  // each request about these objects fails
  int extensions = 0;
  int extensions_max = INT32_MAX;  // after so many, the server is away
  int64_t extension_us = 0;        // how long each takes

  Result<std::string> Put(const std::string& key, std::string_view bytes, int64_t until) override {
    const std::lock_guard lock(mutex_);
    if (puts_left-- <= 0) return Status(Code::kUnavailable, Msg("the line is cut"));
    objects[key].push_back({std::to_string(++versions_), std::string(bytes), until});
    return objects[key].back().id;
  }
  Result<std::string> Get(const ObjectName& name, ObjectRange range) override {
    const std::lock_guard lock(mutex_);
    ++gets;
    ASSIGN_OR_RETURN(const Stored* const stored, Find(name));
    return stored->bytes.substr(range.offset, range.size);
  }
  Status Delete(const ObjectName& name) override {
    const std::lock_guard lock(mutex_);
    ASSIGN_OR_RETURN(const Stored* const stored, Find(name));
    if (enforces && stored->until_us > now_us) return {Code::kDenied, Msg("locked")};
    std::erase_if(objects[name.key], [&name](const Stored& one) { return one.id == name.version; });
    return {};
  }
  Status List(const std::string& prefix, const Visit& visit) override {
    return ListVersions(prefix, visit);
  }
  Status ListVersions(const std::string& prefix, const Visit& visit) override {
    if (extensions >= extensions_max) return {Code::kUnavailable, Msg("the line is cut")};
    for (const auto& [key, versions] : objects) {
      for (auto one = versions.rbegin(); key.starts_with(prefix) && one != versions.rend(); ++one) {
        RETURN_IF_ERROR(visit({{key, one->id}, one->bytes.size(), now_us}));
      }
    }
    return {};
  }
  Result<ObjectLock> LockOf(const ObjectName& name) override {
    const std::lock_guard lock(mutex_);
    ASSIGN_OR_RETURN(const Stored* const stored, Find(name));
    return ObjectLock{stored->until_us, stored->until_us != 0};
  }
  Status ExtendLock(const ObjectName& name, int64_t until_us) override {
    const std::lock_guard lock(mutex_);
    ASSIGN_OR_RETURN(Stored* const stored, Find(name));
    if (extensions >= extensions_max) return {Code::kUnavailable, Msg("the line is cut")};
    ++extensions;
    now_us += extension_us;
    if (stored->until_us > until_us) return {Code::kDenied, Msg("locked for longer")};
    stored->until_us = until_us;
    return {};
  }
  void Stop() override {}
  std::string where() const override { return "memory"; }

  // The names that contain this text, in order.
  std::vector<std::string> Named(const std::string& part) const {
    std::vector<std::string> names;
    for (const auto& entry : objects) {
      if (entry.first.find(part) != std::string::npos) names.push_back(entry.first);
    }
    return names;
  }

 private:
  Result<Stored*> Find(const ObjectName& name) {
    if (broken.contains(name.key)) return Status(Code::kUnavailable, Msg("the server has failed"));
    const auto found = objects.find(name.key);
    if (found != objects.end()) {
      const auto version = std::ranges::find(found->second, name.version, &Stored::id);
      if (version != found->second.end()) return &*version;
    }
    return Status(Code::kNotFound, Msg("no such version"));
  }

  std::mutex mutex_;
  uint64_t versions_ = 0;
};

class LogInMemory final : public ArchiveSource {
 public:
  std::vector<std::string> frames;
  std::map<Digest, std::string> chunks;
  bool is_primary = true;
  uint64_t unreadable = 0;  // the index of a record that the disk has lost
  uint64_t chunks_read = 0;
  ErasedContents erased;
  std::vector<NoteKey> keys;  // of other sites

  void Append(const std::string& item, const std::string& payload, bool batch_end = true) {
    Record record;
    record.index = frames.size() + 1;
    record.batch_end = batch_end;
    record.item = item;
    record.payload = payload;
    frames.push_back(EncodeRecord(record));
  }
  void AppendFile(const std::string& path, const std::string& content) {
    Document document;
    document.path = path;
    document.size = content.size();
    for (size_t at = 0; at < content.size(); at += kChunkBytesMax) {
      const std::string chunk = content.substr(at, kChunkBytesMax);
      chunks[document.chunks.emplace_back(Sha256({chunk}))] = chunk;
    }
    document.sha256 = Sha256({content});
    Append(DocumentItem(path), EncodeDocument(document));
  }
  merkle::Frontier TreeAt(uint64_t records) const {
    merkle::Frontier tree;
    while (tree.size() < records) AddToTree(frames[tree.size()], &tree);
    return tree;
  }

  Result<Reach> Now() override {
    return Reach{frames.size(), is_primary ? frames.size() : UINT64_MAX};
  }
  Result<Digest> RootAt(uint64_t records) override { return TreeAt(records).Root(); }
  Status Read(uint64_t from, uint64_t to, const std::function<bool(Entry)>& each) override {
    for (uint64_t index = from; index <= to; ++index) {
      const bool more = index == unreadable
                            ? each({.last_lost = index, .edge = EdgeOf(TreeAt(index))})
                            : each({.frame = frames[index - 1]});
      if (!more) break;
    }
    return {};
  }
  Status ReadChunks(std::span<const Digest> digests,
                    const std::function<void(const Digest&, std::string)>& each) override {
    for (const Digest& digest : digests) {
      if (!chunks.contains(digest)) continue;
      ++chunks_read;
      each(digest, chunks[digest]);
    }
    return {};
  }
  Result<std::vector<uint64_t>> FirstUses(std::span<const Digest> digests, uint64_t to) override {
    std::map<Digest, uint64_t> first;
    for (uint64_t index = to; index > 0; --index) {
      if (erased.here.contains(index)) continue;
      const RecordView record = *ViewRecord(frames[index - 1]);
      for (const Digest& chunk : ChunksNamedBy(record.kind, record.item, record.payload)) {
        first[chunk] = index;
      }
    }
    std::vector<uint64_t> uses;
    for (const Digest& digest : digests) uses.push_back(first[digest]);
    return uses;
  }
  Result<ErasedContents> ReadErased() override { return erased; }
  Result<KeptCheckpoints> Checkpoints(uint64_t records) override {
    const NoteSigner signer("tebo", NoteKeyType::kSigning, std::string(kEd25519KeyBytes, 's'));
    const Checkpoint checkpoint{"kembar/tebo/0b9d1a4e", records, TreeAt(records).Root()};
    const std::string text = FormatCheckpoint(checkpoint);
    std::vector<NoteKey> all = keys;
    all.push_back(signer.key());
    return KeptCheckpoints{all, {{checkpoint, {text, {signer.Sign(text)}}}}};
  }
};

}  // namespace kembar::archive
