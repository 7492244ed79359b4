// Package draws provides the seeded random streams used by swarm testing and by simulated clients.
package draws

import "math/rand/v2"

// Stream returns a random number generator derived from seed and purpose. Changing a purpose string
// changes the run that each seed produces.
func Stream(seed uint64, purpose string) *rand.Rand {
	const offset, prime = 14695981039346656037, 1099511628211 // FNV-1a
	hash := uint64(offset)
	for _, b := range []byte(purpose) {
		hash = (hash ^ uint64(b)) * prime
	}
	return rand.New(rand.NewPCG(seed, hash))
}

// Pick returns one of the choices at random.
func Pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// FirstSurvey is the lowest operation number reserved for probe operations, such as the reads of
// the survey profile. Probes are sent to each server in turn. They are identified by their number,
// so they remain probes after shrinking.
const FirstSurvey = 1 << 29
