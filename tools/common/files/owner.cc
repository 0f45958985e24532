// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/owner.h"

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <vector>

#include "replicator/base/decimal.h"
#include "tools/common/files/tree.h"

namespace kembar::files {
namespace {

// An entry of the list of users or of groups. `find` is a function such as getpwnam_r.
template <class Entry>
class Account {
 public:
  template <class Find, class Key>
  Account(Find find, Key key) {
    find(key, &entry_, texts_.data(), texts_.size(), &found_);
  }
  Account(const Account&) = delete;
  Account& operator=(const Account&) = delete;

  const Entry* get() const { return found_; }  // null: there is none

 private:
  std::vector<char> texts_ = std::vector<char>(size_t{1} << 20);  // a group lists its members
  Entry entry_{};
  Entry* found_ = nullptr;
};

// The highest number means "do not change" to the kernel.
bool ReadAccountNumber(const std::string& text, uint32_t* number) {
  return ReadNumber(text, number) && *number != UINT32_MAX;
}

}  // namespace

// A needless change would still give the file a new ctime, and the agent would read it again.
Status Owner::Take(int fd) const {
  struct stat facts {};
  if (fstat(fd, &facts) == 0 && facts.st_uid == user && facts.st_gid == group &&
      (facts.st_mode & (S_ISUID | S_ISGID)) == 0)
    return {};
  return fchown(fd, user, group) == 0 ? Status() : SystemError(Msg("change the owner"));
}

std::string Owner::Text() const {
  const Account<passwd> who(getpwuid_r, user);
  const Account<struct group> with(getgrgid_r, group);
  return (who.get() != nullptr ? who.get()->pw_name : std::to_string(user)) + ":" +
         (with.get() != nullptr ? with.get()->gr_name : std::to_string(group));
}

Result<Owner> ParseOwner(const std::string& text) {
  const size_t colon = text.find(':');
  const std::string user = text.substr(0, colon);
  const std::string group = colon == std::string::npos ? "" : text.substr(colon + 1);
  Owner owner;
  if (const Account<passwd> named(getpwnam_r, user.c_str()); named.get() != nullptr) {
    owner.user = named.get()->pw_uid;
  } else if (!ReadAccountNumber(user, &owner.user)) {
    return Status(Code::kInvalid, Msg("this machine has no user \"{}\"", {user}));
  }
  if (group.empty()) {
    const Account<passwd> who(getpwuid_r, owner.user);
    if (who.get() == nullptr) return Status(Code::kInvalid, Msg("user {} needs a :GROUP", {user}));
    owner.group = who.get()->pw_gid;
  } else if (const Account<struct group> named(getgrnam_r, group.c_str()); named.get() != nullptr) {
    owner.group = named.get()->gr_gid;
  } else if (!ReadAccountNumber(group, &owner.group)) {
    return Status(Code::kInvalid, Msg("this machine has no group \"{}\"", {group}));
  }
  return owner;
}

std::optional<Owner> OwnerOf(const std::string& directory) {
  struct stat facts {};
  if (stat(directory.c_str(), &facts) != 0) return std::nullopt;
  return Owner{facts.st_uid, facts.st_gid};
}

}  // namespace kembar::files
