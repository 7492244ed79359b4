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
	maxListingLines = 25 // longer listings have their repetitions folded
	maxPeriod       = 30 // maximum distance between a line and its repetition
	minFolded       = 4
)

// line is one line of the abridged timeline in a failure report. It describes a step on one server,
// and lists any other servers that made the same state change in the following steps.
type line struct {
	number int
	steer.Step
	others []string
}

// listSteps formats a condensed timeline, with a numbered line for each significant step. A long
// sequence of repetitive steps is folded into a single line. The step numbers match those on the
// HTML page, which shows every step.
func listSteps(s steer.Story) string {
	var b strings.Builder
	lines := shorten(s)
	repeats := repetitions(lines, s.Step)
	for i := 0; i < len(lines); i++ {
		// Keep the last repetition, because it shows the state that the sequence reached.
		if folded := slices.Index(repeats[i:], false) - 1; folded >= minFolded {
			fmt.Fprintf(&b, "     (%d similar steps omitted)\n", folded)
			i += folded
		}
		mark := ""
		if lines[i].number == s.Step {
			mark = "   <- incorrect step"
		}
		fmt.Fprintf(&b, "%3d. %s%s\n", lines[i].number, lines[i].text(), mark)
	}
	return b.String()
}

// shorten abridges the timeline of a failing run. It omits minor steps, such as granting a vote,
// and merges consecutive steps that make the same state change. The step that breaks a rule and the
// final step are always kept in full.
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

// details matches the text to ignore when looking for repetitive lines in a timeline: bracketed
// lists, and all numbers except those in server names.
var details = regexp.MustCompile(`\[.*\]|\bC?\d+`)

// repetitions reports, for each line of a long timeline, whether the line repeats a recent line
// apart from lists and numbers. The step that breaks a rule and the final step are never treated as
// repetitions.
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
