package trace

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/rsm"
)

// Paxos is package paxos as in the papers. Settings add what makes it practical.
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
	},
	Cluster: func(members []node.ID, settings map[string]string) (Cluster, error) {
		config := paxos.DefaultConfig(members)
		// Saved traces deliver messages one by one, so each step must send the same ones in every release.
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
	Log:      "entries=(1.1:A,-,2.3:B)",
	WriteLog: writePaxosLog,
}

// writePaxosLog writes accepted values, slot by slot: 1.2:A is the value A in the ballot 1.2,
// and - is a slot without one.
func writePaxosLog(env node.Env, _ uint64, values []string) error {
	var accepted []paxos.Proposal
	for i, text := range values {
		if text == "-" {
			continue
		}
		ballot, value, _ := strings.Cut(strings.ToUpper(text), ":")
		first, second, _ := strings.Cut(ballot, ".")
		round, _ := strconv.ParseUint(first, 10, 64)
		server, _ := strconv.ParseUint(second, 10, 64)
		if round < 1 || round > maxNumber || server < 1 || server > maxServers || len(value) != 1 || value[0] < 'A' || value[0] > 'Z' {
			return fmt.Errorf("entries has the value %q; type ballots with values, or - for none, for example: entries=(1.1:A,-,2.3:B)", text)
		}
		accepted = append(accepted, paxos.Proposal{
			Slot: paxos.Slot(i + 1), Ballot: paxos.Ballot(1000*round + server),
			Request: rsm.Request{Client: rsm.ClientID(value[0] - 'A' + 1), Sequence: 1, Command: []byte(value)},
		})
	}
	return paxos.WriteLog(env, 0, accepted...)
}
