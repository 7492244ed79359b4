package grade

import (
	"cmp"
	"encoding/json"
	"strings"
)

// gradescopeResults is the results.json format defined in Gradescope's Autograder Specifications.
type gradescopeResults struct {
	Score  int              `json:"score"`
	Output string           `json:"output,omitempty"`
	Tests  []gradescopeTest `json:"tests"`
}

type gradescopeTest struct {
	Name     string `json:"name"`
	Score    int    `json:"score"`
	MaxScore int    `json:"max_score"`
	Status   string `json:"status"` // "passed" or "failed"
	Output   string `json:"output,omitempty"`
}

// formatGradescope encodes one student's rows as results.json. It includes each explanation in
// full, because Gradescope does not display any other files.
func formatGradescope(rows []tableRow) []byte {
	results := gradescopeResults{Tests: []gradescopeTest{}}
	for _, r := range rows {
		if r.exercise == totalName {
			results.Score = r.points
			results.Output = r.why
			continue
		}
		test := gradescopeTest{
			Name:  strings.TrimPrefix(r.exercise+": "+cmp.Or(r.stage, r.result), ": "),
			Score: r.points, MaxScore: r.of, Status: "failed", Output: r.why,
		}
		if r.result == "passed" {
			test.Status = "passed"
		}
		results.Tests = append(results.Tests, test)
	}
	text, _ := json.MarshalIndent(results, "", "  ") // cannot fail for strings and numbers
	return append(text, '\n')
}
