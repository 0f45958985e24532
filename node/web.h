// SPDX-License-Identifier: Apache-2.0
// web.h — a node's web front end: the plain pages, the committee's page over HTTPS, and the
// statements that kembarctl prints. All of them read the same lists of packages.
//
// Thread-safety: any thread. Stop is called when nobody calls Serve or TakeRenewedCertificate.
#pragma once

#include <functional>
#include <string>

#include "node/http/committee.h"
#include "node/http/https_server.h"
#include "node/http/pages.h"
#include "node/view/catalog.h"

namespace kembar {

namespace v1 {
class StatementRequest;
class StatementResponse;
}  // namespace v1

class WebFrontend {
 public:
  // The engine and the ledgers must outlive this object. `certified`: the node has a certificate.
  WebFrontend(const std::string& node, Engine* engine, const DocumentLedgers* ledgers,
              bool certified, SummaryStore* summaries,
              const std::function<NodeSnapshot()>& snapshot);
  ~WebFrontend() { Stop(); }

  // The pages for plain HTTP. They show packages only at a loopback address.
  HttpPages PlainPages(const std::string& listen);
  // A page that cannot be served does not stop the node. It is a fault, which raises an alarm.
  void Serve(const PageConfig& config);
  // Goes on with the certificate in the file, if that ends later than the one in use.
  void TakeRenewedCertificate();
  std::string fault() const { return https_.fault(); }
  Status WriteStatement(const std::string& log, const v1::StatementRequest& request,
                        v1::StatementResponse* response);
  void Stop();

 private:
  const bool certified_;
  const std::function<NodeSnapshot()> snapshot_;
  PackageCatalog catalog_;
  TimedCalls status_pages_{/*late_max=*/2};
  CommitteePages committee_;
  Mutex serving_;  // only one thread starts the server
  PageConfig served_ GUARDED_BY(serving_);
  HttpsServer https_;
};

}  // namespace kembar
