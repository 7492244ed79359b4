package paxosrules_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/paxosrules"
	"quorumlab/node"
)

// fakeServer is a server whose state the test specifies.
type fakeServer struct {
	node.Handler
	status   node.Status
	promised []uint64 // by slot; the last element also applies to all later slots
	log      []node.LogEntry
}

func (s *fakeServer) Status() node.Status                { return s.status }
func (s *fakeServer) LogEntry(slot uint64) node.LogEntry { return s.log[slot-1] }
func (s *fakeServer) PromisedBallot(slot uint64) uint64 {
	return s.promised[min(int(slot), len(s.promised))-1]
}

type promise node.Promise

func (m promise) Promises() node.Promise { return node.Promise(m) }

// cluster runs steps such as "S1 leader 3: 1a* 2b | promise 3 S2". The number after the role is
// the promised ballot, or a comma-separated list of one ballot per slot. The log follows the
// colon: each entry has a ballot and a value, a star marks the last applied slot, a dash is a
// compacted slot, and 0 is an empty slot. Each bar introduces a message, which is either a
// promise with its ballot, recipient and optional slot, or arbitrary text. A step may begin with
// "restart" or "exit".
type cluster struct {
	checker *paxosrules.Checker
	servers map[node.ID]*fakeServer
}

func newCluster(members int, rules paxosrules.Rules) *cluster {
	config := paxosrules.Config{Rules: rules, Members: members, Describe: func(e node.LogEntry) string { return e.Command }}
	c := &cluster{paxosrules.New(config), make(map[node.ID]*fakeServer)}
	for id := range members {
		c.runStep("restart S" + strconv.Itoa(id+1) + " follower 0")
	}
	return c
}

func number(text string) uint64 {
	n, _ := strconv.ParseUint(strings.Trim(text, "S*abc"), 10, 64)
	return n
}

var roles = map[string]node.Role{"follower": node.FollowerRole, "candidate": node.CandidateRole, "leader": node.LeaderRole}

func (c *cluster) runStep(step string) []paxosrules.Violation {
	step, restarts := strings.CutPrefix(step, "restart ")
	step, exits := strings.CutPrefix(step, "exit ")
	parts := strings.Split(step, "|")
	head, log, _ := strings.Cut(parts[0], ":")
	words := strings.Fields(head)
	id := node.ID(number(words[0]))
	if restarts {
		c.servers[id] = new(fakeServer)
		c.checker.Starting(id)
	}
	s := c.servers[id]
	*s = fakeServer{status: node.Status{Role: roles[words[1]], First: 1}}
	for ballot := range strings.SplitSeq(words[2], ",") {
		s.promised = append(s.promised, number(ballot))
		s.status.Term = max(s.status.Term, number(ballot))
	}
	for e := range strings.FieldsSeq(log) {
		s.log = append(s.log, node.LogEntry{Term: number(e), Command: strings.Trim(e, "0123456789*-")})
		s.status.Last++
		if e == "-" {
			s.status.First++
		}
		if strings.HasSuffix(e, "*") {
			s.status.Applied = s.status.Last
		}
	}
	for _, message := range parts[1:] {
		if words := append(strings.Fields(message), "0"); words[0] == "promise" {
			c.checker.Sent(id, node.ID(number(words[2])), promise{Ballot: number(words[1]), OnlySlot: number(words[3])})
		} else {
			c.checker.Sent(id, 1, message)
		}
	}
	if exits {
		return c.checker.Exited(id)
	}
	return c.checker.Check(id, s)
}

// These sequences of steps are shared by multiple cases.
const (
	// S1 leads ballot 1 and has proposed the value a, which no other server has accepted.
	proposed = "S1 candidate 1; S2 follower 1 | promise 1 S1; S1 leader 1: 1a; "
	// S1 and S2 have chosen the value a, and S1 has applied it.
	applied = proposed + "S2 follower 1: 1a | accepted; S1 leader 1: 1a*; "
	// After the steps in proposed, S3 leads ballot 2 with S2's promise, and has proposed the
	// value b.
	rival = proposed + "S3 candidate 2; S2 follower 2 | promise 2 S3; S3 leader 2: 2b; "
	// In a cluster of five, S1 and S2 have accepted the value a in ballot 1, and S1 and S4 in
	// ballot 3.
	twoBallots = "S1 candidate 1; S2 follower 1 | promise 1 S1; S3 follower 1 | promise 1 S1; S1 leader 1: 1a; S2 follower 1: 1a; " +
		"S1 candidate 3: 1a; S3 follower 3 | promise 3 S1; S4 follower 3 | promise 3 S1; S1 leader 3: 3a; S4 follower 3: 3a; "
)

// play runs the steps, requires that only the last step violates any rule, and returns its
// violations.
func play(t *testing.T, c *cluster, steps string) (violations []paxosrules.Violation) {
	for step := range strings.SplitSeq(steps, "; ") {
		require.Empty(t, violations, "before %q", step)
		violations = c.runStep(step)
	}
	return violations
}

func TestViolations(t *testing.T) {
	for _, c := range []struct {
		members int
		steps   string
		rule    paxosrules.Rules
		fact    string
	}{
		{3, "S2 follower 2 | promise 2 S1; S2 follower 1", paxosrules.PromisesNeverGoBack, "S2 has sent a promise for ballot 2, but now has promised ballot 1"},
		{3, "S2 follower 2 | promise 2 S1; restart S2 follower 0", paxosrules.PromisesNeverGoBack, "but restarts having promised no ballot"},
		{3, "exit S2 follower 2 | promise 2 S1; restart S2 follower 1", paxosrules.PromisesNeverGoBack, "restarts having promised ballot 1"},
		{3, "S2 follower 0,2,0 | promise 2 S1 2; restart S2 follower 3,1,3", paxosrules.PromisesNeverGoBack, "promise for ballot 2 in slot 2"},
		{3, rival + "S1 follower 1: 2b", paxosrules.PromiseCoversAccepted, "S1 has accepted b in slot 1 with ballot 2, but has promised ballot 1"},
		{5, twoBallots + "S1 leader 3: 3a 3b; S5 follower 0: 0 3b", paxosrules.PromiseCoversAccepted, "S5 stores b in slot 2 with ballot 3, but has promised no ballot, so a lower ballot could replace"},
		{3, rival + "S1 follower 2: 2b | accepted; restart S1 follower 1: 2b", paxosrules.PromiseCoversAccepted, "S1 restarts having promised ballot 1"},
		{3, rival + "S3 leader 2: 1a", paxosrules.PromiseCoversAccepted, "S3 replaces b (ballot 2) in slot 1 with a from the lower ballot 1"},
		{3, rival + "S2 follower 2: 1a", paxosrules.PromisesAreKept, "S2 accepts a in slot 1 with ballot 1, although it has promised ballot 2"},
		{3, proposed + "S2 follower 2,1 | promise 2 S3 1; S2 follower 2,1: 1a", paxosrules.PromisesAreKept, "although it has promised ballot 2"},
		{3, proposed + "S3 leader 1", paxosrules.OneLeader, "S1 and S3 both became leader with ballot 1"},
		{3, proposed + "S1 leader 1: 1b", paxosrules.OneValuePerBallot, "S1 proposes b in slot 1 with ballot 1, but S1 has accepted a there"},
		{3, proposed + "S3 leader 2: 0 2b", paxosrules.MajorityPromises, "S3 proposes b in slot 2 with ballot 2, which has been promised by no server"},
		{4, "S1 candidate 1; S2 follower 1 | promise 1 S1; S1 leader 1: 1a", paxosrules.MajorityPromises, "promised by S1 and S2 in a cluster of 4"},
		{3, "S2 follower 1 | promise 1 S1; S3 follower 1: 1a", paxosrules.MajorityPromises, "promised by S2 in a cluster of 3"},
		{3, "S2 follower 1 | promise 1 S3; S1 candidate 2; S2 follower 2,1 | promise 2 S1 1; S1 leader 2: 2a 2b", paxosrules.MajorityPromises, "in slot 2"},
		{3, proposed + "S3 candidate 2; S1 follower 2: 1a | promise 2 S3; S3 leader 2: 2b", paxosrules.AdoptsHighest,
			"S3 proposes b in slot 1 with ballot 2, which S1 and S3 promised, but S1 had accepted a there with ballot 1"},
		{3, rival + "S1 candidate 3: 1a; S3 follower 3: 2b | promise 3 S1; S1 leader 3: 3a", paxosrules.AdoptsHighest, "S3 had accepted b there with ballot 2"},
		{3, proposed + "S1 leader 1: 1a*", paxosrules.ChosenByMajority, "S1 treats a (ballot 1) as chosen in slot 1, but in a cluster of 3, that value has been accepted only by S1 with ballot 1"},
		{5, twoBallots + "S1 leader 3: 3a*", paxosrules.ChosenByMajority, "only by S1 and S2 with ballot 1, and by S1 and S4 with ballot 3"},
		{5, twoBallots + "S1 leader 3: -", paxosrules.ChosenByMajority, "S1 includes slot 1 in its snapshot"},
		{3, proposed + "S2 follower 1: 1a; restart S2 follower 1; S1 leader 1: 1a*", paxosrules.ChosenByMajority, "S2 has lost its acceptance of ballot 1"},
		{3, applied + "restart S2 follower 1", paxosrules.ChosenByMajority, "S2 restarts without its acceptance of a (ballot 1) in slot 1, so S1 has applied"},
		{3, applied + "S2 follower 1: 0a*; restart S2 follower 1", paxosrules.ChosenByMajority, "S2 restarts without its acceptance of a (ballot 1)"},
		{3, applied + "S2 follower 1", paxosrules.ChosenByMajority, "S2 removes a (ballot 1) from slot 1"},
		{3, applied + "S3 follower 1: 0*", paxosrules.SingleValue, "S3 treats an empty entry as chosen in slot 1, but S1 and S2 chose a (ballot 1) there"},
		{3, rival + "S2 follower 2: 2b; S3 leader 2: 2b*; S1 follower 2: 1a*", paxosrules.SingleValue, "S1 treats a (ballot 1) as chosen"},
	} {
		t.Run(c.fact, func(t *testing.T) {
			violations := play(t, newCluster(c.members, paxosrules.All), c.steps)
			require.NotEmpty(t, violations)
			assert.Equal(t, c.rule, violations[0].Rule, violations[0].Fact)
			assert.Contains(t, violations[0].Fact, c.fact)
			assert.Contains(t, violations[0].Explained().Detail, "of Paxos Made Simple")
			if c.rule == paxosrules.PromisesNeverGoBack && !strings.Contains(c.steps, "restart") {
				assert.NotContains(t, violations[0].Explained().Detail, "restart")
			}
		})
	}
}

// The grader enables only the rules that depend on server state alone. Those rules must detect
// violations without observing any Promise messages.
func TestViolationsAreDetectedWithoutPromiseMessages(t *testing.T) {
	const rules = paxosrules.ChosenStays | paxosrules.SingleValue
	for steps, fact := range map[string]string{
		"S1 leader 1: 1a; S2 follower 1: 1a; S3 leader 2: 2b":    "S3 proposes b in slot 1 with ballot 2, although S1 and S2 chose a with ballot 1",
		"S1 leader 1: 1a; S3 leader 2: 2b; S2 follower 1: 1a":    "S1 and S2 choose a in slot 1 with ballot 1, but S3 has accepted b there with the higher ballot 2",
		rival + "S2 follower 2: 2b; S2 follower 2: 1a | ignored": "in slot 1, S2 and S3 accepted b with ballot 2, and S1 and S2 accepted a with ballot 1",
	} {
		violations := play(t, newCluster(3, rules), steps)
		require.NotEmpty(t, violations, steps)
		assert.Equal(t, fact, violations[0].Fact)
	}
}

func TestCheckAllDetectsChangedAppliedValue(t *testing.T) {
	c := newCluster(3, paxosrules.All)
	require.Empty(t, play(t, c, applied+"S1 leader 1: 1b*"))
	violations := c.checker.CheckAll()
	require.Len(t, violations, 1)
	assert.Equal(t, "S1 has applied a in slot 1, but now stores b (ballot 1) there", violations[0].Fact)
}

func TestLegalSteps(t *testing.T) {
	for name, c := range map[string]struct {
		members int
		steps   string
	}{
		"an unsent promise is lost":             {3, "S2 follower 2; restart S2 follower 0"},
		"the lowest ballot skips phase 1":       {3, "S1 leader 1: 1a; S2 follower 1: 1a; S1 leader 1: 1a*"},
		"any majority of the promises counts":   {3, proposed + "S3 candidate 2; S2 follower 2 | promise 2 S3; S1 follower 2: 1a | promise 2 S3; S3 leader 2: 2b"},
		"a promise covers only its slot":        {3, proposed + "S2 follower 2,1 | promise 2 S3 1; S1 leader 1: 1a 1b; S2 follower 2,1: 0 1b"},
		"a decided slot's promise is discarded": {3, "S1 candidate 1; S2 follower 1,0 | promise 1 S1 1; S1 leader 1: 1a; S2 follower 1,0: 1a; S2 follower 0: 1a"},
		"a no-op fills a gap":                   {3, "S1 candidate 1; S2 follower 1 | promise 1 S1; S1 leader 1: 1 1a; S2 follower 1: 1 1a; S1 leader 1: 1 1a*; S3 follower 0: 0 0a*"},
		"a learner keeps its old ballot":        {3, rival + "S2 follower 2: 2b; S1 follower 1: 1b*"},
		"a learner uses an infinite ballot":     {3, applied + "S3 follower 0: 99a"},
		"a learner stores a lower ballot":       {3, applied + "S3 follower 5 | promise 5 S2; S3 follower 5: 1a"},
		"a learner's copy is lost":              {3, applied + "S3 follower 1: 1a*; restart S3 follower 1"},
		"an unacknowledged proposal is lost":    {3, proposed + "S2 follower 1: 1a; restart S2 follower 1; S3 candidate 2; S2 follower 2 | promise 2 S3; S3 leader 2: 2b"},
		"an unannounced decision is lost":       {3, proposed + "S2 follower 1: 1a*; restart S2 follower 1; S3 candidate 2; S2 follower 2 | promise 2 S3; S3 leader 2: 2b; S2 follower 2: 2b*"},
		"a decision without a ballot is lost":   {3, proposed + "S2 follower 1: 1a; S2 follower 1: 0a*; restart S2 follower 1; S3 candidate 2; S2 follower 2 | promise 2 S3; S3 leader 2: 2b; S2 follower 2: 2b*"},
		"a single server reuses its ballot":     {1, "S1 leader 1: 1a*; restart S1 follower 0; S1 leader 1: 1b*"},
		"a crash separates two writes":          {3, rival + "S1 follower 2: 2b; restart S1 follower 1: 2b"},
		"a restart reveals two writes":          {3, proposed + "restart S3 follower 5: 1a"},
		"one sync completes two writes":         {3, proposed + "S3 follower 2: 1a | accepted | promise 2 S2"},
		"one sync hides an acceptance":          {3, proposed + "S2 candidate 2; S1 follower 2: 1a | promise 2 S2; S2 leader 2: 2a; S3 follower 2: 2a; S1 follower 2: 1a*"},
		"an acknowledgement precedes an exit":   {3, proposed + "exit S2 follower 1: 1a | accepted; S1 leader 1: 1a*; restart S2 follower 1: 1a"},
		"one step accepts and compacts":         {3, proposed + "S2 follower 1: -; S1 leader 1: 1a*; S3 follower 1: 1a*"},
		"a candidate merges a promise":          {3, rival + "S2 candidate 3 | promise 3 S2; S1 follower 3: 1a | promise 3 S2; S2 candidate 3: 1a; S2 leader 3: 3a"},
		"an acceptor acknowledges a lower ballot without storing it": {5, "S1 candidate 1; S2 follower 1 | promise 1 S1; S3 follower 1 | promise 1 S1; S1 leader 1: 1a; S2 follower 1: 1a; " +
			"S5 candidate 2; S2 follower 2: 1a | promise 2 S5; S4 follower 2 | promise 2 S5; S5 leader 2: 2a; S3 follower 2: 2a; S1 leader 1: 1a*"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newCluster(c.members, paxosrules.All)
			assert.Empty(t, play(t, cluster, c.steps))
			assert.Empty(t, cluster.checker.CheckAll())
			assert.NoError(t, cluster.checker.Missing(false))
		})
	}
}

func TestSnapshotWithoutFirstIndexIsReported(t *testing.T) {
	c := newCluster(3, paxosrules.All)
	require.Empty(t, play(t, c, proposed+"S2 follower 1: 1a | accepted"))
	leader := c.servers[1]
	leader.status.First, leader.status.Applied, leader.log[0] = 0, 1, node.LogEntry{}
	assert.Empty(t, c.checker.Check(1, leader))
	assert.ErrorContains(t, c.checker.Missing(true), "does not set First")
}

// If the majority rules are disabled, a learner may copy a value that was chosen by fewer
// servers than a majority.
func TestSmallQuorumsAllowedWithoutMajorityRules(t *testing.T) {
	c := newCluster(3, paxosrules.All&^paxosrules.Majorities)
	assert.Empty(t, play(t, c, rival+"S1 follower 1: 1b; S3 leader 2: 2b*"))
	assert.NotEmpty(t, play(t, c, "S2 follower 2: 0a*"))
}
