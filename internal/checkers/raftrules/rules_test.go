package raftrules_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/raftrules"
	"quorumlab/node"
)

// fakeServer is a server whose status and log the test specifies.
type fakeServer struct {
	node.Handler
	status node.Status
	log    []node.LogEntry
}

func (s *fakeServer) Status() node.Status                 { return s.status }
func (s *fakeServer) LogEntry(index uint64) node.LogEntry { return s.log[index-1] }

type (
	voteRequest struct{ Term int }
	voteReply   struct {
		term    uint64
		granted bool
	}
	heartbeat struct{ Term uint32 }
	preVote   struct{ Term uint64 }
)

func (voteRequest) Content() node.Content { return node.Content{Candidacy: true} }
func (m *voteReply) Votes() bool          { return m.granted }
func (preVote) Content() node.Content     { return node.Content{Candidacy: true, PreVote: true} }

// cluster runs steps such as "S1 leader 3: 1a* 2b | heartbeat 3", each of which specifies a
// server's role and term. The log follows the colon: each entry has a term and a command, a star
// marks the commit index, and a dash is a compacted entry. Each bar introduces a message that
// the server sends. A step may begin with "restart" or "exit".
type cluster struct {
	checker *raftrules.Checker
	servers map[node.ID]*fakeServer
}

func newCluster(members int) *cluster {
	config := raftrules.Config{Rules: raftrules.All, Members: members, SeesMessages: true, Describe: func(e node.LogEntry) string { return e.Command }}
	return &cluster{raftrules.New(config), make(map[node.ID]*fakeServer)}
}

func number(text string) uint64 {
	n, _ := strconv.ParseUint(strings.Trim(text, "S*abcxyz"), 10, 64)
	return n
}

func (c *cluster) runStep(step string) []raftrules.Violation {
	step, restarts := strings.CutPrefix(step, "restart ")
	step, exits := strings.CutPrefix(step, "exit ")
	parts := strings.Split(step, "|")
	head, log, _ := strings.Cut(parts[0], ":")
	words := strings.Fields(head)
	id := node.ID(number(words[0]))
	if restarts || c.servers[id] == nil {
		c.servers[id] = new(fakeServer)
		c.checker.Starting(id)
	}
	s := c.servers[id]
	roles := map[string]node.Role{"follower": node.FollowerRole, "candidate": node.CandidateRole, "leader": node.LeaderRole}
	*s = fakeServer{status: node.Status{Role: roles[words[1]], Term: number(words[2]), First: 1}}
	for e := range strings.FieldsSeq(log) {
		s.log = append(s.log, node.LogEntry{Term: number(e), Command: strings.Trim(e, "0123456789*")})
		s.status.Last++
		if e == "-" {
			s.status.First++
		}
		if strings.HasSuffix(e, "*") {
			s.status.Committed = s.status.Last
		}
	}
	for _, m := range parts[1:] {
		c.send(id, strings.Fields(m))
	}
	if exits {
		return c.checker.Exited(id)
	}
	return c.checker.Check(id, s)
}

func (c *cluster) send(from node.ID, words []string) {
	to, term := from%3+1, number(words[1])
	switch words[0] {
	case "ask":
		c.checker.Sent(from, to, voteRequest{int(term)})
	case "vote":
		c.checker.Sent(from, node.ID(number(words[2])), &voteReply{term, true})
	case "prevote":
		c.checker.Sent(from, to, preVote{term})
	case "heartbeat":
		c.checker.Sent(from, to, heartbeat{uint32(term)})
	case "reply":
		c.checker.Sent(from, 0, "ok")
	}
}

// Each case is a sequence of steps in which only the last step may violate a rule. The test
// checks the text of the resulting report.
func TestViolationsAndLegalSteps(t *testing.T) {
	const committed = "S1 leader 1: 1a; S2 follower 1: 1a; S1 leader 1: 1a* | heartbeat 1; "
	for _, c := range []struct{ steps, want string }{
		{"S1 leader 1:; S2 leader 1:", "Election Safety: S1 and S2 are both leaders in term 1. According to §5.2"},
		{"S1 candidate 1: | ask 1; S2 follower 1: | vote 1 S1; S1 candidate 2: | ask 2; S1 leader 2:", "Election Safety: S1 becomes leader of term 2 with votes from only S1 in a cluster of 3"},
		{"S1 leader 1: 1a 1b; S1 leader 1: 1a", "Leader Append-Only: S1, the leader of term 1, overwrites or deletes entry 2 (b, term 1)"},
		{"S1 leader 1: 1a; S2 follower 1: 1b", "Log Matching: S2 has entry 1 (b, term 1), but S1 had a different command"},
		{"S1 leader 2: 2a 2b; S2 follower 2: 1x 2b", "Log Matching: S2 has entry 2 (b, term 2) after an entry from term 1, but on S1 it followed an entry from term 2"},
		{"S1 follower 2: 1a 1b 1c; S1 follower 2: 1a 2x 1c", "Log Matching: S1 has entry 3 (c, term 1) after an entry from term 2"},
		{"S3 follower 1: 1x 1y; S1 leader 2: 2a; S2 follower 2: 2a; S1 leader 2: 2a*; S3 follower 2: - 1y", "Log Matching: S3 has entry 2 (y, term 1) after a snapshot that ends in term 2"},
		{committed + "S3 leader 2:", "Leader Completeness: S3 is the leader of term 2, but is missing entry 1 (a, term 1), which S1 committed in term 1. According to §5.4"},
		{"S3 leader 2:; " + committed, "Leader Completeness: S3 is the leader of term 2, but is missing entry 1"},
		{committed + "S3 follower 2: 2b*", "State Machine Safety: S3 commits entry 1 (b, term 2), but S1 has committed a different entry at that index (a, term 1)"},
		{committed + "S1 follower 2: 2b", "Committed Entries Never Change: S1 overwrites or deletes entry 1 (a, term 1)"},
		{"S1 leader 1: 1a*", "Committed Entries Are on a Majority: S1 commits entry 1 (a, term 1), which is stored only on S1 in a cluster of 3"},
		{committed + "restart S2 follower 1:", "Committed Entries Are on a Majority: S2 restarts without entry 1 (a, term 1), which S1 has committed"},
		{committed + "restart S1 follower 1:", "Committed Entries Are on a Majority: S1 restarts without entry 1"},
		{committed + "S2 follower 1:", "Committed Entries Are on a Majority: S2 removes entry 1"},
		{"S1 leader 2: 2a; S2 follower 2: 2a; S1 leader 2: 2a*; S2 follower 2:", "Committed Entries Are on a Majority: S2 removes entry 1 (a, term 2), which S1 has committed, leaving it only on S1 in a cluster of 3. According to §5.3"},
		{"S3 leader 1: 1x; S1 leader 2: 2a; S2 follower 2: 2a; S1 leader 2: 2a*; S2 follower 2: 1x",
			"Committed Entries Are on a Majority: S2 removes entry 1 (a, term 2), which S1 has committed, leaving it only on S1 in a cluster of 3. According to §5.1"},
		{"S1 leader 1: 1a; S3 leader 2: 2b; S1 leader 3: 1a; S2 follower 3: 1a; S1 leader 3: 1a*",
			"No Server Can Win Without a Committed Entry: S1 commits entry 1 (a, term 1) in term 3, but S3 is missing that entry and could still be elected by S1, S2 and S3. According to §5.4.2 and Figure 8"},
		{"S1 follower 2:; S1 follower 1:", "Terms Never Go Back: S1 decreases currentTerm from 2 to 1"},
		{"S1 follower 2: | heartbeat 2; restart S1 follower 1:", "Terms Never Go Back: S1 restarts with currentTerm=1, but has already sent a message with term 2"},
		{"exit S1 follower 0: | heartbeat 2; restart S1 follower 1:", "Terms Never Go Back: S1 restarts with currentTerm=1"},
		{"S1 candidate 1: | ask 1; S2 candidate 1: | ask 1; S3 follower 1: | vote 1 S1; restart S3 follower 1: | vote 1 S2", "One Vote in Each Term: S3 votes for S2 in term 1, but has already voted for S1"},
		{"S1 candidate 1: | ask 1; S2 candidate 1: | ask 1; S1 follower 1: | vote 1 S2", "One Vote in Each Term: S1 votes for S2 in term 1, but has already voted for S1"},
		{"S1 candidate 1: | ask 1; S2 follower 2: | vote 2 S1", "One Vote in Each Term: S2 votes for S1 in term 2, but S1 has not requested votes in that term"},

		// The remaining cases are all legal in a correct Raft.
		{"S1 follower 2:; restart S1 follower 1:", ""},
		{"S1 follower 1: | prevote 2; S1 follower 2: | prevote 2; restart S1 follower 1:", ""},
		{"S1 follower 1: | heartbeat 2; restart S1 follower 1:", ""}, // could be a pre-vote that is not labelled as one
		{committed + "exit S2 follower 0:; restart S2 follower 1: 1a", ""},
		{committed + "S2 follower 1: 1a*; S2 follower 1: 1a", ""},
		{committed + "S3 follower 1: 1a*; restart S3 follower 1:", ""},
		{committed + "S3 follower 1: -; S3 leader 2: - 2b", ""},
		{"S1 leader 1: 1a; S2 follower 1: 1a; S1 leader 1: 1a*; restart S1 follower 1:; S3 leader 2: 2b", ""},
		{"S1 leader 3: 3a; S2 follower 3: 3a; S1 leader 3: 3a*; S3 leader 2: 2b", ""},
		{"S1 leader 1: 1a; S3 leader 2: 2b; S1 leader 3: 1a 3c; S2 follower 3: 1a 3c; S1 leader 3: 1a 3c*; S3 follower 3: - -", ""},
	} {
		cluster := newCluster(3)
		var found []raftrules.Violation
		for step := range strings.SplitSeq(strings.TrimSuffix(c.steps, "; "), "; ") {
			require.Empty(t, found, "%s: before %s", c.steps, step)
			found = cluster.runStep(step)
		}
		if c.want == "" {
			assert.Empty(t, found, c.steps)
			assert.Empty(t, cluster.checker.CheckAll(), c.steps)
		} else if assert.NotEmpty(t, found, c.steps) {
			assert.ErrorContains(t, found[0].Explained(), c.want)
		}
	}
}

func TestSingleServerMayLoseUnacknowledgedEntries(t *testing.T) {
	c := newCluster(1)
	for _, step := range []string{"S1 leader 1: 1a*", "S1 leader 1: 1a 1b* | reply 0", "restart S1 follower 1: 1a", "S1 leader 2: 1a 2c*"} {
		assert.Empty(t, c.runStep(step), step)
	}
}

func TestCheckAllRereadsEveryEntry(t *testing.T) {
	c := newCluster(1)
	require.Empty(t, c.runStep("S1 leader 1: 1a 1b*"))
	require.Empty(t, c.runStep("S1 leader 1: 1x 1b*"))
	found := c.checker.CheckAll()
	require.Len(t, found, 2)
	assert.Equal(t, raftrules.CommittedNeverChange, found[1].Rule)
}

func TestViolationIndicatesWhetherCommandsMatch(t *testing.T) {
	for entry, same := range map[string]bool{"2a": true, "2b": false} {
		c := newCluster(3)
		for _, step := range []string{"S1 leader 1: 1a", "S2 follower 1: 1a", "S1 leader 1: 1a*"} {
			require.Empty(t, c.runStep(step))
		}
		found := c.runStep("S3 follower 2: " + entry + "*")
		require.NotEmpty(t, found)
		assert.Equal(t, same, found[0].Subject.SameCommand, found[0].Fact)
		assert.Equal(t, []uint64{1}, found[0].Subject.Indexes)
	}
}
