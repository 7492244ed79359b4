package queue

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/checkers/effects"
	"quorumlab/mq"
	"quorumlab/sim"
)

// A sim.CrashPoint with sim.ByDisconnect makes a producer lose one publisher confirm. The producer
// retries only that message, so the fault creates a duplicate but no backlog.

// retry is a message that a producer will publish again, because it lost the confirm.
type retry struct {
	body []byte
	due  time.Duration
}

// confirm records when a producer received a publisher confirm.
type confirm struct {
	body string
	at   time.Duration
}

// RetryingProducers returns the numbers of the producers that store a message twice if they lose
// its confirm.
func (d *driver) RetryingProducers() (numbers []int) {
	for i, role := range d.Roles {
		p, publishes := role.(Publisher)
		if publishes && p.Log == "" && p.Producer == 0 && d.topology.Queues[p.Key].Contract != mq.AtMostOnce {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// passConfirms gives a fault the chance to lose the confirm of each of the given messages.
func (p *publisher) passConfirms(bodies [][]byte) {
	d, h := p.driver, p.driver.handlers
	if h == nil || p.abandons || !slices.Contains(d.RetryingProducers(), p.number) {
		return
	}
	for _, body := range bodies {
		h.confirms[p.number] = append(h.confirms[p.number], confirm{string(body), d.Now()})
		for _, trap := range h.world.Traps(p.env.ID()) {
			h.confirmCounts[trap]++
			if trap.Fault.By == sim.ByDisconnect && h.confirmCounts[trap] == max(trap.Fault.Call, 1) {
				p.loseConfirm(trap, body)
			}
		}
	}
}

func (p *publisher) loseConfirm(trap *sim.Trap, body []byte) {
	d := p.driver
	d.handlers.world.Strike(trap, "", 0)
	s := d.recordStrike(trap.Fault, p.number, nil)
	m := d.messageOf(string(body))
	m.lostConfirm = true
	d.record.Tell(p.number, effects.LostConfirm{Body: m.body})
	m.life.Disturbed = true
	m.life.Actions = append(m.life.Actions, effects.Action{Kind: effects.Unconfirmed, At: d.Now(), Client: p.number})
	d.logEvent(m.origin, effects.Injected, "The queue had stored %q, but its publisher confirm to C%d was lost", body, p.number)
	p.outbox.retries = append(p.outbox.retries, retry{body, s.end})
	slices.SortStableFunc(p.outbox.retries, func(a, b retry) int { return cmp.Compare(a.due, b.due) })
	p.awaitRetry()
}

func (p *publisher) awaitRetry() {
	if len(p.outbox.retries) > 0 {
		p.env.SetTimer(publishTimer, max(0, p.outbox.retries[0].due-p.driver.Now()))
	}
}

// publishRetry publishes the oldest message whose confirm was lost.
func (p *publisher) publishRetry() {
	body := p.outbox.retries[0].body
	p.outbox.retries = p.outbox.retries[1:]
	const format = "C%d retried publishing %q, so the queue stored a duplicate"
	p.driver.logEvent(p.driver.messageOf(string(body)).origin, effects.Routine, format, p.number, body)
	p.enqueue(body)
	p.awaitRetry()
}
