package exam

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// These histories have more servers and ballots than the exhaustive model, so competing values can survive across
// many ballots.
func TestCheckPaxosAcceptsRandomHistories(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range testflags.Amount(100, testflags.SlowAmount(3000, 30_000)) {
		s := make(State, 3+r.IntN(5))
		for ballot := uint64(10); ballot <= 100; ballot += 10 {
			value := string(rune('A' + r.IntN(5)))
			var highest uint64
			for _, i := range r.Perm(len(s))[:s.Majority()] {
				s[i].Term = ballot
				if s[i].Log.At(1) > highest {
					highest = s[i].Log.At(1)
					value = s[i].Values[0]
				}
			}
			for range 1 + r.IntN(4)/3 {
				s[r.IntN(len(s))] = Server{Term: ballot, Log: Log{ballot}, Values: []string{value}}
			}
			require.NoError(t, CheckPaxos(s), "%+v", s)
			part := s.with(r.IntN(len(s)), func(v *Server) { *v = Server{Term: AnyTerm, LeftOut: true} })
			require.NoError(t, CheckPaxos(part), "%+v", part)
			require.NoError(t, CheckPaxos(CompletePaxos(part).closed()), "%+v", part)
		}
	}
}
