package transactions

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLookupBeyondMaxChainLength(t *testing.T) {
	x := &index{lookup: lookup{chains: make([]chain, 2), others: map[versionKey]int32{}}}
	const writes = 4 * maxChainLength
	for i := range writes {
		key, value := int32(i%2), strconv.Itoa(i/2)
		_, found := x.find(key, value)
		require.False(t, found, i)
		x.addVersion(version{key: key, value: value})
	}
	for i := range writes {
		number, found := x.find(int32(i%2), strconv.Itoa(i/2))
		require.True(t, found, i)
		require.EqualValues(t, i, number)
	}
}
