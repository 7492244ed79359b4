package mqsim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"quorumlab/internal/server/mqstory"
	"quorumlab/node"
	"quorumlab/programs"
)

// The names of the checks, as reports show them. The package comment says what they require.
const (
	programsRun       = "Programs Run"
	setupSucceeds     = "Setup"
	somethingIsTested = "Something Is Tested"
	requestsSucceed   = "Requests Succeed"
	publishersReturn  = "Publishers Return"
	consumersReturn   = "Consumers Return"
	queuesDrain       = "Queues Drain"
	knownDeliveries   = "Known Deliveries"
	noMessageLost     = "No Message Lost"
	userCheck         = "Check"
	checkReturns      = "Check Returns"
)

const (
	// requestsAfterFaults is how many requests must succeed after the faults. A single one could
	// succeed before the program has noticed that its connection is broken.
	requestsAfterFaults = 3
	// quietTime lies between the first success of the built-in checks and the user's Check. A duplicate
	// may still be on its way when the queues are first empty.
	quietTime = 2 * time.Second
	// maxSettleFactor limits how many times Settle a run waits for a backlog that keeps shrinking.
	maxSettleFactor = 10
	// Shrinking waits for one part in shrinkDivisor of Settle.
	shrinkDivisor = 6
)

// finding is a violation with the messages that it is about.
type finding struct {
	node.Violation
	fromUser bool // it comes from System.Check, so only its text can name messages
	title    string
	bodies   []string
	advice   string // instead of the usual one for its check
}

func violation(check, format string, values ...any) *finding {
	return &finding{Violation: node.Violation{Invariant: check, Detail: fmt.Sprintf(format, values...)}}
}

// about makes the report follow some messages, below a title.
func (f *finding) about(title string, bodies ...string) *finding {
	f.title = title
	f.bodies = bodies
	return f
}

// recovery is the time after the faults. Most checks are about liveness: they say that something happens
// eventually. So they are repeated, and a failure counts only if it lasts until the deadline.
type recovery struct {
	*run
	began           time.Duration
	deadline        time.Duration
	earlierRequests int           // those that began during the faults
	lastWaiting     int           // the length of the backlog that failed the last round, or zero
	passedAt        time.Duration // when the built-in checks first passed, or zero
	nextUserCheck   time.Duration
}

// check runs after the faults. It waits until all is well, and otherwise reports what is still wrong.
func (r *run) check(m *programs.Machine) error {
	time.Sleep(max(r.Startup, r.actionsEnd()) - now()) // a shrunk run may be shorter
	rec := r.beginRecovery()
	for {
		if v := r.wire.checkDeliveryTags(); v != nil {
			return r.wire.explain(v) // no waiting can undo this
		}
		passed, v := rec.checkOnce(m)
		if passed {
			return nil
		}
		if v != nil && now() >= rec.deadlineFor(v) {
			if v.Invariant == publishersReturn { // the user's Check may know more
				v = cmp.Or(r.callUserCheck(m), v)
			}
			return r.wire.explain(v)
		}
		// The pauses grow, so that a long wait needs few rounds and few requests.
		time.Sleep(inspectInterval + (now()-rec.began)/8)
	}
}

func (r *run) beginRecovery() *recovery {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requestError = nil // it is no reason for what goes wrong after the faults
	began := now()
	return &recovery{run: r, began: began, deadline: began + r.Settle, earlierRequests: r.requests}
}

// deadlineFor returns until when a violation has to last. Shrinking makes many runs, so it waits less for the one
// that it looks for. It repeats its smallest run with the whole wait.
func (r *recovery) deadlineFor(v *finding) time.Duration {
	switch {
	case v.Invariant != r.expected:
		return r.deadline
	case v.fromUser || v.Invariant == noMessageLost: // the programs have recovered, and the queues are empty
		return r.began
	}
	return r.deadline - r.Settle + r.Settle/shrinkDivisor
}

// checkOnce makes one round of all checks. It returns neither success nor a violation if the built-in checks
// pass, but it is too early for the user's Check.
func (r *recovery) checkOnce(m *programs.Machine) (passed bool, v *finding) {
	if v := r.checkBuiltIn(); v != nil {
		return false, v
	}
	if r.passedAt == 0 {
		r.passedAt = now()
		r.nextUserCheck = now() + quietTime
		return false, nil
	}
	if now() < r.nextUserCheck && now() < r.deadline {
		return false, nil
	}
	v = r.callUserCheck(m)
	if v == nil && !r.AllowLoss { // second, because the user's error says what the loss means
		v = r.losses.check()
	}
	// Each call may copy a database, so the calls become rarer.
	r.nextUserCheck = now() + 2*(now()-r.passedAt)
	return v == nil, v
}

// checkBuiltIn makes all checks that need no code from the user. It returns the violation that is most
// likely the cause of the others: without requests there is no traffic, for example.
func (r *recovery) checkBuiltIn() *finding {
	ofBacklogs, waiting := r.checkBacklogs()
	if waiting > 0 && waiting < r.lastWaiting { // the consumer is slow, but it works
		r.deadline = min(now()+r.Settle, r.began+maxSettleFactor*r.Settle)
	}
	r.lastWaiting = waiting

	ofRequests := r.checkRequests()
	ofTraffic := r.checkTraffic()
	return cmp.Or(ofRequests, ofBacklogs, ofTraffic)
}

// checkRequests requires that Setup has succeeded, and that requests succeed again. If too few have, it starts
// another one.
func (r *recovery) checkRequests() *finding {
	if v := r.checkSetup(); v != nil {
		return v
	}
	ever, afterFaults, lastError := r.requestOutcomes()
	if r.Request == nil || afterFaults >= requestsAfterFaults {
		return nil
	}
	r.startRequest()
	if lastError == nil {
		lastError = errors.New("none; they hang")
	}
	if ever == 0 {
		return violation(somethingIsTested, "no request has succeeded\nThe last error: %v", lastError)
	}
	return violation(requestsSucceed,
		"requests still fail or hang, %v after the faults\nThe last error: %v", r.Settle, lastError)
}

func (r *run) checkSetup() *finding {
	if !r.isSetUp() {
		return violation(setupSucceeds, "it has not returned")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.setupError != nil {
		return violation(setupSucceeds, "%v", r.setupError)
	}
	return nil
}

// requestOutcomes counts the requests that have succeeded: all, and those that began after the faults.
func (r *recovery) requestOutcomes() (ever, afterFaults int, lastError error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.accepted {
		if n > r.earlierRequests {
			afterFaults++
		}
	}
	return len(r.accepted), afterFaults, r.requestError
}

// checkTraffic requires that the run has tested something, and that a message is published after the faults.
func (r *recovery) checkTraffic() *finding {
	const arrived = true
	published := r.wire.lastStep(mqstory.Published, arrived)
	switch {
	case published == nil:
		return violation(somethingIsTested, "no message was published; "+
			"the broker is at localhost:5672 (user guest, password guest), localhost:1883 and localhost:9092")
	case r.wire.lastStep(mqstory.Delivered, arrived) == nil:
		return violation(somethingIsTested,
			"no message was delivered; add a consumer, and look at its log with -artifacts").
			about("The last message:", published.Body)
	case published.at >= r.began:
		return nil
	}
	// Programs that publish by themselves may have finished, and then Check knows whether they have done
	// everything. But they have not finished if they still wait for a confirmation.
	last := r.wire.lastStep(mqstory.Published, !arrived)
	if r.Request == nil && r.Check != nil && !r.wire.awaitsConfirmation(last.Body) {
		return nil
	}
	r.startRequest()
	return violation(publishersReturn, "no message is published any more, %v after the faults", r.Settle).
		about("The last message:", last.Body)
}

// checkBacklogs requires that the consumers are back, and that each backlog is empty or flows. It also returns
// the length of the backlog that it complains about, so that the caller can see progress. Even a consumer that
// is missing can make progress: after a cancellation, it may first work off what it has prefetched.
func (r *recovery) checkBacklogs() (v *finding, waiting int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now() > r.inspectedAt+2*inspectInterval {
		return violation(programsRun, "the broker has no leader; let its faults end"), 0
	}
	backlogs := slices.SortedFunc(maps.Values(r.backlogs), func(a, b *backlog) int {
		return cmp.Compare(a.name, b.name)
	})

	// A program may use a new queue after each start. Its old queue then stays behind, which is no mistake.
	// So consumers are missing only if their total has fallen, and a backlog without consumers counts as
	// replaced if a newer one has some.
	missingConsumers := 0
	var newestReadSince time.Duration
	for _, b := range backlogs {
		missingConsumers += b.consumersBefore - b.consumers
		if b.consumers > 0 && b.readSince > r.Startup {
			newestReadSince = max(newestReadSince, b.readSince)
		}
	}

	const waitingTitle = "The first messages that wait there:"
	for _, b := range backlogs {
		if missingConsumers > 0 && b.consumers < b.consumersBefore {
			return violation(consumersReturn, "%s has %d consumers, %v after the faults; before them, it had %d",
				b.name, b.consumers, r.Settle, b.consumersBefore).about(waitingTitle, b.oldest...), b.waiting
		}
		neverRead := b.readSince == 0 // such as a queue of dead letters
		replaced := b.consumers == 0 && b.readSince <= newestReadSince
		flows := b.flowedAt >= r.began+r.Settle/3 // flowing just after the faults proves little
		if b.waiting > 0 && !neverRead && !replaced && !flows {
			return violation(queuesDrain, "%s doesn't drain, %v after the faults; messages left: %d, consumers: %d",
				b.name, r.Settle, b.waiting, b.consumers).about(waitingTitle, b.oldest...), b.waiting
		}
	}
	return nil, 0
}

// callUserCheck calls System.Check. That runs in another goroutine, because it may never return.
func (r *run) callUserCheck(m *programs.Machine) *finding {
	if r.Check == nil {
		return nil
	}
	end := r.newEnd(m)
	defer os.RemoveAll(end.copies)

	result := make(chan error, 1)
	go func() { result <- r.Check(end) }()
	select {
	case err := <-result:
		if err == nil {
			return nil
		}
		if v, ok := errors.AsType[*node.Violation](err); ok {
			return &finding{Violation: *v, fromUser: true}
		}
		return &finding{Violation: node.Violation{Invariant: userCheck, Detail: err.Error()}, fromUser: true}
	case <-time.After(r.Settle):
		return violation(checkReturns,
			"Check has not returned after %v; it may wait for a lock that a crashed program holds", r.Settle)
	}
}

func (r *run) newEnd(m *programs.Machine) End {
	r.mu.Lock()
	defer r.mu.Unlock()
	return End{
		Accepted: slices.Sorted(slices.Values(r.accepted)),
		hosts:    r.hosts,
		// Check may leave a file open or locked, so each call gets new paths.
		copies: fmt.Sprint(m.Folder(), "/copies/", now().Milliseconds()),
	}
}
