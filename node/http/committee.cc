// SPDX-License-Identifier: Apache-2.0
#include "node/http/committee.h"

#include <algorithm>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/refusals.h"
#include "replicator/base/bytes.h"
#include "replicator/health/alarms/peers.h"

namespace kembar {
namespace {

constexpr char kCookieRules[] = "; Path=/; Secure; HttpOnly; SameSite=Lax";
constexpr char kLoggedOut[] = "logged_out";  // a parameter of the page that follows a logout

bool IsCommitteePath(const std::string& path) {
  return path == "/" || path == "/package" || path == "/report" || path == "/runbook" ||
         path == "/guide" || path == "/alarm";
}

// The form of the login is sent to the page that was asked for, so the browser returns there.
std::string AskedPage(const WebRequest& request) {
  HttpQuery query = request.query;
  query.erase(kLoggedOut);
  return PageUrl(IsCommitteePath(request.path) ? request.path : "/", query);
}

WebAnswer SendTo(const std::string& url, const std::string& cookie) {
  return {{.body = "\n", .status = 303}, {{"Location", url}, {"Set-Cookie", cookie}}};
}

}  // namespace

WebAnswer CommitteePages::Answer(const WebRequest& request) {
  Result<WebAnswer> answer = Route(request);
  if (answer.ok()) return *std::move(answer);
  return {RenderFailure(request.query, answer.status())};
}

// Settings that cannot be read leave an office the name of its log. Its own pages tell of the
// fault.
std::string CommitteePages::OfficeOf(const std::string& log) const {
  const Result<LogReadContext> context = packages_.catalog->ReadContext(log);
  const Result<PageSettings> settings =
      context.ok() ? ReadPageSettings(*context) : context.status();
  return settings.ok() && !settings->office.empty() ? settings->office : SiteName(log);
}

// An office chooses its name, but not its id. So an id always leads to its own log.
std::vector<std::string> CommitteePages::LogsOfOffice(const std::string& typed) const {
  std::vector<std::string> logs = packages_.catalog->Logs();
  if (logs.size() == 1) return logs;
  if (std::ranges::count(logs, typed) > 0) return {typed};
  const std::string name = LooseName(typed);
  // LooseName makes the comparison tolerant of spelling. There too, an id wins over any name.
  const bool is_id = std::ranges::count(logs, name, LooseName) > 0;
  std::erase_if(
      logs, [&](const std::string& log) { return LooseName(is_id ? log : OfficeOf(log)) != name; });
  return logs;
}

// A phone adds a blank to what is pasted. An account of an earlier release may really have one.
Result<bool> CommitteePages::IsRight(const std::string& typed, const PasswordHash& stored) {
  std::string bare = typed.substr(0, typed.find_last_not_of(' ') + 1);
  bare.erase(0, bare.find_first_not_of(' '));
  const MutexLock lock(&hashing_);
  ASSIGN_OR_RETURN(const bool right, IsPassword(bare, stored));
  if (right || bare == typed) return right;
  return IsPassword(typed, stored);
}

Result<WebAnswer> CommitteePages::Route(const WebRequest& request) {
  if (request.post && request.from_other_site) {
    ReportRefusal(RefusalKind::kHttp, request.address, "another site has sent the form");
    return LoginForm(request, 403, MsgPattern("Log in on this page."));
  }
  const auto cookie = request.cookies.find(cookie_);
  const std::string secret = cookie == request.cookies.end() ? "" : cookie->second;
  if (request.post) {
    sessions_.Close(secret);
    if (request.path != "/logout") return LogIn(request);
    return SendTo(PageUrl("/", {{kLoggedOut, "1"}, {"lang", Parameter(request.query, "lang")}}),
                  cookie_ + "=; Max-Age=0" + kCookieRules);
  }
  const std::optional<Login> login = sessions_.Find(secret, MonoMs());
  if (login) {
    ASSIGN_OR_RETURN(const std::optional<Account> account,
                     packages_.catalog->AccountOf(login->log, login->name));
    if (account && Sha256({EncodeAccount(*account)}) == login->account) {
      return ShowTo(login->log, *account, request);
    }
    sessions_.Close(secret);
  }
  const int status = request.path == "/" ? 200 : 403;
  if (request.query.contains(kLoggedOut))
    return LoginForm(request, status, MsgPattern("You have logged out."), {}, Severity::kOk);
  constexpr MsgPattern kEnded("Your session has ended. Log in again.");
  return LoginForm(request, status, secret.empty() ? MsgPattern() : kEnded, {}, Severity::kWarning);
}

Result<WebAnswer> CommitteePages::LogIn(const WebRequest& request) {
  std::vector<std::string> logs;  // the search may read the settings of all offices
  if (!attempts_.RefusesAll(request.address, MonoMs())) {
    logs = LogsOfOffice(Parameter(request.form, "office"));
  }
  const std::string log = logs.size() == 1 ? logs.front() : "";
  const Result<std::string> typed = AccountName(Parameter(request.form, "name"));
  const std::string name = typed.ok() ? *typed : "?";
  ASSIGN_OR_RETURN(const std::optional<Account> account, packages_.catalog->AccountOf(log, name));
  // A name without an account takes as long as a wrong password.
  const PasswordHash stored = account ? account->password : PasswordHash();
  // A new password has a new salt, so it ends a lockout.
  const std::string who = log + "/" + name + "/" + ToHex(stored.salt);
  if (const int64_t wait_ms = attempts_.Begin(who, request.address, MonoMs()); wait_ms > 0) {
    ReportRefusal(RefusalKind::kHttp, request.address, "too many wrong passwords");
    WebAnswer refused = LoginForm(
        request, 429, MsgPattern("There were too many wrong attempts. Try again in {} min."),
        {std::to_string((wait_ms + 59'999) / 60'000)});
    refused.headers["Retry-After"] = std::to_string((wait_ms + 999) / 1'000);
    return refused;
  }
  ASSIGN_OR_RETURN(const bool right, IsRight(Parameter(request.form, "password"), stored));
  if (!account || !right) {
    // What was typed as an unknown name may be a password.
    ReportRefusal(
        RefusalKind::kHttp, request.address,
        account ? "a wrong password for " + log + "/" + name : "a login with an unknown name");
    return LoginForm(
        request, 403,
        logs.size() > 1
            ? MsgPattern(
                  "Several offices have this name. Ask the IT staff for the short name of yours.")
            : MsgPattern("The name or the password is wrong."));
  }
  attempts_.Succeed(who, request.address);
  LogInfo("page_login log={} account={} from={}", log, name, request.address);
  const std::string secret =
      sessions_.Open({log, name, Sha256({EncodeAccount(*account)})}, MonoMs());
  return SendTo(AskedPage(request), cookie_ + "=" + secret + kCookieRules);
}

WebAnswer CommitteePages::LoginForm(const WebRequest& request, int status, const MsgPattern& news,
                                    const std::vector<std::string>& values,
                                    Severity severity) const {
  HtmlPage page(request.query, WallUs());
  page.Head(page.Say(MsgPattern("Log in to Kembar")));
  page.Html("<main class=login><h1>{}</h1>\n", {page.Say(MsgPattern("Log in to Kembar"))});
  // A hub does not tell strangers which offices it has.
  const std::vector<std::string> logs = packages_.catalog->Logs();
  if (logs.size() == 1) page.Html("<h2>{}</h2>\n", {OfficeOf(logs.front())});
  page.Paragraph(
      page.Say(MsgPattern("See whether your tender packages are complete at both sites.")));
  if (!news.english.empty()) {
    page.Html("<p role=alert>");
    page.State(severity, page.Say(news, values));
    page.Html("</p>\n");
  }
  page.Html(R"(<form method=post action="{}">)", {AskedPage(request)});
  constexpr std::string_view kField =
      R"(<label>{}<input name={} value="{}" required autocapitalize=none {}></label>)";
  if (logs.size() > 1) {
    const std::string office = Parameter(request.form, "office");
    page.Html(kField, {page.Say(MsgPattern("Office")), "office",
                       office.empty() ? page.Asked("log") : office, ""});
  }
  page.Html(kField, {page.Say(MsgPattern("Name")), "name", Parameter(request.form, "name"),
                     "autocomplete=username"});
  page.Html(kField, {page.Say(MsgPattern("Password")), "password", "",
                     "type=password autocomplete=current-password"});
  page.Html(
      "<button>{}</button></form>\n<small>{}</small>\n",
      {page.Say(MsgPattern("Log in")),
       page.Say(MsgPattern("The IT staff of the LPSE give you an account, or a new password."))});
  WebAnswer answer{page.End()};
  answer.status = status;
  return answer;
}

WebAnswer CommitteePages::ShowTo(const std::string& log, const Account& account,
                                 const WebRequest& request) const {
  PackageReader packages = packages_;
  packages.account = &account;
  HttpQuery query = request.query;
  query.erase("log");
  query.emplace("log", log);
  if (request.path == "/guide") return {RenderGuide(query, &account)};
  if (request.path == "/runbook") return {RenderRunbook(query, &account)};
  if (request.path == "/alarm") return {RenderAlarm(query, &account)};
  NodeSnapshot snapshot = snapshot_();
  const size_t others =
      std::erase_if(snapshot.logs, [&log](const auto& one) { return one.first != log; });
  if (snapshot.logs.empty()) {
    const Status unknown(Code::kUnavailable, Msg("the state of {} is not known", {log}));
    return {RenderFailure(query, unknown, &account)};
  }
  HideOtherPeers({}, &snapshot);
  // The node's own errors could name the other offices.
  if (others > 0) HideErrorsOfHub(&snapshot);
  if (request.path == "/") return {RenderStatusPage(snapshot, query, packages)};
  if (request.path == "/package") return {RenderPackage(snapshot, query, packages)};
  if (request.path != "/report")
    return {RenderFailure(query, {Code::kNotFound, Msg("no such page")}, &account)};
  WebAnswer report{RenderReport(snapshot, query, packages)};
  if (report.type.starts_with("text/markdown")) {
    report.headers["Content-Disposition"] = "attachment; filename=kembar.md";
  }
  return report;
}

}  // namespace kembar
