package lab

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/latency"
	"quorumlab/scenarios/mqjudge"
)

// QueueCounts counts the messages of a queue, and the records of its logs, as clients saw them.
// New fields may be added, but fields are never renamed.
type QueueCounts struct {
	Confirmed      int `json:"confirmed"`      // their publishers were told that they are stored
	Delivered      int `json:"delivered"`      // at least once
	NeverDelivered int `json:"neverDelivered"` // although confirmed: lost, expired or purged
	Duplicated     int `json:"duplicated"`     // delivered more than once
	Reordered      int `json:"reordered"`      // delivered after a younger message of the same publisher
	// Redelivered counts deliveries after a message's first. RedeliveredAfterMs has the times
	// since the previous delivery. A sweep only has the count.
	Redelivered        int        `json:"redelivered"`
	RedeliveredAfterMs *LatencyMs `json:"redeliveredAfterMs,omitempty"`

	WorkedTwice int `json:"workedTwice"` // messages that consumers worked on more than once
	WorksAtOnce int `json:"worksAtOnce"` // how often two consumers worked on a message at the same time
	Refused     int `json:"refused"`     // acknowledgements and similar requests after the lease had ended

	// DeadLetters counts delivered dead letters, and DeadLettersBy counts them by reason.
	// GoodDeadLetters are messages that a consumer could have processed. They reached the
	// delivery limit because their consumers returned them, were too slow, or crashed, for
	// example on a poisoned message beside them.
	DeadLetters     int            `json:"deadLetters"`
	DeadLettersBy   map[string]int `json:"deadLettersBy,omitempty"`
	GoodDeadLetters int            `json:"goodDeadLetters"`

	MaxDepth int `json:"maxDepth"` // largest number of messages in a queue, waiting or leased
	MaxLag   int `json:"maxLag"`   // largest number of records that a group had not committed
}

// queueCounts returns the counts of a record, or nil if there is none.
func queueCounts(m *mqjudge.Record) *QueueCounts {
	if m == nil {
		return nil
	}
	c := &QueueCounts{
		Confirmed: m.Confirmed, Delivered: m.Delivered, NeverDelivered: m.Lost + m.Left, Duplicated: m.Duplicated, Reordered: m.Reordered,
		Redelivered: len(m.Redelivered), WorkedTwice: m.WorkedTwice(), WorksAtOnce: m.WorksAtOnce(), Refused: m.Refused,
		DeadLetters: m.Dead, GoodDeadLetters: m.DeadGood, MaxDepth: highest(m.Depth), MaxLag: highest(m.Lag),
	}
	if len(m.RedeliveredAfter) > 0 {
		after := latencyMs(latency.NewSample(m.RedeliveredAfter, nil))
		c.RedeliveredAfterMs = &after
	}
	for _, t := range m.Messages {
		if t.Dead {
			if c.DeadLettersBy == nil {
				c.DeadLettersBy = make(map[string]int)
			}
			c.DeadLettersBy[t.Reason.String()]++
		}
	}
	return c
}

func highest(all []mqjudge.Series) (result int) {
	for _, s := range all {
		result = max(result, slices.Max(s.To))
	}
	return result
}

// plus adds the counts of another run. Either may be nil.
func (c *QueueCounts) plus(other *QueueCounts) *QueueCounts {
	if other == nil {
		return c
	}
	var sum QueueCounts
	if c != nil {
		sum = *c
	}
	sum.Confirmed += other.Confirmed
	sum.Delivered += other.Delivered
	sum.NeverDelivered += other.NeverDelivered
	sum.Duplicated += other.Duplicated
	sum.Reordered += other.Reordered
	sum.Redelivered += other.Redelivered
	sum.WorkedTwice += other.WorkedTwice
	sum.WorksAtOnce += other.WorksAtOnce
	sum.Refused += other.Refused
	sum.DeadLetters += other.DeadLetters
	sum.GoodDeadLetters += other.GoodDeadLetters
	sum.MaxDepth, sum.MaxLag = max(sum.MaxDepth, other.MaxDepth), max(sum.MaxLag, other.MaxLag)
	by := make(map[string]int)
	for _, counts := range []map[string]int{sum.DeadLettersBy, other.DeadLettersBy} {
		for reason, n := range counts {
			by[reason] += n
		}
	}
	if len(by) > 0 {
		sum.DeadLettersBy = by
	}
	return &sum
}

// String returns the lines that `quorumlab run` prints. It is empty for nil.
func (c *QueueCounts) String() string {
	if c == nil {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "  queue           %d confirmed, %d delivered, %d never delivered, %d delivered more than once, %d out of order\n",
		c.Confirmed, c.Delivered, c.NeverDelivered, c.Duplicated, c.Reordered)
	if c.NeverDelivered > 0 {
		fmt.Fprintln(&b, "                  a queue's own rules can drop messages, such as expiry or delivery at most once; any other loss is a violation")
	}
	if c.MaxDepth > 0 {
		fmt.Fprintf(&b, "  longest queue   %d messages, waiting or leased\n", c.MaxDepth)
	}
	if c.MaxLag > 0 {
		fmt.Fprintf(&b, "  largest lag     %d records that a group had not committed\n", c.MaxLag)
	}
	if c.Redelivered > 0 {
		fmt.Fprintf(&b, "  redeliveries    %d", c.Redelivered)
		if after := c.RedeliveredAfterMs; after != nil {
			fmt.Fprintf(&b, ", p50 %.0f ms after the previous delivery", after.P50)
		}
		fmt.Fprintln(&b)
	}
	if c.WorkedTwice+c.Refused > 0 {
		fmt.Fprintf(&b, "  consumers       %d messages processed more than once, %d times by two at once; %d acknowledged too late\n",
			c.WorkedTwice, c.WorksAtOnce, c.Refused)
	}
	if c.DeadLetters > 0 {
		var by []string
		for _, reason := range sortedKeys(c.DeadLettersBy) {
			by = append(by, fmt.Sprintf("%s %d", reason, c.DeadLettersBy[reason]))
		}
		fmt.Fprintf(&b, "  dead letters    %d (%s), %d of them good messages\n", c.DeadLetters, strings.Join(by, ", "), c.GoodDeadLetters)
	}
	return b.String()
}
