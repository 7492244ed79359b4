package study

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/measure/critical"
	"quorumlab/internal/narrative/setup"
	"quorumlab/sim"
)

// maxSuspects limits the number of faults that are removed one at a time to see which affect the
// result. If a schedule has more faults, all faults of the same kind are removed together.
const maxSuspects = 6

// findFaults determines which faults are responsible for the result that f describes. It reruns the
// same seeds with faults removed, and records the faults whose removal changes the result. Such a
// fault never explains a difference between protocols, because both protocols are subject to it.
func (in *investigation) findFaults(f *finding) {
	s := in.Table.suspectsAt(in.Table.positionOf(f.subject.row))
	isAnswered := f.explained != nil || f.kind == ofCurve && !f.isFlat && len(s.singles) == 1
	if len(s.singles) == 0 || isAnswered && !slices.ContainsFunc(f.claims, claim.blamesFault) {
		return
	}
	all := in.try(f, s.all, f.subject)
	f.withoutFaults = &all
	// This result was singled out as the worst in the table, so the significance test needs a
	// multiple-comparison correction for the number of rows.
	if !in.Table.hasEffect(all, len(in.Table.Rows)) {
		return
	}
	explainsMost := func(c controlled) bool { return c.shift()/all.shift() >= 0.5 }
	for _, suspects := range [][]experiment{s.singles, s.groups} {
		if len(s.singles) > 1 && !slices.ContainsFunc(f.blamed, explainsMost) {
			in.blame(f, suspects, len(s.singles)+len(s.groups))
		}
	}
	if !slices.ContainsFunc(f.blamed, explainsMost) {
		f.blamed = append(f.blamed, all)
		f.isShared = all.cause == anyFaults
	}
	slices.SortStableFunc(f.blamed, func(a, b controlled) int { return cmp.Compare(math.Abs(b.shift()), math.Abs(a.shift())) })
	if f.kind == ofPoint {
		f.claims = largestPart(f.subject.breakdown().mean, f.blamed[0].breakdown.mean)
	}
}

// blame runs each of the given fault-removal experiments. It adds an experiment to f.blamed if it
// significantly changes the result, in the same direction as removing all faults does.
func (in *investigation) blame(f *finding, suspects []experiment, comparisons int) {
	for _, e := range suspects[:min(len(suspects), maxSuspects)] {
		c := in.try(f, e, f.subject)
		if in.Table.hasEffect(c, comparisons*len(in.Table.findings())) && c.shift()*f.withoutFaults.shift() > 0 {
			f.blamed = append(f.blamed, c)
		}
	}
}

// effectOf compares the result of a control experiment with the original result.
func (t *Table) effectOf(c controlled, comparisons int) Difference {
	return t.plan.compare(c.original.row.Measure, c.original.estimate(), c.estimate, comparisons)
}

// hasEffect reports whether an experiment changed the result significantly, and by more than the
// equivalence margin.
func (t *Table) hasEffect(c controlled, comparisons int) bool {
	margin := t.plan.marginOf(c.original.row.Measure, c.original.estimate(), c.estimate)
	return t.effectOf(c, comparisons).isCertain() && math.Abs(c.shift()) > margin
}

// blamesFault reports whether c attributes time to a latency component that implies a fault, such
// as "lost messages".
func (c claim) blamesFault() bool {
	return slices.Contains([]critical.Part{critical.LostMessages, critical.CutOff, critical.Paused, critical.NoQuorum, critical.NoConsumer}, c.part)
}

// confirms reports whether removing a fault eliminates at least half of the extra time that c
// attributes to a latency component. The total latency must fall too, because otherwise the time
// has merely moved to another component.
func (f *finding) confirms(c claim) bool {
	removes := func(without controlled) bool {
		before, after := f.subject.breakdown().mean, without.breakdown.mean
		return after != nil && min(before.time(c.part)-after.time(c.part), before.total()-after.total()) >= c.Value/2
	}
	return c.Value > 0 && slices.ContainsFunc(f.blamed, removes)
}

// isHarmful reports whether control experiments treat f as an actual fault. It returns false for
// heals, recoveries, actions and markers.
func isHarmful(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return t.Heals == "" && t.Repairs == "" && t.Does == "" && !t.Marker
}

// suspects holds the control experiments that remove faults.
type suspects struct {
	singles []experiment
	// groups removes all faults with the same name together. For example, if the leader crashes
	// twice, removing either crash alone may not change the longest response gap.
	groups []experiment
	all    experiment
}

const (
	anyFaults   = "any faults"
	withoutLoss = "without the network's loss"
)

func omittingOne(name string, index int) experiment {
	e := omitting(name, func(other int, _ sim.Fault) bool { return other == index })
	e.isOneFault = true
	return e
}

func omitting(name string, removes func(index int, f sim.Fault) bool) experiment {
	return experiment{cause: name, control: "without " + name, removes: removes}
}

// suspectsAt returns the experiments that rerun one configuration with some of its faults removed.
// They are based on the fault schedules that its runs actually used.
func (t *Table) suspectsAt(position int) (s suspects) {
	runs := t.runsAt(position)
	schedules := collect(runs, func(o *outcome) sim.Schedule { return o.Causes.faults })
	s.singles, s.groups = suspectsByIndex(schedules)
	if s.singles == nil || len(s.singles) > maxSuspects {
		s.singles, s.groups = suspectsByKind(schedules), nil
	}
	s.all = omitting(anyFaults, func(int, sim.Fault) bool { return true })
	switch {
	case slices.ContainsFunc(runs, func(o *outcome) bool { return o.Causes.hasLossyNetwork }):
		loss := experiment{cause: "lost messages", control: withoutLoss, noLoss: true}
		s.singles = slices.Insert(s.singles, 0, loss)
		s.all.control += " or loss"
		s.all.noLoss = true
	case len(s.groups) == 1 && s.groups[0].removesAll(schedules[0]):
		s.all, s.groups = s.groups[0], nil
	}
	if len(s.singles) == 1 {
		s.all = s.singles[0]
	}
	return s
}

func (e experiment) removesAll(faults sim.Schedule) bool {
	e.apply(&sim.Config{}, &faults)
	return !slices.ContainsFunc(faults, isHarmful)
}

// suspectsByIndex returns experiments that remove faults by their index in the schedule. It returns
// nil unless every schedule has the same kinds of fault in the same order.
func suspectsByIndex(schedules []sim.Schedule) (singles, groups []experiment) {
	first := schedules[0]
	sameKind := func(a, b sim.Fault) bool { return a.Kind() == b.Kind() }
	if slices.ContainsFunc(schedules, func(s sim.Schedule) bool { return !slices.EqualFunc(s, first, sameKind) }) {
		return nil, nil
	}
	names := make([]string, len(first))
	counts := make(map[string]int)
	for index := range first {
		names[index] = faultName(schedules, index)
		counts[names[index]]++
	}
	for index, name := range names {
		switch {
		case !isHarmful(first[index]):
		case counts[name] == 1:
			singles = append(singles, omittingOne("the fault "+name, index).renamed(name, schedules))
		default:
			singles = append(singles, omittingOne(fmt.Sprintf("fault %d %s", index+1, name), index).renamed(name, schedules))
			if slices.Index(names, name) == index {
				hasName := func(other int, _ sim.Fault) bool { return names[other] == name }
				groups = append(groups, omitting(fmt.Sprintf("the %d faults %s", counts[name], name), hasName).renamed(name, schedules))
			}
		}
	}
	return singles, groups
}

// renamed returns a copy of e that displays the most specific name that all its removed faults share
// in figures, instead of their stored name.
func (e experiment) renamed(stored string, schedules []sim.Schedule) experiment {
	var short, withoutAmount, kinds []string
	for _, schedule := range schedules {
		for index, f := range schedule {
			if e.removes(index, f) {
				d := sim.Describe(f)
				short = append(short, d.Short)
				withoutAmount = append(withoutAmount, setup.NameWithoutAmount(d))
				kinds = append(kinds, f.Kind())
			}
		}
	}
	for _, candidates := range [][]string{short, withoutAmount, kinds} {
		if len(distinct(candidates)) == 1 {
			e.storedFault, e.shownFault = stored, "“"+candidates[0]+"”"
			break
		}
	}
	return e
}

// faultName returns the stored name of the fault at the given index. The name quotes the fault's
// label if it is the same for all seeds, and otherwise only its kind.
func faultName(schedules []sim.Schedule, index int) string {
	f := schedules[0][index]
	labelLacks := func(word string) bool { return !strings.Contains(f.Label(), word) }
	switch {
	case slices.ContainsFunc(schedules, func(s sim.Schedule) bool { return s[index].Label() != f.Label() }):
		return fmt.Sprintf("“%s”", f.Kind())
	case !slices.ContainsFunc(strings.Split(f.Kind(), "-"), labelLacks):
		return fmt.Sprintf("“%s”", f.Label())
	}
	return fmt.Sprintf("“%s: %s”", f.Kind(), f.Label())
}

// suspectsByKind returns one experiment for each kind of fault, starting with the most frequent
// kind.
func suspectsByKind(schedules []sim.Schedule) (all []experiment) {
	var kinds []string
	counts := make(map[string]int)
	for _, f := range slices.Concat(schedules...) {
		if isHarmful(f) && counts[f.Kind()] == 0 {
			kinds = append(kinds, f.Kind())
		}
		counts[f.Kind()]++
	}
	slices.SortStableFunc(kinds, func(a, b string) int { return counts[b] - counts[a] })
	for _, kind := range kinds {
		all = append(all, omitting("the faults “"+kind+"”", func(_ int, f sim.Fault) bool { return f.Kind() == kind }))
	}
	return all
}
