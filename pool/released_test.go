package pool

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The commands and flags of release 0.2 keep their types and defaults.
func TestFlagsAreKept(t *testing.T) {
	root := newRoot(nil)
	_, _, err := root.Find([]string{"work"})
	require.NoError(t, err)
	run, _, err := root.Find([]string{"run"})
	require.NoError(t, err)
	for name, want := range map[string]string{
		"protocol": "string ", "set": "stringToString []", "seed": "uint64 1", "seeds": "int 100000", "results": "string sweep.jsonl",
		"workers": "int 1", "listen": "string 127.0.0.1:0", "page": "string 127.0.0.1:0", "nats": "string ",
	} {
		f := run.Flags().Lookup(name)
		require.NotNil(t, f, name)
		assert.Equal(t, want, f.Value.Type()+" "+f.DefValue, name)
	}
}
