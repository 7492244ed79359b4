package setup

import (
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/names"
	"quorumlab/sim"
)

// footerOf returns the sentence about the faults of a study that compares schedules.
func footerOf(schedules ...sim.Schedule) string {
	var samples []Sample
	for _, schedule := range schedules {
		samples = append(samples, Sample{schedule})
	}
	return Faults(samples...)
}

var sharedTimeClause = regexp.MustCompile(`^(.*); each ((?:from|at|throughout) .*)$`)

// readFooter returns the description of each fault in each of the schedules that a footer compares.
func readFooter(footer string) (schedules [][]string) {
	list := strings.TrimSuffix(strings.TrimPrefix(footer, "Faults: "), ".")
	sharedTime := ""
	if match := sharedTimeClause.FindStringSubmatch(list); match != nil {
		list, sharedTime = match[1], ", "+match[2]
	}
	for text := range strings.SplitSeq(list, "; ") {
		schedules = append(schedules, strings.Split(text+sharedTime, ", plus "))
	}
	return schedules
}

// faultVariants returns every kind of fault in the manual, grouped by kind, with targets, amounts and
// times whose descriptions are prefixes or suffixes of each other.
func faultVariants(t *testing.T) (groups [][]sim.Fault) {
	page, err := os.ReadFile("../../../docs/reference/faults.md")
	require.NoError(t, err)
	for _, example := range regexp.MustCompile(`(?m)^  \{"kind":.*\}`).FindAllString(string(page), -1) {
		schedule, err := sim.ReadSchedule(strings.NewReader(`{"version":1,"faults":[` + example + `]}`))
		require.NoError(t, err)
		group := []sim.Fault{schedule[0]}
		fields := names.Split(sim.FaultText(schedule[0]))
		for i, field := range fields[1:] {
			name, _, _ := strings.Cut(field, "=")
			for _, value := range []string{"S1", "S2", "S1+S2", "S1+S2+S3", "leader", "followers", "1500ms", "0.37"} {
				changed := slices.Clone(fields)
				changed[i+1] = name + "=" + value
				if f, err := sim.ParseFault(strings.Join(changed, ",")); err == nil {
					group = append(group, f)
				}
			}
		}
		groups = append(groups, group)
	}
	require.Greater(t, len(groups), 40)
	return groups
}

func TestFooterOfOverlappingTargets(t *testing.T) {
	slowDisk := func(target sim.Target) sim.Schedule {
		return sim.Schedule{sim.SlowDisk{Span: sim.Between(time.Second, 2*time.Second), Target: target, PerSync: sim.Constant(50 * time.Millisecond)}}
	}
	const want = "Faults: syncs on S1 and S2 take 50 ms longer; syncs on S1 take 50 ms longer; each from 1 s to 2 s."
	assert.Equal(t, want, footerOf(slowDisk("S1+S2"), slowDisk("S1")))
}

func TestEveryFaultCanBeRecoveredFromFooter(t *testing.T) {
	testflags.OnlySlow(t)
	checked := 0
	check := func(schedules ...sim.Schedule) {
		var want [][]string
		var all []string
		for _, schedule := range schedules {
			var texts []string
			for _, f := range schedule {
				texts = append(texts, sim.Describe(f).Long+", "+whenFaultHappens([]sim.Fault{f}))
			}
			if len(schedule) == 2 && sim.Describe(schedule[0]).Long == sim.Describe(schedule[1]).Long {
				texts = []string{texts[0] + ", and again " + whenFaultHappens(schedule[1:])}
			}
			want, all = append(want, texts), names.AppendNew(all, strings.Join(texts, "\n"))
		}
		if len(all) == len(schedules) { // a footer lists equal schedules once
			checked++
			footer := footerOf(schedules...)
			require.Equal(t, want, readFooter(footer), footer)
		}
	}
	groups := faultVariants(t)
	for _, group := range groups {
		for i, a := range group {
			for _, b := range slices.Concat(group[:i], groups[i%len(groups)][:1]) {
				check(sim.Schedule{a}, sim.Schedule{b})
			}
		}
	}
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		pool := slices.Concat(groups[r.IntN(len(groups))], groups[r.IntN(len(groups))])
		schedules := make([]sim.Schedule, 2+r.IntN(3))
		for i := range schedules {
			for range 1 + r.IntN(2) {
				schedules[i] = append(schedules[i], pool[r.IntN(len(pool))])
			}
		}
		check(schedules...)
	}
	t.Log(checked, "combinations")
	assert.Greater(t, checked, 3000)
}

func TestFooterListsEachRandomFaultInFull(t *testing.T) {
	for _, group := range faultVariants(t) {
		for _, f := range group[1:] {
			a, b := sim.Describe(group[0]).Long, sim.Describe(f).Long
			if a != b && len(a+b) < 240 {
				assert.Contains(t, []string{a + " or " + b, b + " or " + a}, randomFaultsInWords([]sim.Schedule{{group[0]}, {f}}).What)
			}
		}
	}
}

// Changing any field of any kind of fault must change the footer.
func TestFooterReflectsEveryFaultField(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/faults.md")
	require.NoError(t, err)
	examples := regexp.MustCompile(`(?m)^  \{"kind":.*\}`).FindAllString(string(page), -1)
	require.Greater(t, len(examples), 40)
	footer := func(f sim.Fault) string { return Faults(Sample{{f}}) }
	changed := 0
	for _, example := range examples {
		schedule, err := sim.ReadSchedule(strings.NewReader(`{"version":1,"faults":[` + example + `]}`))
		require.NoError(t, err)
		original := schedule[0]
		fields := names.Split(sim.FaultText(original))
		for i, field := range fields[1:] {
			name, _, _ := strings.Cut(field, "=")
			for _, value := range []string{"S5", "1234ms", "0.37", "7", "outward", "pause", "false", "other"} {
				text := strings.Replace(strings.Join(fields, ","), ","+fields[i+1], ","+name+"="+value, 1)
				other, err := sim.ParseFault(text)
				if err != nil || sim.FaultText(other) == sim.FaultText(original) {
					continue
				}
				changed++
				assert.NotEqual(t, footer(original), footer(other), "%s of %s", name, example)
				break
			}
		}
	}
	assert.Greater(t, changed, 120)
}
