// SPDX-License-Identifier: Apache-2.0
#include "node/objects/bucket_config.h"

#include <string_view>

#include "replicator/base/config_text.h"

namespace kembar {
namespace {

bool HasOnlyLettersDigitsAnd(std::string_view text, std::string_view others) {
  const std::string allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789" + std::string(others);
  return text.find_first_not_of(allowed) == std::string_view::npos;
}

Status CheckBucketName(const std::string& name) {
  if (name.size() >= 3 && name.size() <= 63 && name.front() != '.' &&
      HasOnlyLettersDigitsAnd(name, "-._")) {
    return {};
  }
  return {Code::kInvalid, Msg("{} is not the name of a bucket", {Quoted(name)}),
          Msg("a name has 3 to 63 letters, digits, '-' and '.', and no '/'")};
}

Status CheckRegion(const std::string& region) {
  if (!region.empty() && region.size() <= 63 && HasOnlyLettersDigitsAnd(region, "-_.")) return {};
  return {Code::kInvalid, Msg("{} is not the name of a region", {Quoted(region)}),
          Msg("write e.g. \"us-east-1\"")};
}

Status CheckAccessKey(const std::string& key) {
  if (HasOnlyLettersDigitsAnd(key, "-_.:@+=")) return {};
  return {Code::kInvalid, Msg("an access key has no spaces, commas or slashes"),
          Msg("the secret key belongs into the file that secret_key_file names")};
}

}  // namespace

Status CheckEndpoint(const std::string& endpoint) {
  const bool plain = endpoint.starts_with("http://");
  const auto wrong = [](const Msg& why) {
    return Status(
        Code::kInvalid, Msg("this is not the address of an S3 server: {}", {why}),
        Msg("write \"https://HOST\" or \"https://HOST:PORT\"; the bucket has its own key"));
  };
  if (!plain && !endpoint.starts_with("https://")) return wrong(Msg("it must begin with https://"));
  std::string server = endpoint.substr(endpoint.find("//") + 2);
  if (server.ends_with('/')) server.pop_back();
  if (!HasOnlyLettersDigitsAnd(server, "-_.:[]"))
    return wrong(Msg("it has more than host and port"));
  if (server.ends_with(']') || server.find(':') == std::string::npos) server += ":443";
  const Result<HostPort> parsed = ParseHostPort(server);
  if (!parsed.ok() || parsed->port == 0) return wrong(Msg("its host or its port is malformed"));
  if (!plain || IsLoopback(parsed->host)) return {};
  return {Code::kInvalid,
          Msg("plain http is allowed only on loopback, because others could read it"),
          Msg("write https://; if the server has its own certificate authority, name that file in "
              "authorities")};
}

bool FitsIntoHost(const BucketConfig& config) {
  const std::string server = config.endpoint.substr(config.endpoint.find("//") + 2);
  const bool is_address =
      server.starts_with('[') || server.find_first_not_of("0123456789.:/") == std::string::npos;
  return !is_address && config.bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") ==
                            std::string::npos;
}

std::vector<ConfigKey> BucketKeys(BucketConfig* config) {
  return {
      {"endpoint",
       &config->endpoint,
       {.text = "`https://HOST[:PORT]`", .check = CheckEndpoint},
       "the S3 server; plain `http` is allowed only on loopback"},
      {"bucket",
       &config->bucket,
       {.text = "a name", .check = CheckBucketName},
       "the bucket, which must exist"},
      {"access_key",
       &config->access_key,
       {.text = "a text", .check = CheckAccessKey},
       "the id of the S3 key"},
      {"secret_key_file",
       &config->secret_key_file,
       {.text = "a file"},
       "holds the secret of that key, on one line"},
      {"region",
       &config->region,
       {.text = "a name", .check = CheckRegion},
       "the bucket's region; most servers of one's own take the default"},
      {"authorities",
       &config->authorities,
       {.text = "a file"},
       "the certificate authorities that vouch for the S3 server; empty: those of the system"},
      {"bucket_in_host",
       &config->bucket_in_host,
       {.text = "true or false"},
       "address the bucket as `BUCKET.HOST`, even if the server does not ask for that"},
  };
}

Status FinishBucketConfig(const ConfigSection& section, const std::string& file,
                          BucketConfig* config) {
  const char *given = nullptr, *missing = nullptr;
  const auto note = [&given, &missing](const char* key, const std::string& value) {
    const char*& first = value.empty() ? missing : given;
    if (first == nullptr) first = key;
  };
  note("endpoint", config->endpoint);
  note("bucket", config->bucket);
  note("access_key", config->access_key);
  note("secret_key_file", config->secret_key_file);
  if (given != nullptr && missing != nullptr) {
    return section.Error(missing, Msg("is missing"),
                         Msg("a bucket needs endpoint, bucket, access_key and secret_key_file"));
  }
  if (config->bucket_in_host && given != nullptr && !FitsIntoHost(*config)) {
    return section.Error("bucket_in_host", Msg("the bucket and the endpoint make no host name"),
                         Msg("the endpoint needs a name in the place of an IP address, and the "
                             "bucket may have no capital letter and no '_'"));
  }
  if (config->endpoint.ends_with('/')) config->endpoint.pop_back();
  config->secret_key_file = BesideFile(config->secret_key_file, file);
  config->authorities = BesideFile(config->authorities, file);
  return {};
}

}  // namespace kembar
