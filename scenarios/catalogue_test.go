package scenarios_test

// The command and the player know scenarios by name, from the catalogue in package lab. This file
// checks that the tests of this folder describe the same runs.

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
)

// withCatalogue adds the texts of the catalogue's scenario with the same name, if there is one. With
// QUORUMLAB_SLOW=1, as in CI, it also expects that both give the same run. Without it, you can change
// a test and see what happens.
func withCatalogue(s lab.Scenario, expect func(*testing.T, *lab.Result)) (lab.Scenario, func(*testing.T, *lab.Result)) {
	listed, err := lab.ByName(s.Name)
	if err != nil {
		return s, expect
	}
	faults := func(s lab.Scenario) string { return s.Faults(rand.New(rand.NewPCG(1, 0)), s.Servers).String() }
	if faults(s) == faults(listed) { // otherwise the texts would describe another run
		s.Title, s.Story = listed.Title, listed.Story
	}
	s.Promises = listed.Promises
	if os.Getenv("QUORUMLAB_SLOW") == "" {
		return s, expect
	}
	return s, func(t *testing.T, r *lab.Result) {
		expect(t, r)
		assert.NoError(t, listed.Bites(r))
		if r.Seed-*firstSeed < 3 {
			const differs = "the test differs from the scenario of this name in package lab; change both, or rename one"
			assert.Equal(t, lab.Run(listed, r.Protocol, r.Seed).Fingerprint, r.Fingerprint, differs)
			assert.Equal(t, []any{listed.Due, listed.Settle}, []any{s.Due, s.Settle}, differs) // they only affect the verdict
		}
	}
}

// Every scenario of the catalogue has a test here.
func TestCatalogueIsTested(t *testing.T) {
	files, err := filepath.Glob("*_test.go")
	require.NoError(t, err)
	var tested []string
	name := regexp.MustCompile(`(?:Name: +|swarm\(t, |poisoned\()"(.*?)"`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, match := range name.FindAllStringSubmatch(string(source), -1) {
			tested = append(tested, match[1])
		}
	}
	for _, s := range slices.Concat(lab.Catalogue(), lab.ServiceScenarios()) {
		assert.Contains(t, tested, s.Name, "add a test of this scenario")
	}
}
