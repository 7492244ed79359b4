package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/text/names"
	"quorumlab/internal/tools/drill/client"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// Result is the outcome of a drill, as printed by "drill --json".
type Result struct {
	Verdict     string `json:"verdict"`          // "ok", "violation" or "unknown"
	Reason      string `json:"reason,omitempty"` // why the verdict is unknown
	Broker      string `json:"broker"`
	Protocol    string `json:"protocol"` // client protocol
	Seed        uint64 `json:"seed"`
	Confirmed   int    `json:"confirmed"`
	Unconfirmed int    `json:"unconfirmed"`
	Lost        int    `json:"lost"` // 0 if the queues could not be drained
	Repeated    int    `json:"repeated"`
	Unexpected  int    `json:"unexpected"`
	// Waited is the number of seconds that the drill waited for missing messages after the last
	// fault ended.
	Waited float64 `json:"waited,omitempty"`
	// LossBound is the upper 95 % confidence bound on the loss rate, and is set only if the verdict
	// is ok. A broker that randomly loses a larger fraction of its messages would pass fewer than
	// 5 % of drills.
	LossBound float64  `json:"loss_bound,omitempty"`
	NotTested []string `json:"not_tested,omitempty"` // untested kinds of defect; set only if the verdict is ok
	Faults    []Fault  `json:"faults"`               // faults that were injected
	Skipped   []string `json:"skipped,omitempty"`    // reasons why some kinds of fault were skipped
	Sentences []string `json:"sentences"`            // human-readable report, starting with the verdict
	Files     []string `json:"files"`                // files written, starting with the HTML report
	Data      string   `json:"data,omitempty"`       // the servers' root directory, if it was kept

	Outcome linearizability.Verdict `json:"-"` // typed form of Verdict
}

// Fault describes a fault that was injected. Start and End are in seconds since the clients
// started.
type Fault struct {
	Kind           string  `json:"kind"`
	Servers        string  `json:"servers"`
	Start          float64 `json:"start"`
	End            float64 `json:"end"`
	Forgotten      int     `json:"forgotten_writes"` // unsynced writes discarded by a power failure
	ForgottenNames int     `json:"forgotten_names"`  // non-durable file creations, renames and removals that were undone
	Lost           int     `json:"lost"`
	Repeated       int     `json:"repeated"`

	noun       string
	affectsAll bool
	// checked is a send time that separates the losses caused by this fault from later ones. Once
	// the broker had recovered, every message sent before that time had been delivered or was known
	// to be missing.
	checked time.Duration
	// overtaken holds, for each publisher, the send time of its newest message that had been
	// delivered when the fault started.
	overtaken []time.Duration
}

func (f Fault) String() string {
	return fmt.Sprintf("the %s of %s at %.1f s", f.noun, f.Servers, f.Start)
}

// loss describes a lost message for the HTML report.
type loss struct {
	linearizability.Message
	Server    node.ID
	Confirmed float64 // time of the publisher confirm, in seconds
	When      string
}

// operations converts the ledger to a history for the total-queue model. A client in a history can
// have only one operation in flight, so each publisher is represented by multiple clients.
// Consumers are numbered after the publishers.
func (d *drill) operations() (h linearizability.History) {
	for _, m := range d.work.history() {
		if m.publisher != noPublisher {
			sender := m.publisher*client.MaxInFlight + m.number%client.MaxInFlight
			op := linearizability.Operation{Client: sender, Key: m.Key, Input: linearizability.Enqueue{Value: m.Value}, Call: int64(m.sent), Outcome: linearizability.OutcomeUnknown}
			if m.confirmed {
				op.Return, op.Outcome = int64(m.completed), linearizability.OutcomeOK
			}
			h = append(h, op)
		}
		for _, at := range m.deliveries {
			h = append(h, linearizability.Operation{Client: len(d.work.newest)*client.MaxInFlight + slices.Index(queues, m.Key), Key: m.Key,
				Input: linearizability.Dequeue{}, Output: m.Value, Call: int64(at.at), Return: int64(at.at), Outcome: linearizability.OutcomeOK})
		}
	}
	slices.SortStableFunc(h, func(a, b linearizability.Operation) int { return cmp.Compare(a.Call, b.Call) })
	return h
}

// checkOffsets checks a log's offsets with the kafka model, and describes any offset anomalies.
// Other anomalies are left to the total-queue model, which permits duplicates.
func (d *drill) checkOffsets() (sentences []string) {
	var h []consistency.LogOperation
	for _, m := range d.work.history() {
		if m.confirmed {
			h = append(h, consistency.LogOperation{Sends: []consistency.Record{{Key: m.Key, Offset: m.offset, Value: m.Value}},
				Operation: consistency.Operation{Client: fmt.Sprint(m.publisher), Call: int64(m.sent), Return: int64(m.completed), Outcome: linearizability.OutcomeOK}})
		}
		for _, at := range slices.Concat(m.earlier, m.deliveries) {
			h = append(h, consistency.LogOperation{Polls: []consistency.Record{{Key: m.Key, Offset: at.offset, Value: m.Value}}, From: map[string]int64{m.Key: at.offset},
				Operation: consistency.Operation{Client: m.Key, Call: int64(at.at), Return: int64(at.at), Outcome: linearizability.OutcomeOK}})
		}
	}
	for _, a := range consistency.Kafka(h).Anomalies {
		if a.Name == "inconsistent-offsets" || a.Name == "nonmonotonic-send" {
			when := d.after(d.faultsBefore(time.Duration(max(h[a.Operations[0]].Call, h[a.Operations[1]].Call))))
			sentences = append(sentences, when+", the log's offsets were inconsistent. "+a.Text)
		}
	}
	return sentences
}

// computeVerdict fills in the result after the clients have stopped. If the drill could not be
// completed, failure is the reason.
func (d *drill) computeVerdict(failure error) error {
	total, err := linearizability.CheckTotalQueue(d.operations())
	if err != nil {
		return err
	}
	missing, unchecked := len(total.Lost), "Message order was not checked."
	if !d.drained {
		total.Lost = nil // The missing messages may still be in the queue.
	}
	if d.work.protocol.IsLog {
		d.broken = d.checkOffsets()
		unchecked = "The kafka model checked that the record at each offset never changes, and that each publisher's records stay in order. Consumer groups and transactions were not checked."
	}
	r := &d.result
	r.Confirmed, r.Unconfirmed = total.Acknowledged, total.Attempted-total.Acknowledged
	r.Lost = len(total.Lost)
	r.Repeated = len(total.Duplicated)
	r.Unexpected = len(total.Unexpected)
	switch {
	case failure != nil:
		r.Reason = failure.Error()
	case r.Confirmed == 0:
		r.Reason = "no message was confirmed"
	case d.hasRules() && d.checked == 0:
		r.Reason = cmp.Or(r.Reason, "the queues that test priorities, expiry and length limits could not be filled and read")
	}
	summary := fmt.Sprintf("none of %s was lost across %s", names.Count(r.Confirmed, "confirmed message"), names.Count(len(r.Faults), "fault"))
	r.Outcome = linearizability.VerdictViolation
	switch {
	case r.Lost > 0:
		summary = fmt.Sprintf("%s lost %d of %s; the drill waited %.0f s for late deliveries", r.Broker, r.Lost, names.Count(r.Confirmed, "confirmed message"), r.Waited)
	case r.Unexpected > 0:
		summary = r.Broker + " delivered a message that was never sent"
	case len(d.broken) > 0:
		summary = r.Broker + " violated a queue or log guarantee"
	case r.Reason != "" && r.Confirmed > 0 && missing == 0:
		r.Outcome, summary = linearizability.VerdictUnknown, r.Reason+"; "+summary
	case r.Reason != "":
		r.Outcome, summary = linearizability.VerdictUnknown, r.Reason
	default:
		r.Outcome = linearizability.VerdictOK
	}
	r.Verdict = r.Outcome.String()
	r.Sentences = []string{r.Verdict + ": " + summary}
	if r.Outcome == linearizability.VerdictOK {
		d.explainCoverage()
	}
	r.Sentences = slices.Concat(r.Sentences, d.explainLosses(total.Lost), d.broken, d.explainRepetitions(total.Duplicated))
	say := func(when bool, format string, values ...any) {
		if when {
			r.Sentences = append(r.Sentences, fmt.Sprintf(format, values...))
		}
	}
	if r.Unexpected > 0 {
		say(true, "The consumers received %s that no client had sent, such as %s in %s.", names.Count(r.Unexpected, "message"), total.Unexpected[0].Value, total.Unexpected[0].Key)
	}
	say(!d.drained && missing > 0, "%s had not been delivered when the drill ended, so message loss could not be checked.", names.Count(missing, "confirmed message"))
	say(r.Unconfirmed > 0, "The publishers received no confirmation for %s. The broker is allowed to keep or drop unconfirmed messages.", names.Count(r.Unconfirmed, "message"))
	say(d.checked > 0 && d.broken == nil, "Priorities, expiry and length limits held across %s.", names.Count(d.checked, "fault"))
	say(d.drained, "The total-queue model checked the history for lost and unexpected messages. %s", unchecked)
	say(r.Lost > 0, "A message is considered lost if newer messages keep arriving without it for %g s. If the broker can take longer to deliver a message, increase patience in its description.", d.patience().Seconds())
	say(d.work.advice == "" && slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Lost > 0 && f.Forgotten+f.ForgottenNames > 0 }),
		"The drill's simulated disk ignores sync and syncfs. If the broker uses them instead of fsync, a real disk would retain more data.")
	say(r.Lost > 0 && d.work.advice != "", "%s", strings.TrimSpace(d.work.advice))
	if r.Outcome == linearizability.VerdictViolation {
		say(failure != nil, "The drill is incomplete: %v.", failure)
		r.Reason = ""
	}
	r.Sentences = append(r.Sentences, r.Skipped...)
	return nil
}

func (d *drill) faultsBefore(t time.Duration) int {
	n, _ := slices.BinarySearchFunc(d.result.Faults, t.Seconds(), func(f Fault, t float64) int { return cmp.Compare(f.Start, t) })
	return n
}

// after returns a sentence opening, such as "After the kill of S1 at 2.0 s", for the period after
// the given number of faults.
func (d *drill) after(faults int) string {
	if faults == 0 {
		return "Before the first fault"
	}
	return "After " + d.result.Faults[faults-1].String()
}

// explainLosses groups the lost messages by the fault after which they went missing, and returns a
// sentence for each group.
func (d *drill) explainLosses(lost []linearizability.Message) (sentences []string) {
	faults := d.result.Faults
	groups := make([][]*message, 2*len(faults)+1) // groups for before and after each fault
	var returned []*message
	for _, name := range lost {
		m := d.work.messages[name]
		if m.returned {
			returned = append(returned, m)
			continue
		}
		i, wasRead := 0, len(m.earlier) > 0 // A record that was read after a fault must have survived that fault.
		for i < len(faults) && (faults[i].checked < m.sent || wasRead && faults[i].End < m.lastSeen.Seconds()) {
			i++
		}
		group := 2 * i
		if i < len(faults) && (wasRead || m.sent > faults[i].overtaken[m.publisher]) {
			group++
		}
		groups[group] = append(groups[group], m)
	}
	for i, group := range groups {
		if len(group) == 0 {
			continue
		}
		when := "With no subsequent fault"
		if i%2 == 1 {
			when, faults[i/2].Lost = "After "+faults[i/2].String(), len(group)
		} else if i/2 < len(faults) {
			when = "Before " + faults[i/2].String()
		}
		sentences = append(sentences, d.explainLoss(when, group))
	}
	if len(returned) > 0 {
		sentences = append(sentences, d.explainLoss("After a consumer closed its connection without acknowledging", returned))
	}
	return sentences
}

// explainLoss returns a sentence about a group of messages that were lost together, and records
// them for the HTML report.
func (d *drill) explainLoss(when string, group []*message) string {
	slices.SortFunc(group, func(a, b *message) int { return cmp.Compare(a.completed, b.completed) })
	for _, m := range group {
		d.losses = append(d.losses, loss{m.Message, m.server(), m.completed.Seconds(), when})
	}
	first, last := group[0], group[len(group)-1]
	if first == last {
		return fmt.Sprintf("%s, the broker had lost 1 message that it had confirmed at %.2f s: %q in %s.", when, first.completed.Seconds(), first.Value, first.Key)
	}
	return fmt.Sprintf("%s, the broker had lost %s that it had confirmed between %.2f and %.2f s. The first is %q in %s.",
		when, names.Count(len(group), "message"), first.completed.Seconds(), last.completed.Seconds(), first.Value, first.Key)
}

// explainRepetitions counts the duplicate deliveries that followed each fault, and returns a
// sentence for each non-zero count.
func (d *drill) explainRepetitions(repeated []linearizability.Message) (sentences []string) {
	counts := make([]int, len(d.result.Faults)+1)
	for _, name := range slices.Compact(repeated) {
		m := d.work.messages[name]
		for _, again := range m.deliveries[1:] {
			at := again.at
			// A log-based broker creates a duplicate when the record is published, not when it is
			// read.
			if d.work.protocol.IsLog {
				at = m.completed
			}
			counts[d.faultsBefore(at)]++
		}
	}
	for i, n := range counts {
		if i > 0 {
			d.result.Faults[i-1].Repeated = n
		}
		if n > 0 {
			sentences = append(sentences, fmt.Sprintf("%s, the broker duplicated %s, which at-least-once delivery allows.", d.after(i), names.Count(n, "message")))
		}
	}
	return sentences
}
