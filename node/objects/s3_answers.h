// SPDX-License-Identifier: Apache-2.0
// s3_answers.h — reads what an S3 server answers: listings, locks and errors. The bytes may be
// anything, because a proxy or another program may answer in the server's place.
//
// Pure functions. An answer that cannot be read is kUnavailable.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/objects/objects.h"

namespace kembar::s3 {

struct Answer {
  long status = 0;  // of HTTP
  std::string body;
  bool cut = false;  // the body was longer than the request allowed
  // Headers; empty: the answer does not have this one.
  std::string etag, version, content_range;
  int64_t clock_ahead_s = 0;  // how far the server's clock is ahead of this one
};

// U+FFFD stands in a page for a character of a key that XML cannot hold.
inline constexpr std::string_view kLostCharacter = "\xEF\xBF\xBD";

// One page of a listing.
struct Page {
  std::vector<ObjectInfo> entries;
  bool more = false;
  // Where the next page begins: a token, or else a key and a version.
  std::string next_token;
  ObjectName next;
};
// Reads the answer to ListObjectsV2 or to ListObjectVersions.
Result<Page> ReadPage(std::string_view xml);

// Reads the answer to GetObjectRetention.
Result<ObjectLock> ReadLock(std::string_view xml);

// The code of an error document, such as "NoSuchKey". Empty: this is no error document.
std::string ErrorCode(std::string_view xml);

// Whether the server refuses the request because the bucket stands in its path.
bool WantsBucketInHost(const Answer& answer);

// What an answer means that is not the expected one, with the codes of objects.h. `sets_lock`: the
// request reads or sets a lock. Only kUnavailable is worth another attempt.
Status Refusal(const Answer& answer, bool sets_lock);

// The error for a bucket without object lock.
Status NoObjectLock();

}  // namespace kembar::s3
