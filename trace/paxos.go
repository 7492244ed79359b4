package trace

import (
	"cmp"
	"errors"
	"strconv"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/trace/internal/draft"
)

// Paxos runs package paxos in a configuration close to the papers. Its settings enable the
// practical extensions.
var Paxos = Protocol{
	Name:  "paxos",
	Title: "Multi-Paxos",
	Settings: []Setting{
		{"keepleader", "servers that hear from a leader promise nothing to others"},
		{"askfirst", "servers ask whether they could win before they prepare a ballot"},
		{"checkquorum", "leaders that don't hear from a quorum step down"},
		{"reads=quorum|lease", "reads don't go through the log"},
		{"snapshot=NUMBER", "servers take a snapshot after this number of slots"},
		{"window=NUMBER", "the number of open slots, and of slots until new members decide"},
		{"stop", "a change of the members stops the configuration before it"},
		{"draft=" + draft.MultiNames, "a protocol of the course that lacks a rule for chosen values"},
	},
	Cluster: func(members []node.ID, settings map[string]string) (Cluster, error) {
		config := paxos.DefaultConfig(members)
		// Saved traces deliver messages one by one, so these options are pinned to make each step
		// send the same messages in every release.
		config.PromiseFirst = false
		config.FastRetransmit = false
		_, config.KeepLeader = settings["keepleader"]
		_, config.AskFirst = settings["askfirst"]
		_, config.CheckQuorum = settings["checkquorum"]
		config.Reads = map[string]paxos.ReadMode{"quorum": paxos.ReadQuorum, "lease": paxos.ReadLease}[settings["reads"]]
		config.SnapshotSlots, _ = strconv.Atoi(settings["snapshot"])
		config.SnapshotKeep, config.SnapshotChunkBytes = 0, 20
		window, _ := strconv.Atoi(settings["window"])
		config.Window = cmp.Or(window, config.Window)
		config.MaxInFlightSlots = max(config.Window, config.MaxInFlightSlots)
		if _, stop := settings["stop"]; stop {
			config.Reconfiguration = paxos.ByStop
		}
		if config.Reads == paxos.ReadLease && !config.KeepLeader {
			return Cluster{}, errors.New("lease reads need servers that keep their leader; type: cluster keepleader reads=lease")
		}
		if rules := draft.Draft(settings["draft"]); rules != "" {
			correct := func(env node.Env) *paxos.Server { return paxos.New(env, config, &commandList{}) }
			return Cluster{
				Server:     func(env node.Env) node.Handler { return rules.Server(env, correct) },
				Called:     draft.Slots{}.Check,
				Invariants: []node.Invariant{draft.OneValue},
			}, config.Validate()
		}
		invariants := paxos.NewInvariants()
		return Cluster{
			Server:     func(env node.Env) node.Handler { return newPaxosServer(env, config) },
			Called:     func(id node.ID, h node.Handler) error { return invariants.Check(id, paxosServerOf(h)) },
			Invariants: invariants.Invariants(),
		}, config.Validate()
	},
	TimerNames: (*paxos.Server)(nil),
	Timers: []TimerCommand{
		{"timeout", paxos.LeaderTimer},
		{"heartbeat", paxos.HeartbeatTimer},
		{"check", paxos.QuorumTimer},
	},
	Log:      "[promised=3.2] entries=(1.1:A,-,2.3:B)",
	WriteLog: writePaxosLog,
	dialect:  paxosDialect,
}
