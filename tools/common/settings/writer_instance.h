// SPDX-License-Identifier: Apache-2.0
// writer_instance.h — identifies this process and its machine in a writer's claim
// (replicator/schema/writer.h).
//
// Thread-safety: any thread.
#pragma once

#include <string>

#include "replicator/schema/writer.h"

namespace kembar::common {

// The identity of a machine must not be shown to others, so only its hash gets into the log.
std::string InstanceFingerprint(const std::string& a, const std::string& b);
// The item in which this instance of the agent says that it may not record the source.
std::string RefusedItem(const std::string& source, const WriterInstance& instance);
// Without a place and an object.
WriterInstance InstanceOfThisProcess();
// Whether this process of this machine is that instance. It may run in a container.
bool IsInstanceOfProcess(const WriterInstance& instance, int process);
// True only if that is certain. A reload ends a capture before it starts the next one.
bool HasEnded(const WriterInstance& other, const WriterInstance& self);

}  // namespace kembar::common
