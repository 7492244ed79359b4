package lab_test

import (
	"os"
	"runtime/debug"
	"testing"
)

// A run makes much garbage and keeps little. Collecting it less often saves an eighth of the time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}
