package lab

import (
	"strings"
	"time"

	"quorumlab/internal/system/watchdog"
)

// The handler of a queue runs in a coroutine of its run. If it hangs, only the stack of that coroutine has the user's line.

// lockLimit is how long such a handler may wait for a lock. No other job of its run goes on meanwhile.
const lockLimit = 3 * time.Second

const lockedHandler = "a handler waits for a lock that another job holds. Handlers must share no variables; take a lock with job.CompareAndSet"

// runningCoroutine returns the name of the coroutine for which a goroutine waits, or an empty string.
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
