// SPDX-License-Identifier: Apache-2.0
#include "node/service/checks.h"

#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include <nlohmann/json.hpp>

namespace kembar {
namespace {

constexpr char kServiceUser[] = "kembar";  // as in deploy/systemd
constexpr int64_t kClocksApartUs = 2'000'000;

}  // namespace

Status BecomeServiceUser() {
  if (::geteuid() != 0) return {};
  const passwd* const user = ::getpwnam(kServiceUser);
  if (user == nullptr) return {};
  if (::initgroups(user->pw_name, user->pw_gid) == 0 && ::setgid(user->pw_gid) == 0 &&
      ::setuid(user->pw_uid) == 0) {
    return {};
  }
  return {Code::kIo,
          "cannot become user " + std::string(kServiceUser) + ": " + std::strerror(errno)};
}

std::string UserName() {
  const passwd* const user = ::getpwuid(::geteuid());
  return user == nullptr ? std::to_string(::geteuid()) : user->pw_name;
}

// The time that the answer took never counts as a difference.
Status CheckClock(const std::string& node, int64_t its_us, int64_t asked_us, int64_t answered_us) {
  const int64_t behind_us = its_us - answered_us;
  const int64_t ahead_us = asked_us - its_us;
  const int64_t apart_us = std::max(behind_us, ahead_us);
  if (apart_us <= kClocksApartUs) return {};
  return {Code::kPrecondition,
          "the clock of this server is " + std::to_string(apart_us / 1'000'000) + " s " +
              (behind_us > 0 ? "behind" : "ahead of") + " that of " + node,
          "sudo timedatectl set-ntp true    (on the server whose clock is wrong)"};
}

std::string ChecksText(const std::vector<Check>& checks) {
  std::string text;
  for (const Check& check : checks) {
    if (check.result.ok()) {
      text += "ok   " + check.what + "\n";
      continue;
    }
    text += "FIX  " + check.what + ": " + check.result.message() + "\n";
    if (!check.result.hint().empty()) text += "     " + check.result.hint() + "\n";
  }
  return text;
}

std::string ChecksJson(const std::vector<Check>& checks) {
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  for (const Check& check : checks) {
    nlohmann::ordered_json one = {{"what", check.what}, {"ok", check.result.ok()}};
    if (!check.result.ok()) {
      one["fault"] = check.result.message();
      one["hint"] = check.result.hint();
    }
    list.push_back(std::move(one));
  }
  return list.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

}  // namespace kembar
