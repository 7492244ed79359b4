// Package golden compares test output with golden files. The files also serve as documentation,
// because they show how a protocol behaves.
package golden

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "update golden files instead of comparing against them")

// Check fails the test unless the contents of testdata/name.golden equal got. If the -update flag
// is set, it writes the file instead.
func Check(t testing.TB, name, got string) {
	t.Helper()
	file := filepath.Join("testdata", name+".golden")
	if *update {
		require.NoError(t, os.MkdirAll("testdata", 0o777))
		require.NoError(t, os.WriteFile(file, []byte(got), 0o666))
		return
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err, "run go test -update to create the golden file")
	require.Equal(t, string(want), got, "output differs from %s; run go test -update to accept it", file)
}
