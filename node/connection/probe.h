// SPDX-License-Identifier: Apache-2.0
// probe.h — finds out why a node cannot be reached. gRPC reports only that a connection has failed.
//
// A probe takes the steps of a connection one by one: it resolves the name, connects, does the TLS
// handshake with this program's certificate, and waits for the first frame of HTTP/2. It sends no
// request. Its error tells what it saw at the step that failed: the error of the resolver or of the
// system, the certificate that was shown, or the first bytes of another program. Foreign text is
// one short line. The same fault gives the same text each time.
//
// | cause            | what was seen                                                      |
// | kNameUnresolved  | the resolver has failed, or is silent                              |
// | kNoRoute         | ENETUNREACH, EHOSTUNREACH, or a firewall of this server            |
// | kNodeUnreachable | the connection is refused or cut, or nothing arrives               |
// | kNotKembar       | another protocol, or a certificate that no CA of Kembar has issued |
// | kMisfit          | a certificate of Kembar that is not valid or not trusted here      |
// | kRefusedThere    | a valid certificate; the node hangs up when it has seen ours       |
//
// Thread-safety: any thread, but no event loop, because these functions block.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>

#include "node/connection/credentials.h"
#include "replicator/base/status.h"

namespace kembar {

// What a probe sees before it has a result: the TCP connection stands, or bytes have arrived on it.
enum class SignOfLife : uint8_t { kConnection, kBytes };
using OnSignOfLife = std::function<void(SignOfLife)>;

// OK: a node at this HOST:PORT accepts this program's connection. Returns within `wait`, even if
// the resolver hangs, and soon after `stop`. Then kTimeout says what it was waiting for.
Status ProbeAddress(const std::string& address, std::chrono::milliseconds wait,
                    const std::stop_token& stop = {}, const OnSignOfLife& notice = {});
// The same with another identity than that of this program.
Status ProbeAddressAs(const TlsTexts& own, const std::string& address,
                      std::chrono::milliseconds wait, const std::stop_token& stop = {},
                      const OnSignOfLife& notice = {});

// A probe that runs beside a call, so that a silent address is waited for only once.
class SideProbe {
 public:
  SideProbe(const std::string& address, std::chrono::milliseconds wait);

  // Returns the call's `failure` with the probe's evidence, hint and cause. It keeps its code. A
  // probe that is still running gets `grace` to finish. Call this once.
  Status Explain(const Status& failure, std::chrono::milliseconds grace);

 private:
  struct Outcome;
  const std::shared_ptr<Outcome> outcome_;
  std::jthread thread_;
};

}  // namespace kembar
