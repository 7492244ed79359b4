package lab

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/vr"
	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

func millisecondSpan(start, end time.Duration) sim.Span {
	return sim.Between(start*time.Millisecond, end*time.Millisecond)
}

func TestLeadershipReportIncludesEventsBeforeSpan(t *testing.T) {
	outage, later := millisecondSpan(500, 2000), millisecondSpan(1500, 1900)
	for _, p := range Protocols() {
		check := func(want string, x Expectation, f sim.Fault) {
			report := reportWith(t, p, "leader=S1", x, f)
			t.Log(report)
			assert.Regexp(t, "(?s)"+want, report)
		}
		check(`S1 is elected.*pause of S1.*starts an election.*S[23] is elected`, LeaderCount(later, sim.All, 1), sim.Pause{Span: outage, Target: "S1"})
		check(`is partitioned.*S[23] is elected`, LeaderCount(later, "S1", 1), sim.Partition{Span: outage, Side: "S1"})
		check(`fails: S1 and S2 are down`, LeaderCount(later, sim.All, 1), sim.Crash{Span: outage, Target: "S1+S2"})
		check(`S1 steps down.*S2 and S3 are down`, LeaderStays(later), sim.Crash{Span: outage, Target: "S2+S3"})
	}
}

func TestReportShowsVotesRejectedByRestartedServers(t *testing.T) {
	for _, p := range Protocols() {
		report := reportWith(t, p, "leader=S1", AnswersWithin(millisecondSpan(1500, 2000), 100*time.Millisecond),
			sim.Crash{Span: millisecondSpan(500, 1500), Target: sim.Followers})
		t.Log(report)
		assert.Regexp(t, `rejects? .* just started`, report)
	}
}

func TestReportAttributesEarlyTimeoutToExpiryFault(t *testing.T) {
	report := reportWith(t, Raft, "leader=S1 additions=off", LeaderStays(millisecondSpan(900, 2000)), sim.Expiry{Instant: sim.At(time.Second), Target: "S2"})
	assert.Contains(t, report, "A fault makes its timer expire early.")
}

// This test generates timelines for entire runs with many elections, by treating each run as one long
// wait. It compares their summaries and vote rejections with an independent recording.
func TestSummariesAndRejectionsMatchRun(t *testing.T) {
	testflags.OnlySlow(t)
	schedules := make([]sim.Schedule, 4)
	for at := time.Duration(500); at < 7500; at += 800 {
		span := millisecondSpan(at, at+500)
		schedules[0] = append(schedules[0], sim.Crash{Span: span, Target: sim.Leader})
		schedules[1] = append(schedules[1], sim.Crash{Span: span, Target: sim.Followers})
		schedules[2] = append(schedules[2], sim.Partition{Span: span, Side: sim.Leader})
		schedules[3] = append(schedules[3], sim.Disturbance{Span: span, Target: sim.All, Loss: 0.7})
	}
	met := make(map[string]int)
	for seed := range uint64(testflags.SlowAmount(1, 10)) {
		for _, p := range Protocols() {
			for _, setting := range []string{"terms=own", "terms=equal", "pre-vote=off", "additions=off", "servers=5"} {
				for i, faults := range schedules {
					t.Run(fmt.Sprint(p.Name, "/", setting, "/", i, "/", seed), func(t *testing.T) {
						s, err := Scenario{Duration: 8 * time.Second, Clients: []Load{{Rate: 5}}, Schedule: faults}.With(setting)
						require.NoError(t, err)
						checkWholeRun(t, Run(s, p, seed), met)
					})
				}
			}
		}
	}
	for _, form := range []string{"elections", "identical", "campaigns", "rejections"} {
		assert.Greater(t, met[form], 10, form)
	}
}

func checkWholeRun(t *testing.T, r *Result, met map[string]int) {
	g, _ := r.causalGraph()
	c := reporterOf(r).describeCase()
	c.Topic, c.At, c.MaxLines = narrator.Waiting, r.Length, 1000
	story := narrator.Tell(g, c)
	t.Log(strings.Join(story.Lines, "\n"))
	w := witnessOf(r, "")
	w.end = stamp(r.Length)
	var claims []claim
	for _, e := range story.Events {
		line := strings.TrimSpace(e.Text + " " + strings.ReplaceAll(e.Detail, "\n", " "))
		c := claim{runWitness: w, at: stamp(e.At), line: line, subject: machineNames.FindString(line)}
		claims = append(claims, c)
		for form, pattern := range map[string]string{"elections": repeatedElections, "identical": repeatedEvent, "campaigns": repeatedCampaigns} {
			c.m = compile(pattern).FindStringSubmatch(line)
			if c.m != nil {
				met[form]++
				assert.True(t, sentenceClaims[pattern](c), line)
			}
		}
		assert.NotRegexp(t, `rejects? (it|S\d's request for a [\w-]+)[.;]`, line, "the timeline must give a reason for each rejection")
	}
	for _, e := range w.events {
		if e.Kind == sim.Sent && w.rejectsCandidate(e) {
			met["rejections"]++
			assert.True(t, slices.ContainsFunc(claims, func(c claim) bool { return c.coversRejection(e) }), "omitted: %v", &e)
		}
	}
}

// rejectsCandidate reports whether a sent message denies a vote. A Paxos Nack to a stale leader does not count.
func (w *runWitness) rejectsCandidate(e sim.Event) bool {
	if !contentOf(e).Vote || !isRefusal(e) {
		return false
	}
	return !contentOf(e).Rejection || w.saw(instant(stamp(e.At)), sim.Delivered, sim.Name(e.Machine), sim.Name(e.Peer), isCandidacy)
}

// coversRejection reports whether a line describes the rejection that an event sends.
func (c claim) coversRejection(e sim.Event) bool {
	voter, candidate := sim.Name(e.Machine), sim.Name(e.Peer)
	last := c.at
	if m := compile(`, until <time>`).FindStringSubmatch(c.line); m != nil {
		last = parseMilliseconds(m[1])
	}
	for _, m := range compile(`<machines> rejects? (it|S\d+)`).FindAllStringSubmatch(c.line, -1) {
		const maxCampaign = 1000 // in milliseconds; a timeline line is stamped with the campaign's start, not the rejection
		inCampaign := m[2] == "it" && c.subject == candidate && period{c.at, last + maxCampaign}.contains(stamp(e.At))
		isSeparate := m[2] == candidate && period{c.at - 1, last + 1}.contains(stamp(e.At))
		isJoined := m[2] == candidate && m[1] != voter && stamp(e.At) <= c.at+1
		isCovered := inCampaign || isSeparate || isJoined
		if isCovered && strings.Contains(m[1], voter) {
			return true
		}
	}
	return false
}

// These patterns match the sentences that summarise a series of events.
const (
	repeatedEvent     = `This happens (\d+) times, until <time>`
	repeatedElections = `<machine> is elected (\d+) times, first<term> and last<term>, until <time>`
	repeatedCampaigns = `The same candidate (?:fails in this way|starts) (\d+) more (?:times|successful elections), until <time>`
)

// recurs reports whether the sentences in text all hold at time last, and at count or more times from
// first to last. It considers only the times at which the subject has an event or the links change.
func (c claim) recurs(text string, count, first, last int) bool {
	sentences := strings.Split(sentenceEnd.ReplaceAllString(strings.TrimRight(text, ". "), "\n$1"), "\n")
	holdsAt := func(at int) bool {
		c.at = at
		return !slices.ContainsFunc(sentences, func(sentence string) bool {
			known, holds := c.check(sentence, map[string]int{})
			return !known || !holds
		})
	}
	var times []int
	for _, cut := range c.cuts {
		times = append(times, cut.at)
	}
	isCampaign := strings.Contains(text, "starts an election.")
	for _, e := range c.events {
		if isCampaign && e.Kind != sim.Expired {
			continue
		}
		if e.Machine == 0 || sim.Name(e.Machine) == c.subject {
			times = append(times, stamp(e.At))
		}
	}
	slices.Sort(times)
	for _, at := range slices.Compact(times) {
		if count > 0 && first <= at && at <= last && holdsAt(at) {
			count--
		}
	}
	return count == 0 && holdsAt(last)
}

// These checks refer to sentenceClaims, so including them in its initialiser would create a cycle.
func init() {
	sentenceClaims[repeatedEvent] = func(c claim) bool {
		text, _, _ := strings.Cut(c.line, c.m[0])
		return c.recurs(text, int(number(c.m[1])), c.at, parseMilliseconds(c.m[2]))
	}
	sentenceClaims[repeatedCampaigns] = func(c claim) bool {
		text := c.subject + " starts an election. " + compile(`The \S+ fails[^.]*`).FindString(c.line)
		return c.recurs(text, int(number(c.m[1])), c.at+1, parseMilliseconds(c.m[2]))
	}
	sentenceClaims[repeatedElections] = func(c claim) bool {
		var terms []string
		for _, s := range c.calls {
			wins := s.status.Role == node.LeaderRole && s.previous.status.Role != node.LeaderRole
			if wins && s.server == c.m[1] && c.at <= s.at && s.at <= parseMilliseconds(c.m[5]) {
				terms = append(terms, narrator.TermOf(s.status))
			}
		}
		return len(terms) == int(number(c.m[2])) && terms[0] == c.m[3] && terms[len(terms)-1] == c.m[4]
	}
	sentenceClaims[`The timeline omits \d+ similar events before the last, at <time>`] = func(c claim) bool {
		return period{c.at, c.end}.contains(parseMilliseconds(c.m[1]))
	}
	sentenceClaims[`In the first attempt, (.*)`] = func(c claim) bool {
		known, holds := c.check(c.m[1], map[string]int{})
		return known && holds
	}
	sentenceClaims[`<machine> receives the request in question at <time>`] = func(c claim) bool {
		return c.saw(instant(parseMilliseconds(c.m[2])), sim.Delivered, c.m[1], c.subject)
	}
	sentenceClaims[`<machine> changes the membership to <machines>`] = func(c claim) bool {
		return c.was(c.now(), c.m[1], func(s *witnessedCall) bool {
			return len(s.status.Members) == len(machineNames.FindAllString(c.m[2], -1)) && eachMachine(c.m[2], s.hasMember)
		})
	}
	sentenceClaims[`<machine> has been removed from the membership`] = func(c claim) bool {
		for _, s := range c.calls {
			if s.at <= c.at && len(s.status.Members) > 0 && !s.hasMember(c.m[1]) {
				return true
			}
		}
		return false
	}
	sentenceClaims[`A fault makes its timer expire early`] = func(c claim) bool { return c.saw(c.now(), sim.FaultBegan, "", "") }
	sentenceClaims[`<machines> rejects? (S\d+)'s request for a [\w-]+(?: (?:because|shortly|while) (.*))?`] = func(c claim) bool {
		when := period{c.at, c.at + 50} // a slow CPU delays the response
		if len(machineNames.FindAllString(c.m[1], -1)) > 1 {
			when.first = 0
		}
		c.subject = c.m[2]
		return eachMachine(c.m[1], func(voter string) bool {
			hasReason := func(e sim.Event) bool {
				// Check the stated reason against the candidate's state at the time it sent the request.
				sent := slices.IndexFunc(c.events, func(other sim.Event) bool { return other.MessageID == e.MessageID })
				then := c
				then.at = stamp(c.events[sent].At)
				return then.hasReason(voter, stamp(e.At), c.m[3])
			}
			return c.saw(when, sim.Sent, voter, c.subject, isRefusal) && c.saw(period{when.first - 1000, c.at}, sim.Delivered, voter, c.subject, isCandidacy, hasReason)
		})
	}
}

// Events with the same Key, such as redeliveries, form a series even if their details differ.
func TestCollapsedSeriesKeepsFirstAndLastEvents(t *testing.T) {
	r := Run(Scenario{Duration: time.Second, Clients: []Load{{Rate: 5}}}, Raft, 1)
	g, _ := r.causalGraph()
	c := reporterOf(r).describeCase()
	c.MaxLines = maxTimelineLines
	for i := range 5 {
		c.Notes = append(c.Notes, narrator.Event{At: time.Duration(i) * time.Millisecond, Text: fmt.Sprintf("Attempt %d.", i), Key: "attempt"})
	}
	assert.Equal(t, []string{
		" 0.000 s  Attempt 0. The timeline omits 3 similar events before the last, at 0.004 s.",
		" 0.004 s  Attempt 4.",
	}, narrator.Tell(g, c).Lines[:2])
}

func (s *witnessedCall) hasMember(name string) bool {
	return slices.ContainsFunc(s.status.Members, func(id node.ID) bool { return sim.Name(id) == name })
}

func TestReportsExplainStepDowns(t *testing.T) {
	removal := reportWith(t, Raft, "leader=S1", LeaderStays(millisecondSpan(900, 2000)), sim.Membership{Instant: sim.At(time.Second), Members: "S2+S3"})
	assert.Regexp(t, `(?s)changes the membership to S2 and S3.*S1 steps down[^\n]* S1 has been removed`, removal)
	for _, p := range Protocols() {
		report := reportWith(t, p, "leader=S1", LeaderStays(millisecondSpan(1500, 1900)), sim.Crash{Span: millisecondSpan(500, 2000), Target: "S2+S3"})
		m := regexp.MustCompile(`([\d.]+ s)  S1 steps down after hearing nothing from S2 and S3 for (\d+ ms)`).FindStringSubmatch(report)
		require.NotNil(t, m, report)
		silentSince := parseMilliseconds(m[1]) - parseMilliseconds(m[2])
		assert.True(t, period{440, 505}.contains(silentSince), report)
	}
}

func TestElectionReportShowsWhenLateRequestArrived(t *testing.T) {
	var reports string
	for _, restart := range []time.Duration{1400, 1470, 1540} {
		reports += reportWith(t, Paxos, "leader=S1", AnswersWithin(millisecondSpan(restart, 2000), 100*time.Millisecond),
			sim.Crash{Span: millisecondSpan(500, restart), Target: sim.Followers})
	}
	assert.Regexp(t, `just started.* receives the request in question at 1\.[45]`, reports)
}

func TestScriptReportsShowMembership(t *testing.T) {
	testflags.OnlySlow(t)
	for _, p := range Protocols() {
		report := onlyError(t, Scenario{Servers: 5, Protocols: []Protocol{p}}, func(s *Script) {
			s.Put("x", "1")
			s.ChangeMembership(1, 2, 3)
			s.Wait(time.Second)
			s.Put("x", "2")
			s.Crash("S3+S4")
			s.WaitForMessage("replicate", "S5")
		})
		assert.Contains(t, report, "S1 changes the membership to S1, S2 and S3.")
		assert.Contains(t, report, "Still down: S3 and S4 (1 of 3 members, and 1 non-member).")
		assert.Contains(t, report, "which excludes S5.")
		if p.Name == Raft.Name {
			assert.Contains(t, report, "starts an election. S5 has been removed")
			assert.NotRegexp(t, `log ends at.*more times`, report)
		}
	}
}

func TestReportOfLateVotes(t *testing.T) {
	testflags.OnlySlow(t)
	report := onlyError(t, Scenario{Servers: 7, Protocols: []Protocol{Raft}}, func(s *Script) {
		s.Put("x", "1")
		s.Begin(sim.Filter{Types: "vote", Delay: sim.Constant(900 * time.Millisecond)})
		s.CrashLeader()
		s.WaitForLeader()
	})
	assert.Contains(t, report, "support it, but the responses arrive too late")
	assert.NotRegexp(t, `election fails: .* support it\.`, report)
	assert.Contains(t, report, "has had no leader for at least")
}

// stuckVR is a Viewstamped Replication server that ignores the other servers' view changes. It reports
// the given role from the time that the test crashes the primary.
type stuckVR struct {
	*vr.Server
	env  node.Env
	role node.Role
}

func (s stuckVR) Receive(from node.ID, m node.Message) {
	if _, ok := m.(vr.StartViewChange); !ok {
		s.Server.Receive(from, m)
	}
}

func (s stuckVR) Status() node.Status {
	status := s.Server.Status()
	if s.env.Now() > time.Second {
		status.Role = s.role
	}
	return status
}

func TestElectionsOfOtherProtocols(t *testing.T) {
	testflags.OnlySlow(t)
	report := func(name string, role node.Role) string {
		p := Protocol{Name: name, Server: func(servers []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
			return func(env node.Env) node.Handler { return stuckVR{vr.New(env, servers, machine()), env, role} }
		}}
		r := Run(Scenario{Servers: 3, Clients: []Load{{Sessions: 1, Think: 20 * time.Millisecond}}, Schedule: sim.Schedule{
			sim.Partition{Span: millisecondSpan(900, 1010), Side: "S3"}, // shortens S3's log
			sim.Crash{Span: sim.Between(time.Second, 0), Target: "S1"},
		}}, p, 1)
		require.Equal(t, livenessFailure, r.Failure)
		return r.Account()
	}
	followers := report("vr", node.FollowerRole)
	assert.NotContains(t, followers, "an election")
	assert.Contains(t, followers, "StartViewChange")

	candidates := report("vr", node.CandidateRole)
	assert.Contains(t, candidates, "starts an election")
	assert.NotRegexp(t, "has not started|out of date|candidate too", candidates)
	assert.Contains(t, report("raft", node.CandidateRole), "out of date")
}

// followsInPreVote is a Raft server that never reports the candidate role.
type followsInPreVote struct{ node.Handler }

func (s followsInPreVote) Status() node.Status {
	status := narrator.StatusOf(s.Handler)
	if status.Role == node.CandidateRole {
		status.Role = node.FollowerRole
	}
	return status
}

func (s followsInPreVote) Leads() (uint64, bool) { return s.Handler.(node.Leader).Leads() }

func TestFollowerPreVoteIsReportedAsElection(t *testing.T) {
	p := Protocol{Name: "mine", Server: func(servers []node.ID, machine func() rsm.StateMachine, s Settings) node.Factory {
		return func(env node.Env) node.Handler { return followsInPreVote{Raft.Server(servers, machine, s)(env)} }
	}}
	report := reportWith(t, p, "duration=4s", LeaderCount(millisecondSpan(3500, 3900), sim.All, 1),
		sim.Crash{Span: millisecondSpan(500, 4000), Target: "S1+S2"})
	assert.Contains(t, report, "starts an election")
	assert.NotContains(t, report, "has not started")
}
