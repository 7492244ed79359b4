package steer

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"

	"quorumlab/internal/grading/steps"
	"quorumlab/rsm"
)

// A solution may limit what it sends at once, or choose for itself when it takes a snapshot. Short runs
// never reach such a limit, and so miss the mistakes behind it. A probe is a run that measures the limits.

// limit is a number of entries at which a solution begins to behave differently.
type limit struct {
	entries  int
	padding  int  // of each command, which turns a limit in bytes into one in entries
	snapshot bool // it takes a snapshot there
}

const (
	// LargestLimit is the highest number of entries that probes recognize as a limit.
	LargestLimit = 1024
	// Short runs exceed limits up to this one all the time.
	smallLimit = 2
	// A probe has this many entries more than the highest limit that it looks for.
	probeMargin = 8
	// commandBytes is the usual length of a command without padding.
	commandBytes = 6
)

// Probes remembers the limits of one solution, so that its stages need not repeat the probes.
type Probes map[probing][]limit

// probing is what the result of the probes depends on.
type probing struct {
	largest   int
	snapshots bool
}

// limits is like findLimits, but uses what earlier stages have found.
func (s *System) limits(largest int) ([]limit, *Finding) {
	key := probing{largest, s.SnapshotEvery > 0}
	if found, known := s.Probes[key]; known {
		return found, nil
	}
	found, broken := s.findLimits(largest)
	if broken == nil {
		s.Probes[key] = found
	}
	return found, broken
}

// probeBounds returns the highest limit that each probe looks for. Each reaches the size of at least four commands
// of the next one. With LargestLimit, the last one reaches 1 MiB.
func probeBounds(largest int) []limit {
	return []limit{
		{entries: largest},
		{entries: largest / 16, padding: 512},
		{entries: largest / 32, padding: 8 << 10},
		{entries: largest / 60, padding: 64 << 10},
	}
}

// findLimits looks for limits up to a number of entries. It also returns a guarantee that a probe has broken,
// or nil.
func (s *System) findLimits(largest int) (found []limit, broken *Finding) {
	for _, bound := range probeBounds(largest) {
		// A solution need not handle a command that exceeds its limit.
		tooLong := func(l limit) bool { return l.entries*(l.padding+commandBytes) < bound.padding }
		if bound.entries <= smallLimit || slices.ContainsFunc(found, tooLong) {
			break
		}
		w, amounts := s.probeBacklog(bound.entries+probeMargin, bound.padding)
		if w.broken != nil && bound.padding > 0 && s.panicsAt(bound.padding) {
			break
		}
		if w.broken != nil {
			return nil, s.confirm(w, false)
		}
		for _, entries := range amounts {
			known := func(l limit) bool { return max(l.entries-entries, entries-l.entries) <= 1 }
			if entries > smallLimit && entries <= bound.entries && !slices.ContainsFunc(found, known) {
				found = append(found, limit{entries: entries, padding: bound.padding})
			}
		}
	}
	// Fewer entries make a shorter story.
	slices.SortFunc(found, func(a, b limit) int { return a.entries - b.entries })
	return found, nil
}

// panicsAt reports whether a single long command causes a panic. A solution may refuse it in this way.
func (s *System) panicsAt(padding int) bool {
	w, _ := s.probeBacklog(1, padding)
	return w.broken != nil && w.broken.Invariant == steps.Panic
}

// startProbe returns a run with three servers, of which the first one leads.
func (s *System) startProbe(snapshotEvery, padding int) *driver {
	w := s.replay(schedule{servers: 3, snapshotEvery: snapshotEvery, long: true, padding: padding}, false, nil)
	d := &driver{world: w, r: rand.New(rand.NewPCG(3, 1))}
	d.makeLeader(w.machines[0], w.machines)
	d.flow(w.machines, never)
	return d
}

// probeBacklog lets a leader collect a backlog, which one server misses until there is another leader. It
// returns the largest amounts that the servers have handled at once, in entries and in rising order. Without a
// limit, such an amount is one entry or the whole backlog.
func (s *System) probeBacklog(backlog, padding int) (*world, []int) {
	snapshotEvery := 0
	if s.SnapshotEvery > 0 {
		snapshotEvery = backlog
	}
	d := s.startProbe(snapshotEvery, padding)
	second, third := d.machines[1], d.machines[2]
	writes := d.burst(backlog)
	d.wake(d.actor)
	inFlight := 0
	for _, m := range second.inbox {
		inFlight = max(inFlight, payloadOf(m.body).newest)
	}
	d.actor.outbox = nil
	d.flow(d.machines[:2], never)
	d.retry(writes, d.machines[:2], never)
	d.pass(d.holdCampaign(third), second) // in Paxos, the answer reports the backlog
	d.makeLeader(second, d.machines[:2])
	firstBatch := d.catchUp(third)

	amounts := append(d.largestPayloads(), inFlight, firstBatch, d.maxAppended, d.maxApplied)
	slices.Sort(amounts)
	return d.world, amounts
}

// catchUp lets the actor work with all servers, and returns the number of entries that one of them appends
// first. A leader may send less than usual until it knows where the logs match.
func (d *driver) catchUp(behind *machine) (firstBatch int) {
	before := behind.status
	d.flow(d.machines, func() bool {
		if firstBatch == 0 && behind.status.First == before.First {
			firstBatch = int(behind.status.Last) - int(before.Last)
		}
		return false
	})
	return firstBatch
}

// largestPayloads returns, for each type of message, the most entries in one message. If each entry has a
// message of its own, it is the most that one action has sent to one server.
func (w *world) largestPayloads() []int {
	inMessage := make(map[reflect.Type]int)
	inAction := make(map[reflect.Type]int)
	for _, to := range w.machines {
		sums := make(map[origin]int)
		for _, m := range to.inbox {
			p := payloadOf(m.body)
			entries := p.entries + p.bytes/(w.padding+commandBytes)
			cause := origin{cause: m.cause, kind: m.kind}
			sums[cause] += entries
			inMessage[m.kind] = max(inMessage[m.kind], entries)
			inAction[m.kind] = max(inAction[m.kind], sums[cause])
		}
	}
	for kind, entries := range inMessage {
		if entries == 1 {
			inMessage[kind] = inAction[kind]
		}
	}
	return slices.Collect(maps.Values(inMessage))
}

// SnapshotSize says how much a leader applies before it takes a snapshot.
type SnapshotSize struct {
	Entries int
	Padding int // of each command; zero unless only long commands lead to a snapshot
}

// ProbeSnapshots returns the zero value if there is no snapshot within about LargestLimit entries or 1 MiB.
func (s *System) ProbeSnapshots() SnapshotSize {
	for _, bound := range probeBounds(LargestLimit) {
		if entries := s.entriesUntilSnapshot(bound); entries > 0 {
			return SnapshotSize{entries, bound.padding}
		}
	}
	return SnapshotSize{}
}

// entriesUntilSnapshot returns zero if no snapshot is within reach.
func (s *System) entriesUntilSnapshot(bound limit) int {
	d := s.startProbe(s.SnapshotEvery, bound.padding)
	leader := d.actor
	for range bound.entries + probeMargin {
		applied := leader.status.Applied
		d.burst(1)
		d.flow(d.machines, never)
		if leader.status.First > 1 {
			return int(leader.status.Applied)
		}
		if leader.status.Applied == applied {
			break
		}
	}
	return 0
}

// payload is what a message carries. Students may have messages of their own, so it is found by reflection.
type payload struct {
	entries int
	bytes   int // outside of entries, as in a snapshot
	newest  int // the number of the client of the last entry
}

func payloadOf(body any) (p payload) {
	const maxDepth = 8 // pointers may form a cycle
	p.add(reflect.ValueOf(body), maxDepth)
	return p
}

func (p *payload) add(v reflect.Value, depth int) {
	switch kind := v.Kind(); {
	case depth == 0:
	case kind == reflect.Pointer || kind == reflect.Interface:
		p.add(v.Elem(), depth-1)
	case kind == reflect.Struct && v.Type() == reflect.TypeFor[rsm.Request]():
		p.entries++
		p.newest = int(v.FieldByName("Client").Uint())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			p.add(v.Field(i), depth-1)
		}
	case kind == reflect.String || kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		p.bytes += v.Len()
	case kind == reflect.Map:
		p.entries += v.Len()
	case kind == reflect.Slice && v.Len() > 0:
		p.entries += v.Len() - 1
		p.add(v.Index(v.Len()-1), depth-1)
	}
}
