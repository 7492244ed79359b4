package lab

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
)

// printInsteadOfDrawing makes a child process print one line for each run instead of rendering
// the run's figures.
func printInsteadOfDrawing() {
	renderer = fakeRenderer{run: func(*Result) []Artifact {
		fmt.Println("drawn")
		return nil
	}}
}

func TestRenderingManyRunsPrintsNotice(t *testing.T) {
	testflags.OnlySlow(t)
	for name, run := range map[string]func(*testing.T, Scenario){
		"scenario": Test,
		"script": func(t *testing.T, s Scenario) {
			Scenario{Seeds: s.Seeds}.RunScript(t, func(_ *testing.T, cluster *Script) { cluster.Put("x", "1") })
		},
	} {
		for _, c := range []struct {
			name   string
			seeds  int
			flag   string
			drawn  int
			advice string
		}{
			{"field", 6, "-test.v=false", 12, "-seed 1"},
			{"flag", 0, "-seeds=5", 10, "-seed 1 without -seeds"},
			{"filter", 11, "-test.skip=//paxos", 11, "-seed 1"},
			{"advice", 50, "-seed=1", 2, ""},
			{"default", 0, "-test.short", 2, ""},
			{"few", 4, "-test.v", 8, ""},
			{"disabled", 6, "-test.artifacts=false", 0, ""},
		} {
			t.Run(name+"-"+c.name, func(t *testing.T) {
				if subprocess.IsChild() {
					printInsteadOfDrawing()
					s := quickScenario().WithSeeds(c.seeds)
					s.Protocols = Protocols()
					run(t, s)
					return
				}
				out := runChild(t, "-test.artifacts", "-test.outputdir="+t.TempDir(), c.flag)
				assert.Equal(t, c.drawn, strings.Count(out, "drawn\n"), out)
				assert.Equal(t, oneIf(c.advice != ""), strings.Count(out, "drawing up to"), out)
				if c.advice != "" {
					before, _, _ := strings.Cut(out, "drawn\n")
					assert.Contains(t, before, fmt.Sprintf("%d runs; to draw only one seed, pass %s\n", c.drawn, c.advice))
				}
			})
		}
	}
}

func TestArtifactsFlagIsSuggestedOnlyIfUnset(t *testing.T) {
	testflags.OnlySlow(t)
	for name, wanted := range map[string]string{"expected": linearizable, "failure": ""} {
		t.Run(name, func(t *testing.T) {
			if subprocess.IsChild() {
				printInsteadOfDrawing()
				cluster := Scenario{Protocols: []Protocol{Raft}, WantViolation: wanted, Set: map[string]string{"reads": "local", "leader": "S1"}}.Script(t)
				cluster.Cut("S3")
				cluster.Put("x", "1")
				cluster.Client(3).Get("x")
				return
			}
			assert.Regexp(t, `To watch it: go test .* -artifacts`, runChild(t))
			out := runChild(t, "-test.artifacts", "-test.outputdir="+t.TempDir())
			assert.Contains(t, out, "Linearizability: ")
			assert.NotContains(t, out, "To watch it")
			assert.Equal(t, wanted == "", strings.Contains(out, "To reproduce it: go test"), out)
		})
	}
}
