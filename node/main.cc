// SPDX-License-Identifier: Apache-2.0
// main.cc — kembard, the program that runs one node of Kembar.
#include <cstdio>
#include <memory>

#include "node/config.h"
#include "node/node.h"
#include "node/service/clock.h"
#include "node/service/daemon.h"

namespace kembar {
namespace {

constexpr char kRebuild[] = "--rebuild";

class NodeDaemon : public Daemon {
 public:
  Status Load(const std::string& file) override {
    ASSIGN_OR_RETURN(config_, LoadConfig(file));
    return {};
  }
  std::vector<ConfigTable> Tables() override { return NodeTables(&config_); }
  std::vector<Check> Checks() override { return CheckNode(config_); }
  std::string LogLevel() const override { return config_.log_level; }

  Result<std::string> Start(const std::set<std::string>& options) override {
    if (options.contains(kRebuild)) {
      ASSIGN_OR_RETURN(const std::string aside, SetDataAside(config_, WallUs() / 1'000'000));
      std::fprintf(stderr,
                   "kembard rebuild: %s was moved to %s; node %s starts as an empty mirror and "
                   "fetches everything from its peers\n",
                   config_.data.c_str(), aside.c_str(), config_.name.c_str());
    }
    ASSIGN_OR_RETURN(node_, Node::Start(config_, EndDaemon));
    const std::string& http = node_->http_address();
    return "node=" + config_.name + " grpc=" + node_->grpc_address() +
           " http=" + (http.empty() ? "-" : http);
  }

  Result<std::vector<std::string>> Reload(const std::string& file) override {
    ASSIGN_OR_RETURN(NodeConfig next, LoadConfig(file));
    std::vector<std::string> fixed = KeepFixed(config_, &next);
    node_->Reload(next);
    config_ = std::move(next);
    return fixed;
  }

  void WaitForParts() override { node_->WaitForParts(); }

  Status Stop() override {
    Status status = node_->Stop();
    node_.reset();
    return status;
  }

 private:
  NodeConfig config_;
  std::unique_ptr<Node> node_;
};

}  // namespace
}  // namespace kembar

int main(int argc, char** argv) {
  kembar::NodeDaemon daemon;
  return kembar::RunDaemon(
      argc, argv,
      {.name = "kembard",
       .about = "One node of Kembar, a replication system for tender data",
       .options = {{kembar::kRebuild,
                    "Repair a damaged data directory: it is renamed (never deleted), and the "
                    "node starts as an empty mirror that fetches everything from its peers"}}},
      &daemon);
}
