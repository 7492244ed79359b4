package names

import (
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func FuzzEncodeBinary(f *testing.F) {
	for _, seed := range []string{"", "add", "\x00\n", "\xff", "binary(ff)", "binary(FF)", "binary(41)", "binary()", "binary(f"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data string) {
		text := EncodeBinary(data)
		require.True(t, utf8.ValidString(text))
		require.NotContains(t, text, "\x00")
		require.Equal(t, data, DecodeBinary(text))
	})
}

func TestEncodeBinaryLeavesTextUnchanged(t *testing.T) {
	for _, text := range []string{`"ok"`, "{\"a\":1}\n", "größe"} {
		require.Equal(t, text, EncodeBinary(text))
	}
}
