package grading_test

// These edits add limits to the solutions, and mistakes that appear only when a limit is exceeded. Environment
// variables enable each edit, so that one program contains them all.

const limitSettings = `"os"
	"strconv"

	"quorumlab/rsm"
)

var (
	mostEntries   = setting("entries", 1<<30) // in a message
	mostBytes     = setting("bytes", 1<<30)   // of the commands in a message
	window        = setting("window", 0)      // messages under way
	mostPending   = setting("pending", 1<<30) // a leader refuses further commands
	mostProbed    = setting("probed", 1<<30)  // entries in a message, until the follower has confirmed one
	mostApplied   = setting("applied", 1<<30) // entries in one call
	snapshotAfter = setting("snapshot", 0)
	snapshotBytes = setting("snapshotBytes", 0)
	mistake       = os.Getenv("mistake")
)

func setting(name string, usual int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return usual
}

func ownSnapshots(suggested int) int {
	if suggested == 0 || snapshotAfter == 0 {
		return suggested
	}
	return snapshotAfter
}

// fitting returns the beginning of a list that fits into a message.
func fitting[T any](all []T, request func(T) rsm.Request) []T {
	bytes := 0
	for i, e := range all {
		bytes += len(request(e).Command)
		if i == mostEntries || i > 0 && bytes > mostBytes {
			return all[:i]
		}
	}
	return all
}

func mistaken[T any](name string, wrong, right T) T {
	if mistake == name {
		return wrong
	}
	return right
}
`

var commonLimits = []string{
	"\"quorumlab/rsm\"\n)\n", limitSettings,
	"machine, snapshotEvery)}", "machine, ownSnapshots(snapshotEvery))}",
}

var limitEdits = map[string][]string{
	// With a window, the leader pipelines multiple messages. After a rejection, it resumes from matchIndex.
	"raft": {
		"	s.Env.Send(id, paper.AppendEntries{\n", `for range max(window, 1) {
			batch := fitting(s.Log[next-s.Log[0].Index:], func(e paper.Entry) rsm.Request { return e.Request })
			if s.MatchIndex[id] == 0 {
				batch = batch[:min(len(batch), mostProbed)]
			}
			s.Env.Send(id, paper.AppendEntries{
		`,
		"slices.Clone(s.Log[next-s.Log[0].Index:])", "slices.Clone(batch)",
		"Round: s.round,\n	})\n", `Round: s.round,
			})
			next += uint64(len(batch))
			if next > s.LastEntry().Index {
				break
			}
		}
		`,
		"		s.NextIndex[from] = max(s.NextIndex[from]-1, s.MatchIndex[from]+1)\n", `if s.NextIndex[from] == s.MatchIndex[from]+1 {
			return
		}
		s.NextIndex[from] = s.MatchIndex[from] + 1
		`,
		"min(m.LeaderCommit, match)", `mistaken("commits its whole log", min(m.LeaderCommit, s.LastEntry().Index), min(m.LeaderCommit, match))`,
		"MatchIndex: match,", `MatchIndex: mistaken("confirms its whole log", s.LastEntry().Index, match),`,
		"	case s.Machine.Admit(", "	case int(s.LastEntry().Index-s.CommitIndex) >= mostPending:\n	case s.Machine.Admit(",
		"		s.Machine.Apply(s.Entry(s.LastApplied).Request)\n", `s.Machine.Apply(s.Entry(s.LastApplied).Request)
		applied++
		if applied == mostApplied {
			break
		}
		`,
		"	for s.LastApplied < s.CommitIndex {\n", "	applied := 0\n	for s.LastApplied < s.CommitIndex {\n",
		"	case paper.HeartbeatTimer:\n", `case paper.HeartbeatTimer:
		if s.LastApplied < s.CommitIndex {
			s.commit(s.CommitIndex)
		}
		`,
		"		confirmed := 1 // count the leader itself\n", `confirmed := 1
		if mistake == "reads before it applies" && s.CommitIndex >= r.index {
			r.index = 0
		}
		`,
		"func (s *Server) takeSnapshot() {\n", `func (s *Server) takeSnapshot() {
		bytes := 0
		for _, e := range s.Log[:s.LastApplied+1-s.Log[0].Index] {
			bytes += len(e.Request.Command)
		}
		if bytes < snapshotBytes {
			return
		}
		`,
		"	var rest []paper.Entry\n", `var rest []paper.Entry
		if mistake == "keeps a conflicting log" && index <= s.LastEntry().Index {
			rest = s.Log[index-s.Log[0].Index:][1:] // the text of the correct line is the name of a mutant
		}
		`,
	},
	// The window delays proposals, and the other limits apply to the response to CatchUp.
	"paxos": {
		"	case s.Machine.Admit(", "	case len(s.proposed) >= mostPending:\n	case s.Machine.Admit(",
		"	s.next++\n", `s.next++
		if window > 0 && len(s.proposed) > window {
			return
		}
		`,
		"	for _, p := range s.proposed {\n", `for i, p := range s.proposed {
			if window > 0 && i == window {
				break
			}
		`,
		"			s.Broadcast(paper.Chosen{Proposal: p.Proposal})\n", `s.Broadcast(paper.Chosen{Proposal: p.Proposal})
		if window > 0 && len(s.proposed) >= window {
			s.Broadcast(paper.Accept{Proposal: s.proposed[window-1].Proposal})
		}
		`,
		"	for i := m.Instance; i <= s.Applied; i++ {\n", `missed := s.Log[min(m.Instance, s.Last())-s.Log[0].Instance:]
		end := m.Instance + uint64(len(fitting(missed, func(e paper.Entry) rsm.Request { return e.Value })))
		for i := m.Instance; i <= s.Applied && i < end; i++ {
		`,
		"	s.Env.Send(from, paper.Promise{", `accepted = mistaken("cuts its promise short", fitting(accepted, func(p paper.Proposal) rsm.Request { return p.Value }), accepted)
		s.Env.Send(from, paper.Promise{`,
		"	for s.next <= last {\n", `last = mistaken("recovers only one window", min(last, s.Applied+uint64(window)), last)
		for s.next <= last {
		`,
	},
}
