package cluster

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorumlab/internal/grading/steer"
	"quorumlab/internal/grading/steps"
)

const (
	maxListingLines = 25 // lines; a longer run is listed without its repetitions
	maxPeriod       = 30 // steps after which a repetition begins again
	minFolded       = 4
)

// line is a step of a short story, with the other servers on which the next steps have the same effect.
type line struct {
	number int
	steer.Step
	others []string
}

// listSteps returns a numbered line for each step that matters, or one line for many that repeat those before them.
// The page has all steps, with the same numbers.
func listSteps(s steer.Story) string {
	var b strings.Builder
	lines := shorten(s)
	repeats := repetitions(lines, s.Step)
	for i := 0; i < len(lines); i++ {
		// The last repetition stays, because it shows how far they have come.
		if folded := slices.Index(repeats[i:], false) - 1; folded >= minFolded {
			fmt.Fprintf(&b, "     (%d more steps like these)\n", folded)
			i += folded
		}
		mark := ""
		if lines[i].number == s.Step {
			mark = "   <- the wrong step"
		}
		fmt.Fprintf(&b, "%3d. %s%s\n", lines[i].number, lines[i].text(), mark)
	}
	return b.String()
}

// shorten leaves out the minor steps, and joins those with the same effect. The wrong step and the last one stay
// as they are.
func shorten(s steer.Story) (lines []line) {
	for i, step := range s.Steps {
		last := len(lines) - 1
		switch {
		case i+1 == s.Step || i+1 == len(s.Steps):
			step.Effect = ""
		case step.Minor:
			continue
		case step.Effect != "" && last >= 0 && lines[last].Effect == step.Effect:
			lines[last].others = append(lines[last].others, steps.Name(step.Server))
			continue
		}
		lines = append(lines, line{number: i + 1, Step: step})
	}
	return lines
}

func (l line) text() string {
	if l.Effect == "" {
		return l.Text
	}
	text := steps.Name(l.Server) + " " + l.Effect
	switch last := len(l.others) - 1; {
	case last == 0:
		text += "; so does " + l.others[0]
	case last > 0:
		text += "; so do " + strings.Join(l.others[:last], ", ") + " and " + l.others[last]
	}
	return text
}

// details matches lists, and numbers other than those of servers.
var details = regexp.MustCompile(`\[.*\]|\bC?\d+`)

// repetitions reports for each line whether it differs only in details from a recent one. The wrong step and the
// last one never count as repetitions.
func repetitions(lines []line, wrongStep int) []bool {
	repeats := make([]bool, len(lines))
	if len(lines) <= maxListingLines {
		return repeats
	}
	seen := make(map[string]int)
	for i, l := range lines[:len(lines)-1] {
		shape := details.ReplaceAllString(l.text(), "")
		last, known := seen[shape]
		repeats[i] = known && i-last <= maxPeriod && l.number != wrongStep
		seen[shape] = i
	}
	return repeats
}
