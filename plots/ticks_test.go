package plots

import (
	"math"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot"
	"pgregory.net/rapid"

	"quorumlab/internal/text/digits"
)

func labels(ticks []plot.Tick) (written []string) {
	for _, tick := range ticks {
		if !tick.IsMinor() {
			written = append(written, tick.Label)
		}
	}
	return written
}

func TestLogTicks(t *testing.T) {
	tests := []struct {
		low, high float64
		want      []string
	}{
		{1, 1000, []string{"1", "10", "100", "1000"}},
		{0.5, 2000, []string{"1", "10", "100", "1000"}},
		{0.002, 20_000, []string{"0.01", "0.1", "1", "10", "100", "1000", "10000"}},
		{2, 50, []string{"2", "5", "10", "20", "50"}},
		{0.001, 0.002, []string{"0.001", "0.002"}},
		{500, 2000, []string{"500", "1000", "2000"}},
	}
	for _, test := range tests {
		ticks := logTicks(test.low, test.high)
		require.Equal(t, test.want, labels(ticks))
		for _, tick := range ticks {
			if !tick.IsMinor() {
				written, err := strconv.ParseFloat(tick.Label, 64)
				require.NoError(t, err)
				require.InDelta(t, math.Log10(written), tick.Value, 1e-9, "a tick's position must match its label")
			}
		}
	}
}

func TestLinearTicks(t *testing.T) {
	tests := []struct {
		high  float64
		count int
		want  []string
	}{
		{1, 5, []string{"0.0", "0.2", "0.4", "0.6", "0.8", "1.0"}},
		{20.003, 12, []string{"0", "2", "4", "6", "8", "10", "12", "14", "16", "18", "20"}},
		{0.02, 5, []string{"0.000", "0.005", "0.010", "0.015", "0.020"}},
		{1890, 5, []string{"0", "500", "1000", "1500"}},
	}
	for _, test := range tests {
		require.Equal(t, test.want, labels(linearTicks(0, test.high, test.count)))
	}
}

func TestLatencyAxisCoversAllOperations(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		operations := generatedOperations(t, 0, 20)
		axis := LatencyOverTime(Run{Operations: operations}).content().panels[0].y
		require.GreaterOrEqual(t, len(labels(axis.ticks(6))), 2)
		for _, operation := range operations {
			at := digits.Milliseconds(operation.Latency)
			require.True(t, at <= 0 || axis.low <= at && at < axis.high, "%v", operation.Latency)
		}
	})
}

func TestRounding(t *testing.T) {
	tests := []struct{ x, down, up float64 }{
		{1, 1, 1}, {1.1, 1, 2}, {2, 2, 2}, {4.9, 2, 5}, {5.1, 5, 10}, {1000, 1000, 1000}, {0.15, 0.1, 0.2},
	}
	for _, test := range tests {
		require.InEpsilon(t, test.down, roundDown(test.x), 1e-12)
		require.InEpsilon(t, test.up, roundUp(test.x), 1e-12)
	}
}

func TestNumberFormatting(t *testing.T) {
	for x, want := range map[float64]string{0: "0", 0.0123: "0.0123", 0.5: "0.500", 3.014: "3.01", 10.24: "10.2", 220.7: "221", 1234: "1234", 123456: "123456"} {
		require.Equal(t, want, threeDigits(x))
	}
	for n, want := range map[int]string{0: "0", 999: "999", 1000: "1,000", 20_000: "20,000", 1_234_567: "1,234,567"} {
		require.Equal(t, want, thousands(n))
	}
}

func TestWordSplittingKeepsNumberWithUnit(t *testing.T) {
	require.Equal(t, []string{"24 ms,", "or", "64 %", "of", "3", "runs", "in", "ms"}, words("24 ms, or 64 % of 3 runs in ms"))
}

func TestWrap(t *testing.T) {
	width := captionText.Width("seed 42 and more")
	tests := []struct {
		text string
		want []string
	}{
		{"", nil},
		{" \n\n", nil},
		{"seed 42 and more", []string{"seed 42 and more"}},
		{"seed 42 and more words", []string{"seed 42 and more", "words"}},
		{"seed\n42", []string{"seed", "42"}},
		{"tab\tand\x00null", []string{"tab and null"}},
	}
	for _, test := range tests {
		require.Equal(t, test.want, wrapToFit(test.text, captionText, width), "%q", test.text)
	}
	require.Equal(t, []string{"a", "b", "c"}, wrapToFit("abc", captionText, 0), "each line must contain at least one character")
	cut := shorten("a name that is far too long", captionText, width)
	require.LessOrEqual(t, captionText.Width(cut), width)
	require.Contains(t, cut, "…")
}

func TestSeriesLinesAreDistinct(t *testing.T) {
	seen := make(map[string]bool)
	for i := range 28 {
		line := seriesLine(i)
		r, g, b, _ := line.Color.RGBA()
		key := strconv.Itoa(int(r^g<<16)) + "/" + strconv.Itoa(int(b)) + "/" + strconv.Itoa(len(line.Dashes))
		for _, dash := range line.Dashes {
			key += "," + strconv.FormatFloat(float64(dash), 'f', 1, 64)
		}
		require.False(t, seen[key], "line %d must differ from all earlier lines", i)
		seen[key] = true
	}
	require.Len(t, seen, 28)
}

func TestExponentAtPowersOfTen(t *testing.T) {
	for exponent := -9; exponent <= 15; exponent++ {
		require.Equal(t, exponent, exponentOf(math.Pow10(exponent)))
		require.Equal(t, exponent-1, exponentOf(0.999*math.Pow10(exponent)))
	}
}
