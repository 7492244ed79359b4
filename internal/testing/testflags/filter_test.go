package testflags

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
)

// TestTree runs as a child process of TestFilterAgreesWithTesting. It checks that Filter predicts which subtests t.Run executes.
func TestTree(t *testing.T) {
	if !subprocess.IsChild() {
		t.Skip("only in a child process")
	}
	visit(t, [][]string{{"raft", "paxos", "a b", "a|b", "a/b", "(a"}, {"1", "2", "12"}})
	fmt.Println("visited the tree")
}

func visit(t *testing.T, levels [][]string) {
	if len(levels) == 0 {
		return
	}
	filter := CurrentFilter()
	for _, name := range levels[0] {
		ran := false
		t.Run(name, func(t *testing.T) {
			ran = true
			visit(t, levels[1:])
		})
		assert.Equal(t, ran, filter.Selects(t.Name()+"/"+asTestName(name)), name)
		if !ran && !strings.Contains(name, "/") {
			assert.True(t, filter.Restricts(t.Name()), name)
		}
	}
}

func TestFilterAgreesWithTesting(t *testing.T) {
	patterns := []string{
		`Tree/raft`, `Tree/raft/^1$`, `Tree//2`, `Tree/raft|Tree/paxos/2`, `Other/x/y|Tree/paxos`, `Tree/(raft|paxos)/^(1|2)$`,
		`Tree/[/|r]aft/1`, `Tree/a\|b/1`, `Tree/a\/b|Tree/raft`, `Tree/a/b/2`, `Tree/a b/1`, `Tree/\(a/1`, `Tree/[(]a/1|Tree/raft`,
		`Tree/]|Tree/raft/2`, `Tree/raft/1|Tree/raft`, `Tree/raft/1/x|Tree`, `Tree/raft/`,
	}
	for _, pattern := range patterns {
		for _, flags := range [][]string{{"-test.run", pattern}, {"-test.run", "Tree", "-test.skip", pattern}} {
			child := subprocess.Test{Flags: flags}
			out, err := child.Run(t)
			require.NoError(t, err, "%q: %s", flags, out)
			assert.Contains(t, out, "visited the tree", flags)
		}
	}
}

func TestFilterDetectsPatternsThatExcludeSubtests(t *testing.T) {
	for _, c := range []struct {
		run, skip string
		want      bool
	}{
		{},
		{run: "TestA/raft"},
		{run: "TestA/raft/"},
		{run: "TestA/raft|TestB/raft|TestC/raft"},
		{run: "TestA|TestB/raft/1"},
		{run: "TestA/raft/1|TestA"},
		{run: `TestA/(raft|a/b)`},
		{run: `TestA/[r/]aft`},
		{run: `TestA/raft\/?`},
		{run: "TestA/raft/1", want: true},
		{run: "TestB|TestA//1", want: true},
		{skip: "TestB/x|TestC/y"},
		{skip: "TestA/paxos/1"},
		{skip: "TestB|TestA/raft/1", want: true},
	} {
		assert.Equal(t, c.want, newFilter(c.run, c.skip).Restricts("TestA/raft"), "%+v", c)
	}
}

func TestFilterDetectsExplicitlyNamedSubtest(t *testing.T) {
	for run, want := range map[string]bool{
		"": false, "^TestA$/^raft$/^steps$": true, "TestA//(steps|more)": true,
		"TestA|TestB/raft/steps": false, "TestA|Test_steps": false,
	} {
		assert.Equal(t, want, newFilter(run, "").Mentions("TestA/raft", "steps"), run)
	}
}

func TestNamedSeeds(t *testing.T) {
	for pattern, want := range map[string][]uint64{
		"TestA/raft/my_swarm/495":                         {495},
		"^TestA/raft/my swarm/495$":                       {495},
		"^TestA$/^raft#01$/^my_swarm$/^495$":              {495},
		`^\QTestA\E$/^\Qraft\E$/^\Qmy_swarm\E$/^\Q495\E$`: {495},
		"A/raft/swarm/(7|495)|TestA/paxos/swarm/9":        {7, 495, 9},
		"TestA/raft/my_swarm/495/inner":                   {495},
		"TestB/raft/my_swarm/495":                         nil,
		"TestA/raft/more/495":                             nil,
		"TestA/raft/my_swarm/[89]":                        nil,
		"TestA///495":                                     {495},
		"^TestA$/raft//^495$":                             {495},
		"(TestB|TestA)//swarm/495":                        {495},
		"TestA///[89]":                                    nil,
		"Test///495":                                      nil,
		"///495":                                          nil,
		"TestA/raft/495":                                  nil,
		"":                                                nil,
	} {
		assert.Equal(t, want, newFilter(pattern, "").NamedSeeds("TestA", "my swarm"), pattern)
	}
	assert.Equal(t, []uint64{7}, newFilter("TestA/sub/raft/7", "").NamedSeeds("TestA/sub", ""))
	assert.Equal(t, []uint64{3}, newFilter("TestA//3", "").NamedSeeds("TestA", ""))
	assert.Empty(t, newFilter("TestA//3", "").NamedSeeds("TestAB", ""))
}
