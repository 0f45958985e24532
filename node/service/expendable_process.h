// SPDX-License-Identifier: Apache-2.0
// expendable_process.h — lets a command end although one of its threads hangs inside the kernel.
//
// A process with a thread in uninterruptible sleep cannot end, not even by SIGKILL. Its caller
// would wait for ever, and so would a reader of its output. So the work is done by a child, and the
// process that the caller has started only waits for the exit status.
//
// Thread-safety: only the main thread.
#pragma once

namespace kembar {

// Returns in the child, which is killed when its parent ends. Call it before the first thread
// starts, and after any change of the user. If there can be no child, this process does the work.
void ContinueInExpendableProcess();

// Gives the caller this exit status at once, and closes the output. No destructor runs. Flush the
// output first.
[[noreturn]] void ExitDespiteThreads(int exit_status);

}  // namespace kembar
