package comparison

import (
	"cmp"
	"fmt"
	"slices"

	"quorumlab/internal/study"
)

// The functions in this file return the subtitles of the built-in comparisons' figures, or "" if
// the data does not support their sentence. They never state a difference without a confirmed cause,
// because it may be specific to our implementations.

// confirmedDifference states the largest difference in a metric whose cause a control experiment has
// confirmed, among the given cases.
func (t *Table) confirmedDifference(metric string, cases []string) (text string) {
	r, largest := t.resultOf(metric), 0.0
	comparison := "higher"
	switch {
	case r.high:
		comparison = "lower"
	case t.Aspect.metric(metric).Unit == "ms":
		comparison = "longer"
	}
	for _, which := range cases {
		f, verdict := t.contrast(which, r)
		if verdict != study.Different || f.gap <= largest || !t.confirm(&f, which, metric) {
			continue
		}
		largest = f.gap
		cause := t.Aspect.experiments[slices.IndexFunc(t.Aspect.experiments, func(e experiment) bool { return e.when == f.When })]
		text = fmt.Sprintf("%s, %s's %s is %s because %s",
			t.Aspect.where(which), t.Protocols[1-f.Better], t.Aspect.metric(metric).label(), comparison, cause.explanation())
	}
	return text
}

func (t *Table) resultOf(metric string) result {
	return t.Aspect.results[slices.IndexFunc(t.Aspect.results, func(r result) bool { return r.metric == metric })]
}

// similarValues states both protocols' results in one case, unless they differ.
func (t *Table) similarValues(which, metric string) string {
	f, verdict := t.contrast(which, t.resultOf(metric))
	if verdict == study.Different || !t.has(0, which, metric) || !t.has(1, which, metric) {
		return ""
	}
	lead := fmt.Sprintf("%s, the %s is about ", t.Aspect.where(which), t.Aspect.metric(metric).label())
	switch {
	case f.Values[0] == f.Values[1]:
		return lead + f.Values[0] + " in both protocols"
	case verdict == study.Alike:
		return fmt.Sprintf("%s%s with %s and %s with %s", lead, f.Values[0], t.Protocols[0], f.Values[1], t.Protocols[1])
	}
	return ""
}

// differenceOrTypical states a confirmed difference in a metric, or else its typical value.
func (t *Table) differenceOrTypical(metric string) string {
	return cmp.Or(t.confirmedDifference(metric, t.Aspect.Cases), t.similarValues(t.Aspect.typical, metric))
}

// inBoth returns the result of text, if it is the same for both protocols.
func inBoth(text func(protocol int) string) string {
	if text(0) == "" || text(0) != text(1) {
		return ""
	}
	return "in both protocols, " + text(0)
}

// commandCost states the number of messages and round trips that a single client's command needs.
func (t *Table) commandCost(protocol int) string {
	which := t.Aspect.typical
	if !t.has(protocol, which, "messages per command", "delays on the path") {
		return ""
	}
	messages, delays := t.Mean(which, "messages per command", protocol), t.Mean(which, "delays on the path", protocol)
	return fmt.Sprintf("a single client's command needs %s and %s", counted(messages, "message"), counted(delays/2, "round trip"))
}

// longestOutages states each protocol's longest outage, in a case whose difference has a confirmed
// cause.
func (t *Table) longestOutages() string {
	for _, which := range t.Aspect.Cases {
		if t.confirmedDifference("outage", []string{which}) == "" {
			continue
		}
		first, second := amounts(slices.Max(t.Sorted(which, "outage", 0)), slices.Max(t.Sorted(which, "outage", 1)), "ms")
		return fmt.Sprintf("%s, the longest outage is %s with %s and %s with %s", t.Aspect.where(which), first, t.Protocols[0], second, t.Protocols[1])
	}
	return ""
}
