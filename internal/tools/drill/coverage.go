package drill

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/names"
)

// minMessages is the number of messages that a test must send to detect a loss rate of 1 in 1,000
// with 95 % probability.
const minMessages = 3000

// topUp keeps the publishers running, for at most limit, until minMessages have been confirmed.
// This compensates for a slow broker or machine.
func (d *drill) topUp(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil && d.work.confirmed() < minMessages {
		_ = sleep(ctx, burstInterval)
	}
}

// lossBound returns the upper 95 % confidence bound on the loss rate, given that all of the
// messages arrived. By the "rule of three", the bound is approximately 3/messages.
func lossBound(messages int) float64 {
	return 1 - math.Pow(0.05, 1/float64(messages))
}

// explainCoverage adds the caveats for an ok verdict: the largest loss rate that could have gone
// undetected, and the kinds of failure that were not tested.
func (d *drill) explainCoverage() {
	r := &d.result
	r.LossBound = lossBound(r.Confirmed)
	r.NotTested = d.notTested()
	r.Sentences = append(r.Sentences, fmt.Sprintf(
		"A random loss rate below 1 in %d messages could have gone undetected (95 %% confidence).", int(1/r.LossBound)))
	var counts []string
	for _, k := range kinds {
		if n := d.count(k); n > 0 {
			counts = append(counts, names.Count(n, k.noun))
		}
	}
	if counts != nil {
		r.Sentences = append(r.Sentences, "A fault may also lose messages only occasionally. This drill injected "+strings.Join(counts, ", ")+".")
	}
	r.Sentences = append(r.Sentences, "Not tested: "+strings.Join(r.NotTested, "; ")+".")
}

// count returns the number of faults of kind k that have been injected.
func (d *drill) count(k *kind) (n int) {
	for _, f := range d.result.Faults {
		if f.Kind == k.name {
			n++
		}
	}
	return n
}

// notTested lists the kinds of defect that this drill could not have detected.
func (d *drill) notTested() (flaws []string) {
	affectedAll := func(k *kind) bool {
		return slices.ContainsFunc(d.result.Faults, func(f Fault) bool { return f.Kind == k.name && f.affectsAll })
	}
	if !affectedAll(power) {
		flaws = append(flaws, "late or missing file and directory syncs (requires a power failure on all servers)")
	}
	if !affectedAll(power) && !affectedAll(kill) {
		flaws = append(flaws, "messages held only in memory (requires killing all servers)")
	}
	if d.count(pause) == 0 {
		flaws = append(flaws, "pauses")
	}
	if d.count(partition) == 0 && d.Broker.Servers > 1 {
		flaws = append(flaws, "partitions")
	}
	return append(flaws, "torn writes", "full or corrupt disks", "large messages")
}
