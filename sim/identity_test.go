package sim

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestIdentityNeverChanges checks the identities of the faults in a stored schedule. A different
// identity would change every run that contains the fault, so that saved seeds and replay files
// would no longer reproduce their runs.
func TestIdentityNeverChanges(t *testing.T) {
	file, err := os.ReadFile("../internal/released/testdata/schedule.json")
	require.NoError(t, err)
	faults, err := ReadSchedule(bytes.NewReader(file)) // contains one fault of each kind
	require.NoError(t, err)
	span := Between(ms, 0)
	faults = append(faults,
		Downfall{Span: span, By: ByCrash, Length: Constant(ms)}, Downfall{Span: span, By: ByPause, Length: Constant(ms)},
		Restart{Span: span, Target: "S1", Length: Constant(ms)}, Restart{Span: span, Target: "S1+C1", Types: "Vote", Rest: 1},
		Echo{Span: span, Delay: Constant(ms)}, SlowDisk{Span: span, Target: "one"}, Partition{Span: span, Side: "S1", Direction: Inward},
		BitRot{Target: "S1", File: "log", Settled: true}, Filter{Span: span, From: "S1", To: "S2", Drop: 0.5, Delay: Constant(ms)})
	var got []string
	for _, f := range faults {
		got = append(got, fmt.Sprintf("%s %x", f.Kind(), identity(f)))
	}
	require.Equal(t, identities, got)
}

var identities = []string{
	"crash 4873c1a90ebcd610",
	"pause 59ca9bca71978f8",
	"slow-cpu dbbd5ec42de62673",
	"wipe 46baf9d9a3d83978",
	"downfall 921679995371fd33",
	"partition a9c814c1ee4d3280",
	"flapping 369a2f1f8558f8cc",
	"shape 835ba0ce65bb60a5",
	"constrained-election c9c487029e8f0851",
	"disturbance 77c708c119cb8cfe",
	"slow-network 9d4dd4e5c6ebe333",
	"bandwidth 2206c21fb3ff4949",
	"clog ee9d1df12f4cd9c7",
	"filter e39c856e45d22c69",
	"restart 5d0b32a247efc6ca",
	"echo ceac7155661528c9",
	"clock-skew 60482bf14c166bc1",
	"clock-drift d75de461de9d511a",
	"clock-jump 99305bb717fad34c",
	"clock-strobe a47e88f7c04f563e",
	"slow-disk 47798aa3047d9a71",
	"full-disk 466cade2c2765441",
	"disk-errors 660b084f951ec52c",
	"failed-sync 3cdcebc3f8a462ff",
	"lying-disk 433553781c0d2bbe",
	"lost-write 6e268a286e595339",
	"misdirected-write 1f5382be6f76ad54",
	"bit-rot bbea8cd102ee1857",
	"heal a4ba2ef89297ed62",
	"downfall 513ef7ac54fcb469",
	"downfall ec3181d33497920e",
	"restart caa7430bdfec1bdc",
	"restart dbc8a7a2776e90b9",
	"echo 6ae38a09f646b2b1",
	"slow-disk efbb0e44bf344ce7",
	"partition c9063857c7114950",
	"bit-rot 1c2466c2b4cbe20d",
	"filter c61cf253d58384c4",
}
