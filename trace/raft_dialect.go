package trace

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/trace/internal/exam"
)

var raftDialect = &dialect{
	term:         "term",
	termArgument: "term",
	electionHint: "the terms and votes that elected that leader with term= and vote=",
	indexName:    "index",
	decided:      "committed",
	questions: []form{
		{"leader[=2] [elections=1]", "which servers can be elected (or can S2)? Which servers reject them, and why?"},
		{"leader[=2] term=5", "which servers can be elected in this term (or can S2)?"},
		{"index=3 lost=2 [elections=2]", "can the entry from term 2 at this index be lost?"},
		{"index=3 [committed=2] [elections=2]", "which entries can be committed at this index (or can the entry from term 2)?"},
		{"logs[=(1,1-1-2,-)] [states=200000]", "can a new cluster produce the current logs (or this cluster the given logs)?"},
	},
	termText: func(term uint64) string { return fmt.Sprint(term) },
	nextTerm: func(term uint64, _ int) uint64 { return term + 1 },
	readDisk: readRaftDisk,
	diskText: raftDiskText,
	check:    exam.CheckRaft,
	complete: exam.CompleteRaft,
	readLate: readLateEntries,
	lateForm: "term=3 entries=(1,1,3)",
	shorten:  shortenAppendEntries,
	solver:   func(q *question) solver { return raftSolver{q} },
}

func readRaftDisk(a *arguments, entries []string) (exam.Server, func(node.Env) error) {
	log, _ := parseTerms(entries) // the write function reports any parse error
	disk := exam.Server{Term: exam.AnyTerm, Log: log}
	term := log.LastTerm()
	if a.has("term") || a.has("vote") {
		term = uint64(a.number("term", -1, 0, maxNumber))
		disk.Term = term
	}
	switch {
	case !a.has("vote"):
	case isNone(a.text("vote")):
		disk.Vote = exam.NoVote
	default:
		disk.Vote = a.number("vote", -1, 1, len(a.world.machines))
		return disk, func(env node.Env) error { return writeRaftDisk(env, term, node.ID(disk.Vote), entries) }
	}
	return disk, func(env node.Env) error { return a.world.protocol.WriteLog(env, term, entries) }
}

func raftDiskText(disk exam.Server) string {
	vote := ""
	switch {
	case disk.Vote == exam.NoVote:
		vote = " vote=none"
	case disk.Vote > 0:
		vote = fmt.Sprintf(" vote=%d", disk.Vote)
	}
	return fmt.Sprintf("term=%d%s entries=%s", disk.Term, vote, termList(disk.Log))
}

// termList formats a log as an argument value, such as "(1,1,3)".
func termList(log exam.Log) string {
	return "(" + strings.ReplaceAll(strings.Trim(fmt.Sprint(log), "[]"), " ", ",") + ")"
}

// readLateEntries parses a prefix of a former leader's log, and returns an AppendEntries message
// with the entries from that prefix that the receiver is missing.
func readLateEntries(a *arguments, to *machine) node.Message {
	log, err := parseTerms(a.list("entries"))
	if err != nil {
		a.fail("%v", err)
	}
	term := uint64(a.number("term", int(log.LastTerm()), 1, maxNumber))
	search := exam.Search{NoOp: !a.world.hasSetting("skipnoop")}
	if !slices.ContainsFunc(search.Formers(a.world.initial.start), func(f exam.Former) bool { return f.Term == term && f.Log.HasPrefix(log) }) {
		a.fail("no server would accept these entries from a leader of term %d; use a prefix of a log in the initial state, and the term of its last entry", term)
	}
	held := to.disk().Log
	previous := 0
	for previous < len(log) && held.At(previous+1) == log[previous] {
		previous++
	}
	return raft.AppendEntries{Term: raft.Term(term), PrevLogIndex: raft.Index(previous), PrevLogTerm: raft.Term(log.At(previous)), Entries: entriesOf(log)[previous:]}
}

func parseTerms(texts []string) (log exam.Log, err error) {
	for _, text := range texts {
		term, err := strconv.ParseUint(text, 10, 8)
		if err != nil || term == 0 {
			return nil, fmt.Errorf("entries: invalid value %q; want the term of each entry, from 1 to 255, such as entries=(1,1,2)", text)
		}
		log = append(log, term)
	}
	return log, nil
}

func writeRaftLog(env node.Env, term uint64, terms []string) error {
	return writeRaftDisk(env, term, 0, terms)
}

// entriesOf returns log entries with the given terms. Each entry's contents depend only on its
// index and term, as Log Matching requires.
func entriesOf(log exam.Log) (entries []raft.Entry) {
	for i, t := range log {
		entries = append(entries, raft.Entry{Term: raft.Term(t), Request: rsm.Request{
			Client: rsm.ClientID(t), Sequence: uint64(i + 1), Command: []byte{byte(t), byte(i + 1)},
		}})
	}
	return entries
}

func writeRaftDisk(env node.Env, term uint64, vote node.ID, terms []string) error {
	log, err := parseTerms(terms)
	if err != nil {
		return err
	}
	err = raft.WriteLogAndVote(env, raft.Term(term), vote, entriesOf(log)...)
	if err != nil && !slices.IsSorted(append(log, term)) {
		return fmt.Errorf("%w. This state is impossible. Rule: %s", err, exam.TermsInOrder)
	}
	return err
}

func shortenAppendEntries(message node.Message, index int) (node.Message, bool) {
	m, ok := message.(raft.AppendEntries)
	kept := max(index-int(m.PrevLogIndex), 0)
	if !ok || kept >= len(m.Entries) {
		return message, false
	}
	m.Entries = m.Entries[:kept]
	return m, true
}
