package testflags_test

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
)

// seed belongs to the package under test, and has the same name as one of Quorumlab's flags.
var seed = flag.String("seed", "own", "")

func TestConflictingFlagGetsQuorumlabPrefix(t *testing.T) {
	assert.NotContains(t, os.Args, "-quorumlab.short", "flag.Parse must have consumed the flag")
	assert.Equal(t, "-quorumlab.seed", testflags.Name("seed"))
	assert.Equal(t, "-seeds", testflags.Name("seeds"))

	require.NoError(t, flag.Set("seed", "theirs"))
	assert.Equal(t, "theirs", *seed)
	assert.False(t, testflags.Given("seed"))
	require.NoError(t, flag.Set("quorumlab.seed", "7"))
	assert.True(t, testflags.Given("seed"))
	assert.EqualValues(t, 7, testflags.Seed)

	assert.False(t, testflags.Given("seeds"))
	require.NoError(t, flag.Set("seeds", "5"))
	assert.True(t, testflags.Given("seeds"))
	assert.Equal(t, 5, testflags.Seeds)
}

func TestChosenSeeds(t *testing.T) {
	for _, c := range []struct {
		flags []string // alternating names and values
		want  []uint64 // nil means that an error is expected
	}{
		{nil, []uint64{1, 2, 3}},
		{[]string{"seed", "7"}, []uint64{7}},
		{[]string{"seed", "0"}, []uint64{0}},
		{[]string{"seeds", "2"}, []uint64{1, 2}},
		{[]string{"seed", "20000", "seeds", "5"}, []uint64{20000, 20001, 20002, 20003, 20004}},
		{[]string{"seed", "010", "seeds", "08"}, []uint64{10, 11, 12, 13, 14, 15, 16, 17}},
		{[]string{"seeds", "-1"}, nil},
		{[]string{"seeds", "1000000000"}, nil},
		{[]string{"seed", "18446744073709551615"}, []uint64{18446744073709551615}},
		{[]string{"seed", "18446744073709551615", "seeds", "2"}, nil},
	} {
		t.Run(strings.Join(c.flags, " "), func(t *testing.T) {
			// Flags cannot be unset, so each case runs in a separate process.
			if !subprocess.IsChild() {
				var arguments []string
				for i := 0; i < len(c.flags); i += 2 {
					arguments = append(arguments, "-quorumlab."+c.flags[i]+"="+c.flags[i+1])
				}
				child := subprocess.Test{Flags: arguments}
				out, err := child.Run(t)
				assert.NoError(t, err, "%s", out)
				assert.NotContains(t, out, "no tests to run")
				return
			}
			seeds, err := testflags.Chosen(3)
			assert.Equal(t, c.want, seeds)
			assert.Equal(t, c.want == nil, err != nil, "%v", err)
		})
	}
}

func TestChosenLimitsSeedsField(t *testing.T) {
	if !subprocess.IsChild() { // other tests have set the flags of this process
		out, err := subprocess.Test{}.Run(t)
		assert.NoError(t, err, out)
		return
	}
	seeds, err := testflags.Chosen(100_000)
	require.NoError(t, err)
	assert.Len(t, seeds, 100_000)
	for _, count := range []int{-1, 100_001, 1_000_000_000} {
		_, err := testflags.Chosen(count)
		assert.ErrorContains(t, err, "is not between 1 and 100000", count)
	}
}

// NeverCache relies on internals of the go command, which a new Go release may change.
func TestNeverCache(t *testing.T) {
	testflags.OnlySlow(t)
	testflags.NeverCache()
	for test, wantsCached := range map[string]bool{"TestOrdinary": true, "TestNever": false, "TestNeverWithManyInputs": false} {
		var out []byte
		for range 2 {
			command := exec.Command("go", "test", "-vet=off", "-run=^"+test+"$", "./testdata/cached")
			command.Env = append(os.Environ(), "GOFLAGS=")
			var err error
			out, err = command.CombinedOutput()
			require.NoError(t, err, "%s", out)
		}
		assert.Equal(t, wantsCached, strings.Contains(string(out), "(cached)"), "%s: %s", test, out)
	}
}
