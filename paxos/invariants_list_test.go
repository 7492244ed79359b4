package paxos

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Invariants.Invariants must list every invariant name that invariants.go declares.
func TestEveryInvariantIsListed(t *testing.T) {
	source, err := os.ReadFile("invariants.go")
	require.NoError(t, err)
	var constants, listed []string
	for _, m := range regexp.MustCompile(`(?m)^\t\w+ += "(.+)"$`).FindAllSubmatch(source, -1) {
		constants = append(constants, string(m[1]))
	}
	for _, i := range NewInvariants().Invariants() {
		listed = append(listed, i.Name)
		assert.NotEmpty(t, i.Text)
	}
	require.NotEmpty(t, constants)
	assert.ElementsMatch(t, constants, listed)
}
