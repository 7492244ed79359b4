package lab

import (
	"strings"
	"time"

	"quorumlab/internal/system/watchdog"
)

// A consumer handler runs in a coroutine started by its run. If the handler hangs, the offending
// line of user code appears only in that coroutine's stack.

// lockLimit is the maximum real time for which a consumer handler may block on a mutex. No other
// job in the same run can proceed in the meantime, so a longer wait indicates a deadlock.
const lockLimit = 3 * time.Second

const lockedHandler = "a handler is blocked on a mutex that another job holds. " +
	"Handlers must not share variables; implement locks with job.CompareAndSet instead"

// runningCoroutine returns the name of the coroutine that the parent goroutine is waiting for, or
// "" if there is none.
func runningCoroutine(parent string) string {
	for stack := range strings.SplitSeq(string(watchdog.Stacks()), "\n\n") {
		name, state, _ := strings.Cut(stack, " [")
		isChild := strings.Contains(stack, "created by iter.Pull") && strings.Contains(stack, " in "+parent+"\n")
		if isChild && !strings.HasPrefix(state, "coroutine") {
			return name
		}
	}
	return ""
}

func waitsForLock(goroutine string) bool {
	stacks := "\n" + string(watchdog.Stacks())
	return strings.Contains(stacks, "\n"+goroutine+" [sync.Mutex.") || strings.Contains(stacks, "\n"+goroutine+" [sync.RWMutex.")
}
