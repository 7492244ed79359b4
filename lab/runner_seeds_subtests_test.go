package lab

import (
	"errors"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/subprocess"
)

// listedSeeds returns the seeds whose subtests appear in the output of go test -v.
func listedSeeds(out string) string {
	var seeds []string
	for _, match := range regexp.MustCompile(`(?m)^=== RUN +\S+/raft/scenario/(\d+)$`).FindAllStringSubmatch(out, -1) {
		seeds = append(seeds, match[1])
	}
	return strings.Join(seeds, " ")
}

func failingInSeed(failing uint64) Scenario {
	s := quickScenario()
	s.Bites = func(r *Result) error {
		if r.Seed == failing {
			return errors.New("planted")
		}
		return nil
	}
	return s
}

func TestSubtestsOfPassingSeeds(t *testing.T) {
	if subprocess.IsChild() {
		Test(t, quickScenario())
		return
	}
	for flags, want := range map[string]string{
		"":                       "",
		"-test.short":            "",
		"-test.failfast":         "",
		"-test.run=SEEDS":        "",
		"-test.skip=TestOther/1": "",
		"-seed=2":                "2",
		"-seeds=2":               "1 2",
		"-seed=2 -seeds=2":       "2 3",
		"-test.run=SEEDS/[13]":   "1 3",
		"-test.run=SEEDS/.":      "1 2 3",
		"-test.skip=SEEDS/1":     "2 3",
	} {
		out := runChild(t, strings.Fields(strings.ReplaceAll(flags, "SEEDS", "^"+t.Name()+"$/raft/scenario"))...)
		assert.Equal(t, want, listedSeeds(out), "%s\n%s", flags, out)
		assert.Contains(t, out, "\nPASS", flags)
		if want == "" {
			assert.Contains(t, out, "3 seeds", flags)
		}
	}
}

func TestRenderedSeedsHaveSubtests(t *testing.T) {
	for name, c := range map[string]struct {
		seeds int
		want  string
	}{"default": {0, "1"}, "chosen": {3, "1 2 3"}} {
		t.Run(name, func(t *testing.T) {
			if subprocess.IsChild() {
				renderer = nil
				Test(t, quickScenario().WithSeeds(c.seeds))
				return
			}
			dir := t.TempDir()
			out := runChild(t, "-test.short", "-test.artifacts", "-test.outputdir", dir)
			assert.Equal(t, c.want, listedSeeds(out), out)
			for seed := range strings.FieldsSeq(c.want) {
				link := strings.ReplaceAll(t.Name()+"/raft/scenario/"+seed, "/", "_")
				assert.FileExists(t, filepath.Join(dir, "_artifacts", link, "latest", "scenario-raft-"+seed+"-history.jsonl"))
			}
		})
	}
}

func TestOnlyFailingSeedHasSubtest(t *testing.T) {
	if subprocess.IsChild() {
		Test(t, failingInSeed(2))
		return
	}
	for _, flag := range []string{"-test.failfast=false", "-test.failfast"} {
		out := runChild(t, flag)
		assert.Equal(t, "2", listedSeeds(out), out)
		assert.Contains(t, out, "--- FAIL: "+t.Name()+"/raft/scenario/2 ")
		assert.Regexp(t, `go test .* -seed 2`, out)
	}
}

func TestFailureIsReportedIfFailFastSuppressesSubtest(t *testing.T) {
	if !subprocess.IsChild() {
		out := runChild(t, "-test.failfast")
		assert.Contains(t, out, "planted")
		assert.Contains(t, out, "--- FAIL: "+t.Name()+"/seeds ")
		return
	}
	t.Run("seeds", func(inner *testing.T) {
		s := failingInSeed(2)
		bites := s.Bites
		s.Bites = func(r *Result) error {
			if r.Seed == 1 { // another test fails while the seeds are running
				t.Run("other", func(t *testing.T) { t.Fail() })
			}
			return bites(r)
		}
		Test(inner, s)
	})
}
