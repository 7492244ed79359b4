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

// minMessages show a loss of one message in a thousand in 95 % of drills.
const minMessages = 3000

// topUp lets the publishers go on for at most some time, if a slow broker or machine has confirmed too few messages.
func (d *drill) topUp(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil && d.work.confirmed() < minMessages {
		_ = sleep(ctx, burstInterval)
	}
}

// lossBound returns the share of lost messages at which all of some messages arrive in 5 % of drills.
// It is about 3/messages, by the "rule of three".
func lossBound(messages int) float64 {
	return 1 - math.Pow(0.05, 1/float64(messages))
}

// explainCoverage adds to an ok how small a loss could have hidden, and what the drill has not tried.
func (d *drill) explainCoverage() {
	r := &d.result
	r.LossBound = lossBound(r.Confirmed)
	r.NotTested = d.notTested()
	r.Sentences = append(r.Sentences, fmt.Sprintf(
		"A random loss of less than 1 message in %d could have gone unnoticed (95 %% confidence).", int(1/r.LossBound)))
	var counts []string
	for _, k := range kinds {
		if n := d.count(k); n > 0 {
			counts = append(counts, names.Count(n, k.noun))
		}
	}
	if counts != nil {
		r.Sentences = append(r.Sentences, "A fault may also cause a loss only now and then. The drill had "+strings.Join(counts, ", ")+".")
	}
	r.Sentences = append(r.Sentences, "Not tested: "+strings.Join(r.NotTested, "; ")+".")
}

// count returns how many faults of a kind have happened.
func (d *drill) count(k *kind) (n int) {
	for _, f := range d.result.Faults {
		if f.Kind == k.name {
			n++
		}
	}
	return n
}

// notTested names the flaws that this drill could not have found.
func (d *drill) notTested() (flaws []string) {
	affectedAll := func(k *kind) bool {
		return slices.ContainsFunc(d.result.Faults, func(f Fault) bool { return f.Kind == k.name && f.affectsAll })
	}
	if !affectedAll(power) {
		flaws = append(flaws, "a late or missing sync of a file or folder, which needs a power failure of all servers")
	}
	if !affectedAll(power) && !affectedAll(kill) {
		flaws = append(flaws, "messages that are only in memory, which needs a kill of all servers")
	}
	if d.count(pause) == 0 {
		flaws = append(flaws, "pauses")
	}
	if d.count(partition) == 0 && d.Broker.Servers > 1 {
		flaws = append(flaws, "partitions")
	}
	return append(flaws, "torn writes", "full or damaged disks", "large messages")
}
