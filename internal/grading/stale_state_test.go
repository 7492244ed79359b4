package grading_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/grading"
	"quorumlab/internal/testing/testflags"
)

// staleMistakes maps each mistake that involves stale state to a pattern for the start of its report.
var staleMistakes = map[string]string{
	"learns from another ballot where it has proposed nothing":               `A Leader Announces Only Its Own Choices: S\d learns from S\d that another ballot has chosen`,
	"installs a snapshot as an idle leader":                                  `A Leader Announces Only Its Own Choices: S\d learns from S\d that another ballot has chosen`,
	"checks the ballot of a promise only after its first attempt":            `What a Proposer May Propose: S\d counts a promise for ballot`,
	"takes the term of a late refusal of its candidacy, and goes on leading": `A Higher Term Wins: S\d advances to term \d, but remains a leader`,
	"numbers its questions from 1 again after a restart":                     `An Answer Belongs to One Question: S\d treats TellIndex.* as the reply to its AskIndex`,
	"confirms reads with numbers that begin again after a restart":           `An Answer Belongs to One Question: S\d treats Confirmed.* as the reply to its Confirm`,
}

// reportsMain is a program that grades one stage of each answer, and prints the reports.
const reportsMain = `package main

import (
	"fmt"

	"quorumlab/internal/grading/cluster"
	%s
)

func try(x *cluster.Exercise, stage string, make cluster.Maker) {
	for _, part := range x.Parts(make) {
		if part.Name == stage {
			fmt.Print(part.Try(), "\f")
		}
	}
}

func main() {
	%s
}
`

// Each mistake loses points, and the report identifies the incorrect step rather than a later symptom.
func TestReportIdentifiesStepThatUsedStaleState(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	files := make(map[string]string)
	var imports, calls strings.Builder
	var names []string
	for _, g := range graders {
		folder := "quorumlab/docs/exercises/grading/" + g.name
		fmt.Fprintf(&imports, "%q\n", folder)
		for _, a := range slices.DeleteFunc(slices.Clone(g.mistakes), func(a answer) bool { return staleMistakes[a.name()] == "" }) {
			name := fmt.Sprint("answer", len(names))
			files[filepath.Join(exercisesDir, "grading", g.name, name, "answer.go")] = edited(t, solutionOf(t, g.name), a[2:]...)
			fmt.Fprintf(&imports, "%s %q\n", name, folder+"/"+name)
			fmt.Fprintf(&calls, "try(%s.Exercise, %q, %s.New)\n", g.name, a.stage(), name)
			names = append(names, a.name())
		}
	}
	require.Len(t, names, len(staleMistakes))
	files["reports/main.go"] = fmt.Sprintf(reportsMain, &imports, &calls)
	program := filepath.Join(t.TempDir(), "reports")
	testflags.NeverCache()
	out, err := exec.Command("go", "build", "-ldflags=-w", "-overlay", writeOverlay(t, files), "-o", program, "./reports").CombinedOutput()
	require.NoError(t, err, "%s", out)

	run := exec.Command(program)
	run.Dir = t.TempDir()
	out, err = run.Output()
	require.NoError(t, err)
	for i, report := range strings.Split(string(out), "\f")[:len(names)] {
		t.Logf("%s:\n%s", names[i], report)
		assert.Regexp(t, "^"+staleMistakes[names[i]], report)
		assert.Contains(t, report, "Incorrect step:")
		assert.Contains(t, report, "\nRule: ")
		assert.Less(t, strings.Count(report, "\n"), 50, names[i])
	}
}
