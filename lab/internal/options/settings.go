package options

import (
	"cmp"
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
)

// Settings configure a protocol. The comment of lab.Settings explains each field, because users read it there.
type Settings struct {
	SnapshotEvery     int     `json:"snapshotEvery"`
	SnapshotFileBytes int     `json:"snapshotFileBytes"`
	Reads             Reads   `json:"reads"`
	NoPreVote         bool    `json:"noPreVote"`
	NoCheckQuorum     bool    `json:"noCheckQuorum"`
	EagerCommit       bool    `json:"eagerCommit"`
	Plain             bool    `json:"plain"`
	InFlight          int     `json:"inFlight"`
	CandidateBackoff  bool    `json:"candidateBackoff"`
	OneByOne          bool    `json:"oneByOne"`
	NoLearning        bool    `json:"noLearning"`
	DriftBound        float64 `json:"driftBound"`
	StopToChange      bool    `json:"stopToChange"`
	FlexibleQuorums   bool    `json:"flexibleQuorums"`
	Named             bool    `json:"named"`
	NoBatching        bool    `json:"noBatching,omitempty"`
	NoPipelining      bool    `json:"noPipelining,omitempty"`
	NoParallelWrite   bool    `json:"noParallelWrite,omitempty"`
	NoReorderBuffer   bool    `json:"noReorderBuffer,omitempty"`
	EarlyRequests     bool    `json:"earlyRequests,omitempty"`
	EqualTerms        bool    `json:"equalTerms,omitempty"`

	// The files of a swarm don't have the fields from here on.

	ElectionTimeout time.Duration `json:"-"`
	Heartbeat       time.Duration `json:"-"`
	WriteQuorum     int           `json:"-"`
	NoBackoff       bool          `json:"-"`
	Polling         bool          `json:"-"`

	variant Variant
	ties    ties
}

// Variant has options of Raft and Paxos that only the swarm changes.
type Variant struct {
	ProbeFirst, PromiseLast, SlowRetransmit bool // as in step mode
	Thrifty, QuickCandidates                bool // as in the queue's server
}

// WithVariant returns the settings with other options of that kind.
func WithVariant(s Settings, v Variant) Settings {
	s.variant = v
	return s
}

// VariantOf returns them.
func VariantOf(s Settings) Variant { return s.variant }

// Timeouts returns the shortest election timeout and the time between heartbeats.
func Timeouts(s Settings) (election, heartbeat time.Duration) {
	election = cmp.Or(s.ElectionTimeout, 150*time.Millisecond)
	return election, cmp.Or(s.Heartbeat, election/3)
}

// cluster returns the cluster's name.
func (s Settings) cluster() string {
	if s.Named {
		return "lab"
	}
	return ""
}

// Reads is a way to answer read-only requests.
type Reads string

const (
	ReadLog    Reads = "log"    // through the log, like a write
	ReadQuorum Reads = "quorum" // the leader first asks a quorum whether it is still the leader
	ReadLease  Reads = "lease"  // the leader has a lease, which relies on clocks
)

// RaftConfig returns the configuration of a Raft cluster.
func RaftConfig(servers []node.ID, settings Settings) raft.Config {
	SplitPlain(&settings)
	config := raft.DefaultConfig(servers)
	if every := settings.SnapshotEvery; every > 0 {
		config.SnapshotEntries = every
		config.SnapshotKeep = every / 4
		config.SnapshotChunkBytes = max(256, settings.SnapshotFileBytes)
	}
	config.SnapshotFileBytes = settings.SnapshotFileBytes
	config.PreVote, config.CheckQuorum = !settings.NoPreVote, !settings.NoCheckQuorum
	config.EagerCommit, config.CandidateBackoff = settings.EagerCommit, settings.CandidateBackoff
	config.JointConsensus = !settings.OneByOne
	config.Batching = !settings.NoBatching
	config.Pipelining = !settings.NoPipelining
	config.ParallelWrite = !settings.NoParallelWrite
	config.ElectionTimeoutMin, config.HeartbeatInterval = Timeouts(settings)
	config.ElectionTimeoutMax = 2 * config.ElectionTimeoutMin
	config.NoGroupCommit = settings.NoBatching && settings.EqualTerms
	config.NoReorderBuffer = settings.NoReorderBuffer
	config.SkipProbes = !settings.variant.ProbeFirst
	config.TieOrder = settings.ties.order()
	if settings.variant.Thrifty {
		config.ThriftyDelay = 2 * time.Millisecond
	}
	if settings.variant.QuickCandidates {
		config.CandidateTimeoutMin = config.ElectionTimeoutMin / 2
		config.CandidateTimeoutMax = config.ElectionTimeoutMin
	}
	if settings.NoLearning {
		config.LearningRounds = 0
	}
	config.MaxInFlightEntries = cmp.Or(settings.InFlight, config.MaxInFlightEntries)
	config.ClockDriftBound = cmp.Or(settings.DriftBound, config.ClockDriftBound)
	config.Cluster = settings.cluster()
	switch settings.Reads {
	case ReadQuorum:
		config.Reads = raft.ReadIndex
	case ReadLease:
		config.Reads = raft.ReadLease
	}
	return config
}

// PaxosConfig returns the configuration of a Paxos cluster.
func PaxosConfig(servers []node.ID, settings Settings) paxos.Config {
	SplitPlain(&settings)
	config := paxos.DefaultConfig(servers)
	if every := settings.SnapshotEvery; every > 0 {
		config.SnapshotSlots = every
		config.SnapshotKeep = every / 4
		config.SnapshotChunkBytes = max(256, settings.SnapshotFileBytes)
	}
	config.SnapshotFileBytes = settings.SnapshotFileBytes
	config.KeepLeader, config.CheckQuorum = !settings.NoPreVote, !settings.NoCheckQuorum
	config.EagerCommit = settings.EagerCommit
	config.Window = cmp.Or(settings.InFlight, config.Window)
	config.ClockDriftBound = cmp.Or(settings.DriftBound, config.ClockDriftBound)
	config.Cluster = settings.cluster()
	config.Batching = !settings.NoBatching
	config.Pipelining = !settings.NoPipelining
	config.ParallelWrite = !settings.NoParallelWrite
	config.LeaderTimeoutMin, config.HeartbeatInterval = Timeouts(settings)
	config.LeaderTimeoutMax = 2 * config.LeaderTimeoutMin
	if settings.NoLearning {
		config.LearningRounds = 0
	}
	if settings.StopToChange {
		config.Reconfiguration = paxos.ByStop
	}
	if settings.FlexibleQuorums || settings.WriteQuorum > 0 {
		config.Phase1Quorum, config.Phase2Quorum = Quorums(settings, len(servers))
	}
	switch settings.Reads {
	case ReadQuorum:
		config.Reads = paxos.ReadQuorum
	case ReadLease:
		config.Reads = paxos.ReadLease
	}
	config.PromiseFirst = !settings.variant.PromiseLast
	config.FastRetransmit = !settings.variant.SlowRetransmit
	config.TieOrder = settings.ties.order()
	config.RedirectUntilElected = !RequestsElect(settings)
	if settings.EqualTerms {
		matchRaft(&config, RaftConfig(servers, settings))
	}
	return config
}

// RequestsElect reports whether a request can make a server of Paxos run for election.
func RequestsElect(s Settings) bool { return s.EarlyRequests || !s.EqualTerms }

// matchRaft gives Paxos the values that Raft has with the same settings.
func matchRaft(p *paxos.Config, r raft.Config) {
	p.PreVote = r.PreVote
	p.AskFirst = r.PreVote
	p.KeepLeader = r.CheckQuorum
	if !r.CandidateBackoff {
		p.MaxPatience = 1
	}
	p.NoGroupCommit = r.NoGroupCommit
	p.Window = r.MaxInFlightEntries
	p.MaxInFlightSlots = r.MaxInFlightEntries
	p.SnapshotSlots = r.SnapshotEntries
	p.SnapshotChunkBytes = r.SnapshotChunkBytes
}
