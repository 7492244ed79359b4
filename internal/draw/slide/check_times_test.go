package slide

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/sim"
)

// timeBreak is a break in the time axis, with the times of the drawn events on either side.
type timeBreak struct {
	*sequence.Column
	start, end time.Duration
}

// timesOf returns the times of the events that are drawn in a column.
func timesOf(p *panel, c *sequence.Column) (times []time.Duration) {
	for _, at := range p.Points {
		touched := slices.ContainsFunc(arrowsOf(c), func(a *sequence.Arrow) bool { return a.Sent == at || a.Received == at })
		if touched || at.Column == c {
			times = append(times, at.At)
		}
	}
	if times == nil || c.Kind < sequence.RequestColumn {
		return append(times, c.At)
	}
	return times
}

// breaksOf returns the breaks in one panel.
func (k *checker) breaksOf(panel int) (breaks []timeBreak) {
	latest := time.Duration(-1)
	for i, p := range k.panels[:panel+1] {
		for j, c := range p.Columns {
			if c.Kind != sequence.WaitColumn {
				latest = max(latest, slices.Max(timesOf(p, c)))
				continue
			}
			if i < panel {
				continue
			}
			b := timeBreak{c, latest, math.MaxInt64}
			if latest < 0 {
				b.start = c.At
			}
			if j+1 < len(p.Columns) {
				b.end = slices.Min(timesOf(p, p.Columns[j+1]))
			}
			breaks = append(breaks, b)
		}
	}
	return breaks
}

var (
	durationText  = regexp.MustCompile(`([\d.]+) (m?s)\b`)
	electionsText = regexp.MustCompile(`(\d+) (?:more )?failed (?:election|pre-vote)`)
	roundsText    = regexp.MustCompile(`(\d+) more round`)
	lossesText    = regexp.MustCompile(`messages lost: (\d+)`)
	leadersText   = regexp.MustCompile(`(\d+) (?:more )?leader`)
)

// states reports whether text contains a duration that equals d after rounding.
func states(text string, d time.Duration) bool {
	match := durationText.FindStringSubmatch(text)
	if match == nil {
		return false
	}
	stated, _ := time.ParseDuration(match[1] + match[2])
	precision, _ := time.ParseDuration("1" + match[2])
	if _, decimals, found := strings.Cut(match[1], "."); found {
		precision /= time.Duration(math.Pow10(len(decimals)))
	}
	return (stated - d).Abs() <= precision/2
}

func numberIn(text string, pattern *regexp.Regexp) (n int) {
	if match := pattern.FindStringSubmatch(text); match != nil {
		n, _ = strconv.Atoi(match[1])
	}
	return n
}

// checkBreaks checks the duration of each break, and the counts of the events that it replaces.
func (k *checker) checkBreaks() {
	drawn := make(map[int]bool) // calls that send a drawn message or have a mark
	for _, p := range k.panels {
		for _, at := range p.Points {
			drawn[int(at.Call)] = drawn[int(at.Call)] || !slices.Contains([]sequence.Mark{sequence.NoMark, sequence.Skipped}, at.Mark)
		}
	}
	for i := range k.panels {
		for _, b := range k.breaksOf(i) {
			k.count("breaks")
			text := textOf(slices.Concat(b.Top, b.Bottom))
			if !states(text, b.end-b.start) {
				k.fail("time", "%q lies between events at %v and %v", text, b.start, b.end)
			}
			campaigns, leaders := k.countCampaigns(b, drawn)
			if n := numberIn(text, leadersText); n != leaders {
				k.fail("count", "%q hides %d new leaders", text, leaders)
			}
			if n := numberIn(text, electionsText); n > 0 && k.knowsTimers {
				k.count("counts of elections")
				if n != campaigns {
					k.fail("count", "%q, but %d elections failed between %v and %v", text, campaigns, b.start, b.end)
				}
			}
			if n := numberIn(text, lossesText); n > 0 {
				k.count("counts of losses")
				want := 0
				for _, at := range k.losses {
					if b.start < at && at < b.end {
						want++
					}
				}
				if n != want {
					k.fail("count", "%q, but %d messages were lost between %v and %v", text, want, b.start, b.end)
				}
			}
			if n := numberIn(text, roundsText); n > 0 {
				k.count("counts of rounds")
				if longest := k.countRoundTrips(b); n > longest {
					k.fail("count", "%q, but no two servers exchanged more than %d between %v and %v", text, longest, b.start, b.end)
				}
			}
		}
	}
}

// countCampaigns returns the number of elections that began within a break and failed, and the
// number of leaders that were elected within it. An election begins when the election timer makes
// a server request votes, and it ends with that server's next election, withdrawal or victory.
func (k *checker) countCampaigns(b timeBreak, drawn map[int]bool) (failed, leaders int) {
	requestsVotes := make(map[int]bool)
	for _, m := range k.sent {
		switch m.body.(type) {
		case raft.PreVote, raft.RequestVote, paxos.Prepare:
			requestsVotes[m.sentBy] = true
		}
	}
	timedOut := make(map[node.ID]bool) // servers that have timed out but not yet requested votes
	counted := make(map[node.ID]bool)
	for i, c := range k.calls {
		within := b.start <= c.at && c.at <= b.end && !drawn[i]
		if c.kind == sim.Started || c.timer == "election timer" || c.timer == "leader timer" {
			timedOut[c.machine], counted[c.machine] = within && c.kind != sim.Started, false
		}
		if c.before.Role == node.CandidateRole && c.after.Role == node.FollowerRole {
			timedOut[c.machine], counted[c.machine] = false, false
		}
		if timedOut[c.machine] && requestsVotes[i] {
			timedOut[c.machine], counted[c.machine] = false, true
			failed++
		}
		if c.after.Role == node.LeaderRole && (c.before.Role != node.LeaderRole || c.before.Term != c.after.Term) {
			if counted[c.machine] {
				failed--
			}
			counted[c.machine] = false
			if within && b.start < c.at && c.at < b.end {
				leaders++
			}
		}
	}
	return failed, leaders
}

// countRoundTrips returns the number of messages that the busiest server sent to other servers
// within a break, which is an upper bound for the number of rounds that it led.
func (k *checker) countRoundTrips(b timeBreak) (longest int) {
	sent := make(map[node.ID]int)
	for _, m := range k.sent {
		if at := k.calls[m.sentBy].at; b.start <= at && at <= b.end {
			sent[m.from]++
			longest = max(longest, sent[m.from])
		}
	}
	return longest
}
