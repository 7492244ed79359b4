package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/history/promise"
	"quorumlab/internal/text/names"
	"quorumlab/internal/tools/drill/client"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// Result is the result of a drill, as --json prints it. Fields are added over time and never renamed.
type Result struct {
	Verdict     string `json:"verdict"`          // "ok", "violation" or "unknown"
	Reason      string `json:"reason,omitempty"` // why it is unknown
	Broker      string `json:"broker"`
	Protocol    string `json:"protocol"` // of the clients
	Seed        uint64 `json:"seed"`
	Confirmed   int    `json:"confirmed"`
	Unconfirmed int    `json:"unconfirmed"`
	Lost        int    `json:"lost"` // 0 if the queues could not be emptied
	Repeated    int    `json:"repeated"`
	Unexpected  int    `json:"unexpected"`
	// Waited is how many seconds the drill waited for missing messages, after the last fault was over.
	Waited float64 `json:"waited,omitempty"`
	// LossBound comes with an ok. A broker that loses a larger share of its messages at random passes in fewer than 5 % of drills.
	LossBound float64  `json:"loss_bound,omitempty"`
	NotTested []string `json:"not_tested,omitempty"` // comes with an ok
	Faults    []Fault  `json:"faults"`               // that have happened
	Skipped   []string `json:"skipped,omitempty"`    // says why faults were left out
	Sentences []string `json:"sentences"`            // for people; the first has the verdict
	Files     []string `json:"files"`                // the first is the page
	Data      string   `json:"data,omitempty"`       // the folder of the servers, if it was kept

	Outcome linearizability.Verdict `json:"-"` // Verdict as a value
}

// Fault is a fault that has happened. Its times are seconds since the clients began.
type Fault struct {
	Kind           string  `json:"kind"`
	Servers        string  `json:"servers"`
	Start          float64 `json:"start"`
	End            float64 `json:"end"`
	Forgotten      int     `json:"forgotten_writes"` // that were not synced at a power failure
	ForgottenNames int     `json:"forgotten_names"`  // creations, renames and removals that were not durable
	Lost           int     `json:"lost"`
	Repeated       int     `json:"repeated"`

	noun       string
	affectsAll bool
	checked    time.Duration   // A message that was sent before this time has arrived, or was missing after the fault.
	overtaken  []time.Duration // the same for the start of the fault, by publisher
}

func (f Fault) String() string {
	return fmt.Sprintf("the %s of %s at %.1f s", f.noun, f.Servers, f.Start)
}

// loss is a lost message, as the page lists it.
type loss struct {
	linearizability.Message
	Server    node.ID
	Confirmed float64 // seconds
	When      string
}

// operations returns the history for the model total-queue. A client of a history has one operation
// at a time, so each publisher is several clients. The consumers come after them.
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

// checkOffsets describes what the model kafka finds in the offsets of a log. The model total-queue
// has the other anomalies, and allows repetitions.
func (d *drill) checkOffsets() (sentences []string) {
	var h []promise.LogOperation
	for _, m := range d.work.history() {
		if m.confirmed {
			h = append(h, promise.LogOperation{Sends: []promise.Record{{Key: m.Key, Offset: m.offset, Value: m.Value}},
				Operation: promise.Operation{Client: fmt.Sprint(m.publisher), Call: int64(m.sent), Return: int64(m.completed), Outcome: linearizability.OutcomeOK}})
		}
		for _, at := range slices.Concat(m.earlier, m.deliveries) {
			h = append(h, promise.LogOperation{Polls: []promise.Record{{Key: m.Key, Offset: at.offset, Value: m.Value}}, From: map[string]int64{m.Key: at.offset},
				Operation: promise.Operation{Client: m.Key, Call: int64(at.at), Return: int64(at.at), Outcome: linearizability.OutcomeOK}})
		}
	}
	for _, a := range promise.Kafka(h).Anomalies {
		if a.Name == "inconsistent-offsets" || a.Name == "nonmonotonic-send" {
			when := d.after(d.faultsBefore(time.Duration(max(h[a.Operations[0]].Call, h[a.Operations[1]].Call))))
			sentences = append(sentences, when+", the offsets were wrong. "+a.Text)
		}
	}
	return sentences
}

// computeVerdict completes the result, once the clients have stopped. A failure is why the drill is incomplete.
func (d *drill) computeVerdict(failure error) error {
	total, err := linearizability.CheckTotalQueue(d.operations())
	if err != nil {
		return err
	}
	missing, unchecked := len(total.Lost), "The order of messages was not checked."
	if !d.drained {
		total.Lost = nil // They may still be in the queue.
	}
	if d.work.protocol.IsLog {
		d.broken = d.checkOffsets()
		unchecked = "The model kafka checked that offsets keep their records and each publisher's order. Consumer groups and transactions were not checked."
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
		r.Reason = cmp.Or(r.Reason, "the queues with priorities, expiry and a length limit could never be filled and read")
	}
	summary := fmt.Sprintf("none of %s was lost in %s", names.Count(r.Confirmed, "confirmed message"), names.Count(len(r.Faults), "fault"))
	r.Outcome = linearizability.VerdictViolation
	switch {
	case r.Lost > 0:
		summary = fmt.Sprintf("%s lost %d of %s; the drill waited %.0f s for a late delivery", r.Broker, r.Lost, names.Count(r.Confirmed, "confirmed message"), r.Waited)
	case r.Unexpected > 0:
		summary = r.Broker + " delivered something that was never sent"
	case len(d.broken) > 0:
		summary = r.Broker + " broke the rules of a queue or log"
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
		say(true, "The consumers got %s that no client had sent, such as %s in %s.", names.Count(r.Unexpected, "message"), total.Unexpected[0].Value, total.Unexpected[0].Key)
	}
	say(!d.drained && missing > 0, "%s had not arrived when the drill ended. Whether the broker had lost them was not checked.", names.Count(missing, "confirmed message"))
	say(r.Unconfirmed > 0, "The publishers got no confirmation for %s. The broker may keep or drop those.", names.Count(r.Unconfirmed, "message"))
	say(d.checked > 0 && d.broken == nil, "Priorities, expiry and length limits held across %s.", names.Count(d.checked, "fault"))
	say(d.drained, "The model total-queue checked the history for lost and made-up messages. %s", unchecked)
	say(r.Lost > 0, "A message counts as lost when newer ones have overtaken it for %g s. If the broker can need longer to deliver it, raise patience in its description.", d.patience().Seconds())
	say(d.work.advice == "" && slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Lost > 0 && f.Forgotten+f.ForgottenNames > 0 }),
		"The drill's disk ignores sync and syncfs. If the broker uses those instead of fsync, a real disk would keep more.")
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

// after begins a sentence about the time after a number of faults.
func (d *drill) after(faults int) string {
	if faults == 0 {
		return "Before the first fault"
	}
	return "After " + d.result.Faults[faults-1].String()
}

// explainLosses says after which fault each message was first missing.
func (d *drill) explainLosses(lost []linearizability.Message) (sentences []string) {
	faults := d.result.Faults
	groups := make([][]*message, 2*len(faults)+1) // before and after each fault
	var returned []*message
	for _, name := range lost {
		m := d.work.messages[name]
		if m.returned {
			returned = append(returned, m)
			continue
		}
		i, wasRead := 0, len(m.earlier) > 0 // A record that was read after a fault has survived it.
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
		when := "Without a further fault"
		if i%2 == 1 {
			when, faults[i/2].Lost = "After "+faults[i/2].String(), len(group)
		} else if i/2 < len(faults) {
			when = "Already before " + faults[i/2].String()
		}
		sentences = append(sentences, d.explainLoss(when, group))
	}
	if len(returned) > 0 {
		sentences = append(sentences, d.explainLoss("After a consumer closed its connection without acknowledging", returned))
	}
	return sentences
}

// explainLoss describes messages that were lost together, and notes them for the page.
func (d *drill) explainLoss(when string, group []*message) string {
	slices.SortFunc(group, func(a, b *message) int { return cmp.Compare(a.completed, b.completed) })
	for _, m := range group {
		d.losses = append(d.losses, loss{m.Message, m.server(), m.completed.Seconds(), when})
	}
	first, last := group[0], group[len(group)-1]
	if first == last {
		return fmt.Sprintf("%s, the broker had lost 1 message that it had confirmed at %.2f s. It is %q in %s.", when, first.completed.Seconds(), first.Value, first.Key)
	}
	return fmt.Sprintf("%s, the broker had lost %s that it had confirmed between %.2f and %.2f s. The first is %q in %s.",
		when, names.Count(len(group), "message"), first.completed.Seconds(), last.completed.Seconds(), first.Value, first.Key)
}

// explainRepetitions says after which fault messages arrived again.
func (d *drill) explainRepetitions(repeated []linearizability.Message) (sentences []string) {
	counts := make([]int, len(d.result.Faults)+1)
	for _, name := range slices.Compact(repeated) {
		m := d.work.messages[name]
		for _, again := range m.deliveries[1:] {
			at := again.at
			if d.work.protocol.IsLog { // It was stored twice while it was sent.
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
			sentences = append(sentences, fmt.Sprintf("%s, the broker repeated %s, which at-least-once delivery allows.", d.after(i), names.Count(n, "message")))
		}
	}
	return sentences
}
