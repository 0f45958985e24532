// SPDX-License-Identifier: Apache-2.0
// transfers.h — uploads the contents of files to the sites, one slice in each turn of the source,
// so that a small file passes a large one (docs/internals/capture.md, "The queue of files").
//
// A slice has whole files, or a part of one file. It is as large as the link carries in a few
// seconds. The primary gets it at once, and the wait for the mirrors goes on in the background.
// Only two slices are under way, and those of urgent files that pass them. So little is sent in
// vain if a file is deleted or changed. While a slice travels, its files are synced.
//
// Thread-safety: none; used by one thread. The stop token ends long calls.
#pragma once

#include <functional>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "tools/agent/documents/backlog_meter.h"
#include "tools/agent/documents/candidates.h"
#include "tools/agent/documents/disk_sync.h"
#include "tools/common/files/upload.h"
#include "tools/common/files/weak_hashes.h"
#include "tools/common/mapping/attachment_rules.h"

namespace kembar::documents {

// A result for each of some paths.
using Outcomes = std::vector<std::pair<std::string, Status>>;

// A file that was read to its end.
struct ReadFileVersion {
  Document document;  // without its source, and without the time when it was received
  files::FileFacts facts;
};

class Transfers {
 public:
  // `follower`, `rules` and `disk` outlive this. `rules` say which weak hashes a document needs.
  Transfers(client::PrimaryFollower* follower, files::UploadOptions options,
            const mapping::AttachmentRules* rules, DiskSync* disk, std::stop_token stop);

  struct Questions {
    // Is asked before a file is read. It sets `refusal` if the file must not be recorded.
    std::function<Status(const std::string& path, Status* refusal)> admit;
    std::function<bool(const std::string& path)> is_open;  // for Document::open
  };
  // Sends the next slice of the ready candidates, if the link has capacity for it, and waits
  // briefly. Returns the files of one slice that enough sites hold now. Files that cannot be sent
  // are added to `failed`, with the errors of ContentReader. While the mirrors cannot be reached,
  // each call returns that error, and the files stay on their way.
  Result<std::vector<ReadFileVersion>> Continue(const files::Tree& tree, Candidates* candidates,
                                                const Questions& questions, Outcomes* failed);

  // A leftover is what was sent of a file that got no record. It stays while a candidate has its
  // path or its size, so that a changed or moved file is not sent again.
  void NoteLeftover(const Document& document);
  // True: the sites may hold chunks that nobody needs any more, also from before a restart.
  bool ForgetLeftovers(const Candidates& candidates, int64_t now_ns);
  // Stops all files, and forgets all leftovers. Returns the path of the largest one.
  std::string Abandon();
  // Stops all files, so that they ask for their chunks again.
  void Restart();
  // The digests of the files on their way, and of the leftovers.
  std::set<std::string> Needed() const;

  // Whether a slice waits for the mirrors, and whether any file is on its way.
  bool waiting() const { return !slices_.empty(); }
  bool busy() const { return waiting() || !begun_.empty(); }
  // The files that were read to their end and wait for the mirrors, each with its inode. They will
  // be recorded, whatever has become of them.
  const std::map<std::string, uint64_t>& finished() const { return finished_; }
  const files::UploadTotals& totals() const { return uploader_.totals(); }
  TransferProgress progress() const;

 private:
  struct Reading {
    files::DocumentReader reader;
    files::WeakHashes hashes;
  };
  struct Slice {
    std::vector<ReadFileVersion> finished;
    std::string unfinished;  // the file of which it has a part, but not the last one
    int size_class = 0;      // of its first file
    uint64_t urgency = 0;    // as in ChunksRequest
    uint64_t sent = 0;       // bytes that the primary lacked
    uint64_t bytes = 0;      // all that it has of its files
    double confirmed = 0;    // the share of them that is counted in progress_
    bool only_canary = true;
    int64_t began_ns = 0;
    std::set<std::string> digests = {};  // of its own chunks
    std::unique_ptr<files::MirrorWait> mirror_wait;
    std::future<void> syncing = {};  // of the finished files, if it has any

    // Waits at most this long for the mirrors and the disk. True: there is a result.
    bool Wait(client::Millis longest) const;
  };
  class Filler;

  void DropChanged(const files::Tree& tree, Outcomes* failed);
  void Drop(const std::string& path);
  void Clear();
  // Returns how long the caller may wait before something more can be sent.
  Result<client::Millis> SendSlice(const files::Tree& tree, Candidates* candidates,
                                   const Questions& questions, Outcomes* failed);
  Result<std::vector<ReadFileVersion>> Await(client::Millis wait);
  void CountConfirmed(double share, Slice* slice);
  uint64_t SliceBytes() const;

  client::PrimaryFollower* const follower_;
  const files::UploadOptions options_;
  const mapping::AttachmentRules& rules_;
  DiskSync& disk_;
  const std::stop_token stop_;
  files::Uploader uploader_;
  std::map<std::string, std::unique_ptr<Reading>> begun_;  // the files that are read in part
  std::list<Slice> slices_;                                // the oldest first
  std::map<std::string, uint64_t> finished_;               // their finished files
  struct Leftover {
    uint64_t size = 0;
    std::vector<Digest> chunks;
    int64_t check_at_ns = 0;
  };
  std::map<std::string, Leftover> leftovers_;
  bool has_forgotten_ = false;  // since the last ForgetLeftovers
  bool restarted_ = true;       // a candidate may still need what an earlier process has sent
  uint64_t slice_bytes_ = files::kFirstSliceBytes;
  TransferProgress progress_;
  Status trouble_;  // why the last wait for the mirrors has failed
};

}  // namespace kembar::documents
