package queue

import (
	"slices"

	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// unprocessed returns the messages without a lease that consumers have received and not processed. Their queue
// has forgotten them, so only the consumers know whether they are still held, or were lost in a crash.
func (c *driver) unprocessed(faults sim.Schedule) (held, lost []mqjudge.Work) {
	latest := make(map[int]*receiver)
	for _, r := range c.withoutLeases {
		latest[r.number] = r
	}
	someStayDown := slices.ContainsFunc(faults, func(f sim.Fault) bool {
		_, end := f.Window()
		return sim.TraitsOf(f).Stops != "" && (end == 0 || end > c.Now())
	})
	for _, r := range c.withoutLeases {
		hasRestarted := latest[r.number] != r
		isDown := someStayDown && r.wakesAt < c.Now()
		for _, j := range r.jobs {
			work := mqjudge.Work{Queue: r.Queue, Value: string(j.Body)}
			if hasRestarted || isDown {
				lost = append(lost, work)
			} else {
				held = append(held, work)
			}
		}
	}
	if c.handlers != nil {
		lost = append(lost, c.handlers.lost...)
	}
	return held, lost
}

// worksWithoutLease reports whether a consumer is still working on a message that its queue has forgotten.
func (c *driver) worksWithoutLease() bool {
	return slices.ContainsFunc(c.withoutLeases, func(r *receiver) bool { return len(r.jobs) > 0 && r.wakesAt >= c.Now() })
}
