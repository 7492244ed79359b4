package trace

import (
	"fmt"
	"strconv"
	"strings"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/rsm"
	"quorumlab/trace/internal/exam"
)

var paxosDialect = &dialect{
	term:         "ballot",
	termArgument: "promised",
	pledges:      "the promises of that leader and its majority, with promised=",
	place:        "slot",
	decided:      "chosen",
	questions: []form{
		{"leader[=2]", "who can be elected, or can this server? Who refuses, and why?"},
		{"slot=1 lost=A", "can another value than A be chosen in this slot?"},
		{"slot=1 [chosen=A]", "which value can be chosen there, or can A?"},
	},
	termText: func(ballot uint64) string { return paxos.Ballot(ballot).String() },
	nextTerm: func(promised uint64, server int) uint64 {
		return uint64(ballotOf(paxos.Ballot(promised).Round()+1, uint64(server+1)))
	},
	readDisk: readPaxosDisk,
	check:    exam.CheckPaxos,
	solver:   func(q *question) solver { return paxosSolver{q} },
}

func readPaxosDisk(a *arguments, entries []string) (exam.Server, func(node.Env) error) {
	term := a.number("term", 0, 0, maxNumber)
	a.withoutEffect("term", "Paxos has ballots; for a promise, type for example: promised=3.2")
	accepted, err := parseProposals(entries)
	disk := exam.Server{Term: exam.AnyTerm, Log: make(exam.Log, len(entries)), Values: make([]string, len(entries))}
	for _, p := range accepted {
		disk.Log[p.Slot-1] = uint64(p.Ballot)
		disk.Values[p.Slot-1] = string(p.Request.Command)
	}
	if !a.has("promised") || err != nil { // writing reports the error
		return disk, func(env node.Env) error { return a.world.protocol.WriteLog(env, uint64(term), entries) }
	}
	text := a.text("promised")
	promised, ok := parseBallot(text)
	if !ok && !isNone(text) {
		a.fail("promised is %q; type a round and a server, for example promised=3.2, or promised=none", text)
	}
	disk.Term = uint64(promised)
	return disk, func(env node.Env) error { return paxos.WriteLogAndPromise(env, promised, 0, accepted...) }
}

func ballotOf(round, server uint64) paxos.Ballot { return paxos.Ballot(1000*round + server) }

func parseBallot(text string) (paxos.Ballot, bool) {
	first, second, _ := strings.Cut(text, ".")
	round, _ := strconv.ParseUint(first, 10, 64)
	server, _ := strconv.ParseUint(second, 10, 64)
	if round < 1 || round > maxNumber || server < 1 || server > maxServers {
		return 0, false
	}
	return ballotOf(round, server), true
}

// parseProposals reads accepted values, slot by slot: 1.2:A is the value A in the ballot 1.2,
// and - is a slot without one.
func parseProposals(texts []string) (accepted []paxos.Proposal, err error) {
	for i, text := range texts {
		if text == "-" {
			continue
		}
		before, after, _ := strings.Cut(strings.Replace(text, "=", ":", 1), ":") // the lessons write 1.2=A
		ballot, isBallot := parseBallot(before)
		value, isValue := parseValue(after)
		if !isBallot || !isValue {
			return nil, fmt.Errorf("entries has the value %q; type ballots with values, or - for none, for example: entries=(1.1:A,-,2.3:B)", text)
		}
		accepted = append(accepted, paxos.Proposal{
			Slot: paxos.Slot(i + 1), Ballot: ballot,
			Request: rsm.Request{Client: rsm.ClientID(value[0] - 'A' + 1), Sequence: 1, Command: []byte(value)},
		})
	}
	return accepted, nil
}

func writePaxosLog(env node.Env, _ uint64, values []string) error {
	accepted, err := parseProposals(values)
	if err != nil {
		return err
	}
	return paxos.WriteLog(env, 0, accepted...)
}
