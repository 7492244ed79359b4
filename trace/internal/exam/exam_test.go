package exam

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// figure2 is an independent model of three Raft servers that takes no shortcuts: leaders may overlap, and their
// messages may arrive arbitrarily late. A log is a string with one byte per entry, the entry's term.
type figure2 struct {
	term, vote [3]byte
	leads      [3]bool
	log        [3]string
	sent       [8]string // the leader's log, indexed by term
}

type bounds struct {
	terms   byte
	entries int // maximum length to which client requests may extend a log
	noOp    bool
}

func (f figure2) inTerm(server int, term byte) figure2 {
	if term > f.term[server] {
		f.term[server], f.vote[server], f.leads[server] = term, 0, false
	}
	return f
}

func (f figure2) appended(leader int, entries int) figure2 {
	f.log[leader] += strings.Repeat(string(f.term[leader]), entries)
	f.sent[f.term[leader]] = f.log[leader]
	return f
}

func rank(log string) int {
	if log == "" {
		return 0
	}
	return 100*int(log[len(log)-1]) + len(log)
}

func (f figure2) next(b bounds) (all []figure2) {
	for i := range 3 {
		if f.term[i] < b.terms {
			candidate := f.inTerm(i, f.term[i]+1)
			candidate.vote[i] = byte(i + 1)
			all = append(all, candidate)
		}
		if f.leads[i] && len(f.log[i]) < b.entries {
			all = append(all, f.appended(i, 1))
		}
		all = append(all, f.votesFor(i, b)...)
		for term := f.term[i]; term <= b.terms; term++ {
			for n := 1; n <= len(f.sent[term]); n++ {
				follower := f.inTerm(i, term)
				if !strings.HasPrefix(f.log[i], f.sent[term][:n]) {
					follower.log[i] = f.sent[term][:n]
				}
				all = append(all, follower)
			}
		}
	}
	return all
}

func (f figure2) votesFor(c int, b bounds) (all []figure2) {
	for v := range 3 {
		asked := f.inTerm(v, f.term[c])
		if f.leads[c] || f.vote[c] != byte(c+1) || asked.term[v] != f.term[c] || asked.vote[v] != 0 {
			continue
		}
		if rank(f.log[v]) > rank(f.log[c]) {
			all = append(all, asked)
			continue
		}
		asked.vote[v] = byte(c + 1)
		all = append(all, asked)
		asked.leads[c] = true
		if b.noOp {
			asked = asked.appended(c, 1)
		}
		all = append(all, asked.appended(c, 0))
	}
	return all
}

func (f figure2) reachable(b bounds) []figure2 {
	all, seen := []figure2{f}, map[figure2]bool{f: true}
	for i := 0; i < len(all); i++ {
		for _, next := range all[i].next(b) {
			if !seen[next] {
				seen[next] = true
				all = append(all, next)
			}
		}
	}
	return all
}

func stateOf(logs ...string) (s State) {
	for _, text := range logs {
		server := Server{Term: AnyTerm}
		for _, term := range []byte(text) {
			server.Log = append(server.Log, uint64(term))
		}
		s = append(s, server)
	}
	return s
}

// everyTriple returns every combination of three logs within the bounds, ignoring the order of the servers.
func everyTriple(b bounds) (all [][3]string) {
	logs := []string{""}
	for i := 0; len(logs[i]) < b.entries; i++ {
		for term := byte(max(rank(logs[i])/100, 1)); term <= b.terms; term++ {
			logs = append(logs, logs[i]+string(term))
		}
	}
	for i := range logs {
		for j := range i + 1 {
			for k := range j + 1 {
				all = append(all, [3]string{logs[i], logs[j], logs[k]})
			}
		}
	}
	return all
}

func TestRaftReachabilityMatchesModel(t *testing.T) {
	for _, noOp := range []bool{true, false} {
		b := bounds{testflags.Amount[byte](2, 3), 2, noOp}
		arises := make(map[[3]string]bool)
		for _, f := range (figure2{}).reachable(b) {
			arises[f.log] = true
			s := stateOf(f.log[:]...)
			for i := range s {
				s[i].Term, s[i].Vote = uint64(f.term[i]), int(f.vote[i])
				if s[i].Vote == 0 {
					s[i].Vote = NoVote
				}
			}
			if err := CheckRaft(s); err != nil {
				t.Fatalf("%+v: %v", s, err)
			}
		}
		for _, logs := range everyTriple(b) {
			goal := stateOf(logs[:]...)
			if CheckRaft(goal) != nil {
				require.False(t, arises[logs], "%q", logs)
				continue
			}
			search := Search{NoOp: noOp, States: 1e6}
			plan, found := search.Reach(make(State, 3), goal)
			require.False(t, search.GaveUp())
			if !slices.ContainsFunc(plan, func(r Round) bool { return r.Term > uint64(b.terms) }) {
				require.Equal(t, arises[logs], found, "%q, no-op: %v", logs, noOp)
			}
		}
	}
}

// The search and the figure2 model must agree on which entries a leader can hold after up to two more elections.
func TestTwoElectionSearchMatchesModel(t *testing.T) {
	const terms, entries = 4, 3
	triples := slices.DeleteFunc(everyTriple(bounds{terms: terms, entries: entries}), func(logs [3]string) bool {
		return CheckRaft(stateOf(logs[:]...)) != nil
	})
	needTwo := 0
	stride := testflags.Amount(1001, testflags.SlowAmount(61, 3))
	for i := 0; i < len(triples); i += stride {
		needTwo += compareElections(t, triples[i], bounds{terms + 2, entries, i%2 == 0})
	}
	needTwo += compareElections(t, [3]string{"\x01\x03", "\x02", "\x04"}, bounds{terms + 2, entries, true})
	require.Positive(t, needTwo)
}

// compareElections compares the search with the model for the given logs, and returns the number of outcomes that
// require a second election.
func compareElections(t *testing.T, logs [3]string, b bounds) (needTwo int) {
	old := b.terms - 2
	oldTermAt := func(log Log, index int) uint64 { return log.before(stateOf(logs[:]...).NewestEntry() + 1).At(index) }
	leaderLogs := make(map[string]bool)
	for _, f := range (figure2{term: [3]byte{old, old, old}, log: logs}).reachable(b) {
		for i, leads := range f.leads {
			if leads {
				leaderLogs[f.log[i]] = true
			}
		}
	}
	s := stateOf(logs[:]...)
	for index := 1; index <= b.entries; index++ {
		possible := make(map[uint64]bool)
		for log := range leaderLogs {
			possible[oldTermAt(stateOf(log)[0].Log, index)] = true
		}
		for term := range uint64(old) + 1 {
			search := Search{NoOp: b.noOp, States: 1e6}
			plan := search.Elect(s, 2, func(_ int, log Log) bool { return oldTermAt(log, index) == term })
			require.Equal(t, possible[term], plan != nil, "%q: term %d at index %d", logs, term, index)
			if term != 0 && s.Safe(index, term) {
				require.Equal(t, map[uint64]bool{term: true}, possible, "%q at index %d", logs, index)
			}
			needTwo += len(plan) / 2
		}
	}
	return needTwo
}

// acceptors is a model of single-slot Paxos. Each value is a letter, or zero if there is no value.
type acceptors struct {
	promised, accepted [3]byte
	proposed           [6]byte // indexed by ballot
}

func (a acceptors) next(ballots byte) (all []acceptors) {
	for ballot := byte(1); ballot <= ballots; ballot++ {
		for i := range 3 {
			if a.promised[i] > ballot {
				continue
			}
			b := a
			b.promised[i] = ballot
			all = append(all, b)
			if a.proposed[ballot] != 0 {
				b.accepted[i] = ballot
				all = append(all, b)
				continue
			}
			j := (i + 1) % 3
			reported := a.proposed[max(a.accepted[i], a.accepted[j])]
			for _, value := range []byte("ABC") {
				if a.promised[j] == ballot && (reported == 0 || reported == value) {
					b.proposed[ballot] = value
					all = append(all, b)
				}
			}
		}
	}
	return all
}

func TestCheckPaxosAcceptsEveryReachableState(t *testing.T) {
	all, seen := []acceptors{{}}, make(map[acceptors]bool)
	for i := 0; i < len(all); i++ {
		var s State
		for j, ballot := range all[i].accepted {
			s = append(s, Server{Term: uint64(all[i].promised[j]), Log: Log{uint64(ballot)}, Values: []string{string(all[i].proposed[ballot])}})
		}
		if err := CheckPaxos(s); err != nil {
			t.Fatalf("%+v: %v", s, err)
		}
		if slices.Max(all[i].promised[:]) <= testflags.Amount[byte](2, 3) {
			checkLateAccepts(t, s, all[i])
		}
		for _, next := range all[i].next(testflags.Amount[byte](3, 4)) {
			if !seen[next] {
				seen[next] = true
				all = append(all, next)
			}
		}
	}
}

// The search must consider every message that a leader sent in some run and that a server could still accept.
func TestSearchCoversEveryLateMessage(t *testing.T) {
	for _, noOp := range []bool{true, false} {
		search := Search{NoOp: noOp}
		byDisks := make(map[figure2][]Former)
		for _, f := range (figure2{}).reachable(bounds{testflags.Amount[byte](2, 3), 2, noOp}) {
			s := stateOf(f.log[:]...)
			for i := range s {
				s[i].Term = uint64(f.term[i])
			}
			disks := figure2{term: f.term, log: f.log}
			formers, known := byDisks[disks]
			if !known {
				formers = search.WithGuesses(s, search.Formers(s))
				byDisks[disks] = formers
			}
			for term := uint64(slices.Min(f.term[:])); term < uint64(len(f.sent)); term++ {
				sent := stateOf(f.sent[term])[0].Log
				// Keep only the first entry of the leader's term, because later ones affect no election and overwrite nothing more.
				sent = sent[:min(len(sent), len(sent.before(term))+1)]
				if len(sent) > 0 && !slices.ContainsFunc(formers, func(f Former) bool { return f.Term >= term && f.Log.HasPrefix(sent) }) {
					t.Fatalf("%+v: the leader of term %d has sent %v, no-op: %v", s, term, sent, noOp)
				}
			}
		}
	}
}

// checkLateAccepts checks that MayHaveSent allows every real proposal whose ballot appears on a disk, and that it
// rules out a proposal that contradicts a chosen value.
func checkLateAccepts(t *testing.T, s State, a acceptors) {
	for _, ballot := range s.Terms()[1:] {
		if value := a.proposed[ballot]; value != 0 && !s.MayHaveSent(Accept{1, ballot, string(value)}) {
			t.Fatalf("%+v: %c was proposed in ballot %d", s, value, ballot)
		}
		lower := s.Where(func(v Server) bool { return v.Log.At(1) < ballot && v.Values[0] == s.Chosen(1) })
		if len(lower) >= s.Majority() && s.MayHaveSent(Accept{1, ballot, "Z"}) {
			t.Fatalf("%+v: Z must not be a possible proposal in ballot %d", s, ballot)
		}
	}
}
