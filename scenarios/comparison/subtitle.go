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

// equivalence states that the protocols are equivalent in one case, if they are.
func (t *Table) equivalence(which, metric string) string {
	_, verdict := t.contrast(which, t.resultOf(metric))
	if verdict != study.Alike || !t.has(0, which, metric) || !t.has(1, which, metric) {
		return ""
	}
	return fmt.Sprintf("%s, the %s is equivalent in both protocols", t.Aspect.where(which), t.Aspect.metric(metric).label())
}

// differenceOrTypical states a confirmed difference in a metric, or else equivalence in the
// typical case.
func (t *Table) differenceOrTypical(metric string) string {
	return cmp.Or(t.confirmedDifference(metric, t.Aspect.Cases), t.equivalence(t.Aspect.typical, metric))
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
