package sequence

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"quorumlab/internal/consensus/explain"
	"quorumlab/internal/text/wrap"
	"quorumlab/node"
)

// variant is a label and the arrows that share it. Either all of them are rejections, or none is.
type variant struct {
	node.DiagramLabel
	arrows []*Arrow
}

func (v variant) rejects() bool { return v.arrows[0].Rejection }

func variantsOf(arrows []*Arrow) (variants []variant) {
	for _, a := range arrows {
		i := slices.IndexFunc(variants, func(v variant) bool { return v.DiagramLabel == a.Label && v.rejects() == a.Rejection })
		if i < 0 {
			i = len(variants)
			variants = append(variants, variant{DiagramLabel: a.Label})
		}
		variants[i].arrows = append(variants[i].arrows, a)
	}
	return variants
}

func (r *run) names(ids []node.ID) string {
	var names []string
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		names = append(names, r.Hosts.Of(id))
	}
	return strings.Join(names, ", ")
}

func (r *run) senders(arrows []*Arrow) string {
	var ids []node.ID
	for _, a := range arrows {
		ids = append(ids, a.From)
	}
	return r.names(ids)
}

func (r *run) receivers(arrows []*Arrow) string {
	var ids []node.ID
	for _, a := range arrows {
		ids = append(ids, a.To)
	}
	return r.names(ids)
}

// labelColumn describes the requests above the lifelines, and the responses below them.
func (b *builder) labelColumn(c *Column) {
	if b.labelQueueColumn(c) {
		return
	}
	c.Top = b.requestLines(variantsOf(c.Requests))
	c.Bottom = b.responseLines(variantsOf(c.Responses))
	b.nameCandidates(c)
	b.labelLaterRequests(c)
	if a := c.Requests[0]; a.Sent == nil {
		when := "sent earlier"
		if b.IsDuplicate(a.message) {
			when = "duplicate"
		}
		c.Top = append(c.Top, Line{Plain: "(" + when + ")"})
	}
	if copies := slices.DeleteFunc(slices.Clone(c.Requests), func(a *Arrow) bool { return !a.Duplicate }); len(copies) > 0 {
		c.Top = append(c.Top, Line{Plain: "(reaches " + b.receivers(copies) + " twice)"})
	}
	if b.story == nil {
		b.labelMissingResponses(c)
	}
	if len(b.standing) > 0 && c.Kind == ReplicationColumn && b.detail < Condensed {
		b.labelSlowCopy(c)
	}
	for _, a := range slices.Concat(c.Requests, c.Responses) {
		if c.Kind == ElectionColumn && a.Label.Name == "CatchUp" {
			b.addNotation("CatchUp: chosen values for the candidate, not a vote")
		}
		b.addNotation(a.Label.Notation)
		if a.Label.Payload == explain.HeardLeader {
			b.addNotation(explain.HeardLeader + ": less than an election timeout ago")
		}
		if b.omitsRedirect(a.message) {
			b.addNotation("redirects to the leader are omitted")
		}
		if b.omitsCopy(a.message) {
			b.panel.OmitsUndeliverable = true
		}
	}
}

func (b *builder) addNotation(text string) {
	if text != "" && !slices.Contains(b.panel.Notation, text) {
		b.panel.Notation = append(b.panel.Notation, text)
	}
}

// omitsCopy reports whether m is part of a broadcast whose copy to a crashed server is not drawn.
func (b *builder) omitsCopy(m *message) bool {
	return slices.ContainsFunc(b.SentIn(m.Cause, m.Cause), func(other *message) bool {
		return other.Name == m.Name && other.BetweenServers() && b.chosen[other] == 0 && b.isForDownMachine(other)
	})
}

func bracketed(payload string) string {
	if payload == "" || strings.HasSuffix(payload, "]") {
		return payload
	}
	return "[" + payload + "]"
}

// joinWords joins the words that are not empty with spaces.
func joinWords(words ...string) string {
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

func (r *run) requestLines(variants []variant) []Line {
	first := variants[0]
	lines := []Line{{Bold: first.Name, Rejection: first.rejects()}}
	if len(variants) == 1 {
		for _, text := range []string{first.Fields, bracketed(first.Payload)} {
			if text != "" {
				lines = append(lines, Line{Plain: text})
			}
		}
		return lines
	}
	// The fields that both variants share follow the name, and the others get one line per variant.
	second := variants[1]
	fields := func(v, other variant, shared bool) string {
		return strings.Join(slices.DeleteFunc(strings.Split(v.Fields, ", "), func(field string) bool {
			return slices.Contains(strings.Split(other.Fields, ", "), field) != shared
		}), ", ")
	}
	lines[0].Plain = fields(first, second, true)
	for i, v := range variants {
		who := r.senders(v.arrows)
		if r.senders(first.arrows) == r.senders(second.arrows) {
			who = "to " + r.receivers(v.arrows)
		}
		lines = append(lines, Line{Plain: joinWords(who+":", fields(v, variants[1-i], false), bracketed(v.Payload))})
	}
	return lines
}

func (e *Episode) responseLines(variants []variant) (lines []Line) {
	const maxLines, maxJoinedLength, maxDetailLength = 3, 22, 28
	if len(variants) == 1 {
		v := variants[0]
		name := Line{Bold: v.Name, Rejection: v.rejects()}
		if len(v.arrows) == 1 && e.DenialReason(v.arrows[0].message) != "" {
			v.Payload = e.senders(v.arrows) + " " + v.Payload
		}
		switch {
		case v.Payload != "" && len(v.Name)+len(v.Fields) > maxJoinedLength:
			return []Line{name, {Plain: v.Fields}, {Plain: v.Payload}}
		case v.Payload != "":
			name.Plain = v.Fields
			return []Line{name, {Plain: v.Payload}}
		case v.Fields != "":
			return []Line{name, {Plain: v.Fields}}
		}
		return []Line{name}
	}
	if len(variants) > maxLines || e.detail == Minimal {
		variants = mergeByName(variants, true)
	}
	if len(variants) > maxLines {
		variants = mergeByName(variants, false)
	}
	for _, v := range variants {
		detail := cmp.Or(v.Payload, v.Fields)
		line := Line{v.Name, "(" + e.senders(v.arrows) + ")", v.rejects()}
		if utf8.RuneCountInString(detail) > maxDetailLength && len(variants) < maxLines {
			lines = append(lines, line, Line{Plain: detail})
			continue
		}
		line.Plain = joinWords(line.Plain, detail)
		lines = append(lines, line)
	}
	return lines
}

// mergeByName merges the variants that have the same name, and drops their other fields except
// for the reason for a denial and, if keepValues is true, the values that a vote reports.
func mergeByName(variants []variant, keepValues bool) (merged []variant) {
	for _, v := range variants {
		label := node.DiagramLabel{Name: v.Name}
		reportsValues := keepValues && v.arrows[0].message.Content().Vote
		if v.rejects() || reportsValues {
			label.Payload = v.Payload
		}
		i := slices.IndexFunc(merged, func(other variant) bool { return other.DiagramLabel == label && other.rejects() == v.rejects() })
		if i < 0 {
			i = len(merged)
			merged = append(merged, variant{DiagramLabel: label})
		}
		merged[i].arrows = append(merged[i].arrows, v.arrows...)
	}
	return merged
}

// wrapLabel returns a bold heading above at most two lines of text.
func wrapLabel(heading, text string) []Line {
	const width = 16
	lines := []Line{{Bold: heading}}
	if text == "" {
		return lines
	}
	limit := max(width, len(text)/2+4)
	wrapped := wrap.Lines(text, limit)
	// Breaking before a parenthesis keeps a number together with its unit.
	if i := strings.Index(text, " ("); i > 0 && len(wrapped) > 1 && max(i, len(text)-i-1) <= limit {
		wrapped = []string{text[:i], text[i+1:]}
	}
	lines = append(lines, Line{Plain: wrapped[0]})
	if len(wrapped) > 1 {
		lines = append(lines, Line{Plain: strings.Join(wrapped[1:], " ")})
	}
	return lines
}
