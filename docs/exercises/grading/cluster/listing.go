package cluster

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorumlab/docs/exercises/grading/internal/steer"
)

const (
	longestListing = 50 // steps; a longer run is listed without its repetitions
	longestPeriod  = 30 // steps after which a repetition begins again
	fewestFolded   = 4
)

// listSteps returns a numbered line for each step, or one line for many that repeat those before them.
func listSteps(s steer.Story) string {
	var b strings.Builder
	repeats := repetitions(s)
	for i := 0; i < len(s.Steps); i++ {
		// The last repetition stays, because it shows how far they have come.
		if folded := slices.Index(repeats[i:], false) - 1; folded >= fewestFolded {
			fmt.Fprintf(&b, "     (%d more steps like these)\n", folded)
			i += folded
		}
		fmt.Fprintf(&b, "%3d. %s\n", i+1, s.Steps[i].Text)
	}
	return b.String()
}

// details matches lists, and numbers other than those of servers.
var details = regexp.MustCompile(`\[.*\]|\bC?\d+`)

// repetitions reports for each step whether it differs only in details from a recent one. The forbidden step
// and the last one never count as repetitions.
func repetitions(s steer.Story) []bool {
	repeats := make([]bool, len(s.Steps))
	if len(s.Steps) <= longestListing {
		return repeats
	}
	seen := make(map[string]int)
	for i, step := range s.Steps[:len(s.Steps)-1] {
		shape := details.ReplaceAllString(step.Text, "")
		last, known := seen[shape]
		repeats[i] = known && i-last <= longestPeriod && i+1 != s.Step
		seen[shape] = i
	}
	return repeats
}
