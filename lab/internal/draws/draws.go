// Package draws has the random numbers that the swarm and the clients of a run share.
package draws

import "math/rand/v2"

// Stream returns the random numbers for a seed and a purpose.
func Stream(seed uint64, purpose string) *rand.Rand {
	const offset, prime = 14695981039346656037, 1099511628211 // FNV-1a
	hash := uint64(offset)
	for _, b := range []byte(purpose) {
		hash = (hash ^ uint64(b)) * prime
	}
	return rand.New(rand.NewPCG(seed, hash))
}

// FirstSurvey is the lowest Number of operations that belong to a survey. They are reads, and ask one server
// after the other. They stay so in a shrunk run.
const FirstSurvey = 1 << 29
