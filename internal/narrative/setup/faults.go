package setup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
	"quorumlab/sim"
)

// Sample contains the fault schedules that one scenario generates for one or more seeds.
type Sample []sim.Schedule

// Fault describes what a fault does, and when.
type Fault struct {
	What, When string
	name       string // identifies the fault regardless of its amount
}

func (f Fault) String() string { return strings.TrimSuffix(f.What+", "+f.When, ", ") }

// Faults returns a sentence that describes every fault in each sample, including its target, direction, size
// and time. It returns "" if there are no faults.
func Faults(samples ...Sample) string { return describeFaults(samples, alternativeSchedules) }

// BriefFaults is like [Faults], but states each fault only once, so that the sentence fits in a caption.
func BriefFaults(samples ...Sample) string {
	const maxLength = 450 // about three lines
	if line := describeFaults(samples, distinctFaults); len(line) <= maxLength {
		return line
	}
	return "The full report lists the faults."
}

// describeFaults implements Faults. It calls describeVaried if the samples have different faults.
func describeFaults(samples []Sample, describeVaried func(schedules [][]Fault) string) string {
	var schedules [][]Fault
	for _, sample := range samples {
		faults := sample.Faults()
		if len(faults) > 0 && !slices.ContainsFunc(schedules, func(other []Fault) bool { return slices.Equal(other, faults) }) {
			schedules = append(schedules, faults)
		}
	}
	switch {
	case len(schedules) == 0:
		return ""
	case len(schedules) > 1:
		return "Faults: " + describeVaried(schedules) + "."
	case len(schedules[0]) > 1 || slices.ContainsFunc(samples, Sample.IsRandom):
		return "Faults: " + joinFaults(schedules[0], "; ") + "."
	}
	return "Fault: " + schedules[0][0].String() + "."
}

// joinFaults lists the faults of one schedule. If consecutive faults differ only in their times, it
// describes them once.
func joinFaults(faults []Fault, separator string) string {
	var texts []string
	for i, f := range faults {
		if i > 0 && f.What == faults[i-1].What {
			texts[len(texts)-1] += ", and again " + f.When
		} else {
			texts = append(texts, f.String())
		}
	}
	return strings.Join(texts, separator)
}

// alternativeSchedules describes each of the schedules that a figure compares. If they are single
// faults with the same time, it states that time once.
func alternativeSchedules(schedules [][]Fault) string {
	var texts, whats, whens []string
	for _, faults := range schedules {
		texts = append(texts, joinFaults(faults, ", plus "))
		for _, f := range faults {
			whens = append(whens, f.When)
		}
		whats = append(whats, faults[0].What)
	}
	if len(whens) == len(schedules) && len(distinct(whens)) == 1 && schedules[0][0].When != "" {
		return strings.Join(whats, "; ") + "; each " + schedules[0][0].When
	}
	return strings.Join(texts, "; ")
}

// distinctFaults describes each fault once, starting with those that all the schedules contain. It omits
// an amount or a time that varies, which the figure's axis or legend identifies.
func distinctFaults(schedules [][]Fault) string {
	var common, others []Fault
	for _, faults := range schedules {
		for _, f := range faults {
			lacksFault := func(other []Fault) bool {
				return !slices.ContainsFunc(other, func(g Fault) bool { return g.name == f.name })
			}
			if slices.ContainsFunc(schedules, lacksFault) {
				others = names.AppendNew(others, withoutVariation(f, schedules))
			} else {
				common = names.AppendNew(common, withoutVariation(f, schedules))
			}
		}
	}
	if others == nil {
		return joinFaults(common, "; ")
	}
	return strings.TrimPrefix(joinFaults(common, "; ")+"; in some runs, "+joinFaults(others, "; in some, "), "; ")
}

// withoutVariation removes the details in which a fault differs from its versions in other schedules.
func withoutVariation(f Fault, schedules [][]Fault) Fault {
	general := f
	for _, faults := range schedules {
		versions := slices.DeleteFunc(slices.Clone(faults), func(g Fault) bool { return g.name != f.name })
		if len(versions) > 0 && !slices.ContainsFunc(versions, func(g Fault) bool { return g.What == f.What }) {
			general.What = f.name + " (varied)"
		}
		if len(versions) > 0 && !slices.ContainsFunc(versions, func(g Fault) bool { return g.When == f.When }) {
			general.When = "at varying times"
		}
	}
	return general
}

// IsRandom reports whether the seed changes more than the times of the faults.
func (s Sample) IsRandom() bool {
	isSame := func(a, b sim.Fault) bool { return sim.Describe(a).Long == sim.Describe(b).Long }
	return slices.ContainsFunc(s, func(other sim.Schedule) bool { return !slices.EqualFunc(other, s[0], isSame) })
}

// Faults describes each of the sample's faults, or summarises them if they are random.
func (s Sample) Faults() (all []Fault) {
	if s.IsRandom() {
		return []Fault{randomFaultsInWords(s)}
	}
	for i, f := range s[0] {
		var versions []sim.Fault
		for _, schedule := range s {
			versions = append(versions, schedule[i])
		}
		d := sim.Describe(f)
		all = append(all, Fault{d.Long, whenFaultHappens(versions), NameWithoutAmount(d)})
	}
	return all
}

// randomFaultsInWords lists the faults that a sample of random schedules contains, or only their
// kinds if the list would be too long.
func randomFaultsInWords(schedules []sim.Schedule) Fault {
	const maxListLength = 250 // about two lines of a footer
	var kinds, whats []string
	var counts []int
	var lengths []time.Duration
	for _, faults := range schedules {
		counts = append(counts, len(faults))
		for _, f := range faults {
			start, end := f.Window()
			kinds, whats = append(kinds, sim.Describe(f).Action), append(whats, sim.Describe(f).Long)
			lengths = append(lengths, end-start)
		}
	}
	what := names.Join(distinct(whats), "or")
	if len(what) > maxListLength && len(distinct(whats)) > 1 {
		what = names.Join(distinct(kinds), "and")
	}
	count := fmt.Sprint(slices.Min(counts))
	if slices.Max(counts) > slices.Min(counts) {
		count = fmt.Sprintf("about %s to %d", count, slices.Max(counts))
	}
	when := "chosen at random (" + count + " per run)"
	if slices.Min(lengths) > 0 && slices.Min(lengths) == slices.Max(lengths) {
		when = "for " + timesInWords(lengths) + ", " + when
	}
	return Fault{what, when, "random faults"}
}

// whenFaultHappens describes the time of a fault, given its versions for different seeds.
func whenFaultHappens(versions []sim.Fault) string {
	var starts, ends, lengths []time.Duration
	for _, f := range versions {
		start, end := f.Window()
		starts, ends, lengths = append(starts, start), append(ends, end), append(lengths, end-start)
	}
	switch start := timesInWords(starts); {
	case slices.Max(ends) == 0 && slices.Max(starts) == 0:
		return "throughout the run"
	case slices.Max(ends) == 0 && slices.Min(starts) < slices.Max(starts):
		return "from " + start + " until the end of the run"
	case slices.Max(ends) == 0:
		return "from " + start + " on"
	case slices.Min(ends) == 0:
		return "from " + start + ", for a random time"
	case slices.Max(lengths) == 0:
		return "at " + start
	case slices.Min(starts) == slices.Max(starts):
		return "from " + start + " to " + timesInWords(ends)
	default:
		return "for " + timesInWords(lengths) + ", starting at " + start
	}
}

// FaultDuration describes the duration of a fault, given its versions for different seeds.
func FaultDuration(versions []sim.Fault) string {
	var lengths []time.Duration
	for _, f := range versions {
		start, end := f.Window()
		if start == 0 {
			return whenFaultHappens(versions)
		}
		lengths = append(lengths, end-start) // negative if the fault never ends
	}
	switch {
	case slices.Max(lengths) < 0:
		return "until the end of the run"
	case slices.Min(lengths) < 0:
		return "for a random time"
	case slices.Max(lengths) == 0:
		return ""
	}
	return "for " + timesInWords(lengths)
}

// timesInWords formats a time, or the approximate range of a sample of random times.
func timesInWords(times []time.Duration) string {
	low, high := slices.Min(times), slices.Max(times)
	if high == 0 {
		return "0 s"
	}
	if low == high {
		return Milliseconds(digits.Milliseconds(low))
	}
	step := time.Microsecond
	for 20*step < high-low {
		step *= 10
	}
	low, high = low.Truncate(step), (high + step - 1).Truncate(step)
	return "about " + between(low, high)
}

// NameWithoutAmount names a fault in a title, or in a figure whose runs use different amounts.
func NameWithoutAmount(d sim.Description) string {
	switch {
	case d.Amount == "":
		return d.Short
	case d.Target == "":
		return d.Action
	}
	return d.Action + " on " + d.Target
}

func distinct(words []string) []string { return slices.Compact(slices.Sorted(slices.Values(words))) }
