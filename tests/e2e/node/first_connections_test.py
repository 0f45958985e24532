#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
# Tier: first
"""kembarctl opens its connections to all sites at once. Each must get the certificates, whichever thread is slow."""
import re

from cluster import ClusterTest, main, program, run

# Delays the step in which a provider of gRPC hands its certificates to the first connection that waits for them.
SLOW_PROVIDER = r"""
#include <dlfcn.h>
#include <unistd.h>
#include <cstring>
extern "C" void Lock(void* mutex) asm("%s");
void Lock(void* mutex) {
  static const auto real = reinterpret_cast<void (*)(void*)>(dlsym(RTLD_NEXT, "%s"));
  static thread_local int taken = 0;
  Dl_info caller;
  const bool named = dladdr(__builtin_return_address(0), &caller) != 0 && caller.dli_sname != nullptr;
  if (named && std::strstr(caller.dli_sname, "WatchTlsCertificates") != nullptr && ++taken == 2) {
    (void)!write(STDERR_FILENO, "delayed\n", 8);
    usleep(200000);
  }
  real(mutex);
}
"""


def abseil_lock():
    """Its name has the version of Debian's Abseil."""
    library = run("c++", "-print-file-name=libgrpc.so").out.strip()
    return re.search(r"_ZN4absl\w+5Mutex4LockEv", run("nm", "-D", library).out)[0]


class FirstConnectionsTest(ClusterTest):
    CERTIFICATES = True

    def test_every_living_node_answers(self):
        cluster = self.start_cluster("tebo", "jambi", "padang")
        slow = self.preloaded(SLOW_PROVIDER % (2 * (abseil_lock(),)))
        for _ in range(3):
            done = run(program("kembarctl"), "--node", cluster.addresses, "--output", "json", "status", env=slow)
            self.assertIn("delayed", done.err)
            self.assertEqual([node["reachable"] for node in done.json()["nodes"]], [True] * 3, str(done))


if __name__ == "__main__":
    main()
