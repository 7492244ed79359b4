package trace

import (
	"errors"
	"fmt"
	"strconv"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// Raft is package raft as in the paper. Settings add what came later.
var Raft = Protocol{
	Name:  "raft",
	Title: "Raft",
	Settings: []Setting{
		{"prevote", "servers ask whether they could win before they run for election"},
		{"checkquorum", "leaders that don't hear from a majority step down"},
		{"reads=index|lease", "reads don't go through the log"},
		{"snapshot=NUMBER", "servers take a snapshot after this number of entries"},
	},
	Cluster: func(members []node.ID, settings map[string]string) (Cluster, error) {
		config := raft.DefaultConfig(members)
		config.SkipProbes = false // saved traces deliver these messages one by one
		_, config.PreVote = settings["prevote"]
		_, config.CheckQuorum = settings["checkquorum"]
		config.Reads = map[string]raft.ReadMode{"index": raft.ReadIndex, "lease": raft.ReadLease}[settings["reads"]]
		config.SnapshotEntries, _ = strconv.Atoi(settings["snapshot"])
		config.SnapshotKeep, config.SnapshotChunkBytes = 0, 20
		if config.Reads == raft.ReadLease && !config.CheckQuorum {
			return Cluster{}, errors.New("lease reads need a leader that checks its quorum; type: cluster checkquorum reads=lease")
		}
		invariants := raft.NewInvariants()
		return Cluster{
			Server:     func(env node.Env) node.Handler { return raft.New(env, config, &commandList{}) },
			Called:     func(id node.ID, h node.Handler) error { return invariants.Check(id, h.(*raft.Server)) },
			Invariants: invariants.Invariants(),
		}, config.Validate()
	},
	TimerNames: (*raft.Server)(nil),
	Timers: []TimerCommand{
		{"timeout", raft.ElectionTimer},
		{"heartbeat", raft.HeartbeatTimer},
		{"check", raft.QuorumTimer},
	},
	Held: []node.Timer{raft.FlushTimer},
	State: func(h node.Handler) string {
		s := h.(*raft.Server)
		c := s.Configuration()
		return fmt.Sprintf("%v first=%d members=%v", s, s.FirstIndex(), &c)
	},
	Log:      "term=3 entries=(1,1,3)",
	WriteLog: writeRaftLog,
	Force:    func(h node.Handler, from node.ID, m rsm.ChangeMembership) { h.(*raft.Server).ForceMembership(from, m) },
}

// writeRaftLog writes entries with the given terms. There is only one entry with the same
// index and term.
func writeRaftLog(env node.Env, term uint64, terms []string) error {
	var entries []raft.Entry
	for i, text := range terms {
		t, err := strconv.ParseUint(text, 10, 8)
		if err != nil || t == 0 {
			return fmt.Errorf("entries has the value %q; type the terms of the entries, for example: entries=(1,1,2)", text)
		}
		entries = append(entries, raft.Entry{Term: raft.Term(t), Request: rsm.Request{
			Client: rsm.ClientID(t), Sequence: uint64(i + 1), Command: []byte{byte(t), byte(i + 1)},
		}})
	}
	return raft.WriteLog(env, raft.Term(term), entries...)
}
