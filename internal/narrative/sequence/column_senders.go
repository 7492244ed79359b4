package sequence

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"quorumlab/internal/text/digits"
	"quorumlab/node"
)

// Concurrent rounds share a column, such as those of two candidates. This file adds the labels that
// tell them apart: when each round started, and which round each response belongs to.

// maxLineLength is the number of characters that fit into a label line without being truncated.
const maxLineLength = 32

// labelLaterRequests states the delay of the requests that start at least a millisecond after the
// first request in their column. A shorter delay appears only as an offset.
func (b *builder) labelLaterRequests(c *Column) {
	sent := slices.DeleteFunc(slices.Clone(c.Requests), func(a *Arrow) bool { return a.Sent == nil })
	if len(sent) == 0 {
		return
	}
	slices.SortStableFunc(sent, func(x, y *Arrow) int { return cmp.Compare(b.startOf(x), b.startOf(y)) })
	var delays []string
	arrows := make(map[string][]*Arrow)
	for _, a := range sent {
		if delay := b.startOf(a) - b.startOf(sent[0]); delay >= time.Millisecond {
			text := digits.Duration(delay)
			if arrows[text] == nil {
				delays = append(delays, text)
			}
			arrows[text] = append(arrows[text], a)
		}
	}
	var items []string
	for _, delay := range delays {
		items = append(items, b.identify(arrows[delay], sent)+": "+delay+" later")
	}
	if items != nil {
		c.Top = append(c.Top, packLines(Line{}, parenthesised(items))...)
	}
}

// startOf returns the time of the timeout that caused a request, or else of its departure.
func (b *builder) startOf(a *Arrow) time.Duration {
	if origin := b.Origin(a.message.Cause); b.marks[origin] == Timeout {
		return b.Calls[origin].At
	}
	return a.Sent.At
}

// identify names some of a column's arrows, as briefly as it can without including any others.
func (r *run) identify(some, all []*Arrow) string {
	sharesWithOthers := func(end func(*Arrow) node.ID) bool {
		return slices.ContainsFunc(all, func(other *Arrow) bool {
			return !slices.Contains(some, other) && slices.ContainsFunc(some, func(a *Arrow) bool { return end(a) == end(other) })
		})
	}
	switch {
	case !sharesWithOthers(func(a *Arrow) node.ID { return a.From }):
		return r.senders(some)
	case !sharesWithOthers(func(a *Arrow) node.ID { return a.To }):
		return "to " + r.receivers(some)
	}
	return strings.Join(r.routes(some), "; ")
}

// nameCandidates labels responses with their receivers if the column contains multiple servers'
// rounds. It also does so for a vote that has its own column, in an episode with multiple candidates.
func (b *builder) nameCandidates(c *Column) {
	if hasMultipleSenders(c.Requests) && len(c.Responses) > 0 && c.Kind >= ElectionColumn {
		c.Bottom = b.routedResponseLines(variantsOf(c.Responses))
	}
	if c.Kind != ElectionColumn || !c.Requests[0].Response {
		return
	}
	candidates := make(map[node.ID]bool)
	for m := range b.chosen {
		if b.Campaigns(m) {
			candidates[m.From] = true
		}
	}
	if len(candidates) > 1 {
		c.Top = append(c.Top, packLines(Line{}, parenthesised(b.routes(c.Requests)))...)
	}
}

func hasMultipleSenders(arrows []*Arrow) bool {
	return slices.ContainsFunc(arrows, func(a *Arrow) bool { return a.From != arrows[0].From })
}

// routedResponseLines is like responseLines, but names the receivers as well as the senders. If
// that takes too many lines, it omits details, and then abbreviates the most frequent rejection.
func (e *Episode) routedResponseLines(variants []variant) []Line {
	const maxLines = 4
	describe := func(abbreviated int) (lines []Line) {
		for i, v := range variants {
			items := parenthesised(e.routes(v.arrows))
			if i == abbreviated && len(variants) == 1 {
				items = []string{"(all)"}
			} else if i == abbreviated {
				items = []string{"(all others)"}
			}
			lines = append(lines, packLines(Line{Bold: v.Name, Rejection: v.rejects()}, append(items, cmp.Or(v.Payload, v.Fields)))...)
		}
		return lines
	}
	if len(describe(-1)) > maxLines || e.detail == Minimal {
		variants = mergeByName(variants, true)
	}
	if len(describe(-1)) > maxLines {
		variants = mergeByName(variants, false)
	}
	if len(describe(-1)) <= maxLines {
		return describe(-1)
	}
	// "All others" must follow the responses that it excludes.
	rejections := func(v variant) int {
		if v.rejects() {
			return len(v.arrows)
		}
		return 0
	}
	slices.SortStableFunc(variants, func(x, y variant) int { return rejections(x) - rejections(y) })
	if last := len(variants) - 1; variants[last].rejects() {
		return describe(last)
	}
	return describe(-1)
}

// routes groups arrows by receiver, as in "S4+S5→S2".
func (r *run) routes(arrows []*Arrow) (routes []string) {
	byReceiver := make(map[node.ID][]*Arrow)
	for _, a := range arrows {
		byReceiver[a.To] = append(byReceiver[a.To], a)
	}
	for _, id := range slices.Sorted(maps.Keys(byReceiver)) {
		// With commas, the arrow would seem to start at the last sender only.
		senders := strings.ReplaceAll(r.senders(byReceiver[id]), ", ", "+")
		routes = append(routes, senders+"→"+r.Hosts.Of(id))
	}
	return routes
}

// parenthesised punctuates items so that they read "(a; b)", even if they occupy multiple lines.
func parenthesised(items []string) []string {
	punctuated := slices.Clone(items)
	last := len(items) - 1
	for i := range last {
		punctuated[i] += ";"
	}
	punctuated[0] = "(" + punctuated[0]
	punctuated[last] += ")"
	return punctuated
}

// packLines appends items to a line, and starts a new line before each item that does not fit.
func packLines(first Line, items []string) []Line {
	lines := []Line{first}
	for _, item := range items {
		last := &lines[len(lines)-1]
		fits := utf8.RuneCountInString(joinWords(last.Bold, last.Plain, item)) <= maxLineLength
		if fits || *last == (Line{}) {
			last.Plain = joinWords(last.Plain, item)
		} else if item != "" {
			lines = append(lines, Line{Plain: item})
		}
	}
	return lines
}
