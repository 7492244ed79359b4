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

// Check names, as they appear in reports. The package comment describes what each check requires.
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
	// requestsAfterFaults is the number of requests that must succeed after the faults. One is not
	// enough, because it could succeed before the program has noticed that its connection is
	// broken.
	requestsAfterFaults = 3
	// quietTime is the delay between the built-in checks first passing and the first call to the
	// user's Check. A duplicate may still be in flight when the queues first become empty.
	quietTime = 2 * time.Second
	// maxSettleFactor limits how long a run waits for a backlog that keeps shrinking, as a multiple
	// of Settle.
	maxSettleFactor = 10
	// shrinkDivisor speeds up the many runs that are needed to minimise a failure. In those runs,
	// the violation being reproduced has to persist for at most Settle/shrinkDivisor instead of
	// Settle; see deadlineFor.
	shrinkDivisor = 6
)

// finding is a violation, together with the messages that it concerns.
type finding struct {
	node.Violation
	fromUser bool // reported by System.Check, so the messages can be identified only from its text
	title    string
	bodies   []string
	advice   string // overrides the check's default advice
}

func violation(check, format string, values ...any) *finding {
	return &finding{Violation: node.Violation{Invariant: check, Detail: fmt.Sprintf(format, values...)}}
}

// about attaches message bodies to the finding, so that the failure report traces what happened to
// those messages under the given title. It returns f.
func (f *finding) about(title string, bodies ...string) *finding {
	f.title = title
	f.bodies = bodies
	return f
}

// recovery holds the state of the checks after the faults have ended. Most of them are liveness
// checks, so they are retried, and a failure is reported only if it persists until the deadline.
type recovery struct {
	*run
	began           time.Duration
	deadline        time.Duration
	earlierRequests int           // number of requests that started before recovery began
	lastWaiting     int           // messages in the backlog that failed the previous check, or zero
	passedAt        time.Duration // time at which the built-in checks first passed, or zero
	nextUserCheck   time.Duration
}

// check runs after the faults have ended. It retries the checks until they pass, or returns the
// violation that remains at the deadline.
func (r *run) check(m *programs.Machine) error {
	time.Sleep(max(r.Startup, r.actionsEnd()) - now()) // a shrunk run may end earlier than this
	rec := r.beginRecovery()
	for {
		if v := r.wire.checkDeliveryTags(); v != nil {
			return r.wire.explain(v) // this is a safety violation, so waiting cannot fix it
		}
		passed, v := rec.checkOnce(m)
		if passed {
			return nil
		}
		if v != nil && now() >= rec.deadlineFor(v) {
			if v.Invariant == publishersReturn { // the user's Check may give a more specific error
				v = cmp.Or(r.callUserCheck(m), v)
			}
			return r.wire.explain(v)
		}
		// Back off gradually, so that a long wait needs few rounds and few requests.
		time.Sleep(inspectInterval + (now()-rec.began)/8)
	}
}

func (r *run) beginRecovery() *recovery {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requestError = nil // errors during the faults do not explain failures after them
	began := now()
	return &recovery{run: r, began: began, deadline: began + r.Settle, earlierRequests: r.requests}
}

// deadlineFor returns the time until which a violation must persist before it is reported. The
// shrinker performs many runs, so it uses a shorter deadline for the violation that it is looking
// for, and then repeats its smallest run with the full deadline.
func (r *recovery) deadlineFor(v *finding) time.Duration {
	switch {
	case v.Invariant != r.expected:
		return r.deadline
	case v.fromUser || v.Invariant == noMessageLost: // the programs have already recovered and drained the queues
		return r.began
	}
	return r.deadline - r.Settle + r.Settle/shrinkDivisor
}

// checkOnce performs one round of all checks. It returns false and a nil finding if the built-in
// checks pass but it is too early to call the user's Check.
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
	if v == nil && !r.AllowLoss { // check this second, because the user's error better explains a loss
		v = r.losses.check()
	}
	// Back off exponentially, because each call may copy a database.
	r.nextUserCheck = now() + 2*(now()-r.passedAt)
	return v == nil, v
}

// checkBuiltIn performs the checks that need no user code. If more than one fails, it returns the
// most likely root cause. For example, failing requests would also explain a lack of traffic.
func (r *recovery) checkBuiltIn() *finding {
	ofBacklogs, waiting := r.checkBacklogs()
	if waiting > 0 && waiting < r.lastWaiting { // the consumer is slow but making progress, so extend the deadline
		r.deadline = min(now()+r.Settle, r.began+maxSettleFactor*r.Settle)
	}
	r.lastWaiting = waiting

	ofRequests := r.checkRequests()
	ofTraffic := r.checkTraffic()
	return cmp.Or(ofRequests, ofBacklogs, ofTraffic)
}

// checkRequests verifies that Setup succeeded and that requests are succeeding again. If too few
// requests have succeeded so far, it starts another request.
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
		lastError = errors.New("none, because the requests hang")
	}
	if ever == 0 {
		return violation(somethingIsTested, "no request succeeded\nLast error: %v", lastError)
	}
	return violation(requestsSucceed,
		"requests are still failing or hanging %v after the faults\nLast error: %v", r.Settle, lastError)
}

func (r *run) checkSetup() *finding {
	if !r.isSetUp() {
		return violation(setupSucceeds, "the function did not return")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.setupError != nil {
		return violation(setupSucceeds, "%v", r.setupError)
	}
	return nil
}

// requestOutcomes returns the total number of successful requests, how many of them started after
// the faults, and the most recent request error.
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

// checkTraffic verifies that at least one message was published and delivered, and that publishing
// resumed after the faults.
func (r *recovery) checkTraffic() *finding {
	const arrived = true
	published := r.wire.lastStep(mqstory.Published, arrived)
	switch {
	case published == nil:
		return violation(somethingIsTested, "no message was published; "+
			"the broker is at localhost:5672 (user guest, password guest), localhost:1883 and localhost:9092")
	case r.wire.lastStep(mqstory.Delivered, arrived) == nil:
		return violation(somethingIsTested,
			"no message was delivered; add a consumer, or inspect its log, which -artifacts saves").
			about("Last message published:", published.Body)
	case published.at >= r.began:
		return nil
	}
	// Programs that publish on their own may simply have finished, in which case the user's Check
	// decides whether they did all their work. However, a program that is still waiting for a
	// publisher confirm has not finished.
	last := r.wire.lastStep(mqstory.Published, !arrived)
	if r.Request == nil && r.Check != nil && !r.wire.awaitsConfirmation(last.Body) {
		return nil
	}
	r.startRequest()
	return violation(publishersReturn, "publishing has not resumed %v after the faults", r.Settle).
		about("Last message published:", last.Body)
}

// checkBacklogs verifies that the consumers have returned, and that every backlog is empty or
// making progress. It also returns the length of the offending backlog, so that the caller can
// detect progress. Even a missing consumer can make progress, because after a cancellation it may
// still be processing prefetched messages.
func (r *recovery) checkBacklogs() (v *finding, waiting int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now() > r.inspectedAt+2*inspectInterval {
		return violation(programsRun, "the broker has no leader; make sure that the faults affecting it end"), 0
	}
	backlogs := slices.SortedFunc(maps.Values(r.backlogs), func(a, b *backlog) int {
		return cmp.Compare(a.name, b.name)
	})

	// A program may legitimately declare a new queue each time it starts, and abandon its old
	// queue. We therefore report missing consumers only if their total has fallen, and treat a
	// backlog without consumers as replaced if a newer backlog has consumers.
	missingConsumers := 0
	var newestReadSince time.Duration
	for _, b := range backlogs {
		missingConsumers += b.consumersBefore - b.consumers
		if b.consumers > 0 && b.readSince > r.Startup {
			newestReadSince = max(newestReadSince, b.readSince)
		}
	}

	const waitingTitle = "Oldest waiting messages:"
	for _, b := range backlogs {
		if missingConsumers > 0 && b.consumers < b.consumersBefore {
			return violation(consumersReturn, "%s has %d consumers %v after the faults, but had %d before the faults",
				b.name, b.consumers, r.Settle, b.consumersBefore).about(waitingTitle, b.oldest...), b.waiting
		}
		neverRead := b.readSince == 0 // for example, a dead-letter queue
		replaced := b.consumers == 0 && b.readSince <= newestReadSince
		flows := b.flowedAt >= r.began+r.Settle/3 // progress immediately after the faults proves little
		if b.waiting > 0 && !neverRead && !replaced && !flows {
			return violation(queuesDrain, "%s has not drained %v after the faults (messages left: %d, consumers: %d)",
				b.name, r.Settle, b.waiting, b.consumers).about(waitingTitle, b.oldest...), b.waiting
		}
	}
	return nil, 0
}

// callUserCheck calls System.Check. It uses a separate goroutine, because the call may never
// return.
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
			"Check did not return within %v; it may be waiting for a lock held by a crashed program", r.Settle)
	}
}

func (r *run) newEnd(m *programs.Machine) End {
	r.mu.Lock()
	defer r.mu.Unlock()
	return End{
		Accepted: slices.Sorted(slices.Values(r.accepted)),
		hosts:    r.hosts,
		// Use a new directory for each call, because Check may leave files open or locked.
		copies: fmt.Sprint(m.Folder(), "/copies/", now().Milliseconds()),
	}
}
