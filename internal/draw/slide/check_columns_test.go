package slide

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorumlab/examples/textbookpaxos"
	"quorumlab/examples/textbookraft"
	"quorumlab/internal/narrative/sequence"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/sim"
)

// The checks in this file cover the events that share a column.

// placed is an event with its position on a slide.
type placed struct {
	*sequence.Point
	x float64
}

// checkAlignment checks that a column aligns events only if they were simultaneous.
func (k *checker) checkAlignment(s *Slide) {
	for _, p := range s.Panels {
		for _, c := range p.Columns {
			var starts, requests, responses, trailing []placed
			for _, a := range arrowsOf(c) {
				isRequest := slices.Contains(c.Requests, a)
				if a.Sent != nil && isRequest {
					starts = append(starts, placed{a.Sent, s.departures[a]})
				}
				if a.Received != nil && isRequest {
					requests = append(requests, placed{a.Received, s.points[a.Received].start})
				} else if a.Received != nil {
					responses = append(responses, placed{a.Received, s.points[a.Received].start})
				}
			}
			for _, at := range p.Points {
				switch {
				case at.Column != c || at.Mark == sequence.NoMark || c.Kind == sequence.WaitColumn:
				case at.Trailing:
					trailing = append(trailing, placed{at, s.points[at].start})
				default:
					starts = append(starts, placed{at, s.points[at].start})
				}
			}
			for _, events := range [][]placed{starts, requests, responses, trailing} {
				k.checkOffsets(c, events)
			}
			if c.Kind == sequence.FaultColumn && slices.ContainsFunc(starts, func(e placed) bool { return e.Mark == sequence.Crash && e.At != c.At }) {
				k.fail("alignment", "the column %q at %v contains a crash at another time", textOf(c.Top), c.At)
			}
		}
	}
}

func (k *checker) checkOffsets(c *sequence.Column, events []placed) {
	const visible = 5
	for _, first := range events {
		for _, second := range events {
			if first.Machine == second.Machine || second.At-first.At < 100*time.Microsecond {
				continue
			}
			k.count("offsets")
			if second.x-first.x < visible {
				k.fail("alignment", "in %q, the event on %d at %v has x=%.1f, and the event on %d at %v has x=%.1f",
					textOf(c.Top), first.Machine, first.At, first.x, second.Machine, second.At, second.x)
			}
		}
	}
}

var (
	delayText = regexp.MustCompile(`[(;] ?([^():]+): ([\d.]+ m?s) later`)
	routeText = regexp.MustCompile(`((?:S\d+\+)*S\d+)→(S\d+)`)
)

// checkDelays checks that a column states how much later than its first timeout each other timeout
// occurred, and that it states no delay for simultaneous timeouts.
func (k *checker) checkDelays(c *sequence.Column) {
	timeouts := make(map[node.ID]time.Duration)
	for _, a := range c.Requests {
		if a.Sent == nil {
			return
		}
		// The timeout is the sender's last call before the syncs that released the request.
		call := k.messages[a.ID].sentBy
		for k.calls[call].machine != a.From || k.calls[call].kind == sim.Synced {
			call--
		}
		if timer := k.calls[call].timer; timer != "election timer" && timer != "leader timer" {
			return
		}
		timeouts[a.From] = k.calls[call].at
	}
	text := textOf(c.Top)
	stated := make(map[string]string)
	for _, match := range delayText.FindAllStringSubmatch(text, -1) {
		for name := range strings.SplitSeq(match[1], ", ") {
			stated[name] = match[2]
		}
	}
	first := time.Hour
	for _, at := range timeouts {
		first = min(first, at)
	}
	for id, at := range timeouts {
		delay, isStated := stated[sim.Name(id)]
		if isStated {
			k.count("delayed timeouts")
		}
		if isStated != (at-first >= ms) || isStated && !states(delay, at-first) {
			k.fail("time", "%q, but S%d timed out %v after the first server", text, id, at-first)
		}
	}
}

// checkRoutes checks that a column with the rounds of multiple servers names the sender and the
// receiver of each response, under a heading with the right colour.
func (k *checker) checkRoutes(c *sequence.Column) {
	isShared := slices.ContainsFunc(c.Requests, func(a *sequence.Arrow) bool { return a.From != c.Requests[0].From })
	if !isShared || c.Kind < sequence.ElectionColumn {
		return
	}
	var heading sequence.Line
	var got, want []string
	abbreviated := ""
	for _, line := range c.Bottom {
		if line.Bold != "" {
			heading = line
		}
		if strings.Contains(line.Plain, "(all") {
			abbreviated = fmt.Sprint(heading.Bold, " true ")
		}
		for _, match := range routeText.FindAllStringSubmatch(line.Plain, -1) {
			for sender := range strings.SplitSeq(match[1], "+") {
				got = append(got, fmt.Sprint(heading.Bold, " ", heading.Rejection, " ", sender, " ", match[2]))
			}
		}
	}
	for _, a := range c.Responses {
		k.count("responses to competing servers")
		m := k.messages[a.ID]
		route := fmt.Sprint(a.Label.Name, " ", a.Rejection, " ", sim.Name(m.from), " ", sim.Name(m.to))
		if abbreviated == "" || !strings.HasPrefix(route, abbreviated) || slices.Contains(got, route) {
			want = append(want, route)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(slices.Compact(got), slices.Compact(want)) {
		k.fail("label", "%q names the responses %q, want %q", textOf(c.Bottom), got, want)
	}
}

// rejects reads the outcome of a response from its fields.
func rejects(body node.Message) (rejection, known bool) {
	switch m := body.(type) {
	case raft.RequestVoteReply:
		return !m.Granted, true
	case textbookraft.RequestVoteReply:
		return !m.Granted, true
	case textbookraft.AppendEntriesReply:
		return !m.Success, true
	case labelledVote:
		return !m.Granted, true
	case bareVote:
		return !m.Granted, true
	case textbookpaxos.Reject, paxos.Nack:
		return true, true
	case textbookpaxos.Promise, textbookpaxos.Accepted, paxos.Promise:
		return false, true
	}
	return false, false
}

// checkRejections checks that a response is red, and has a red heading, if and only if it is a rejection.
func (k *checker) checkRejections(c *sequence.Column) {
	for _, a := range arrowsOf(c) {
		body := k.messages[a.ID].body
		want, known := rejects(body)
		if !known {
			continue
		}
		if want {
			k.count("rejections")
		}
		colour, _ := arrowStyle(c, a)
		hasHeading := slices.ContainsFunc(slices.Concat(c.Top, c.Bottom), func(l sequence.Line) bool {
			return l.Bold == a.Label.Name && l.Rejection == want
		})
		if (colour == red) != want || !hasHeading {
			k.fail("rejection", "%T%+v has the colour %v, in a column with the labels %v and %v", body, body, colour, c.Top, c.Bottom)
		}
	}
}

func (k *checker) checkColumns() {
	for _, p := range k.panels {
		for _, c := range p.Columns {
			k.checkDelays(c)
			k.checkRoutes(c)
			k.checkRejections(c)
		}
	}
}
