//go:build quorumlab

package programs

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"regexp"
	"strings"

	"quorumlab/internal/simulation/draws"
	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
)

// shortValue matches the values that the built-in workloads generate.
var shortValue = regexp.MustCompile(`^v\d+$`)

// withLongValues wraps a client function so that the program stores padded values, while the
// history records the short values. A result is converted back to its short form only if the
// padding is intact.
func (c Cluster) withLongValues(seed uint64, do func(Operation) (any, error)) func(Operation) (any, error) {
	maxLength := c.ValueSize
	if c.randomized.values {
		maxLength = draws.Pick(rand.New(rand.NewPCG(seed, valueStream)), 0, 300, 3000, 3000, 12_000)
	}
	if maxLength == 0 {
		return do
	}
	return func(o Operation) (any, error) {
		switch in := o.Input.(type) {
		case linearizability.Write:
			if value, ok := in.Value.(string); ok {
				o.Input = linearizability.Write{Value: lengthen(value, maxLength)}
			}
		case linearizability.Enqueue:
			o.Input = linearizability.Enqueue{Value: lengthen(in.Value, maxLength)}
		case linearizability.Send:
			o.Input = linearizability.Send{Value: lengthen(in.Value, maxLength)}
		case linearizability.CompareAndSwap:
			old, _ := in.Old.(string)
			if value, ok := in.New.(string); ok && old != "" {
				o.Input = linearizability.CompareAndSwap{Old: lengthen(old, maxLength), New: lengthen(value, maxLength)}
			}
		}
		result, err := do(o)
		if long, ok := result.(string); ok {
			result = shorten(long, maxLength)
		}
		return result, err
	}
}

// lengthen pads a generated value with pseudo-random letters, which depend only on the value and
// compress poorly.
func lengthen(value string, maxLength int) string {
	if !shortValue.MatchString(value) {
		return value
	}
	h := fnv.New64a()
	h.Write([]byte(value))
	r := rand.New(rand.NewPCG(h.Sum64(), 0))
	long := []byte(value)
	for length := maxLength - r.IntN(maxLength/2+1); len(long) < length; {
		long = append(long, byte('a'+r.Uint64()%26))
	}
	return string(long)
}

// shorten is the inverse of lengthen. For a corrupt value, it returns a description of the
// corruption.
func shorten(long string, maxLength int) string {
	value := valueAtStart.FindString(long)
	switch {
	case value != "" && long == lengthen(value, maxLength):
		return value
	case value == "" && len(long) < 100:
		return long
	}
	return fmt.Sprintf("damaged: %s, %d bytes, %d zeros", names.Quote(long, 32), len(long), strings.Count(long, "\x00"))
}

var valueAtStart = regexp.MustCompile(`^v\d+`)
