// SPDX-License-Identifier: Apache-2.0
// content.cc — see content.h.
#include "tools/documents/content.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>

#include "replicator/base/config_text.h"
#include "replicator/schema/limits.h"

namespace kembar::documents {
namespace {

// Reads `size` bytes, or fewer at the end of the file.
Status ReadChunk(int fd, size_t size, std::string* bytes) {
  bytes->resize(size);
  size_t got = 0;
  while (got < size) {
    const ssize_t n = read(fd, bytes->data() + got, size - got);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return Status(Code::kIo, std::string("read: ") + std::strerror(errno));
    if (n == 0) break;
    got += static_cast<size_t>(n);
  }
  bytes->resize(got);
  return Status::Ok();
}

}  // namespace

Result<std::unique_ptr<ContentReader>> ContentReader::Open(const Tree& tree,
                                                           const std::string& path) {
  ASSIGN_OR_RETURN(Fd fd, tree.OpenFile(path));
  struct stat stat;
  if (fstat(fd.get(), &stat) != 0) return Status(Code::kIo, std::strerror(errno));
  const FileFacts facts = FactsOf(stat);
  if (facts.size > kDocumentBytesMax) {
    return Status(Code::kInvalid, "it is larger than " + SizeText(kDocumentBytesMax) +
                                      ", the most that a document's record can describe");
  }
  return std::unique_ptr<ContentReader>(new ContentReader(std::move(fd), facts));
}

Status ContentReader::Next(std::string* bytes) {
  Status changed(Code::kUnavailable, "it changed while it was read");
  // One byte more than expected shows that the file has grown.
  RETURN_IF_ERROR(ReadChunk(fd_.get(), std::min(kChunkBytesMax, facts_.size - size_ + 1), bytes));
  size_ += bytes->size();
  whole_.Update(*bytes);
  // Without this check, a file that grows as fast as it is read would be read for ever.
  if (size_ > facts_.size) return changed;
  if (!bytes->empty()) return Status::Ok();
  struct stat stat;
  if (fstat(fd_.get(), &stat) != 0) return Status(Code::kIo, std::strerror(errno));
  return FactsOf(stat) == facts_ && size_ == facts_.size ? Status::Ok() : changed;
}

Status ReadContent(const Tree& tree, const std::string& path, const ChunkFn& each,
                   Document* document) {
  ASSIGN_OR_RETURN(const auto reader, ContentReader::Open(tree, path));
  const FileFacts& facts = reader->facts();
  *document = {.path = path, .size = facts.size, .mode = facts.mode, .mtime_ns = facts.mtime_ns};
  while (true) {
    std::string bytes;
    RETURN_IF_ERROR(reader->Next(&bytes));
    if (bytes.empty()) break;
    document->chunks.push_back(Sha256({bytes}));
    if (each) RETURN_IF_ERROR(each(document->chunks.back(), std::move(bytes)));
  }
  document->sha256 = reader->Finish();
  return Status::Ok();
}

bool IsOpenForWriting(int fd) {
  // The kernel refuses a read lease while a process has the file open for writing. We return the
  // lease at once. If a writer comes in between, the kernel sends a signal; it must not be the
  // default SIGIO, which would end this process.
  if (fcntl(fd, F_SETSIG, SIGURG) != 0) return false;
  if (fcntl(fd, F_SETLEASE, F_RDLCK) != 0) return errno == EAGAIN;
  fcntl(fd, F_SETLEASE, F_UNLCK);
  return false;
}

}  // namespace kembar::documents
