package study

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
)

// asymmetricCases lists scenarios in which the five servers are not interchangeable. Each is also run
// with the servers renumbered, and with its faults in reverse order.
var asymmetricCases = []string{
	"steady regions=VA+CA+OR+IR+JP/VA clients=2 duration=3s",
	"steady regions=VA+CA+OR+IR+JP/VA leader=S1 clients=1 duration=5s faults=crash,start=2s,target=S1",
	"steady leader=S1 clients=2 duration=1600ms faults=crash,start=1s,target=S1;crash,start=1s,target=S5",

	"steady regions=VA+CA+OR+IR+JP/VA+CA+OR+IR+JP duration=3s",
	"steady regions=VA+CA+OR+IR+JP rate=20 duration=5s faults=crash,start=2s,target=leader",
	"steady regions=A+A+B+B+C/A:20ms leader=S1 rate=50 duration=2s faults=membership,at=1s,members=S2+S3+S4+S5",
	"steady regions=A+A+B+B+C/B:20ms rate=50 duration=2s faults=partition,start=1s,side=leader-minority",
	"steady regions=A+A+B+B+C/A:20ms rate=50 duration=2s faults=shape,start=1s,name=bridge",
	"steady regions=A+A+B+B+C/A:20ms rate=50 duration=2s faults=shape,start=1s,name=chained",
	"steady regions=A+A+B+B+C/A:20ms rate=50 duration=3s faults=constrained-election,start=1s,lag=200ms",
	"steady latency=40ms clients=1 duration=3s faults=slow-disk,start=0s,target=S5,perSync=30ms;slow-network,start=0s,target=S4,latency=20ms",
	"steady leader=S1 clients=2 duration=2s faults=transfer,at=1s,target=S2;slow-disk,start=500ms,target=S3+S4,perSync=10ms",
	"steady leader=S1 clients=2 duration=2s faults=pause,start=1s,end=1500ms,target=S1;disturbance,start=800ms,target=S2,loss=0.3",
	"steady clients=2 duration=2s faults=crash,start=1s,end=1500ms,target=leader;partition,start=1s,end=1500ms,side=follower",
	"steady clients=2 duration=1600ms faults=crash,start=1s,target=S1;crash,start=1s,target=S2",
	"queue-steady servers=5 regions=VA+CA+OR+IR+JP/VA leader=S1 publish-rate=10 duration=5s faults=crash,start=2s,target=S1",
}

// renumbered changes server i to server to[i-1]+1 in the faults, the first leader and the region list.
func renumbered(line string, to []int) string {
	line = regexp.MustCompile(`\bS[1-5]\b`).ReplaceAllStringFunc(line, func(name string) string {
		return fmt.Sprintf("S%d", to[name[1]-'1']+1)
	})
	return regexp.MustCompile(`regions=[A-Z+]+`).ReplaceAllStringFunc(line, func(setting string) string {
		regions := strings.Split(strings.TrimPrefix(setting, "regions="), "+")
		moved := make([]string, len(regions))
		for i, region := range regions {
			moved[to[i]] = region
		}
		return "regions=" + strings.Join(moved, "+")
	})
}

func withFaultsReversed(line string) string {
	settings, list, _ := strings.Cut(line, "faults=")
	faults := strings.Split(list, ";")
	slices.Reverse(faults)
	return settings + "faults=" + strings.Join(faults, ";")
}

// equivalentCases returns pairs of lines that describe the same scenario. The first pairs have
// revealed differences in the past.
func equivalentCases() (pairs [][2]string) {
	r := rand.New(rand.NewPCG(3, 3))
	for _, to := range [][]int{{0, 4, 3, 2, 1}, {4, 2, 3, 1, 0}, r.Perm(5)} {
		for _, line := range asymmetricCases {
			pairs = append(pairs, [2]string{line, renumbered(line, to)})
		}
	}
	for _, line := range asymmetricCases {
		if strings.Contains(line, ";") {
			pairs = append(pairs, [2]string{line, withFaultsReversed(line)})
		}
	}
	return pairs
}

func TestMetricsIgnoreServerNumberingAndFaultOrder(t *testing.T) {
	testflags.OnlySlow(t)
	const seeds, repeats = 40, 4 // the chance of a false difference in the same direction in every repeat is one in a million
	all := equivalentCases()
	for _, pair := range slices.Concat(all[:3], sampleOf(1, all[3:])) {
		t.Run(pair[1], func(t *testing.T) {
			a, b := mustShorten(t, pair[0]), mustShorten(t, pair[1])
			measures := measuresFor(a)
			var left, numbers []string
			for i := range uint64(repeats) {
				one := measuredWith(t, Study{Scenario: a, Seeds: seeds, FirstSeed: 1 + i*seeds}, measures)
				other := measuredWith(t, Study{Scenario: b, Seeds: seeds, FirstSeed: 1 + i*seeds}, measures)
				found := differencesBetween(one, other, &numbers)
				if i > 0 {
					found = slices.DeleteFunc(found, func(name string) bool { return !slices.Contains(left, name) })
				}
				left = found
				if len(left) == 0 {
					break
				}
			}
			assert.Empty(t, left, "against %s:\n%s", pair[0], strings.Join(numbers, "\n"))
		})
	}
}

// differencesBetween lists the estimates with a statistically significant difference, however small.
func differencesBetween(a, b *Table, numbers *[]string) (names []string) {
	for i, row := range a.Rows {
		for protocol, name := range a.Protocols {
			one, other := row.measured[protocol], b.Rows[i].measured[protocol]
			if d := Compare(one, other, 0, 1); d.isCertain() {
				names = append(names, fmt.Sprintf("%v of %s is higher: %t", row.Measure, name, d.Value > 0))
				*numbers = append(*numbers, fmt.Sprintf("%v of %s: %v and %v", row.Measure, name, one, other))
			}
		}
	}
	return names
}

// Unless client regions are listed separately, clients are assigned to the servers' regions in order,
// which can load the regions unevenly.
func TestCaptionMentionsUnevenRegionLoad(t *testing.T) {
	for settings, isNamed := range map[string]bool{
		"regions=A+B+C:2ms":           true,
		"regions=A+B+C:2ms clients=2": true,
		"regions=A+B+C:2ms clients=6": false,
		"regions=A+B+C:2ms rate=30":   false,
		"regions=A+B+C/B:2ms":         false,
	} {
		s := Study{Scenario: mustShorten(t, "steady duration=500ms "+settings), Protocols: onlyRaft, Seeds: 3}
		assert.Equal(t, isNamed, strings.Contains(measured(t, s).Caption(), "different loads"), settings)
	}
}
