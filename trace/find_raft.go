package trace

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorumlab/node"
	"quorumlab/trace/internal/exam"
)

// raftSolver answers find questions for Raft. It identifies the value at an index by the entry's
// term.
type raftSolver struct{ *question }

// entryElections is the default number of elections to search when the user asks whether a log
// entry can be committed or lost. Two are needed because the first leader can truncate logs that
// would otherwise block the second leader.
const entryElections = 2

func (s raftSolver) leader(candidate int) finding {
	if s.candidateTerm > 0 {
		return s.leaderOfTerm(candidate)
	}
	elections := cmp.Or(s.elections, 1)
	isCandidate := func(server int, _ exam.Log) bool { return server == candidate }
	elect := func(plan exam.Plan) finding {
		r := s.rehearse()
		r.follow(plan)
		return r.finish(r.leads(candidate))
	}
	f := s.notFound(elections)
	plan := s.search.Elect(s.state, elections, isCandidate)
	switch {
	case plan != nil:
		f = elect(plan)
	case s.search.GaveUp():
		f = s.gaveUp()
	default:
		f = s.withLateEntries(f, elections, isCandidate, func(plan exam.Plan) finding {
			return elect(plan).because("%s", s.leaders(plan))
		})
	}
	if f.outcome() == no && s.atInitialState && s.state.AwaitsAbsentVotes(candidate) {
		f = f.orLate(finding{verdict: unknown}.because("it is a candidate in term %d, and a vote from an unavailable server may still be in flight", s.state[candidate].Term))
	}
	if len(plan) > 1 {
		f = f.because("%s. With the current logs, however:", s.leaders(plan))
	}
	return s.withVoteCount(f, candidate)
}

// leaderOfTerm determines whether candidate can win the next election in the requested term.
func (s raftSolver) leaderOfTerm(candidate int) finding {
	term, c := s.candidateTerm, s.state[candidate]
	f := s.noAmong("every majority, with no other leader before term %d", term)
	if s.atInitialState {
		f.omitted = "late messages from former leaders; to search those, omit term="
	}
	if c.Term == term && s.world.machines[candidate].status().Role == node.CandidateRole {
		return finding{verdict: unknown}.because("it is already a candidate in term %d, and find does not search an election that is in progress", term)
	}
	if c.Term >= term {
		if s.atInitialState && c.Term == term && (c.Vote == 0 || c.Vote == candidate+1) {
			f = f.orLate(finding{verdict: unknown}.because("%s may already be a candidate in term %d, with votes in flight", exam.Names(candidate), term))
		}
		return f.because("it is already in term %d, so its next election is for term %d", c.Term, c.Term+1)
	}
	if plan := s.state.ElectIn(term, candidate); plan != nil {
		r := s.rehearse()
		r.follow(plan)
		f = r.finish(r.leads(candidate) && r.status(candidate).Term == term)
	}
	return s.withVoteCount(f, candidate)
}

func (s raftSolver) withVoteCount(f finding, candidate int) finding {
	voters := slices.DeleteFunc(s.state.Present(), func(voter int) bool { return s.denial(voter, candidate).cause != "" })
	return f.because("it needs %d of %d votes, and can get %d: %s", s.state.Majority(), len(s.state), len(voters), exam.Names(voters...))
}

func (s raftSolver) denial(voter, candidate int) denial {
	v, c := s.state[voter], s.state[candidate]
	denies := func(cause, format string, arguments ...any) denial {
		return denial{cause, "denies its vote: " + fmt.Sprintf(format, arguments...)}
	}
	switch term := s.candidateTerm; {
	case term > 0 && c.Term >= term: // the candidate cannot request votes for that term
	case v.Log.Beats(c.Log) && len(c.Log) == 0:
		return denies("longer log", "its log has entries, and the log of %s is empty", exam.Names(candidate))
	case v.Log.LastTerm() > c.Log.LastTerm():
		return denies("higher last term", "its last entry has a higher term (%d > %d)", v.Log.LastTerm(), c.Log.LastTerm())
	case v.Log.Beats(c.Log):
		return denies("longer log", "its log ends in the same term and is longer (%d > %d)", len(v.Log), len(c.Log))
	case term > 0 && v.Term > term:
		return denies("higher current term", "it is already in term %d", v.Term)
	case term > 0 && v.Term == term && v.Vote > 0:
		return denies("already voted", "it has already voted for S%d in term %d", v.Vote, term)
	case term > 0, s.isAssumed(voter): // do not cite a term that the user did not specify
	case v.Term > c.Term+1:
		return denial{detail: fmt.Sprintf("initially denies its vote in term %d: it is already in term %d", c.Term+1, v.Term)}
	case v.Term == c.Term+1 && v.Vote > 0:
		return denial{detail: fmt.Sprintf("initially denies its vote in term %d: it has already voted for S%d", v.Term, v.Vote)}
	}
	return denial{}
}

func (raftSolver) valueAt(server exam.Server, index int) string {
	if server.Log.At(index) == 0 {
		return ""
	}
	return fmt.Sprint(server.Log.At(index))
}

func (raftSolver) readValue(text string, held []string) (string, bool) {
	value := strings.ToLower(text)
	return value, value == newValue || slices.Contains(held, value)
}

func (raftSolver) valueName(value string) string {
	if value == newValue {
		return "a new entry"
	}
	return "the entry from term " + value
}

// isDecided consults the running servers, because commitIndex is not stored on disk.
func (s raftSolver) isDecided(index int, value string) bool {
	for i, m := range s.world.machines {
		if int(m.status().Committed) >= index {
			return s.valueAt(s.state[i], index) == value
		}
	}
	return false
}

func (s raftSolver) decide(index int, value string) finding {
	if value == newValue {
		held := s.valuesAt(s, index)
		newest := s.state.NewestEntry()
		return s.commit(index, func(term uint64) bool { return term > newest || !slices.Contains(held, fmt.Sprint(term)) }, nil)
	}
	wanted, _ := strconv.ParseUint(value, 10, 64) // value comes from valueAt, so it is a valid number
	return s.commit(index, func(term uint64) bool { return term == wanted }, nil)
}

func (s raftSolver) lose(index int, value string) finding {
	lost, _ := strconv.ParseUint(value, 10, 64) // value comes from valueAt, so it is a valid number
	holders := s.state.Where(func(v exam.Server) bool { return v.Absent == "" && v.Log.At(index) == lost })
	return s.commit(index, func(term uint64) bool { return term != lost }, holders)
}

// commit searches for a leader whose entry at index has a term that satisfies wanted, and has that
// leader commit the index. wanted is called with zero for a log that has no entry at index.
func (s raftSolver) commit(index int, wanted func(term uint64) bool, others []int) finding {
	if len(s.state.Present()) < s.state.Majority() {
		return s.withLateResponses(s.withoutMajority(), index, wanted)
	}
	elections := cmp.Or(s.elections, entryElections)
	hasEntry := func(_ int, log exam.Log) bool { return wanted(log.At(index)) }
	follow := func(plan exam.Plan) finding { return s.commitAfter(plan, index, wanted, others) }
	for _, server := range s.state {
		term := server.Log.At(index)
		if term == 0 || wanted(term) || !s.state.Safe(index, term) {
			continue
		}
		f := finding{verdict: no, searched: "every run, with any number of elections"}
		f = f.because("every majority includes a server that has the entry from term %d and rejects any candidate without it", term)
		if s.state.Safe(index, term, s.search.WithGuesses(s.state, s.search.Formers(s.state))...) {
			return f
		}
		f.omitted = lateLimit(elections)
		return s.withLateEntries(f, elections, hasEntry, follow)
	}
	plan := s.search.Elect(s.state, elections, hasEntry)
	switch {
	case plan != nil:
		return follow(plan)
	case s.search.GaveUp():
		return s.gaveUp()
	}
	f := s.notFound(elections).because("no server with a suitable log can win a majority of the votes")
	return s.withLateEntries(f, elections, hasEntry, follow)
}

// commitAfter executes a plan, and then has the plan's last leader commit index.
func (s raftSolver) commitAfter(plan exam.Plan, index int, wanted func(term uint64) bool, others []int) finding {
	r := s.rehearse()
	disk, committed := r.decide(plan, index, "", others)
	term := disk.Log.At(index)
	f := r.finish(committed && wanted(term))
	if f.verdict != yes {
		return f
	}
	return f.because("%s, and commits an entry from term %d at that index", s.leaders(plan), term)
}

// leaders describes, as one sentence, the delayed message deliveries and the elections in a planned
// run.
func (raftSolver) leaders(plan exam.Plan) string {
	var all []string
	for _, round := range plan {
		if round.Former != nil {
			all = append(all, lateMessages(round)...)
			continue
		}
		voters := slices.Sorted(slices.Values(round.Voters))
		all = append(all, fmt.Sprintf("%s is elected by %s", exam.Names(round.Leader), exam.Names(voters...)))
	}
	return strings.Join(all, "; then ")
}

func (s raftSolver) notFound(elections int) finding {
	if elections == 1 {
		return s.noAmong("every possible next leader (elections=1), in any term and with any majority")
	}
	return s.noAmong("every run with up to %d new leaders (elections=%[1]d). %s", elections, s.moves())
}

// noAmong returns the answer "no", with a formatted description of the runs that were searched.
func (s raftSolver) noAmong(format string, arguments ...any) finding {
	return finding{verdict: no, searched: fmt.Sprintf(format, arguments...)}
}

func (s raftSolver) moves() string {
	if s.search.NoOp {
		return "Each leader appends a no-op and replicates any prefix of its log to any servers"
	}
	return "Each leader may append entries and replicate any prefix of its log to any servers"
}

func (raftSolver) gaveUp() finding {
	return finding{verdict: unknown}.because("the search reached its state limit; to extend it, increase the limit, up to states=%d", maxStates)
}
