package cluster

import (
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"quorumlab/internal/grading"
	"quorumlab/internal/grading/stack"
	"quorumlab/internal/grading/steer"
	"quorumlab/internal/grading/steps"
	"quorumlab/internal/system/watchdog"
	"quorumlab/node"
)

// system configures package steer, which chooses every message delivery and timeout itself, to test
// the student's server on one stage.
func (e *Exercise) system(s *Stage, newServer Maker, probes steer.Probes) *steer.System {
	return &steer.System{
		New: func(servers []node.ID, snapshotEvery int, watched, long bool) steer.Cluster {
			w := noSteps
			if watched {
				w = safeSteps
			}
			c := newChecker(s, w)
			c.long = long
			return steered{c, c.factory(newServer, servers, newStore, snapshotEvery)}
		},
		Writes: s.Clients != NoClients, Reads: s.Clients >= Answered, ReadsSkipLog: s.Clients == Roaming,
		Leaders: s.Leader, Restarts: s.Restarts, SnapshotEvery: s.Snapshots, OwnSnapshots: s.ownSnapshots,
		Seed: uint64(crc32.ChecksumIEEE([]byte(s.Name))), Probes: probes,
		Wrote: e.Wrote, Committed: e.Committed,
	}
}

// steered implements steer.Cluster.
type steered struct {
	checker *checker
	boot    node.Factory
}

func (s steered) Boot(env node.Env) node.Handler { return s.boot(env) }
func (s steered) LastStep() string               { return s.checker.steps.Last() }
func (s steered) LastStepAt() time.Duration      { return steps.LastAt(s.checker.steps) }
func (s steered) Applied() []string              { return s.checker.applied }

func (s steered) Check(id node.ID, h node.Handler) (node.Status, error) {
	err := s.checker.checkGuarantees(id, h)
	return s.checker.server(id).Now, err
}

func (s steered) Forbidden() *node.Violation {
	if s.checker.steps == nil {
		return nil
	}
	v, _ := errors.AsType[*node.Violation](s.checker.steps.Wrong())
	return v
}

// maxMemory is the heap limit while package steer runs the student's servers. It is twice the
// combined memory use of the largest concurrent runs.
const maxMemory = 2 << 30

// longCall is the time without progress after which a pending call is blamed for the memory use. While
// calls still return, the one that happens to be running need not be the one that allocates.
const longCall = 200 * time.Millisecond

// watched calls run, a search by package steer, under a watchdog. It abandons the call and returns
// an error if the search stops making progress or its heap exceeds maxMemory.
func watched(run func()) error {
	ending, err := watchdog.Run(run, 20*time.Millisecond, steer.Progress, func(_ uint64, idle time.Duration) error {
		switch {
		case idle > grading.CallLimit:
			return fmt.Errorf("stopped: a call to your code did not return%s", stack.Stuck(watchdog.Stacks))
		case watchdog.HeapExceeds(maxMemory):
			position := ""
			if idle > longCall {
				position = stack.Stuck(watchdog.Stacks)
			}
			return fmt.Errorf("stopped: your code used more than %d GiB of memory%s", maxMemory>>30, position)
		}
		return nil
	})
	if ending.Panic != nil {
		// This is a bug in the grader, because package steer recovers from panics in the servers.
		panic(fmt.Sprintf("%v\n%s", ending.Panic, ending.Stack))
	}
	return err
}
