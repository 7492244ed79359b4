package queue

import (
	"fmt"
	"time"

	"quorumlab/mq"
)

// Job is one delivery of a message to a consumer's handler. The consumer can crash or pause before and after each
// call of a method. If the handler returns without Acknowledge or Reject, the message comes again when its lease ends.
//
// The same function handles the messages of all runs, also of several at once. So it must keep nothing in a
// variable between two jobs, and must not use goroutines, the real time or random numbers. To remember something, it
// has a database of strings, see [Job.Get].
type Job struct {
	// Text is what was published. A producer's messages have unique texts, such as "C1-7".
	Text string
	// Attempt is 1 for the first delivery of the message.
	Attempt int
	// Poison is true for the messages that a producer has poisoned, and for those that their handlers publish.
	Poison bool

	task *task
}

// Work lets virtual time pass.
func (j *Job) Work(d time.Duration) {
	if d != 0 {
		checkDuration("Work", d)
	}
	j.task.call(func() { j.task.sleep(d) })
}

// Effect does something outside the machine, such as charging a card. It takes no time, and no crash undoes it.
// It counts for the producer's message that the job follows from, also through several queues.
func (j *Job) Effect(name string) {
	j.task.call(func() { j.task.applyEffect(name, "") })
}

// EffectOnce is Effect with an idempotency key. It does nothing if any consumer has already called it with this
// name and key. The check and the effect are one atomic step. It reports whether it had the effect.
//
// A message may have several keys, such as one for each item of an order. Each of them is an effect of its own.
func (j *Job) EffectOnce(name, key string) (first bool) {
	j.task.call(func() { first = j.task.applyEffectOnce(name, key) })
	return first
}

// Get returns the value of a key in the database, or "" if it has none. The database belongs to the run: all
// consumers share it, and it survives their crashes. Its calls take no time. A check finds its final contents in
// the field Database of the result's Messages.
func (j *Job) Get(key string) (value string) {
	j.task.call(func() { value = j.task.get(key) })
	return value
}

// Set stores a value in the database. The value "" deletes the key.
func (j *Job) Set(key, value string) {
	j.task.call(func() { j.task.set(key, value) })
}

// Delete removes a key from the database.
func (j *Job) Delete(key string) { j.Set(key, "") }

// CompareAndSet is Set if the key has the old value, in one atomic step. The old value "" means that the key must
// not exist. It reports whether it has set the value.
func (j *Job) CompareAndSet(key, old, value string) (done bool) {
	j.task.call(func() { done = j.task.compareAndSet(key, old, value) })
	return done
}

// Now returns the virtual time since the start of the run. It is the same for all consumers. After a pause at
// this call, the result is out of date.
func (j *Job) Now() (now time.Duration) {
	j.task.call(func() {
		j.task.message.life.ReadTime = true
		now = j.task.driver.Now()
	})
	return now
}

// Publish publishes a message to a queue, and waits for the confirmation. Each call makes a new message, also
// in a queue with the contract mq.EffectivelyOnce.
func (j *Job) Publish(queue, text string) {
	if err := j.task.validatePublish(queue, text); err != nil {
		panic(fmt.Errorf("job.Publish: %w", err))
	}
	j.task.call(func() { j.task.publish(queue, text) })
}

// Extend lets the lease end a time from now, and waits for the queue's answer. Its errors are those of Acknowledge.
func (j *Job) Extend(d time.Duration) error {
	checkDuration("Extend", d)
	return j.settle(mq.Extending, d)
}

// Acknowledge removes the message from its queue, and waits for the answer. The error is mq.ErrLeaseExpired if
// the lease has ended, and mq.ErrSettled if the message is already gone. A queue that delivers at most once has
// no leases, so the call does nothing there.
func (j *Job) Acknowledge() error { return j.settle(mq.Acknowledging, 0) }

// Reject is like Acknowledge, but the message becomes a dead letter if its queue has DeadLetters.
func (j *Job) Reject() error { return j.settle(mq.Rejecting, 0) }

func (j *Job) settle(how mq.Settlement, timeout time.Duration) (err error) {
	j.task.call(func() { err = j.task.settle(how, timeout) })
	return err
}

// checkDuration also refuses a number that lacks its unit.
func checkDuration(method string, d time.Duration) {
	if d < time.Microsecond || d > time.Hour {
		panic(fmt.Errorf("job.%s: the time is %v; want 1µs to 1h, such as 50*time.Millisecond", method, d))
	}
}

// Handle returns a receiver that calls a function for each message, after the work of its load. The function
// decides what happens to the message, so the fractions, such as Return, have no effect.
func (r Receiver) Handle(handle func(*Job)) Receiver {
	r.handler = &handler{handle, siteOfFunction(handle)}
	return r
}

// handler is a user's function. A pointer to it keeps Receiver comparable.
type handler struct {
	handle func(*Job)
	start  *site
}
