package study

import (
	"math"
	"slices"

	"quorumlab/internal/study/control"
	"quorumlab/internal/study/critical"
	"quorumlab/lab"
	"quorumlab/sim"
)

// The known reasons why Raft and Paxos differ. docs/teaching/why.md lists the same.
var (
	splitVotes = experiment{cause: "split votes", control: "with one candidate at a time", rules: control.OneCandidate}
	whoCanLead = experiment{
		cause:   "Raft elects only an up-to-date server",
		control: "with only up-to-date leaders in Paxos too", rules: control.UpToDateLeaders,
	}
	holes = experiment{
		cause:   "Paxos allows holes in its log",
		control: "with acceptors that answer in order", rules: control.NoHoles,
	}
	snapshots = experiment{cause: "catching up from a snapshot", control: "without snapshots", rules: control.NoSnapshots}
	formats   = experiment{cause: "our formats of messages", control: "with one format for both", rules: control.OneFormat}
)

// rivals is the cause that one candidate at a time removes, if Raft's split votes are not what has changed.
const rivals = "rival candidates"

// findKnownCause tries the controls for a difference between Raft and Paxos, and stops at one that explains it.
func (in *investigation) findKnownCause(f *finding) {
	raft, ok := in.raftAgainstPaxos(f)
	if !ok {
		return
	}
	for _, e := range in.likelyCauses(raft) {
		p := in.tryBoth(f, e)
		if e.rules == control.OneCandidate && !in.hasLostSplitVotes(p, raft) {
			p.subject.cause = rivals
		}
		if in.explains(f, p) {
			return
		}
	}
}

// explains judges an experiment on a difference, and adds it to the finding.
func (in *investigation) explains(f *finding, p pair) bool {
	if !p.evensOutElections(f.claims) {
		return false
	}
	switch support := in.supportOf(p); {
	case support == shown:
		f.explained = &p
	case support == suggested:
		f.needsSeeds = true
	}
	return f.explained != nil
}

// evensOutElections is false if an experiment only makes up for a difference in elections by wasting time elsewhere.
func (p pair) evensOutElections(claims []claim) bool {
	a, b := p.subject.breakdown.mean, p.other.breakdown.mean
	if len(claims) == 0 || a == nil || b == nil {
		return true
	}
	// One wait can have several names in two protocols, so other parts are not compared.
	inElections := func(s split) float64 {
		return s.time(critical.SplitVotes, critical.FailedElections, critical.FailedPreVotes, critical.NoLeader)
	}
	before := inElections(p.subject.original.breakdown().mean) - inElections(p.other.original.breakdown().mean)
	return before < claims[0].Value/2 || inElections(a)-inElections(b) < before/2
}

// raftAgainstPaxos returns the side of Raft, if a finding is a difference between our two protocols.
func (t *Table) raftAgainstPaxos(f *finding) (raft side, ok bool) {
	if f.kind != ofProtocols {
		return raft, false
	}
	family := func(s side) string { return t.plan.study.Protocols[s.protocol].Family }
	raft, paxos := f.subject, f.other
	if family(raft) != lab.Raft.Family {
		raft, paxos = paxos, raft
	}
	return raft, family(raft) == lab.Raft.Family && family(paxos) == lab.Paxos.Family
}

// hasLostSplitVotes reports whether Raft had split votes, and is the protocol that an experiment has moved.
func (t *Table) hasLostSplitVotes(p pair, raft side) bool {
	moved := p.subject
	if math.Abs(p.other.shift()) > math.Abs(moved.shift()) {
		moved = p.other
	}
	return moved.original.protocol == raft.protocol && t.electionsAt(raft).time(critical.SplitVotes) > 0
}

// electionsAt returns the parts of all time without a leader, summed over the runs of a point.
func (t *Table) electionsAt(s side) split {
	sum := split{}
	for _, o := range t.outcomesAt(t.positionOf(s.row), s.protocol) {
		sum.add(o.Causes.elections, 1)
	}
	return sum
}

// likelyCauses returns the causes that can matter at a point of Raft, the likeliest first.
func (t *Table) likelyCauses(raft side) (likely []experiment) {
	m := raft.row.Measure
	network := drawn(raft.row.at.scenario, t.plan.study.FirstSeed).World.Network
	runs := t.runsAt(t.positionOf(raft.row))
	hasFaults := slices.ContainsFunc(runs, func(o *outcome) bool { return len(o.Causes.faults) > 0 })
	countsBytes := m.name == Bytes.name
	if countsBytes {
		likely = append(likely, formats)
	}

	elections := t.electionsAt(raft)
	failed := elections.time(critical.FailedElections, critical.FailedPreVotes)
	isAboutLeaders := m.needs&needsLeadership != 0 || m.name == Elections.name
	losesLeader := slices.ContainsFunc(runs, func(o *outcome) bool { return o.ChangesLeader || !o.hasLeader })
	switch {
	case failed > elections.time(critical.SplitVotes):
		likely = append(likely, whoCanLead, splitVotes)
	case losesLeader || isAboutLeaders:
		likely = append(likely, splitVotes, whoCanLead)
	}

	if hasFaults && slices.ContainsFunc(runs, func(o *outcome) bool { return o.settings.SnapshotEvery > 0 }) {
		likely = append(likely, snapshots)
	}
	if !isAboutLeaders && (hasFaults || mayLeaveHoles(network)) {
		likely = append(likely, holes)
	}
	if !countsBytes && (network.Bandwidth > 0 || slices.ContainsFunc(runs, (*outcome).usesBandwidth)) {
		likely = append(likely, formats)
	}
	return likely
}

func mayLeaveHoles(n sim.Network) bool {
	median, p99 := n.Latency.Typical()
	return n.Loss > 0 || n.Corruption > 0 || n.Reordering > 0 || median != p99
}

func (o *outcome) usesBandwidth() bool {
	return o.Causes.Load != nil && o.Causes.Load.Busy[critical.Link] > 0
}
