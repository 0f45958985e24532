// SPDX-License-Identifier: Apache-2.0
// committee.h — the pages behind a login (docs/guide/06-give-the-committee-its-page.md): the state
// of one log, its packages, the statements and the guide. A person sees only the log that holds the
// account, and only the packages that the account allows. No page has the content of a document.
//
// The account is read from the log for each request, so a change counts at once.
//
// Thread-safety: any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "node/http/pages.h"
#include "node/http/sessions.h"
#include "node/service/mutex.h"

namespace kembar {

class CommitteePages {
 public:
  // `snapshot` may be called from many threads.
  CommitteePages(const std::string& node, std::function<NodeSnapshot()> snapshot,
                 const PackageReader& packages)
      : cookie_("__Host-kembar-" + node), snapshot_(std::move(snapshot)), packages_(packages) {}

  WebAnswer Answer(const WebRequest& request);

 private:
  // The name of a log's office, as the pages print it.
  std::string OfficeOf(const std::string& log) const;
  // The log that has this id, or else those whose office has this name.
  std::vector<std::string> LogsOfOffice(const std::string& typed) const;
  Result<bool> IsRight(const std::string& typed, const PasswordHash& stored);
  Result<WebAnswer> Route(const WebRequest& request);
  Result<WebAnswer> LogIn(const WebRequest& request);
  WebAnswer LoginForm(const WebRequest& request, int status, const MsgPattern& news,
                      const std::vector<std::string>& values = {},
                      Severity severity = Severity::kCritical) const;
  WebAnswer ShowTo(const std::string& log, const Account& account, const WebRequest& request) const;

  const std::string cookie_;  // its name; browsers do not tell two ports of one host apart
  const std::function<NodeSnapshot()> snapshot_;
  const PackageReader packages_;
  Sessions sessions_;
  LoginAttempts attempts_;
  Mutex hashing_;  // one password is checked at a time, so that logins take one CPU at most
};

}  // namespace kembar
