package trace

import (
	"fmt"
	"slices"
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
	electionHint: "the promises of that leader and its majority with promised=",
	indexName:    "slot",
	decided:      "chosen",
	questions: []form{
		{"leader[=2]", "which servers can be elected (or can S2)? Which servers reject them, and why?"},
		{"slot=1 lost=A", "can a value other than A be chosen in this slot?"},
		{"slot=1 [chosen=A]", "which values can be chosen in this slot (or can A)?"},
	},
	termText: func(ballot uint64) string { return paxos.Ballot(ballot).String() },
	nextTerm: func(promised uint64, server int) uint64 {
		return exam.BallotOf(paxos.Ballot(promised).Round()+1, server+1)
	},
	readDisk:   readPaxosDisk,
	diskText:   paxosDiskText,
	check:      exam.CheckPaxos,
	complete:   exam.CompletePaxos,
	reminder:   ballotReminder,
	readLate:   readLateAccept,
	beforeLate: finishCandidacy,
	lateForm:   "entries=(-,2.3:B)",
	solver:     func(q *question) solver { return paxosSolver{q} },
}

func readPaxosDisk(a *arguments, entries []string) (exam.Server, func(node.Env) error) {
	term := a.number("term", 0, 0, maxNumber)
	a.warnIgnored("term", "Paxos uses ballots; to specify a promise, use an argument such as promised=3.2")
	accepted, err := parseProposals(entries)
	disk := exam.Server{Term: exam.AnyTerm, Log: make(exam.Log, len(entries)), Values: make([]string, len(entries))}
	for _, p := range accepted {
		disk.Log[p.Slot-1] = uint64(p.Ballot)
		disk.Values[p.Slot-1] = string(p.Request.Command)
	}
	if !a.has("promised") || err != nil { // the write function reports any parse error
		return disk, func(env node.Env) error { return a.world.protocol.WriteLog(env, uint64(term), entries) }
	}
	text := a.text("promised")
	promised, ok := parseBallot(text)
	if !ok && !isNone(text) {
		a.fail("promised: invalid value %q; want a ballot, such as promised=5 or promised=3.2, or promised=none", text)
	}
	disk.Term = uint64(promised)
	return disk, func(env node.Env) error { return paxos.WriteLogAndPromise(env, promised, 0, accepted...) }
}

func paxosDiskText(disk exam.Server) string {
	promised := "none"
	if disk.Term != 0 {
		promised = paxos.Ballot(disk.Term).String()
	}
	entries := slices.Repeat([]string{"-"}, len(disk.Log))
	for i, ballot := range disk.Log {
		if ballot != 0 {
			entries[i] = fmt.Sprintf("%v:%s", paxos.Ballot(ballot), disk.Values[i])
		}
	}
	return fmt.Sprintf("promised=%s entries=(%s)", promised, strings.Join(entries, ","))
}

// ballotReminder returns a message that informs a server of its own highest ballot, if that ballot
// appears only on other servers' disks. A proposer would remember the ballot in stable storage
// (Paxos Made Simple §2.5), but exam questions show only the acceptors' state. The message is a
// Nack for a ballot that no server uses, so it has no other effect.
func ballotReminder(s exam.State, server int) (node.Message, uint64) {
	for _, ballot := range slices.Backward(s.Terms()) {
		if int(paxos.Ballot(ballot).Server()) == server+1 && ballot > s[server].Term {
			return paxos.Nack{Ballot: 1, Promised: paxos.Ballot(ballot)}, ballot
		}
	}
	return nil, 0
}

func readLateAccept(a *arguments, _ *machine) node.Message {
	proposals, err := parseProposals(a.list("entries"))
	if err != nil || len(proposals) != 1 {
		a.fail("entries must contain exactly one ballot and value, preceded by a - for each earlier slot, such as entries=(-,2.3:B)")
		return nil
	}
	p := proposals[0]
	m := paxos.Accept{Ballot: p.Ballot, First: p.Slot, Requests: []rsm.Request{p.Request}}
	if late := lateAccept(m); !a.world.initial.start.MayHaveSent(late) && !a.world.lateDisks().MayYetSend(late) {
		a.fail("no leader in the initial state could have proposed %s in ballot %v for slot %d; use a ballot and value that some disk contains for that slot", p.Request.Command, p.Ballot, p.Slot)
	}
	if a.world.hasSetting("stop") {
		m.Since = 1
	}
	return m
}

func lateAccept(m paxos.Accept) exam.Accept {
	return exam.Accept{Slot: int(m.First), Ballot: uint64(m.Ballot), Value: string(m.Requests[0].Command)}
}

// finishCandidacy completes Paxos phase 1 for a delayed Accept, by making the available servers
// promise its ballot. It does nothing if the Accept could already have been sent before the trace
// began. It obtains the promises with a Heartbeat, because servers with the keepleader setting
// might reject a Prepare.
func finishCandidacy(w *World, late Message) {
	accept := late.Message.(paxos.Accept)
	if w.initial.start.MayHaveSent(lateAccept(accept)) {
		return
	}
	missing := w.lateDisks().Where(func(v exam.Server) bool { return v.Absent == "" && v.Term < uint64(accept.Ballot) })
	if len(missing) == 0 {
		return
	}
	w.printLine("  ballot %v is first promised by %s", accept.Ballot, exam.Names(missing...))
	inFlight := slices.Clone(w.messages)
	for _, i := range missing {
		m := w.machines[i]
		from := late.From
		if from == m.ID() {
			from = late.To
		}
		m.event(false, func() { m.Handler.Receive(from, paxos.Heartbeat{Ballot: accept.Ballot}) })
	}
	w.messages = inFlight
}

// parseBallot parses either a round and a server, such as "3.2", or a plain number, which denotes a
// ballot that belongs to no server.
func parseBallot(text string) (paxos.Ballot, bool) {
	first, second, hasServer := strings.Cut(text, ".")
	round, _ := strconv.ParseUint(first, 10, 64)
	server, _ := strconv.Atoi(second)
	if round < 1 || round > maxNumber || hasServer && (server < 1 || server > maxServers) {
		return 0, false
	}
	return paxos.Ballot(exam.BallotOf(round, server)), true
}

// parseProposals parses a list of accepted values, one per slot. For example, "1.2:A" is the value
// A in ballot 1.2, and "-" is an empty slot.
func parseProposals(texts []string) (accepted []paxos.Proposal, err error) {
	for i, text := range texts {
		if text == "-" {
			continue
		}
		// also accept 1.2=A, the notation used in the course
		before, after, _ := strings.Cut(strings.Replace(text, "=", ":", 1), ":")
		ballot, isBallot := parseBallot(before)
		value, isValue := parseValue(after)
		if isBallot && after != "" && !isValue {
			return nil, fmt.Errorf("entries: invalid value %q after ballot %s; want %s, other than %s and %s", after, before, valueForm, newValue, noOp)
		}
		if !isBallot || !isValue {
			return nil, fmt.Errorf("entries: invalid value %q; want ballot:value pairs, with - for an empty slot, such as entries=(1:A,-,2:B) or entries=(1.1:A,-,2.3:B)", text)
		}
		accepted = append(accepted, paxos.Proposal{
			Slot: paxos.Slot(i + 1), Ballot: ballot,
			Request: rsm.Request{Client: clientOf(value), Sequence: 1, Command: []byte(value)},
		})
	}
	return accepted, nil
}

// clientOf returns the client that sent a user-specified value. Each value needs its own client, or
// servers would treat the requests as duplicates.
func clientOf(value string) rsm.ClientID {
	if letter := value[0]; len(value) == 1 && letter >= 'A' && letter <= 'Z' {
		return rsm.ClientID(letter - 'A' + 1)
	}
	const first, count = 100_000, 900_000
	return rsm.ClientID(first + rsm.HashBytes(0, []byte(value))%count)
}

func writePaxosLog(env node.Env, _ uint64, values []string) error {
	accepted, err := parseProposals(values)
	if err != nil {
		return err
	}
	return paxos.WriteLog(env, 0, accepted...)
}
