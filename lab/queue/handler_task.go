package queue

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"math"
	"runtime/debug"
	"slices"
	"time"

	"quorumlab/internal/history/effects"
	"quorumlab/mq"
	"quorumlab/scenarios/mqjudge"
)

// task is a delivery that is waiting to be handled or is being handled. The handler is a coroutine
// that runs only while the simulator is blocked on it, which keeps the run deterministic.
type task struct {
	*worker
	delivery     mq.Delivery
	message      *handledMessage
	isRepetition bool          // see handledMessage
	leaseEnds    time.Duration // upper bound on the lease's expiry time
	keys         []effectKey   // idempotency keys that this job has used

	resume func() (struct{}, bool) // nil until the task begins
	stop   func()
	yield  func(struct{}) bool

	due      time.Duration // when the task resumes, by the machine's clock
	began    time.Duration
	active   bool   // the handler may currently call a Job method
	place    *place // most recent crash point
	calls    int
	answer   error // result of the last settlement
	settling bool  // the task is waiting for the result of a settlement
	released bool  // the task has sent an acknowledgement or rejection
	acted    bool  // the task has performed a side effect or written to the database
}

// Special values of task.due, for a task that is waiting for a response from the queue, and for a
// task that is ready to resume.
const (
	untilResponse = time.Duration(math.MaxInt64)
	immediately   = time.Duration(math.MinInt64)
)

// maxCalls limits the Job method calls per job, to stop a handler that loops forever.
const maxCalls = 10_000

// errOutsideHandler is the panic value for invalid use of a Job. It is also used internally to
// unwind the handler of a crashed machine, but that panic is recovered before the user sees it.
var errOutsideHandler = errors.New("a Job was used from another goroutine or after its handler returned; call its methods directly from the handler")

func (t *task) begin() {
	t.began = t.driver.Now()
	t.due = t.env.Now()
	t.resume, t.stop = iter.Pull(t.run)
}

func (t *task) run(yield func(struct{}) bool) {
	defer func() {
		t.active = false
		if p := recover(); p != nil && !t.stopped {
			line := t.driver.handlers.callingSite().line()
			t.logStep("panicked at %s", line)
			t.message.life.Panicked = true
			panic(handlerPanic{value: p, line: line, stack: debug.Stack()})
		}
	}()
	t.yield = yield
	t.sleep(t.timeBeforeHandler())
	if t.message.poison && t.CrashOnPoison {
		t.env.Exit(fmt.Errorf("cannot process %s", t.delivery.Body))
		t.wait(untilResponse)
	}
	t.pass(t.handler.start)
	t.active = true
	t.handler.handle(&Job{Text: t.message.text, Attempt: int(t.delivery.Attempt), Poison: t.message.poison, task: t})
}

// handlerPanic wraps a panic in a handler together with its stack trace, which would otherwise be
// lost when the panic leaves the coroutine.
type handlerPanic struct {
	value any
	line  string
	stack []byte
}

func (p handlerPanic) Error() string {
	return fmt.Sprintf("panic: %v (in the handler, at %s)", p.value, p.line)
}

// HandlerStack returns the panic's stack trace, without the frames that called the user's function.
func (p handlerPanic) HandlerStack() []byte {
	calls, _, _ := bytes.Cut(p.stack, []byte("quorumlab/lab/queue.(*task).run("))
	return calls
}

// timeBeforeHandler returns the simulated processing time that precedes the handler. Unlike
// driver.work, it is not shortened while the queues are being drained, because that could hide a
// lease that is too short.
func (t *task) timeBeforeHandler() time.Duration {
	if t.ConstantWork {
		return t.load.Think
	}
	return time.Duration(t.env.Rand().ExpFloat64() * float64(t.load.Think))
}

// call runs a Job method on behalf of the handler, and then gives a fault the chance to crash or
// pause the consumer. After a crash, calls from the handler's deferred functions have no effect.
func (t *task) call(do func()) {
	if !t.active {
		panic(errOutsideHandler)
	}
	t.active = false
	t.calls++
	if t.calls > maxCalls {
		t.halt(fmt.Sprintf("%q never completed: its handler exceeded the limit of %d calls per job", t.message.body, maxCalls))
	}
	do()
	t.pass(t.driver.handlers.callingSite())
	t.active = true
}

// wait yields to the simulator until the given time.
func (t *task) wait(due time.Duration) {
	t.due = due
	if alive := t.yield(struct{}{}); !alive {
		panic(errOutsideHandler)
	}
}

func (t *task) sleep(d time.Duration) {
	if d > 0 {
		t.wait(t.env.Now() + d)
	}
}

// logStep adds an entry to the message's timeline, with this consumer as the subject of the
// sentence.
func (t *task) logStep(format string, arguments ...any) {
	subject := fmt.Sprintf("C%d", t.number)
	if t.delivery.Attempt < t.message.copyOf(t.Queue, t.delivery).latest {
		subject += fmt.Sprintf(", still handling attempt %d,", t.delivery.Attempt)
	}
	t.message.life.Add(t.driver.Now(), fmt.Sprintf("%s %s.", subject, fmt.Sprintf(format, arguments...)))
}

// recordAction records an action for the message's sequence diagram.
func (t *task) recordAction(kind effects.ActionKind, name string) {
	life := t.message.life
	life.Actions = append(life.Actions, effects.Action{Kind: kind, At: t.driver.Now(), Client: t.number, Name: name})
}

// applyEffect records a side effect. If the effect has an idempotency key, withKey is the phrase
// that describes the key in the timeline.
func (t *task) applyEffect(name, withKey string) {
	life := t.message.life
	again := ""
	if len(life.Effects[name]) > 0 && withKey == "" {
		again = " again"
	}
	life.Effects[name] = append(life.Effects[name], t.driver.Now())
	t.recordAction(effects.Performed, name)
	t.acted = true
	t.logStep("performed the effect %q%s%s", name, withKey, again)
	life.MarkLast(effects.Effect)
	t.env.Note(fmt.Sprintf("effect %q for %q%s", name, t.message.text, again))
}

func (t *task) applyEffectOnce(name, key string) (first bool) {
	named := effectKey{name, key}
	if !slices.Contains(t.keys, named) {
		t.keys = append(t.keys, named)
	}
	user := t.driver.handlers.usedKeys[named]
	use := effects.KeyUse{Effect: name, Key: key, HadEffect: user == nil, FirstDelivery: !t.isRepetition}
	for _, k := range t.keys {
		if k.name == name {
			use.InJob++
		}
	}
	t.message.life.AddKey(use)
	if user != nil {
		t.recordAction(effects.Skipped, name)
		t.message.life.SawOthers = t.message.life.SawOthers || user != t.message.origin
		t.logStep("skipped the effect %q, because the key %s had already been used%s", name, quoted(key), t.otherWriter(user))
		return false
	}
	t.driver.handlers.usedKeys[named] = t.message.origin
	t.applyEffect(name, " with the key "+quoted(key))
	return true
}

// settle acknowledges, rejects or extends the task's lease, and waits for the result.
func (t *task) settle(how mq.Settlement, timeout time.Duration) error {
	switch {
	case !t.leases:
		return nil
	case t.released && t.answer == nil:
		return mq.ErrSettled
	case t.released:
		return t.answer
	}
	t.released = how != mq.Extending
	t.settling = true
	t.due = untilResponse
	t.sendSettlementWithTimeout(t.delivery.Lease, how, timeout)
	t.wait(t.due) // the result is already available if the consumer knows that the lease has expired
	switch {
	case t.answer != nil && !errors.Is(t.answer, mq.ErrLeaseExpired) && !errors.Is(t.answer, mq.ErrSettled):
		t.logStep("received an error from the queue: %v", t.answer)
	case t.answer != nil && how == mq.Extending:
		t.logStep("could not extend the lease: %s", whyTooLate(t.answer))
	case t.answer != nil && how == mq.Rejecting:
		t.logStep("sent its rejection too late: %s", whyTooLate(t.answer))
	case t.answer != nil:
		t.logStep("sent its acknowledgement too late: %s", whyTooLate(t.answer))
	case how == mq.Extending:
		t.leaseEnds = t.driver.Now() + timeout
		t.logStep("extended the lease to expire in %v", timeout)
	case how == mq.Rejecting:
		t.logStep("rejected the message")
	default:
		t.logStep("acknowledged the message")
	}
	return t.answer
}

func whyTooLate(answer error) string {
	if errors.Is(answer, mq.ErrSettled) {
		return "the message had already been removed"
	}
	return "the lease had expired"
}

// finish cleans up a task after its handler has returned.
func (t *task) finish() {
	t.recordWork()
	if t.released {
		return
	}
	if t.leases {
		t.logStep("returned from its handler without acknowledging the message")
	}
	t.consumer.Forget(t.delivery.Lease)
}

// recordCrash records that the machine crashed while it held this task.
func (t *task) recordCrash() {
	if t.acted || t.released {
		t.recordWork()
	}
	where := t.where()
	switch {
	case !t.leases:
		t.logStep("crashed %s. The queue is at-most-once, so it will not redeliver the message", where)
		t.driver.handlers.lost = append(t.driver.handlers.lost, mqjudge.Work{Queue: t.Queue, Value: string(t.delivery.Body)})
	case !t.released:
		t.logStep("crashed %s, before acknowledging the message", where)
	case t.settling:
		t.logStep("crashed %s, while its acknowledgement or rejection was in flight", where)
	default:
		t.logStep("crashed %s", where)
	}
	t.markStruck()
}

// recordPause records that the machine was paused while it held this task.
func (t *task) recordPause(length time.Duration) {
	t.logStep("paused for %v %s", length.Round(time.Millisecond), t.where())
	t.markStruck()
}

// markStruck marks the latest timeline entry as a fault, and the message as affected by a crash or
// pause.
func (t *task) markStruck() {
	t.message.life.MarkLast(effects.Fault)
	t.message.life.Disturbed = true
	t.message.life.Struck = true
}

func (t *task) where() string {
	if t.place == nil {
		return "before its handler started"
	}
	return t.place.String()
}

func (t *task) recordWork() {
	t.driver.record.Work = append(t.driver.record.Work, mqjudge.Work{
		Machine: t.number, Queue: t.Queue, Value: string(t.delivery.Body), Began: t.began, Ended: t.driver.Now(),
	})
}
