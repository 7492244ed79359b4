package lab

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/text/digits"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// forgetfulProtocols returns copies of Raft and Paxos that delete their files when they boot, and that
// are checked against the rules of their papers.
func forgetfulProtocols() (all []Protocol) {
	for i, builtIn := range []Protocol{Raft, Paxos} {
		p := Protocol{Name: "forgetful-" + builtIn.Name, Invariants: []func() Invariants{RaftRules, PaxosRules}[i]}
		p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
			server := builtIn.Server(servers, machine, settings)
			return func(env node.Env) node.Handler {
				files, _ := env.Disk().List()
				for _, name := range files {
					_ = env.Disk().Remove(name)
				}
				return server(env)
			}
		}
		all = append(all, p)
	}
	return all
}

// asInTest returns p with advisory rules, as Test prepares it.
func asInTest(p Protocol) Protocol {
	p.ruleLog = new(ruleLog)
	return p
}

// The run with enforced rules stops at the first broken rule, so it is the oracle for the advisory run.
func TestReportStartsWithAdvisoryRule(t *testing.T) {
	crash := sim.Crash{Span: sim.Between(600*time.Millisecond, 700*time.Millisecond), Target: sim.All}
	s := Scenario{Servers: 3, Duration: 1500 * time.Millisecond, Schedule: sim.Schedule{crash}, SafetyOnly: true}
	for _, p := range forgetfulProtocols() {
		for seed := range uint64(3) {
			enforced, advisory := Run(s, p, seed+1), Run(s, asInTest(p), seed+1)
			require.True(t, enforced.breaksPaperRules(), enforced.Violation)
			require.Equal(t, Outside, advisory.Failure.Judge, advisory.Violation)
			assert.NotContains(t, enforced.Account(), "breaks the rule", "the headline already states the rule")

			at, rule := digits.Timestamp(enforced.Length), enforced.Failure.Invariant
			breaks := fmt.Sprintf("%s breaks the rule %q", sim.Name(enforced.details.noticedOn), rule)
			first := fmt.Sprintf("At %s, %s%s\n", at, breaks, strings.TrimPrefix(reporterOf(enforced).headline(), rule))
			replayed := advisory.Freeze().Run(s, advisory.Protocol)
			for _, text := range []string{advisory.Account(), advisory.DescribeViolation(), replayed.Account()} {
				lines := strings.SplitAfter(text, "\n")
				assert.Equal(t, first, lines[0])
				assert.True(t, strings.HasPrefix(lines[2], advisory.Failure.Invariant), text)
			}
			assert.Contains(t, advisory.Details(), first)
			timeline := continuation.ReplaceAllString(strings.Join(reporterOf(advisory).story().Lines, "\n"), " ")
			assert.Regexp(t, regexp.QuoteMeta(at)+" .*"+regexp.QuoteMeta(breaks), timeline)
		}
	}
}

func TestReportOmitsRuleThatIsBrokenAfterTheHarm(t *testing.T) {
	crash := sim.Crash{Span: sim.Between(900*time.Millisecond, time.Second), Target: sim.All}
	s := Scenario{Servers: 3, Duration: 1500 * time.Millisecond, Schedule: sim.Schedule{crash}, SafetyOnly: true}
	r := Run(s, asInTest(forgetfulProtocols()[0]), 1)
	require.NotNil(t, reporterOf(r).earlierRule())
	r.details.noticedAt = r.servers.brokenRule.at - 1
	assert.Nil(t, reporterOf(r).earlierRule())
}

func TestExplorationReportStartsWithAdvisoryRule(t *testing.T) {
	for _, p := range forgetfulProtocols() {
		found, _ := exploreOne(t, Scenario{Protocols: []Protocol{asInTest(p)}}, 200)
		require.NotNil(t, found, p.Name)
		r := found.result("go test")
		if r.Failure.Invariant != linearizable {
			assert.Contains(t, []node.ID{1, 2, 3}, r.details.noticedOn, "the diagram marks this server")
		}
		text := found.account(r).String()
		first := regexp.MustCompile(`^At step (\d+), (S\d breaks the rule "[^"]+"): `).FindStringSubmatch(text)
		require.NotNil(t, first, text)
		assert.Regexp(t, `(?m)^ +`+first[1]+`\. .*restarts.*\n(?: +[^ \d].*\n)*.*`+regexp.QuoteMeta(first[2]), text)
	}
}

// The first entry of the second leader is a read, so the writes first differ at a later index than the
// logs do.
func TestDisagreementIsReportedAsLogConflict(t *testing.T) {
	s := Scenario{Protocols: forgetfulProtocols(), WantViolation: ReplicasAgree}
	runs := s.RunScript(t, func(t *testing.T, c *Script) {
		c.Put("x", "old")
		c.Crash(sim.All)
		c.Restart(sim.All)
		c.Get("y")
		c.Put("x", "new")
	})
	require.Len(t, runs, 2)
	conflict := regexp.MustCompile(`\nReplicas Agree: (\w+ \d+) is (\w+) as "x←old" (\(.+\)) on (S\d) at (\S+ s), but as "([^"]+)" \(.+\) on (S\d) at (\S+ s)\.\n`)
	for _, r := range runs {
		text := r.Account()
		assert.Regexp(t, `^At \S+ s, S\d breaks the rule`, text)
		stated := conflict.FindStringSubmatch(text)
		require.NotNil(t, stated, text)
		entry, verb := stated[1], stated[2]
		assert.Contains(t, r.DescribeViolation()+".\n", stated[0])
		for _, decision := range [][]string{stated[4:6], stated[7:9]} {
			assert.Regexp(t, fmt.Sprintf(`%s  .*%s .*marks %s as %s`, decision[1], decision[0], entry, verb), continuation.ReplaceAllString(text, " "))
		}
		table := reporterOf(r).story().Logs
		assert.Contains(t, table, "Logs at "+stated[8])
		assert.Contains(t, table, "*"+stated[6])
		assert.Contains(t, table, fmt.Sprintf("On %s, %s was %s as x←old %s at %s.", stated[4], entry, verb, stated[3], stated[5]))

		r.servers.brokenRule.subject.Indexes = []uint64{9}
		assert.Regexp(t, entry+` +\w+ 9\n`, reporterOf(r).story().Logs, "the table includes the entry that the rule cites")
	}
}

func TestTimelineAnnouncesRestoredLinks(t *testing.T) {
	s := Scenario{Protocols: forgetfulProtocols()[:1], WantViolation: ReplicasAgree}
	s.AllowNoEvidence = true // the timeline must announce even a partition that affects no message
	runs := s.RunScript(t, func(t *testing.T, c *Script) {
		c.Put("x", "old")
		c.Cut("S1")
		c.Wait(time.Millisecond)
		end := c.Begin(sim.Partition{Side: "S2", Other: "S3"})
		c.Wait(time.Millisecond)
		end()
		c.Crash(sim.All)
		c.Restart(sim.All)
		c.Put("x", "new")
	})
	text := runs[0].Account()
	assert.Regexp(t, `Some links are restored\. S1.* is partitioned from S2 and S3`, text)
	assert.Equal(t, 1, strings.Count(text, "Some links are restored"), text)
}
