package effects

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
)

var messageIDPattern = regexp.MustCompile(`C\d+-\d+`)

// Suspect returns the message that most likely caused a failed check. If the failure text names any
// messages, it chooses among those. It prefers a message whose processing was abnormal, and
// otherwise returns the first message named, or else the slowest message.
func (j Journal) Suspect(failure string) (message string, found bool) {
	named := slices.DeleteFunc(messageIDPattern.FindAllString(failure, -1), func(m string) bool { return j[m] == nil })
	candidates := named
	if len(named) == 0 {
		candidates = slices.Sorted(maps.Keys(j))
	}
	if len(candidates) == 0 {
		return "", false
	}
	return slices.MaxFunc(candidates, func(first, second string) int {
		a, b := j[first], j[second]
		switch order := cmp.Compare(a.suspicion(), b.suspicion()); {
		case order != 0 || len(named) > 0:
			return order
		case a.suspicion() > 0: // later anomalies may be consequences of the earliest
			return cmp.Compare(b.Start(), a.Start())
		}
		return cmp.Compare(a.End()-a.Start(), b.End()-b.Start())
	}), true
}

// suspicion ranks how abnormal the processing of the message was. Zero means normal.
func (l *Life) suspicion() int {
	signs := []bool{
		slices.ContainsFunc(l.steps, func(s Step) bool { return s.Kind == Injected }),
		l.Struck,
		slices.ContainsFunc(l.steps, func(s Step) bool { return s.Access == StaleWrite }),
		l.Disturbed,
	}
	if strongest := slices.Index(signs, true); strongest >= 0 {
		return len(signs) - strongest
	}
	return 0
}
