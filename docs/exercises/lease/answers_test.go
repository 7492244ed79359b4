package lease

import (
	"os"
	"strings"
	"testing"
	"time"

	"quorumlab/docs/exercises/grading"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
)

func solution(lease time.Duration, limit uint32) (queue, func() []string) {
	o := newOracle(lease, limit)
	return o, o.dead
}

// TestGaps checks that the unmodified skeleton earns no points.
func TestGaps(t *testing.T) {
	grading.NotNow(t)
	source, err := os.ReadFile("lease.go")
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(source), "// GAP") {
		if earned, _ := grading.Grade(parts(exercise, 300)).Points(); earned > 0 {
			t.Errorf("the skeleton earns %d points; want 0", earned)
		}
	}
}

// TestSolution checks that the queue in package mq earns full points.
func TestSolution(t *testing.T) {
	grading.NotNow(t)
	if r := grading.Grade(parts(solution, 100)); !r.Done() {
		t.Error(r)
	}
}

// complete is a solution to the exercise, with an optional injected bug. It depends only on the
// exported types in lease.go, because students may change everything else in that file.
type complete struct {
	lease    time.Duration
	limit    uint32
	dead     []string
	last     uint64
	messages []*entry // sorted by message number
	flaw     string
}

type entry struct {
	number   uint64
	body     string
	attempts uint32
	leased   bool
	holder   Consumer
	until    time.Duration
}

func (q *complete) Publish(now time.Duration, body string) {
	q.expire(now)
	q.last++
	q.messages = append(q.messages, &entry{number: q.last, body: body})
}

func (q *complete) Receive(now time.Duration, consumer Consumer) (Delivery, bool) {
	q.expire(now)
	for i := range q.messages {
		m := q.messages[i]
		if q.flaw == "newest first" {
			m = q.messages[len(q.messages)-1-i]
		}
		if m.leased && q.flaw != "leased twice" {
			continue
		}
		m.leased, m.holder, m.until = true, consumer, now+q.lease
		m.attempts++
		return Delivery{m.number, m.attempts, m.body}, true
	}
	if q.flaw == "fills in what is not delivered" { // not a bug, because callers ignore the Delivery when ok is false
		return Delivery{Number: q.last, Attempt: 1}, false
	}
	return Delivery{}, false
}

func (q *complete) Acknowledge(now time.Duration, consumer Consumer, number uint64, attempt uint32) error {
	q.expire(now)
	if number == 0 || number > q.last || attempt == 0 {
		return mq.ErrUnknownLease
	}
	for i, m := range q.messages {
		switch {
		case m.number != number:
			continue
		case attempt > m.attempts:
			return mq.ErrUnknownLease
		case !m.leased, attempt < m.attempts && q.flaw != "any attempt":
			return mq.ErrLeaseExpired
		case m.holder != consumer && q.flaw != "any holder":
			return mq.ErrNotHolder
		}
		q.messages = append(q.messages[:i:i], q.messages[i+1:]...)
		return nil
	}
	return mq.ErrSettled
}

func (q *complete) expire(now time.Duration) {
	for {
		first := -1
		for i, m := range q.messages {
			if m.leased && (m.until < now || m.until == now && q.flaw != "a moment late") && (first < 0 || m.until < q.messages[first].until) {
				first = i
			}
		}
		if first < 0 {
			return
		}
		m := q.messages[first]
		m.leased = false
		if m.attempts < q.limit && q.flaw != "to the end" || q.flaw == "no limit" {
			continue
		}
		q.messages = append(q.messages[:first:first], q.messages[first+1:]...)
		if q.flaw == "to the end" && m.attempts < q.limit {
			q.messages = append(q.messages, m)
			continue
		}
		q.dead = append(q.dead, m.body)
	}
}

// TestFlaws checks that each injected bug fails the expected part, and that the failure report is
// short.
func TestFlaws(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	stories := 150
	for flaw, part := range map[string]string{
		"":                               "",
		"fills in what is not delivered": "",
		"newest first":                   "order",
		"leased twice":                   "order",
		"a moment late":                  "expiry",
		"to the end":                     "expiry",
		"any attempt":                    "late",
		"any holder":                     "late",
		"no limit":                       "limit",
	} {
		t.Run(flaw, func(t *testing.T) {
			first := ""
			for _, m := range grading.Grade(parts(func(lease time.Duration, limit uint32) (queue, func() []string) {
				q := &complete{lease: lease, limit: limit, flaw: flaw}
				return q, func() []string { return q.dead }
			}, stories)) {
				if m.Wrong != "" && first == "" {
					first = m.Part.Name
					if strings.Count(m.Wrong, "\n") > 9 {
						t.Error("the failure report is too long:", m.Wrong)
					}
				}
			}
			if first != part {
				t.Errorf("first failed part: got %q, want %q", first, part)
			}
		})
	}
}
