// SPDX-License-Identifier: Apache-2.0
// main.cc — kembard, the program that runs one node of Kembar.
#include "node/node.h"

int main(int argc, char** argv) {
  const auto node = kembar::NewNode({}, kembar::EndDaemon);
  return kembar::RunDaemon(
      argc, argv,
      {.name = "kembard",
       .about = "One node of Kembar, a replication system for tender data",
       .options = {{kembar::kRebuildOption,
                    "Repair a damaged data directory: it is renamed (never deleted), and the "
                    "node starts as an empty mirror that fetches everything from its peers"}}},
      node.get());
}
