package lease

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"quorumlab/docs/exercises/grading"
	"quorumlab/mq"
)

// queue is the interface shared by the student's queue and the reference implementation.
type queue interface {
	Publish(now time.Duration, body string)
	Receive(now time.Duration, consumer Consumer) (Delivery, bool)
	Acknowledge(now time.Duration, consumer Consumer, number uint64, attempt uint32) error
}

// step is one operation in a test sequence.
type step struct {
	kind     kind
	consumer Consumer
	which    int           // delivery to acknowledge, counting back from the latest
	passes   time.Duration // for wait, the amount of time that passes
	mistake  int           // for meddle, how to alter the delivery; see miswrite
}

type kind int

const (
	publish kind = iota
	receive
	acknowledge // acknowledge a delivery that the reference queue considers valid
	meddle      // acknowledge any delivery, including one that never happened
	wait
)

// setting specifies the operations, number of consumers and delivery limit used in one part of the
// exercise.
type setting struct {
	kinds     []kind
	consumers int
	limit     uint32
}

const leaseTime = 10 * time.Second

// draw generates a random sequence of operations. Waits are multiples of a quarter of the lease
// time, so they often end exactly when a lease expires.
func (s setting) draw(r *rand.Rand) (all []step) {
	for range 4 + r.IntN(30) {
		all = append(all, step{
			kind:     s.kinds[r.IntN(len(s.kinds))],
			consumer: Consumer(1 + r.IntN(s.consumers)),
			which:    r.IntN(4),
			mistake:  r.IntN(12),
			passes:   time.Duration(1+r.IntN(4)) * leaseTime / 4,
		})
	}
	return all
}

// given records a delivery and the consumer that received it.
type given struct {
	Delivery
	to Consumer
}

// miswrite returns d with an incorrect number or attempt if mistake is 1, 2 or 3. Otherwise, it
// returns d unchanged.
func miswrite(d Delivery, mistake int) Delivery {
	switch mistake {
	case 1:
		d.Number++
	case 2:
		d.Attempt = 0
	case 3:
		d.Attempt++
	}
	return d
}

// tell runs the same operations on q and on the reference queue. It returns a description of each
// step. If the results differ, it also returns the index of the step and an error that describes
// the difference.
func (s setting) tell(q queue, dead func() []string, story []step) (at int, told []string, err error) {
	want := newOracle(leaseTime, s.limit)
	now, published := time.Duration(0), 0
	var past []given
	say := func(format string, arguments ...any) {
		told = append(told, fmt.Sprintf("%5.1f s  ", now.Seconds())+fmt.Sprintf(format, arguments...))
		steps := told
		grading.SetInput(func() string { return "in the last of these steps:\n" + strings.Join(steps, "\n") })
	}
	defer grading.SetInput(nil)
	defer func() {
		if r := recover(); r != nil {
			err = grading.Panicked(r)
		}
	}()
	for i, st := range story {
		at = i
		grading.Calling()
		switch st.kind {
		case wait:
			now += st.passes
			say("time passes")
			continue
		case publish:
			published++
			body := fmt.Sprintf("m%d", published)
			say("%s is published", body)
			want.Publish(now, body)
			q.Publish(now, body)
		case receive:
			d, ok := want.Receive(now, st.consumer)
			say("consumer %d calls Receive", st.consumer)
			got, gotOK := q.Receive(now, st.consumer)
			if gotOK != ok || ok && got != d {
				err = fmt.Errorf("Receive returned %s; want %s", describe(got, gotOK), describe(d, ok))
			}
			if ok {
				past = append(past, given{d, st.consumer})
			}
		default:
			d := given{Delivery{Number: 9, Attempt: 1}, st.consumer}
			if st.which < len(past) {
				d = past[len(past)-1-st.which]
			}
			if st.kind == meddle {
				d.to = st.consumer
				// Do not alter a delivery if its message has been removed. The queue keeps no record of
				// such deliveries, so it could validly return either of two errors.
				wrong := miswrite(d.Delivery, st.mistake)
				if !errors.Is(want.twin().Acknowledge(now, d.to, wrong.Number, max(wrong.Attempt, 1)), mq.ErrSettled) {
					d.Delivery = wrong
				}
			} else if want.twin().Acknowledge(now, d.to, d.Number, d.Attempt) != nil {
				continue
			}
			say("consumer %d acknowledges delivery %d of message %d", d.to, d.Attempt, d.Number)
			wanted := want.Acknowledge(now, d.to, d.Number, d.Attempt)
			err = sameError(q.Acknowledge(now, d.to, d.Number, d.Attempt), wanted)
		}
		if got, wanted := dead(), want.dead(); err == nil && !slices.Equal(got, wanted) {
			err = fmt.Errorf("Dead is %v; want %v", got, wanted)
		}
		if err != nil {
			return at, told, err
		}
	}
	return at, told, nil
}

func describe(d Delivery, ok bool) string {
	if !ok {
		return "nothing"
	}
	return fmt.Sprintf("delivery %d of message %d (%s)", d.Attempt, d.Number, d.Body)
}

// compare runs random operation sequences until the two queues produce different results. It then
// shrinks the failing sequence, and returns an error that lists the remaining steps.
func (s setting) compare(fresh func(lease time.Duration, limit uint32) (queue, func() []string), stories int) error {
	tell := func(story []step) (at int, told []string, err error) {
		q, dead := fresh(leaseTime, s.limit)
		return s.tell(q, dead, story)
	}
	for seed := range uint64(stories) {
		story := s.draw(rand.New(rand.NewPCG(seed, 0)))
		at, _, err := tell(story)
		if err == nil {
			continue
		}
		story = story[:at+1]
		for i := len(story) - 1; i >= 0; i-- {
			shorter := slices.Delete(slices.Clone(story), i, i+1)
			if at, _, err := tell(shorter); err != nil {
				story = shorter[:at+1]
				i = min(i, len(story))
			}
		}
		_, told, err := tell(story)
		text := fmt.Sprintf("the following steps reproduce the failure:\n%s\n%v", strings.Join(told, "\n"), err)
		return &grading.Counterexample{Text: text, Summary: fmt.Sprint(err)}
	}
	return nil
}
