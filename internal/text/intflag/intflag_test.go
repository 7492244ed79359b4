package intflag

import (
	"flag"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func decimalFlag() (*flag.FlagSet, *int) {
	flags := flag.NewFlagSet("test", flag.ContinueOnError)
	n := flags.Int("n", 0, "a `count`")
	flags.Lookup("n").Value = &Decimal{Value: flags.Lookup("n").Value}
	return flags, n
}

func TestDecimalKeepsOtherNotations(t *testing.T) {
	flags, n := decimalFlag()
	for text, want := range map[string]int{"1_000": 1000, "0_10": 10, "0x10": 16, "0o10": 8} {
		require.NoError(t, flags.Set("n", text))
		assert.Equal(t, want, *n, text)
	}
	for _, text := range []string{"", "0_", "--1", "01.5", "00x10"} {
		assert.Error(t, flags.Set("n", text), text)
	}
	var usage strings.Builder
	flags.SetOutput(&usage)
	flags.PrintDefaults()
	assert.Equal(t, "  -n count\n    \ta count\n", usage.String())
}

func FuzzDecimal(f *testing.F) {
	for _, text := range []string{"010", "08", "-010", "+09", "0", "000", "100"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		flags, n := decimalFlag()
		err := flags.Set("n", text)
		if want, invalid := strconv.Atoi(text); invalid == nil {
			require.NoError(t, err)
			assert.Equal(t, want, *n)
		}
	})
}
