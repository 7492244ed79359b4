package mqsim

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/programs"
)

// chargingTwice returns a system whose billing program does not deduplicate orders.
func chargingTwice() System {
	charge := func(d amqp.Delivery) {
		f, _ := os.OpenFile("charges", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		_, _ = fmt.Fprintf(f, "%s\n", d.Body)
		_ = errors.Join(f.Sync(), f.Close())
		ack(d)
	}
	billing := func(*programs.Machine) error {
		return withChannel(func(ch *amqp.Channel) error { return consume(ch, "work", charge) })
	}
	check := func(end End) error {
		file, _ := os.ReadFile(end.Path("billing", "charges"))
		charges := make(map[string]int)
		for order := range strings.FieldsSeq(string(file)) {
			charges[order]++
		}
		for _, n := range end.Accepted {
			if count := charges[fmt.Sprint(n)]; count != 1 {
				return fmt.Errorf("order %d was charged %d times", n, count)
			}
		}
		return nil
	}
	return System{
		Programs: programs.Named{"billing": programs.Func(billing)},
		Setup:    declare,
		Request:  publish,
		Check:    check,
		Faults:   Kills,
	}
}

// failureOf returns the test output for a failing system, without the indentation that package
// testing adds.
func failureOf(t *testing.T, name string, arguments ...string) string {
	command := subprocess.Test{Name: "TestFailing", Input: name, Flags: arguments}
	out, err := command.Run(t)
	require.Error(t, err, "%s", out)
	indentation := regexp.MustCompile(`(?m)^( +)To watch it:`).FindStringSubmatch(out)
	require.NotNil(t, indentation, "%s", out)
	return strings.ReplaceAll(out, "\n"+indentation[1], "\n")
}

// TestDocumentedFailures compares the reports in the manual with real reports. It replays small runs
// whose events are far apart, so that goroutine scheduling does not affect the output.
func TestDocumentedFailures(t *testing.T) {
	needsSimulator(t)
	page, err := os.ReadFile("../../docs/tools/consumers.md")
	require.NoError(t, err)
	const replay = `{"version":1,"scenario":"faults","protocol":"program","seed":1,"servers":4,"duration":"9s",
		"clients":[{"calls":[%s]}],"schedule":{"version":1,"faults":[%s]}}`
	const crash = `{"kind":"crash","start":"7s","end":"8s","target":"S1"}`
	const slowDisk = `{"kind":"slow-disk","start":"6s","end":"7s","target":"S1","perSync":"constant(2s)"}`
	for name, run := range map[string]string{
		"auto-delete":   fmt.Sprintf(replay, `{"at":"6s","number":1},{"at":"7.5s","number":2}`, crash),
		"charges-twice": fmt.Sprintf(replay, `{"at":"6s","number":1}`, slowDisk+","+crash),
	} {
		t.Run(name, func(t *testing.T) {
			out := failureOf(t, name, "-schedule", run)
			report := regexp.MustCompile(`(?s)_test.go:\d+: (.*?)\nIn the replay:\n(.*?)\n\nFaults:`).FindStringSubmatch(out)
			require.NotNil(t, report, out)
			block := "```\n" + report[1] + "\n" + report[2] + "\n```"
			assert.True(t, strings.Contains(string(page), block), "docs/tools/consumers.md must contain this report:\n%s", block)
		})
	}
}

func TestShrunkReport(t *testing.T) {
	needsSimulator(t)
	out := failureOf(t, "ignores-channel", "-seed=2")
	assert.Regexp(t, `Faults:\n  the broker: close channels, [^\n]*\nTo watch it`, out)
	assert.NotContains(t, out, `"calls"`, "shrinking must remove all requests")
	assert.Contains(t, out, adviceForChecks[consumersReturn])

	assert.NotRegexp(t, `\bS\d\b|broker\d|outside`, out)
}
