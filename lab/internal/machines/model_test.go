package machines

import (
	"errors"
	"math/rand/v2"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

func FuzzText(f *testing.F) {
	for _, seed := range []string{"", "add", `"ok"`, `"`, "\x00\n", "\xff", `"\xff"`, `"\"\\xff\""`, "\"\xff\""} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		require.True(t, utf8.ValidString(Text(b)))
		require.Equal(t, string(b), string(Bytes(Text(b))))
	})
}

func TestTextKeepsValidStrings(t *testing.T) {
	for _, text := range []string{`"ok"`, "{\"a\":1}\n", "\x01"} {
		require.Equal(t, text, Text([]byte(text)))
	}
}

func TestAsTextStillRejectsMalformedResponses(t *testing.T) {
	malformed := errors.New("malformed")
	i := AsText(func(*rand.Rand, int) workload.Invocation {
		reject := func([]byte) (any, error) { return nil, malformed }
		return workload.Invocation{Key: "x", Input: linearizability.Read{}, Command: []byte("get x"), Output: reject}
	})(nil, 1)
	require.Empty(t, i.Key)
	require.Equal(t, linearizability.Command{Text: "get x"}, i.Input)
	_, err := i.Output(nil)
	require.ErrorIs(t, err, malformed)
}
