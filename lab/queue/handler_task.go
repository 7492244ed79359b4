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

// task is a delivery that waits for its handler, or is being handled. The handler runs in a coroutine: it runs
// only while the simulator waits for it, so the run stays deterministic.
type task struct {
	*worker
	delivery     mq.Delivery
	message      *handledMessage
	isRepetition bool          // see handledMessage
	leaseEnds    time.Duration // at the latest
	keys         []effectKey   // that it has named

	resume func() (struct{}, bool) // nil until the task begins
	stop   func()
	yield  func(struct{}) bool

	due      time.Duration // when it goes on, by the machine's clock
	began    time.Duration
	active   bool   // its handler may make a call now
	place    *place // the last one that it has passed
	calls    int
	answer   error // of the last settlement
	settling bool  // it waits for that
	released bool  // it has sent an acknowledgement or a rejection
	acted    bool  // it has had an effect, or changed the database
}

// The due times of a task that waits for the queue, and of one that has its answer.
const (
	untilResponse = time.Duration(math.MaxInt64)
	immediately   = time.Duration(math.MinInt64)
)

// maxCalls ends an endless loop in a handler.
const maxCalls = 10_000

// errOutsideHandler also unwinds the handler of a machine that has crashed. The user sees that only in another goroutine.
var errOutsideHandler = errors.New("a Job was used in another goroutine, or after its handler had ended; call its methods in the handler itself, without go")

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

// handlerPanic carries a panic out of its coroutine, whose stack would be lost.
type handlerPanic struct {
	value any
	line  string
	stack []byte
}

func (p handlerPanic) Error() string {
	return fmt.Sprintf("panic: %v (in the handler, at %s)", p.value, p.line)
}

// HandlerStack returns the stack trace up to the user's function.
func (p handlerPanic) HandlerStack() []byte {
	calls, _, _ := bytes.Cut(p.stack, []byte("quorumlab/lab/queue.(*task).run("))
	return calls
}

// timeBeforeHandler doesn't shrink while the queues are drained, because that could hide a lease that ends too early.
func (t *task) timeBeforeHandler() time.Duration {
	if t.ConstantWork {
		return t.load.Think
	}
	return time.Duration(t.env.Rand().ExpFloat64() * float64(t.load.Think))
}

// call makes a call of the handler, and then passes its crash point. After a crash, deferred calls do nothing.
func (t *task) call(do func()) {
	if !t.active {
		panic(errOutsideHandler)
	}
	t.active = false
	t.calls++
	if t.calls > maxCalls {
		t.halt(fmt.Sprintf("%q never came to an end. Its handler has made %d calls for one job, which is the limit", t.message.body, maxCalls))
	}
	do()
	t.pass(t.driver.handlers.callingSite())
	t.active = true
}

// wait returns to the simulator until the task is due.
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

// logStep adds a sentence about this consumer to the story of the message.
func (t *task) logStep(format string, arguments ...any) {
	subject := fmt.Sprintf("C%d", t.number)
	if t.delivery.Attempt < t.message.copyOf(t.Queue, t.delivery).latest {
		subject += fmt.Sprintf(", still in attempt %d,", t.delivery.Attempt)
	}
	t.message.life.Add(t.driver.Now(), fmt.Sprintf("%s %s.", subject, fmt.Sprintf(format, arguments...)))
}

// applyEffect ends its sentence with some words about the key, if there is one.
func (t *task) applyEffect(name, withKey string) {
	life := t.message.life
	again := ""
	if len(life.Effects[name]) > 0 && withKey == "" {
		again = " again"
	}
	life.Effects[name] = append(life.Effects[name], t.driver.Now())
	t.acted = true
	t.logStep("had the effect %q%s%s", name, withKey, again)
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
		t.message.life.SawOthers = t.message.life.SawOthers || user != t.message.origin
		t.logStep("skipped the effect %q, because the key %s was already used%s", name, quoted(key), t.otherWriter(user))
		return false
	}
	t.driver.handlers.usedKeys[named] = t.message.origin
	t.applyEffect(name, " with the key "+quoted(key))
	return true
}

// settle sends a settlement, and waits for its answer.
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
	t.wait(t.due) // a consumer that knows the lease to be over has answered already
	switch {
	case t.answer != nil && !errors.Is(t.answer, mq.ErrLeaseExpired) && !errors.Is(t.answer, mq.ErrSettled):
		t.logStep("got an error from the queue: %v", t.answer)
	case t.answer != nil && how == mq.Extending:
		t.logStep("was too late to ask for more time, because %s", whyTooLate(t.answer))
	case t.answer != nil && how == mq.Rejecting:
		t.logStep("was too late to reject it, because %s", whyTooLate(t.answer))
	case t.answer != nil:
		t.logStep("was too late to acknowledge it, because %s", whyTooLate(t.answer))
	case how == mq.Extending:
		t.leaseEnds = t.driver.Now() + timeout
		t.logStep("set the lease to end in %v", timeout)
	case how == mq.Rejecting:
		t.logStep("rejected it")
	default:
		t.logStep("acknowledged it")
	}
	return t.answer
}

func whyTooLate(answer error) string {
	if errors.Is(answer, mq.ErrSettled) {
		return "the message was already gone"
	}
	return "the lease had ended"
}

// finish ends a task whose handler has returned.
func (t *task) finish() {
	t.recordWork()
	if t.released {
		return
	}
	if t.leases {
		t.logStep("returned from its handler without an acknowledgement")
	}
	t.consumer.Forget(t.delivery.Lease)
}

// recordCrash records that the machine has crashed while it had the task.
func (t *task) recordCrash() {
	if t.acted || t.released {
		t.recordWork()
	}
	where := t.where()
	switch {
	case !t.leases:
		t.logStep("crashed %s. The queue delivers at most once", where)
		t.driver.handlers.lost = append(t.driver.handlers.lost, mqjudge.Work{Queue: t.Queue, Value: string(t.delivery.Body)})
	case !t.released:
		t.logStep("crashed %s, and had not acknowledged", where)
	case t.settling:
		t.logStep("crashed %s, while its acknowledgement or rejection was under way", where)
	default:
		t.logStep("crashed %s", where)
	}
	t.markStruck()
}

// recordPause records that the machine stands still while it has the task.
func (t *task) recordPause(length time.Duration) {
	t.logStep("paused for %v %s", length.Round(time.Millisecond), t.where())
	t.markStruck()
}

// markStruck follows the sentence about a crash or a pause.
func (t *task) markStruck() {
	t.message.life.MarkLast(effects.Fault)
	t.message.life.Disturbed = true
	t.message.life.Struck = true
}

func (t *task) where() string {
	if t.place == nil {
		return "before its handler began"
	}
	return t.place.String()
}

func (t *task) recordWork() {
	t.driver.record.Work = append(t.driver.record.Work, mqjudge.Work{
		Machine: t.number, Queue: t.Queue, Value: string(t.delivery.Body), Began: t.began, Ended: t.driver.Now(),
	})
}
