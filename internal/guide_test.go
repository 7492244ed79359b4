package internal_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/sim"
)

// guideTable returns the cells of the rows below the given table header in a page of the guide.
func guideTable(t *testing.T, page, header string) (rows [][]string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs", "guide", page))
	require.NoError(t, err)
	lines := strings.Split(strings.ReplaceAll(string(text), "\r\n", "\n"), "\n")
	start := slices.Index(lines, header)
	require.GreaterOrEqual(t, start, 0, "%s has no table with the header %s", page, header)
	for _, line := range lines[start+2:] {
		if !strings.HasPrefix(line, "|") {
			break
		}
		rows = append(rows, strings.Split(strings.Trim(line, "| "), " | "))
	}
	require.NotEmpty(t, rows)
	return rows
}

const (
	questionsHeader = "| Question | Answer | Test |"
	optionsHeader   = "| Option | Default | Meaning |"
	resultsHeader   = "| In `r.Messages` | Meaning |"
)

// guideVariables declares the names that the guide's tables use without introduction.
const guideVariables = `package guide

import (
	"time"

	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/sim"
)

var (
	r        *lab.Result
	job      *lab.Job
	scenario lab.Scenario
	options  mq.QueueOptions
	Producer lab.Producer
	Consumer lab.Consumer
	cluster  *lab.Script
	events   *lab.ScriptLog
	member   *lab.ScriptMember

	_ sim.Fault
	_ time.Duration
)
`

var (
	codeSpan    = regexp.MustCompile("`([^`]+)`")
	settingSpan = regexp.MustCompile(`^[a-z-]+=\S+$`)
)

// Each code span in the tables must be a valid setting, or a Go expression that compiles.
func TestGuideTablesUseExistingNames(t *testing.T) {
	testflags.OnlySlow(t)
	imports, err := compiled()
	require.NoError(t, err)
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "guide.go", guideVariables, 0)
	require.NoError(t, err)
	guide, err := (&types.Config{Importer: imports}).Check("guide", files, []*ast.File{file}, nil)
	require.NoError(t, err)
	check := func(span, owner string) error {
		if settingSpan.MatchString(span) {
			_, err := lab.Scenario{Schedule: sim.Schedule{}}.With(span)
			return err
		}
		_, err := types.Eval(files, guide, file.End()-1, span)
		if err != nil && owner != "" {
			qualified := owner + strings.ReplaceAll(span, " - ", " - "+owner)
			_, err = types.Eval(files, guide, file.End()-1, qualified)
		}
		return err
	}
	for _, table := range []struct {
		page, header string
		columns      int
		owner        string // the value whose fields the table names without a qualifier
	}{
		{"scenarios.md", questionsHeader, 2, ""},
		{"queue.md", questionsHeader, 2, "options."},
		{"queue.md", optionsHeader, 3, "options."},
		{"queue.md", resultsHeader, 2, "r.Messages."},
	} {
		for _, row := range guideTable(t, table.page, table.header) {
			spans := codeSpan.FindAllStringSubmatch(strings.Join(row[:table.columns], " "), -1)
			assert.NotEmpty(t, spans, "%s: the row %q names no setting or field", table.page, row[0])
			for _, span := range spans {
				assert.NoError(t, check(span[1], table.owner), "%s: %s", table.page, span[0])
			}
		}
	}
}

func TestGuideQuestionsLinkToTests(t *testing.T) {
	link := regexp.MustCompile("^\\[`(Test\\w+)`\\]\\(\\.\\./\\.\\./(scenarios/[\\w/]+_test\\.go)\\)$")
	for _, page := range []string{"scenarios.md", "queue.md"} {
		for _, row := range guideTable(t, page, questionsHeader) {
			for cell := range strings.SplitSeq(row[2], ", ") {
				m := link.FindStringSubmatch(cell)
				require.NotNil(t, m, "%s: %s is not a link to a test in scenarios", page, cell)
				source, err := os.ReadFile(filepath.Join(root, m[2]))
				require.NoError(t, err)
				assert.True(t, strings.Contains(string(source), "\nfunc "+m[1]+"("), "%s: %s does not declare %s", page, m[2], m[1])
			}
		}
	}
}

func TestGuideStatesQueueDefaults(t *testing.T) {
	s := lab.Queues{"q": {}}.Scenario(lab.Producer{Queue: "q", Rate: 1}, lab.Consumer{Queue: "q"})
	seconds := func(d time.Duration) string { return fmt.Sprint(d.Seconds(), " s") }
	var options mq.QueueOptions
	defaults := map[string]string{
		"Lease":             seconds(mq.DefaultLease),
		"DeliveryLimit":     fmt.Sprint(mq.DefaultDeliveryLimit),
		"Contract":          map[mq.Contract]string{mq.AtLeastOnce: "`mq.AtLeastOnce`"}[options.Contract],
		"Overflow":          map[mq.Overflow]string{mq.DropHead: "`mq.DropHead`"}[options.Overflow],
		"Consumer.Prefetch": fmt.Sprint(s.Clients[1].Sessions),
		"Consumer.Parallel": fmt.Sprint(lab.Consumer{}.Parallel),
		"scenario.Duration": seconds(s.Duration),
		"scenario.Seeds":    fmt.Sprint(seedsTested(t, s)),

		"scenario.NoAutomaticFaults": fmt.Sprint(s.NoAutomaticFaults),
	}
	for name, value := range map[string]any{
		"DeadLetters": options.DeadLetters, "TTL": options.TTL, "MaxLength": options.MaxLength,
		"Producer.Rate": lab.Producer{}.Rate, "Producer.Poison": lab.Producer{}.Poison, "Producer.Reconnect": lab.Producer{}.Reconnect,
		"Consumer.Work": s.Clients[1].Think, "scenario.Schedule": s.Schedule,
	} {
		if reflect.ValueOf(value).IsZero() {
			defaults[name] = "none"
		}
	}
	documented := make(map[string]string)
	for _, row := range guideTable(t, "queue.md", optionsHeader) {
		documented[strings.Trim(row[0], "`")] = row[1]
	}
	assert.Equal(t, defaults, documented)
}

// Restating a default must not change a run.
func TestGuideStatesSettingDefaults(t *testing.T) {
	s := lab.Scenario{Duration: time.Second, Schedule: sim.Schedule{}}
	want := lab.Run(s, lab.Raft, 1).Fingerprint
	stated := regexp.MustCompile("the default `([^`]+)`")
	found := stated.FindAllStringSubmatch(fmt.Sprint(guideTable(t, "scenarios.md", questionsHeader)), -1)
	require.NotEmpty(t, found)
	for _, m := range found {
		restated, err := s.With(m[1])
		require.NoError(t, err)
		assert.Equal(t, want, lab.Run(restated, lab.Raft, 1).Fingerprint, "%s is not the default", m[1])
	}
}

// seedsTested returns the number of seeds with which lab.Test runs a queue scenario.
func seedsTested(t *testing.T, s lab.Scenario) (count int) {
	if testing.Short() || testflags.Seeds != 0 || testflags.Given("seed") {
		t.Skip("a flag overrides the default number of seeds")
	}
	var seeds sync.Map
	s.Protocols, s.Duration, s.AllowNoEvidence = []lab.Protocol{lab.Raft}, 2*time.Second, true
	s.Expect = []lab.Expectation{lab.Check("seed", func(_ *lab.CheckT, r *lab.Result) { seeds.Store(r.Seed, true) })}
	t.Run("seeds", func(t *testing.T) { lab.Test(t, s) })
	for range seeds.Range {
		count++
	}
	return count
}
