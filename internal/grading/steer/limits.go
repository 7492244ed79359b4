package steer

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"

	"quorumlab/internal/grading/steps"
	"quorumlab/rsm"
)

// A solution may limit how much it sends at a time, or use a custom snapshot threshold. Short runs
// never reach such limits, and so miss any bugs in the code that handles them. A probe is a run
// that measures these limits.

// limit is a number of log entries at which a solution's behaviour changes, such as a maximum batch
// size.
type limit struct {
	entries int
	// padding is the number of bytes added to each command, so that a limit in bytes can be
	// expressed as a number of entries.
	padding  int
	snapshot bool // whether the limit is a snapshot threshold
}

const (
	// LargestLimit is the largest batch size or snapshot threshold, in log entries, that the grader
	// can detect in a student's solution.
	LargestLimit = 1024
	// smallLimit is the largest batch size limit, in log entries, that we need not measure, because
	// ordinary short runs routinely exceed it.
	smallLimit = 2
	// probeMargin is the number of extra log entries that we submit when measuring a solution's
	// batch size or snapshot threshold, beyond the largest value that we look for.
	probeMargin = 8
	// commandBytes is the typical length of a command without padding.
	commandBytes = 6
)

// Probes caches the batch size limits measured in one student's solution, so that each stage of the
// exercise does not have to measure them again.
type Probes map[probing][]limit

// probing is the key for the Probes cache. It contains the parameters that affect the measurement
// of a solution's batch size limits.
type probing struct {
	largest   int
	snapshots bool
}

// limits returns the batch size limits of the student's solution, as findLimits does, but reuses
// any measurements cached by earlier stages of the exercise.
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

// probeBounds lists the runs with which we measure a solution's batch sizes or snapshot threshold:
// for each run, the command padding and the most entries to try. The runs use increasingly long
// commands in order to detect limits in bytes, and each run's total size covers at least four
// commands of the next run. If largest is LargestLimit, the last run covers 1 MiB.
func probeBounds(largest int) []limit {
	return []limit{
		{entries: largest},
		{entries: largest / 16, padding: 512},
		{entries: largest / 32, padding: 8 << 10},
		{entries: largest / 60, padding: 64 << 10},
	}
}

// findLimits measures how many log entries the student's solution sends, appends or applies at a
// time, and returns any such limits of up to largest entries. If a measurement run violates a
// guarantee, findLimits returns that violation instead.
func (s *System) findLimits(largest int) (found []limit, broken *Finding) {
	for _, bound := range probeBounds(largest) {
		// Stop before the padded commands outgrow a batch size limit that we have already found,
		// because a solution is not required to handle a single command that large.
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
	// Test small batch size limits first, because their failures produce shorter reports.
	slices.SortFunc(found, func(a, b limit) int { return a.entries - b.entries })
	return found, nil
}

// panicsAt reports whether the student's solution panics on a single command that is lengthened by
// padding bytes. A panic is an acceptable way to reject an oversized command.
func (s *System) panicsAt(padding int) bool {
	w, _ := s.probeBacklog(1, padding)
	return w.broken != nil && w.broken.Invariant == steps.Panic
}

// startProbe starts a run with three servers and elects the first server as leader.
func (s *System) startProbe(snapshotEvery, padding int) *driver {
	w := s.replay(schedule{servers: 3, snapshotEvery: snapshotEvery, long: true, padding: padding}, false, nil)
	d := &driver{world: w, r: rand.New(rand.NewPCG(3, 1))}
	d.makeLeader(w.machines[0], w.machines)
	d.flow(w.machines, never)
	return d
}

// probeBacklog builds up a backlog of commands on a leader, and withholds it from one follower
// until a new leader is elected. It returns the run and the largest batches that the servers
// handled, as entry counts in ascending order. If the solution has no limits, each count is either
// one entry or the whole backlog.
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
	d.pass(d.holdCampaign(third), second) // in Paxos, the promise reports the whole backlog
	d.makeLeader(second, d.machines[:2])
	firstBatch := d.catchUp(third)

	amounts := append(d.largestPayloads(), inFlight, firstBatch, d.maxAppended, d.maxApplied)
	slices.Sort(amounts)
	return d.world, amounts
}

// catchUp lets the leader, d.actor, replicate its log to all servers, and returns the number of
// entries in the first batch that the lagging server appends. That batch may reveal a separate size
// limit, because a leader may send fewer entries until it has found where the logs match.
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

// largestPayloads returns the maximum number of entries in a single message, for each message type.
// For a type that carries only one entry per message, it instead returns the maximum number that
// one action sent to one server.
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

// SnapshotSize specifies how many entries a leader applies before it takes a snapshot.
type SnapshotSize struct {
	Entries int
	Padding int // bytes added to each command; zero if short commands trigger a snapshot
}

// ProbeSnapshots measures the solution's snapshot threshold. It returns the zero value if the
// solution takes no snapshot within about LargestLimit entries or 1 MiB.
func (s *System) ProbeSnapshots() SnapshotSize {
	for _, bound := range probeBounds(LargestLimit) {
		if entries := s.entriesUntilSnapshot(bound); entries > 0 {
			return SnapshotSize{entries, bound.padding}
		}
	}
	return SnapshotSize{}
}

// entriesUntilSnapshot returns the number of entries that a leader applies before its first
// snapshot, or zero if it takes no snapshot within about bound.entries commands.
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

// payload summarizes the data in a message. It is computed by reflection, because students may
// define custom message types.
type payload struct {
	entries int
	bytes   int // bytes outside log entries, such as snapshot data
	newest  int // client ID of the last entry
}

func payloadOf(body any) (p payload) {
	const maxDepth = 8 // limit the recursion, since pointers may form a cycle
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
