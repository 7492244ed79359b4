package lab

import (
	"cmp"
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Protocol is an implementation under test. It answers rsm.Request with rsm.Reply.
type Protocol struct {
	Name   string // in commands and files
	Family string // in titles of pictures
	Title  string // a description in one line
	// Server returns a function that creates one server of a cluster.
	Server func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory
	// Invariants returns a new checker for the inside of one cluster. It is nil if the
	// protocol has no invariants.
	Invariants func() Invariants
	// Guarantees lists what the protocol promises. Runs test nothing else.
	Guarantees Guarantees
	// Messages lists the types of the messages between servers, without their package. The
	// swarm delays or drops messages of one type. Nil means the types of Raft and Paxos.
	// [Test] finds the types of other protocols, see WithMessages.
	Messages []string
	// Programs, if set, replaces Server. It starts programs outside the simulator for a run.
	// See [Replay.Mirror]. If the replay has a Failure, shrinking only asks whether the run shows that one, so
	// the run need not wait long for a recovery from it.
	Programs func(w *sim.World, r Replay) Programs
	// Switches, if set, says how the goroutines of Programs are interrupted in the run of a seed.
	Switches func(seed uint64) Switches
	// Performs, if set, reports whether the Programs know a further [sim.Action], besides restart and upgrade.
	Performs func(action string) bool
	// Hosts, if set, are the user's names of the servers, from S1 on. Reports, pages and pictures show them.
	// Faults, replay files, traces and JSON fields keep S1, S2 and so on.
	Hosts []string
	// Recorded means that the Programs play back one run. Reports can repeat it, but not vary it.
	Recorded bool
	// Scenario names the only scenario that the protocol can run, because it needs its own
	// clients. Empty means any other scenario.
	Scenario string
	// TakesWriteQuorum means that Server obeys Settings.WriteQuorum. Other protocols don't run with it.
	TakesWriteQuorum bool

	// Reconfigures means that the membership can change.
	//
	// Deprecated: use Guarantees.ChangesMembers.
	Reconfigures bool
	// Repairs means that servers notice and repair damaged disks.
	//
	// Deprecated: use Guarantees.RepairsDisks.
	Repairs bool
	// Forgets means that servers may lose commands that they have answered.
	//
	// Deprecated: use Guarantees.MayForget.
	Forgets bool

	fixed    bool                  // Server ignores the members that it is given
	least    int                   // the fewest servers that it runs with: one for each role
	purposes [node.Purposes]string // of Messages, see node.PurposeLister
	// rareMessages are types that a run may not send, besides those with a purpose. A filter may name them.
	rareMessages []string
}

// Settings configure a protocol for a scenario. A protocol ignores settings that it doesn't
// have. The zero value is the default.
type Settings struct {
	// SnapshotEvery is the number of commands between two snapshots. Zero means the
	// protocol's default.
	SnapshotEvery int `json:"snapshotEvery"`
	// SnapshotFileBytes makes snapshots live on the disk, in files of about this length, as in the
	// queue's server. Zero means that they are also in memory.
	SnapshotFileBytes int `json:"snapshotFileBytes"`
	// Reads is the way to answer read-only requests. Empty means through the log.
	Reads Reads `json:"reads"`
	// NoPreVote lets a server run for election without asking whether it could win. A server that doesn't
	// hear from the leader can then depose it, even if the others do.
	NoPreVote bool `json:"noPreVote"`
	// NoCheckQuorum lets a leader stay leader without hearing from a quorum.
	NoCheckQuorum bool `json:"noCheckQuorum"`
	// EagerCommit makes leaders send a new commit index at once.
	EagerCommit bool `json:"eagerCommit"`
	// Plain is the same as the setting additions=off, except that a lease keeps the additions that
	// it needs.
	//
	// With terms=own, in a script and in a swarm, it switches off only batching, pipelining, and writing to the leader's disk
	// in parallel with the followers'. Raft still skips whole terms when it looks for the last
	// common entry. Otherwise a follower that is thousands of entries behind would need as
	// many round trips, and no time limit for recovery would hold.
	Plain bool `json:"plain"`
	// InFlight is the maximum number of uncommitted entries or slots. Zero means the
	// protocol's default.
	InFlight int `json:"inFlight"`
	// CandidateBackoff makes servers wait longer after each failed election. Runs have it by default,
	// except with terms=own and in a script. NoBackoff switches it off.
	CandidateBackoff bool `json:"candidateBackoff"`
	// OneByOne allows only membership changes of a single server. Paxos doesn't need this
	// limit, but gets the same changes.
	OneByOne bool `json:"oneByOne"`
	// NoLearning gives new servers a vote at once, before they have caught up.
	NoLearning bool `json:"noLearning"`
	// DriftBound is how many times faster one server's clock may run than another's. Leases
	// depend on it. Zero means the protocol's default.
	DriftBound float64 `json:"driftBound"`
	// StopToChange makes Paxos stop the old configuration at each membership change, instead
	// of using the new one a window of slots later. It has no effect on Raft.
	StopToChange bool `json:"stopToChange"`
	// FlexibleQuorums makes Paxos's quorums smaller than a majority by one in phase 2, and
	// larger in phase 1. It has no effect on Raft.
	FlexibleQuorums bool `json:"flexibleQuorums"`
	// Named gives the cluster a name, which the servers store on their disks.
	Named bool `json:"named"`
	// NoBatching makes a leader replicate each command by itself.
	NoBatching bool `json:"noBatching,omitempty"`
	// NoPipelining makes a leader wait for answers before it sends more commands.
	NoPipelining bool `json:"noPipelining,omitempty"`
	// NoParallelWrite makes a leader sync its own log before it sends entries.
	NoParallelWrite bool `json:"noParallelWrite,omitempty"`
	// NoReorderBuffer makes a follower of Raft reject entries that have overtaken earlier ones.
	NoReorderBuffer bool `json:"noReorderBuffer,omitempty"`
	// EarlyRequests makes clients with a Rate begin before the first election. A server of Paxos then takes
	// requests before it leads, and the first one makes it run for election.
	EarlyRequests bool `json:"earlyRequests,omitempty"`
	// EqualTerms gives Paxos the values of Raft's options, instead of those of its DefaultConfig. Runs have it
	// by default, except with terms=own and in a script. See docs/reference/terms.md.
	EqualTerms bool `json:"equalTerms,omitempty"`

	// The files of a swarm don't have the fields from here on.

	// ElectionTimeout is the shortest time that a server waits for the leader. It waits up to twice as
	// long. Zero means 150 ms.
	ElectionTimeout time.Duration `json:"-"`
	// Heartbeat is the longest time that a leader stays silent. Zero means a third of ElectionTimeout.
	Heartbeat time.Duration `json:"-"`
	// WriteQuorum is the number of servers that must store a command, the leader included. An election then
	// needs all other servers, and one more. Zero means majorities. See Protocol.TakesWriteQuorum.
	WriteQuorum int `json:"-"`
	// NoBackoff switches CandidateBackoff off.
	NoBackoff bool `json:"-"`
	// Polling makes the consumers of a queue ask for messages, and publishers send one batch at a time.
	Polling bool `json:"-"`

	variant variant
}

// variant has options of Raft and Paxos that only the swarm changes.
type variant struct {
	probeFirst, promiseLast, slowRetransmit bool // as in step mode
	thrifty, quickCandidates                bool // as in the queue's server
}

// timeouts returns the shortest election timeout and the time between heartbeats.
func (s Settings) timeouts() (election, heartbeat time.Duration) {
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

// Raft is package raft.
var Raft = Protocol{
	Name:   "raft",
	Family: "Raft",
	Title:  "Raft (Ongaro & Ousterhout 2014)",
	Server: func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		config := raftConfig(servers, settings)
		return func(env node.Env) node.Handler { return raft.New(env, config, machine()) }
	},
	Invariants: func() Invariants {
		return typed[*raft.Server]{raft.NewInvariants()}
	},
	rareMessages: []string{"PreVote", "PreVoteReply", "TimeoutNow", "BoundRequest", "Bound"},
	Reconfigures: true,
	Repairs:      true,
}

func raftConfig(servers []node.ID, settings Settings) raft.Config {
	settings.splitPlain()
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
	config.ElectionTimeoutMin, config.HeartbeatInterval = settings.timeouts()
	config.ElectionTimeoutMax = 2 * config.ElectionTimeoutMin
	config.NoGroupCommit = settings.NoBatching && settings.EqualTerms
	config.NoReorderBuffer = settings.NoReorderBuffer
	config.SkipProbes = !settings.variant.probeFirst
	if settings.variant.thrifty {
		config.ThriftyDelay = 2 * time.Millisecond
	}
	if settings.variant.quickCandidates {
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

// Paxos is package paxos: Multi-Paxos with a stable leader.
var Paxos = Protocol{
	Name:   "paxos",
	Family: "Paxos",
	Title:  "Multi-Paxos with a stable leader (Lamport 2001)",
	Server: func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		config := paxosConfig(servers, settings)
		return func(env node.Env) node.Handler { return paxos.New(env, config, machine()) }
	},
	Invariants: func() Invariants {
		return typed[*paxos.Server]{paxos.NewInvariants()}
	},
	rareMessages: []string{"Nack", "Missing", "HandOver", "Known", "CatchUpRequest", "FillRequest"},

	TakesWriteQuorum: true,
	Reconfigures:     true,
	Repairs:          true,
}

func paxosConfig(servers []node.ID, settings Settings) paxos.Config {
	settings.splitPlain()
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
	config.LeaderTimeoutMin, config.HeartbeatInterval = settings.timeouts()
	config.LeaderTimeoutMax = 2 * config.LeaderTimeoutMin
	if settings.NoLearning {
		config.LearningRounds = 0
	}
	if settings.StopToChange {
		config.Reconfiguration = paxos.ByStop
	}
	if settings.FlexibleQuorums || settings.WriteQuorum > 0 {
		config.Phase1Quorum, config.Phase2Quorum = settings.quorums(len(servers))
	}
	switch settings.Reads {
	case ReadQuorum:
		config.Reads = paxos.ReadQuorum
	case ReadLease:
		config.Reads = paxos.ReadLease
	}
	config.PromiseFirst = !settings.variant.promiseLast
	config.FastRetransmit = !settings.variant.slowRetransmit
	config.RedirectUntilElected = !settings.requestsElect()
	if settings.EqualTerms {
		equalise(&config, raftConfig(servers, settings))
	}
	return config
}

// requestsElect reports whether a request can make a server of Paxos run for election.
func (s Settings) requestsElect() bool { return s.EarlyRequests || !s.EqualTerms }

// equalise gives Paxos the values that Raft has with the same settings.
func equalise(p *paxos.Config, r raft.Config) {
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

// typed adapts a checker for one protocol's server type to Invariants.
type typed[S node.Handler] struct {
	judge interface {
		Check(id node.ID, server S) error
		CheckAll() error
	}
}

func (t typed[S]) Check(id node.ID, server node.Handler) error {
	return t.judge.Check(id, server.(S))
}

// Invariants implements node.InvariantLister.
func (t typed[S]) Invariants() []node.Invariant {
	if lister, ok := t.judge.(node.InvariantLister); ok {
		return lister.Invariants()
	}
	return nil
}

func (t typed[S]) CheckAll() error { return t.judge.CheckAll() }

// builtInNames are the names of [AllProtocols].
var builtInNames []string
