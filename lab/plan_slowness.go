package lab

import (
	"cmp"
	"time"

	"quorumlab/lab/internal/options"
	"quorumlab/lab/queue"
	"quorumlab/mq"
)

// The time limits of liveness hold for a cluster with room to spare. This file decides whether a plan
// has such a cluster. Only the values count, however the user wrote them. The estimates may be rough: they
// excuse late answers, but never a standstill (run_standstill.go).

// resolveSlowness decides whether a correct protocol may miss the time limits.
func (d *draft) resolveSlowness() {
	f := d.written.edits.replay
	switch {
	case f != nil && !f.legacy().unrecordedSlowness:
		d.mayBeSlow = f.mayBeSlow
	case d.replaysOldOutage(), d.purpose == forScript, d.hasPrograms && d.set == nil:
	case d.isSwarm && d.runsOn == "": // it draws only what a cluster can bear
		d.mayBeSlow = d.slowedByUser
	case d.unchanged: // our tests show that the limits hold
	case d.overridden.due && d.purpose != forStudy: // the limit is what the user wants to test
	default:
		d.mayBeSlow = d.isDemanding() || d.Due > 0 || d.runsOn != ""
	}
}

// slowAnyCluster reports whether the settings of a swarm would be demanding in the default scenario.
func slowAnyCluster(e edits) bool {
	if e.list == nil {
		return false
	}
	d := newDraft(Scenario{Settle: DefaultSettle, edits: edits{list: e.list}}, Protocol{}, 0)
	return d.isDemanding()
}

func (d *draft) isDemanding() bool {
	return d.hasWeakNetwork() || d.hasSlowElections() || d.hasImpatientClients() || d.mayOverloadServers() || d.mayOverloadConsumers()
}

func (d *draft) hasWeakNetwork() bool {
	const bearableLoss = 0.05 // the most that the swarm draws
	n := d.World.Network
	return n.Loss+n.Corruption > bearableLoss || n.Bandwidth > 0
}

// hasSlowElections reports whether a cluster may need many attempts to elect a leader, or lose one for no reason.
func (d *draft) hasSlowElections() bool {
	election, heartbeat := options.Timeouts(d.Settings)
	_, slow := d.responseTimes()
	longTimeouts := d.electionTime() > plannedElection && d.Settle < 4*d.electionTime()
	backsOffInVain := d.Settings.NoPreVote && d.Settings.CandidateBackoff // during each outage
	return max(slow, heartbeat) > election/2 || longTimeouts || backsOffInVain
}

// hasImpatientClients reports whether clients may give up before they have found the leader.
func (d *draft) hasImpatientClients() bool {
	_, slow := d.responseTimes()
	t := d.times
	return t.tries > 0 || t.backoff > 0 || t.try < slow || t.patience < 10*slow || d.clients.timeout > 0 && t.patience < 20*t.try
}

// mayOverloadServers reports whether the leader may be busy half of the time. After an outage, each
// request is there several times.
func (d *draft) mayOverloadServers() bool {
	const messageBytes = 100
	chosen := d.Settings
	options.SplitPlain(&chosen)
	typical, _ := d.responseTimes()
	_, cpu := d.World.CPU.PerMessage.Typical()
	_, sync := d.World.Disk.Sync.Typical()
	perRequest := time.Duration(2*d.Servers) * (cpu + messageBytes*d.World.CPU.PerByte)
	switch {
	case chosen.NoBatching && chosen.NoPipelining:
		perRequest += typical + sync
	case chosen.NoBatching:
		perRequest += sync
	}
	if chosen.InFlight > 0 {
		perRequest += typical / time.Duration(chosen.InFlight)
	}
	sessions, rate := totalLoad(d.Clients)
	_, heartbeat := options.Timeouts(chosen)
	waiting := float64(sessions+countCalls(d.Clients)) + rate*d.times.patience.Seconds()
	perSecond := waiting/d.times.try.Seconds() + 1/heartbeat.Seconds()
	return perSecond*perRequest.Seconds() > 0.5
}

func countCalls(clients []Load) (count int) {
	for _, l := range clients {
		count += len(l.Calls)
	}
	return count
}

// mayOverloadConsumers reports whether a queue may not drain in time: one consumer alone would need too
// long for all messages, or it may lose messages before it has worked on them.
func (d *draft) mayOverloadConsumers() bool {
	m, isQueue := d.messaging()
	if !isQueue || len(m.Roles) != len(d.Clients) {
		return false
	}
	_, slow := d.responseTimes()
	_, rate := totalLoad(d.Clients)
	messages := rate*d.Duration.Seconds() + float64(countCalls(d.Clients))
	for i, role := range m.Roles {
		limit, load := timeToAcknowledge(m, role), d.Clients[i]
		perMessage := load.Think + slow
		tooMany := messages*perMessage.Seconds() > d.Workload.Drain.Seconds()/2
		if limit > 0 && (tooMany || limit < 2*perMessage*time.Duration(load.Sessions)) {
			return true
		}
	}
	return false
}

// timeToAcknowledge returns how long a consumer may hold a message, or zero for other clients.
func timeToAcknowledge(m queue.Messaging, role queue.Role) time.Duration {
	switch role := role.(type) {
	case queue.Follower:
		return cmp.Or(role.SessionTimeout, mq.MaxSessionTimeout)
	case queue.Receiver:
		return cmp.Or(role.Lease, optionsOf(m, role.Queue).Lease, mq.DefaultLease)
	}
	return 0
}

// optionsOf returns the options with which a queue is declared.
func optionsOf(m queue.Messaging, name string) mq.QueueOptions {
	for _, c := range m.Declarations {
		if declared, ok := c.(mq.DeclareQueue); ok && declared.Queue == name {
			return declared.Options
		}
	}
	return mq.QueueOptions{}
}
