// SPDX-License-Identifier: Apache-2.0
#include "node/objects/bucket.h"

#include <openssl/evp.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "node/objects/s3_answers.h"
#include "node/objects/s3_transport.h"
#include "node/service/files.h"
#include "node/service/random.h"
#include "replicator/base/config_text.h"
#include "replicator/base/time.h"

namespace kembar::s3 {
namespace {

constexpr uint64_t kListingBytesMax = uint64_t{16} << 20;
constexpr int64_t kPauseMsMax = 30'000;

Result<std::string> Md5Header(std::string_view body) {
  std::array<unsigned char, 16> md5{};
  std::array<unsigned char, 25> base64{};
  if (EVP_Digest(body.data(), body.size(), md5.data(), nullptr, EVP_md5(), nullptr) != 1) {
    return Status(Code::kPrecondition, Msg("OpenSSL has no MD5 on this server, and S3 needs it"));
  }
  EVP_EncodeBlock(base64.data(), md5.data(), static_cast<int>(md5.size()));
  return "Content-MD5: " + std::string(reinterpret_cast<const char*>(base64.data()));
}

// "2027-01-01T00:00:00Z". Not all servers keep the fraction of a second, so the time is rounded up.
std::string LockTime(int64_t time_us) {
  const std::string exact = JsonTime(time_us + 999'999);
  return exact.substr(0, exact.find('.')) + "Z";
}

Request RequestAbout(std::string_view method, const ObjectName& name) {
  Request request{.method = method, .key = name.key};
  if (!name.version.empty()) request.query["versionId"] = name.version;
  return request;
}

// An error may also stand in the body of an answer whose status is 200.
bool IsSuccess(const Answer& answer) {
  return answer.status / 100 == 2 && !answer.cut && ErrorCode(answer.body).empty();
}

// Makes `query` ask for the page after this one. `begun` holds where earlier pages began.
Status TurnPage(const Page& page, std::set<std::string>* begun,
                std::map<std::string, std::string>* query) {
  const bool versions = query->contains("versions");
  for (const char* name : {"continuation-token", "start-after", "key-marker", "version-id-marker"})
    query->erase(name);
  const std::string& place = versions ? page.next.key : page.next_token;
  if (const size_t lost = place.find(kLostCharacter); lost != std::string::npos) {
    // The page ends at a key that XML cannot hold, so the exact marker is unknown. Whoever has the
    // S3 key could hide all objects behind it. The lost character sorts either before or after all
    // that Put takes, so both bounds are tried: ',' and U+10FFFF.
    for (const char* bound : {",", "\xF4\x8F\xBF\xBF"}) {
      const std::string after = place.substr(0, lost) + bound;
      if (!begun->insert(after).second) continue;
      (*query)[versions ? "key-marker" : "start-after"] = after;
      return {};
    }
  } else if (begun->insert(place + '\n' + page.next.version).second) {
    (*query)[versions ? "key-marker" : "continuation-token"] = place;
    if (!page.next.version.empty()) (*query)["version-id-marker"] = page.next.version;
    return {};
  }
  return {Code::kUnavailable, Msg("the server repeats a page")};
}

class Bucket final : public ObjectStore {
 public:
  Bucket(const BucketConfig& config, std::string secret, const BucketOptions& options)
      : where_(config.endpoint + "/" + config.bucket),
        options_(options),
        transport_(config, std::move(secret), options) {}

  Result<std::string> Put(const std::string& key, std::string_view bytes,
                          int64_t lock_until_us) override {
    RETURN_IF_ERROR(CheckObjectKey(key));
    if (bytes.size() > kObjectBytesMax) return ObjectTooLarge(key);
    ASSIGN_OR_RETURN(const std::string md5, Md5Header(bytes));
    Request request{.method = "PUT", .key = key, .headers = {md5}, .body = bytes};
    const bool locks = lock_until_us != 0;
    if (locks) {
      request.headers.emplace_back("x-amz-object-lock-mode: COMPLIANCE");
      request.headers.push_back("x-amz-object-lock-retain-until-date: " + LockTime(lock_until_us));
    }
    std::string version;
    RETURN_IF_ERROR(Call(Msg("write"), request, [&](Answer& answer) {
      // Without an ETag, whoever has said "200" has stored nothing.
      if (!IsSuccess(answer) || answer.etag.empty()) return Refusal(answer, locks);
      // "null" is S3's version id without versioning, and object lock needs versioning.
      version = answer.version == "null" ? "" : answer.version;
      return locks && version.empty() ? NoObjectLock() : Status();
    }));
    return version;
  }

  Result<std::string> Get(const ObjectName& name, ObjectRange range) override {
    RETURN_IF_ERROR(CheckName(name));
    Request request = RequestAbout("GET", name);
    // One more byte shows that an object is too large. An empty range cannot be asked for.
    const uint64_t size = std::clamp<uint64_t>(range.size, 1, kObjectBytesMax + 1);
    const uint64_t offset = std::min<uint64_t>(range.offset, INT64_MAX - size);
    request.answer_bytes_max = std::min(size, kObjectBytesMax);
    const bool whole = offset == 0 && size > kObjectBytesMax;
    const std::string from = std::to_string(offset) + "-";
    if (!whole) request.headers = {"Range: bytes=" + from + std::to_string(offset + size - 1)};
    std::string bytes;
    RETURN_IF_ERROR(Call(Msg("read"), request, [&](Answer& answer) -> Status {
      if (answer.status == 416) return {};  // the object ends before the range
      if (answer.status / 100 != 2 || answer.etag.empty()) return Refusal(answer, false);
      if (answer.cut && size > kObjectBytesMax) return ObjectTooLarge(name.key);
      // With a status other than 206, the server has ignored the range and sent the whole object.
      const bool fits = answer.status == 206 ? answer.content_range.starts_with("bytes " + from)
                                             : offset == 0 || answer.body.empty();
      if (answer.cut || !fits)
        return {Code::kUnavailable, Msg("the server has sent another range")};
      bytes = std::move(answer.body);
      return {};
    }));
    if (bytes.size() > range.size) bytes.resize(range.size);
    return bytes;
  }

  Status Delete(const ObjectName& name) override {
    RETURN_IF_ERROR(CheckName(name));
    return Call(Msg("delete"), RequestAbout("DELETE", name), [](Answer& answer) {
      if (IsSuccess(answer) && answer.body.empty()) return Status();
      const Status refusal = Refusal(answer, false);
      return refusal.code() == Code::kNotFound ? Status() : refusal;
    });
  }

  Status List(const std::string& prefix, const Visit& visit) override {
    return ListPages({{"list-type", "2"}, {"prefix", prefix}}, visit);
  }
  Status ListVersions(const std::string& prefix, const Visit& visit) override {
    return ListPages({{"prefix", prefix}, {"versions", ""}}, visit);
  }

  Result<ObjectLock> LockOf(const ObjectName& name) override {
    RETURN_IF_ERROR(CheckName(name));
    Request request = RequestAbout("GET", name);
    request.query["retention"] = "";
    ObjectLock lock;
    RETURN_IF_ERROR(Call(Msg("read the lock of"), request, [&lock](Answer& answer) -> Status {
      // Servers differ in their word for a version without a lock.
      const std::string code = ErrorCode(answer.body);
      if (code == "NoSuchObjectLockConfiguration" || code == "ObjectLockConfigurationNotFoundError")
        return {};
      if (!IsSuccess(answer)) return Refusal(answer, true);
      ASSIGN_OR_RETURN(lock, ReadLock(answer.body));
      return {};
    }));
    return lock;
  }

  Status ExtendLock(const ObjectName& name, int64_t until_us) override {
    RETURN_IF_ERROR(CheckName(name));
    const std::string body =
        "<Retention xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Mode>COMPLIANCE</Mode>"
        "<RetainUntilDate>" +
        LockTime(until_us) + "</RetainUntilDate></Retention>";
    ASSIGN_OR_RETURN(const std::string md5, Md5Header(body));
    Request request = RequestAbout("PUT", name);
    request.query["retention"] = "";
    request.headers = {md5};
    request.body = body;
    return Call(Msg("extend the lock of"), request, [](Answer& answer) {
      return IsSuccess(answer) && answer.body.empty() ? Status() : Refusal(answer, true);
    });
  }

  void Stop() override { transport_.Stop(); }
  std::string where() const override { return where_; }

 private:
  // Without a key, the request would concern the whole bucket.
  static Status CheckName(const ObjectName& name) {
    return name.key.empty() ? CheckObjectKey(name.key) : Status();
  }

  // Sends the request until `take` accepts an answer, or refuses it for good.
  Status Call(const Msg& doing, const Request& request,
              const std::function<Status(Answer&)>& take) {
    int64_t pause_ms = options_.first_pause_ms;
    for (int attempt = 1;; ++attempt) {
      Result<Answer> answer = transport_.Send(request);
      Status status = answer.ok() ? take(*answer) : answer.status();
      if (status.ok()) return status;
      if (status.code() == Code::kUnavailable && attempt < options_.attempts) {
        // The pauses differ, so that many clients do not all come back at once.
        const int64_t extra_ms = pause_ms * static_cast<uint8_t>(RandomBytes(1).front()) / 1'024;
        if (transport_.Pause(pause_ms + extra_ms)) {
          pause_ms = std::min(2 * pause_ms, kPauseMsMax);
          continue;
        }
        status = {Code::kCancelled, Msg("the request was stopped")};
      }
      if (request.key.empty()) return status.Prepend(doing + " " + Msg::Plain(where_));
      return status.Prepend(Msg("{} {} in {}", {doing, Quoted(request.key), where_}));
    }
  }

  Status ListPages(std::map<std::string, std::string> query, const Visit& visit) {
    Request request{.method = "GET", .query = std::move(query)};
    request.answer_bytes_max = kListingBytesMax;
    request.query["encoding-type"] = "url";  // a key may have characters that XML cannot hold
    request.query["max-keys"] = std::to_string(options_.page_entries);
    std::set<std::string> begun;
    for (;;) {
      Page page;
      RETURN_IF_ERROR(Call(Msg("list"), request, [&page](Answer& answer) -> Status {
        if (!IsSuccess(answer)) return Refusal(answer, false);
        ASSIGN_OR_RETURN(page, ReadPage(answer.body));
        return {};
      }));
      for (const ObjectInfo& entry : page.entries) RETURN_IF_ERROR(visit(entry));
      if (!page.more) return {};
      RETURN_IF_ERROR(TurnPage(page, &begun, &request.query).Prepend(Msg("list {}", {where_})));
    }
  }

  const std::string where_;
  const BucketOptions options_;
  Transport transport_;
};

Result<std::string> ReadSecretKey(const std::string& file) {
  const Result<std::string> text = ReadConfigFile(file);
  if (!text.ok()) {
    return Status(Code::kInvalid, Msg("secret_key_file: {}", {text.status().what()}),
                  Msg("write the secret key into this file, and let this program's user read it"));
  }
  std::string secret = text->substr(0, text->find_last_not_of(" \t\r\n") + 1);
  secret.erase(0, secret.find_first_not_of(" \t\r\n"));
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' '; };
  if (!secret.empty() && std::ranges::none_of(secret, is_control)) return secret;
  return Status(Code::kInvalid, Msg("secret_key_file: {} must have exactly one line", {file}),
                Msg("write the secret key into it, and nothing else"));
}

}  // namespace
}  // namespace kembar::s3

namespace kembar {

Result<std::unique_ptr<ObjectStore>> OpenBucket(const BucketConfig& config,
                                                const BucketOptions& options) {
  RETURN_IF_ERROR(CheckEndpoint(config.endpoint).Prepend(Msg("endpoint")));
  ASSIGN_OR_RETURN(std::string secret, s3::ReadSecretKey(config.secret_key_file));
  if (!config.authorities.empty() && ::access(config.authorities.c_str(), R_OK) != 0) {
    return Status(Code::kInvalid,
                  SystemError(Msg("authorities: read {}", {config.authorities})).what());
  }
  return std::unique_ptr<ObjectStore>(new s3::Bucket(config, std::move(secret), options));
}

}  // namespace kembar
