package study

import (
	"math"
	"slices"

	"quorumlab/internal/study/control"
	"quorumlab/internal/study/critical"
	"quorumlab/lab"
)

// knownCause is a reason why Raft and Paxos differ. It has an experiment that removes it, and predicts what the
// original runs of the worse protocol show.
type knownCause struct {
	experiment
	// harms is the family of the only protocol that it can make worse, or empty.
	harms string
	// events counts those of a run. They are more frequent.
	events func(o *outcome) float64
	// slowsWithEvents means that the same events cost one protocol more time, so a time needs only some.
	slowsWithEvents bool
	// One of these lists has the parts that are larger: that of an outage, or that of an operation or a message.
	outageParts, jobParts []critical.Part
	// leaderless returns the time that it has added to those without a leader. It is nil if it is not about elections.
	leaderless func(o *outcome) float64
}

var (
	// behindOutage are the parts in which a job waits for the end of an outage, or for those that have.
	behindOutage = []critical.Part{
		critical.NoLeader, critical.ClientTimeouts, critical.LostMessages, critical.Finding, critical.OtherWork,
		critical.InPublisher, critical.Blocked, critical.InQueue, critical.Redelivery,
	}
	// replicating are those in which it waits for a quorum.
	replicating = []critical.Part{
		critical.Network, critical.Disk, critical.Processor, critical.OtherWork, critical.LostMessages, critical.Timers,
		critical.Replication, critical.InPublisher, critical.InQueue, critical.FirstWork,
	}
	travelling = []critical.Part{
		critical.Network, critical.Replication, critical.InPublisher, critical.InQueue, critical.Election, critical.Finding, critical.FirstWork,
	}
	electionParts = []critical.Part{critical.SplitVotes, critical.FailedElections, critical.FailedPreVotes, critical.Election}
)

const (
	oneCandidate    = "with one candidate at a time"
	upToDateLeaders = "with only up-to-date leaders in Paxos too"
)

// The known causes. docs/teaching/why.md lists the same.
var (
	splitVotes = knownCause{
		experiment:  experiment{cause: "split votes", control: oneCandidate, rules: control.OneCandidate},
		harms:       lab.Raft.Family,
		events:      timeOfElections(critical.SplitVotes),
		outageParts: []critical.Part{critical.SplitVotes},
		jobParts:    behindOutage,
		leaderless:  timeOfElections(critical.SplitVotes),
	}
	competingCandidates = knownCause{
		experiment:  experiment{cause: "rival candidates", control: oneCandidate, rules: control.OneCandidate},
		events:      func(o *outcome) float64 { return float64(o.Signs.Candidacies) },
		outageParts: electionParts,
		jobParts:    behindOutage,
		leaderless:  timeOfElections(electionParts...),
	}
	// In Raft, the first candidate that reaches a majority wins. In Paxos, a remote one can still outbid it.
	placement = knownCause{
		experiment:  experiment{cause: "where the leader is", control: oneCandidate, rules: control.OneCandidate},
		events:      func(o *outcome) float64 { return o.Remoteness },
		outageParts: travelling,
		jobParts:    travelling,
	}
	whoCanLead = knownCause{
		experiment:  experiment{cause: "Raft elects only an up-to-date server", control: upToDateLeaders, rules: control.UpToDateLeaders},
		harms:       lab.Raft.Family,
		events:      func(o *outcome) float64 { return o.Causes.afterRejections },
		outageParts: []critical.Part{critical.Noticing, critical.FailedPreVotes, critical.FailedElections},
		jobParts:    behindOutage,
		leaderless:  func(o *outcome) float64 { return o.Causes.afterRejections },
	}
	outdatedLeaders = knownCause{
		experiment:  experiment{cause: "Paxos elects a server that is behind", control: upToDateLeaders, rules: control.UpToDateLeaders},
		harms:       lab.Paxos.Family,
		events:      func(o *outcome) float64 { return float64(o.Causes.outdatedLeaders) },
		outageParts: []critical.Part{critical.Election, critical.FailedElections, critical.FirstWork},
		jobParts:    behindOutage,
	}
	transfers = knownCause{
		experiment:  experiment{cause: "Raft takes no requests during a transfer", control: "with such a pause in Paxos too", rules: control.PausedTransfers},
		harms:       lab.Raft.Family,
		events:      func(o *outcome) float64 { return float64(o.Signs.HeldRequests) },
		outageParts: slices.Concat(travelling, []critical.Part{critical.Noticing, critical.Timers, critical.ClientTimeouts}),
		jobParts:    slices.Concat(behindOutage, []critical.Part{critical.Network, critical.Replication, critical.Timers}),
	}
	holes = knownCause{
		experiment:  experiment{cause: "Paxos allows holes in its log", control: "with acceptors that answer in order", rules: control.NoHoles},
		harms:       lab.Raft.Family,
		events:      func(o *outcome) float64 { return float64(o.Signs.BehindGap) },
		outageParts: replicating,
		jobParts:    replicating,
	}
	noOps = knownCause{
		experiment:  experiment{cause: "Paxos fills its window with no-ops", control: "with a window of 64 commands", rules: control.SmallWindow},
		harms:       lab.Paxos.Family,
		events:      func(o *outcome) float64 { return float64(o.Signs.NoOps) },
		outageParts: replicating,
		jobParts:    replicating,
	}
	snapshots = knownCause{
		experiment:      experiment{cause: "catching up from a snapshot", control: "without snapshots", rules: control.NoSnapshots},
		events:          func(o *outcome) float64 { return float64(o.Signs.OfSnapshots) },
		slowsWithEvents: true,
		outageParts:     replicating,
		jobParts:        replicating,
	}
	formats = knownCause{
		experiment:  experiment{cause: "our formats of messages", control: "with one format for both", rules: control.OneFormat},
		harms:       lab.Raft.Family,
		events:      (*outcome).bytesPerMessage,
		outageParts: replicating,
		jobParts:    replicating,
	}
)

func timeOfElections(parts ...critical.Part) func(o *outcome) float64 {
	return func(o *outcome) float64 { return o.Causes.elections.time(parts...) }
}

func (o *outcome) bytesPerMessage() float64 {
	return float64(o.Signs.Bytes) / float64(max(o.Signs.Messages, 1))
}

func (o *outcome) usesBandwidth() bool {
	return o.Causes != nil && o.Causes.Load != nil && o.Causes.Load.Busy[critical.Link] > 0
}

// findKnownCause tries the causes that the runs show, and stops at one whose control explains the difference.
func (in *investigation) findKnownCause(f *finding) {
	if f.kind != ofProtocols || !in.areRaftAndPaxos(f.subject, f.other) {
		return
	}
	tried := make(map[string]bool)
	for _, wanted := range []support{shown, suggested} {
		for _, c := range in.possibleCauses(f.subject) {
			if tried[c.control] || in.supportInRuns(f, c) != wanted {
				continue
			}
			tried[c.control] = true
			if in.explains(f, in.tryBoth(f, c.experiment), wanted) {
				return
			}
		}
	}
}

// explains judges an experiment on a difference, and adds it to the finding. The original runs give it some support.
func (in *investigation) explains(f *finding, p pair, inRuns support) bool {
	// Taking something away from both explains a difference only by helping the worse one.
	changesWorse := p.subject.changes(in.plan.study.Protocols[f.subject.protocol])
	if changesWorse && math.Abs(p.other.shift()) > math.Abs(p.subject.shift()) {
		return false
	}
	switch min(in.supportOf(p), inRuns) {
	case shown:
		f.explained = &p
	case suggested:
		f.needsSeeds = true
	case unsupported:
	}
	return f.explained != nil
}

func (t *Table) familyOf(s side) string { return t.plan.study.Protocols[s.protocol].Family }

// areRaftAndPaxos reports whether one point is of our Raft, and the other of our Paxos.
func (t *Table) areRaftAndPaxos(a, b side) bool {
	families := []string{t.familyOf(a), t.familyOf(b)}
	return slices.Contains(families, lab.Raft.Family) && slices.Contains(families, lab.Paxos.Family)
}

// possibleCauses returns those that can make a point the worse one, the likeliest first.
func (t *Table) possibleCauses(worse side) []knownCause {
	all := []knownCause{splitVotes, transfers, whoCanLead, placement, competingCandidates, outdatedLeaders, noOps, snapshots, holes}
	isLimited := scenarioForSeed(worse.row.at.scenario, t.plan.study.FirstSeed).World.Network.Bandwidth > 0
	switch {
	case worse.row.Measure.name == Bytes.name:
		all = slices.Insert(all, 0, formats)
	case isLimited, slices.ContainsFunc(t.runsAt(t.positionOf(worse.row)), (*outcome).usesBandwidth):
		all = append(all, formats)
	}
	return slices.DeleteFunc(all, func(c knownCause) bool { return c.harms != "" && c.harms != t.familyOf(worse) })
}
