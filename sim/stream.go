package sim

import "math/bits"

// stream is a splitmix64 pseudo-random number generator (Steele, Lea & Flood, 2014). Its state is a
// single word, so it is cheap to create a separate stream for every purpose. Because streams are
// never shared, removing one fault from a run doesn't change the random numbers of the others.
type stream uint64

const golden = 0x9e3779b97f4a7c15

// streamOf derives a stream from a seed and a sequence of words that identify its purpose.
func streamOf(seed uint64, words ...uint64) stream {
	h := scramble(seed)
	for _, w := range words {
		h = scramble(h + golden + w)
	}
	return stream(h)
}

// scramble is the splitmix64 finaliser, a bijection that maps adjacent inputs to seemingly
// unrelated outputs.
func scramble(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// Uint64 returns the next pseudo-random number. It implements rand.Source.
func (s *stream) Uint64() uint64 {
	*s += golden
	return scramble(uint64(*s))
}

// float returns a pseudo-random number in [0, 1).
func (s *stream) float() float64 { return float64(s.Uint64()>>11) / (1 << 53) }

// chance returns true with probability p.
func (s *stream) chance(p float64) bool { return s.float() < p }

// below returns a pseudo-random integer in [0, n).
func (s *stream) below(n int) int {
	high, _ := bits.Mul64(s.Uint64(), uint64(n))
	return int(high)
}

// Purposes that distinguish the simulator's random streams.
const (
	purposeMachine = iota + 1
	purposeLink
	purposeLatency
	purposeLoss
	purposeDuplicate
	purposeReorder
	purposeDisk
	purposeCrash
	purposeWork
	purposeDrag
	purposeTies
	purposeFault
	purposeCorrupt
	purposeRoles
)
