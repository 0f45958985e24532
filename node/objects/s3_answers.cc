// SPDX-License-Identifier: Apache-2.0
#include "node/objects/s3_answers.h"

#include <expat.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <initializer_list>
#include <memory>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"
#include "replicator/base/time.h"

namespace kembar::s3 {
namespace {

constexpr size_t kElementsMax = 100'000;  // a page of 1,000 versions has some 12,000
constexpr size_t kDepthMax = 8;
constexpr size_t kQuoteBytesMax = 200;
constexpr int64_t kSkewMaxS = 900;  // servers refuse a signature whose time is further off

struct Element {
  std::string name, text;
  std::vector<Element> children;

  // The text of the first child of this name; empty: there is none.
  std::string Text(std::string_view child) const {
    const auto found = std::ranges::find(children, child, &Element::name);
    return found == children.end() ? std::string() : found->text;
  }
};

// Builds the tree of a small document with expat.
class TreeReader {
 public:
  // The root has no name if the document is malformed or too large.
  Element Read(std::string_view xml) {
    if (!parser_ || xml.size() > INT32_MAX) return {};
    XML_SetUserData(parser_.get(), this);
    XML_SetElementHandler(parser_.get(), Open, Close);
    XML_SetCharacterDataHandler(parser_.get(), [](void* self, const char* text, int size) {
      Of(self).open_.back().text.append(text, static_cast<size_t>(size));
    });
    // No answer declares entities, and they could make a small one large.
    XML_SetStartDoctypeDeclHandler(parser_.get(), [](void* self, const char*, const char*,
                                                     const char*, int) { Of(self).GiveUp(); });
    // Servers send spaces to keep a connection alive while they work.
    xml.remove_prefix(std::min(xml.find_first_not_of(" \t\r\n"), xml.size()));
    if (XML_Parse(parser_.get(), xml.data(), static_cast<int>(xml.size()), 1) != XML_STATUS_OK ||
        open_.front().children.empty()) {
      return {};
    }
    return std::move(open_.front().children.front());
  }

 private:
  static TreeReader& Of(void* self) { return *static_cast<TreeReader*>(self); }
  void GiveUp() { XML_StopParser(parser_.get(), XML_FALSE); }

  static void Open(void* data, const char* name, const char**) {
    TreeReader& self = Of(data);
    const std::string_view full(name);
    self.open_.emplace_back().name = full.substr(full.find(':') + 1);
    if (++self.elements_ > kElementsMax || self.open_.size() > kDepthMax) self.GiveUp();
  }

  static void Close(void* data, const char*) {
    std::vector<Element>& open = Of(data).open_;
    Element whole = std::move(open.back());
    open.pop_back();
    open.back().children.push_back(std::move(whole));
  }

  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser_{XML_ParserCreate(nullptr),
                                                                        XML_ParserFree};
  std::vector<Element> open_ = std::vector<Element>(1);  // the first stands for the document
  size_t elements_ = 0;
};

Status Unreadable(const Msg& what) {
  return {Code::kUnavailable, Msg("the server's answer is not {}", {what}),
          Msg("check that the endpoint is that of an S3 server")};
}

Result<ObjectInfo> ReadEntry(const Element& entry, bool encoded) {
  ObjectInfo info{.name = {entry.Text("Key"), entry.Text("VersionId")},
                  .newest = entry.Text("IsLatest") != "false"};
  // With encoding-type=url, keys are written as in a form.
  if (encoded) info.name.key = FormToBytes(info.name.key);
  const std::string size = entry.Text("Size");
  const auto number = std::from_chars(size.data(), size.data() + size.size(), info.size);
  const Result<int64_t> modified = ParseTime(entry.Text("LastModified"));
  if (info.name.key.empty() || number.ec != std::errc() ||
      number.ptr != size.data() + size.size() || !modified.ok()) {
    return Unreadable(Msg("a listing: an entry lacks its key, its size or its time"));
  }
  info.modified_us = *modified;
  return info;
}

// Some servers encode the keys of a page, but not the key at which the next one begins.
std::string NextKey(const Element& root, bool encoded) {
  std::string next = root.Text("NextKeyMarker");
  const auto is_next = [&next](const Element& one) { return FormToBytes(one.Text("Key")) == next; };
  return !encoded || std::ranges::any_of(root.children, is_next) ? next : FormToBytes(next);
}

// Servers write the characters of a key into a listing even if XML cannot hold them.
// Each becomes kLostCharacter: a reference such as "&#x1F;", and U+FFFE and U+FFFF.
std::string WithoutForbiddenCharacters(std::string_view xml) {
  const std::string plain = PlainLine(xml);
  std::string out;
  for (std::string_view rest = plain; !rest.empty();) {
    const bool control =
        (rest.starts_with("&#x0") || rest.starts_with("&#x1")) && rest.size() > 5 && rest[5] == ';';
    const bool no_character = rest.starts_with("\xEF\xBF\xBE") || rest.starts_with("\xEF\xBF\xBF");
    out += control || no_character ? kLostCharacter : rest.substr(0, 1);
    rest.remove_prefix(control ? 6 : no_character ? 3 : 1);
  }
  return out;
}

bool IsOneOf(const std::string& code, std::initializer_list<std::string_view> codes) {
  return std::ranges::find(codes, code) != codes.end();
}

}  // namespace

Result<Page> ReadPage(std::string_view xml) {
  Element root = TreeReader().Read(xml);
  if (root.name.empty()) root = TreeReader().Read(WithoutForbiddenCharacters(xml));
  const std::string truncated = root.Text("IsTruncated");
  if (!IsOneOf(root.name, {"ListBucketResult", "ListVersionsResult"}) ||
      !IsOneOf(truncated, {"true", "false"})) {
    return Unreadable(Msg("a listing"));
  }
  const bool encoded = root.Text("EncodingType") == "url";
  Page page{.more = truncated == "true",
            .next_token = root.Text("NextContinuationToken"),
            .next = {NextKey(root, encoded), root.Text("NextVersionIdMarker")}};
  for (const Element& child : root.children) {
    if (!IsOneOf(child.name, {"Contents", "Version"})) continue;
    ASSIGN_OR_RETURN(ObjectInfo info, ReadEntry(child, encoded));
    page.entries.push_back(std::move(info));
  }
  if (page.more && page.next_token.empty() && page.next.key.empty()) {
    return Unreadable(Msg("a listing: it does not say where the next page begins"));
  }
  return page;
}

Result<ObjectLock> ReadLock(std::string_view xml) {
  const Element root = TreeReader().Read(xml);
  if (!IsOneOf(root.name, {"Retention", "ObjectLockRetention"})) return Unreadable(Msg("a lock"));
  const std::string until = root.Text("RetainUntilDate");
  if (until.empty()) return ObjectLock();
  const Result<int64_t> until_us = ParseTime(until);
  if (!until_us.ok()) return Unreadable(Msg("a lock: its time is malformed"));
  return ObjectLock{*until_us, root.Text("Mode") == "COMPLIANCE"};
}

std::string ErrorCode(std::string_view xml) {
  const Element root = TreeReader().Read(xml);
  if (root.name != "Error") return {};
  const std::string code = root.Text("Code");
  return code.empty() ? "Error" : code;
}

// These are the words of Alibaba OSS, Tencent COS and Huawei OBS.
bool WantsBucketInHost(const Answer& answer) {
  return answer.status / 100 == 4 &&
         IsOneOf(ErrorCode(answer.body), {"SecondLevelDomainForbidden", "PathStyleDomainForbidden",
                                          "VirtualHostDomainRequired"});
}

Status NoObjectLock() {
  return {Code::kPrecondition, Msg("the bucket has no object lock"),
          Msg("create a new bucket with object lock; most servers cannot add it later")};
}

Status Refusal(const Answer& answer, bool sets_lock) {
  const std::string code = ErrorCode(answer.body);
  const std::string server_message =
      code.empty() ? "" : TreeReader().Read(answer.body).Text("Message");
  const std::string detail = "HTTP " + std::to_string(answer.status) +
                             PlainLine(((code.empty() ? "" : " ") + code +
                                        (server_message.empty() ? "" : ": ") + server_message)
                                           .substr(0, kQuoteBytesMax));
  const auto means = [&detail](Code kind, const Msg& what, const Msg& hint = {}) {
    return Status(kind, what + " (" + Msg::Plain(detail) + ")", hint);
  };
  const bool refused = answer.status == 400 || answer.status == 403;
  if (IsOneOf(code, {"NoSuchKey", "NoSuchVersion"}))
    return means(Code::kNotFound, Msg("it is missing"));
  if (code == "NoSuchBucket") {
    return means(Code::kPrecondition, Msg("the bucket does not exist"),
                 Msg("create it on the server, or correct its name"));
  }
  if (WantsBucketInHost(answer)) {
    return means(Code::kPrecondition, Msg("the server wants the bucket in the host name"),
                 Msg("the endpoint needs a name in the place of an IP address, and the "
                     "bucket may have no capital letter and no '_'"));
  }
  if (code == "RequestTimeTooSkewed" || (refused && std::abs(answer.clock_ahead_s) > kSkewMaxS)) {
    return means(Code::kPrecondition,
                 Msg("the clocks of this server and the S3 server differ too much"),
                 Msg("sudo timedatectl set-ntp true    (on the server whose clock is wrong)"));
  }
  if (code == "InvalidAccessKeyId") {
    return means(Code::kDenied, Msg("the server does not know this access key"),
                 Msg("correct access_key"));
  }
  if (code == "SignatureDoesNotMatch") {
    return means(Code::kDenied, Msg("the secret key is wrong"),
                 Msg("correct the file that secret_key_file names"));
  }
  if (code == "AuthorizationHeaderMalformed" || answer.status / 100 == 3) {
    return means(Code::kPrecondition,
                 Msg("the bucket is at another endpoint, or in another region"),
                 Msg("correct endpoint and region; Kembar follows no redirection"));
  }
  if (IsOneOf(code, {"QuotaExceeded", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded"}) ||
      answer.status == 507) {
    return means(Code::kFull, Msg("the bucket is full"),
                 Msg("raise its quota, or add disks to the server"));
  }
  if (code == "AccessDenied" || (refused && server_message.find("WORM") != std::string::npos)) {
    return means(Code::kDenied, Msg("the server refuses it"),
                 Msg("if no lock forbids this, give the access key the right to it"));
  }
  if (sets_lock && IsOneOf(code, {"InvalidRequest", "InvalidBucketState", "NotImplemented",
                                  "ObjectLockConfigurationNotFoundError"})) {
    return means(Code::kPrecondition, NoObjectLock().what(), NoObjectLock().advice());
  }
  if (code == "NotImplemented" || answer.status == 501) {
    return means(Code::kUnimplemented, Msg("the server does not know this request"));
  }
  // Without a code it is not S3 that answers, so even a 404 says nothing about the object.
  if (code.empty()) {
    return means(Code::kUnavailable, Msg("the answer is not that of an S3 server"),
                 Msg("check the endpoint, and that the S3 server behind it runs"));
  }
  if (answer.status / 100 != 4 || answer.status == 408 || answer.status == 429 ||
      IsOneOf(code, {"RequestTimeout", "BadDigest", "IncompleteBody", "OperationAborted"})) {
    return means(Code::kUnavailable, Msg("the server has failed"),
                 Msg("read the messages of the S3 server"));
  }
  return means(answer.status == 403 ? Code::kDenied : Code::kInvalid, Msg("the server refuses it"));
}

}  // namespace kembar::s3
