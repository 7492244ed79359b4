//go:build known

package tidwallwal

import (
	"os"
	"testing"

	"github.com/tidwall/wal"
)

// TestPlainTornWrite shows, without the simulator, that the log cannot be opened after a torn write
// (tidwall/wal issue 21). It is expected to fail.
func TestPlainTornWrite(t *testing.T) {
	t.Chdir(t.TempDir())
	log, err := wal.Open("log", nil)
	must(t, err)
	must(t, log.Write(1, []byte("synced")))
	must(t, log.Write(2, make([]byte, 5000)))
	must(t, log.Close())
	must(t, os.Truncate("log/00000000000000000001", 4096)) // keep only the first page of the write
	_, err = wal.Open("log", nil)
	must(t, err)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
