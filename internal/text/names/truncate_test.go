package names

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTruncatedValuesDifferWhereverTheValuesDo(t *testing.T) {
	for _, limit := range []int{12, 20, 60} {
		for _, format := range []string{"%s", "%q", "write(%q) on k"} {
			seen := make(map[string]string)
			for position := range 120 {
				for _, change := range []string{"1", "2", " ", "  ", "é", `"`, `\`, "\xfe", "\xff"} {
					text := fmt.Sprintf(format, strings.Repeat("a", position)+change+strings.Repeat("a", 120-position))
					short := Truncate(text, limit)
					require.LessOrEqual(t, utf8.RuneCountInString(short), limit)
					require.Empty(t, seen[short], "%q looks like another value: %s", text, short)
					seen[short] = text
				}
			}
		}
	}
}

func TestValueKeepsItsChecksum(t *testing.T) {
	value := strings.Repeat(`{"a":"b"} `, 30)
	checksumIn := regexp.MustCompile(`#\w{5}`).FindString
	want := checksumIn(Quote(value, 20))
	require.NotEmpty(t, want)
	assert.Equal(t, want, checksumIn(Truncate(strconv.Quote(value), 40)))
	assert.Equal(t, want, checksumIn(Truncate(fmt.Sprintf("write(%q)", value), 60)))
}

func TestContrastShowsFirstDifference(t *testing.T) {
	for position := range 150 {
		with := func(s string) string { return strings.Repeat("é", position) + s + strings.Repeat("z", 150-position) }
		assert.Contains(t, Contrast(with("è"), with("ê"), 60), "è", position)
	}
}

func TestLabelsAreNumbered(t *testing.T) {
	labels := make(Labels)
	assert.Equal(t, "value", labels.Distinct("value", "value"))
	for range 2 {
		assert.Equal(t, "value…", labels.Distinct("value 1", "value…"))
		assert.Equal(t, "val…#2", labels.Distinct("value 2", "value…"))
		assert.Equal(t, "valid…", labels.Distinct("valid 1", "valid…"))
		assert.Equal(t, "val…#3", labels.Distinct("valid 2", "valid…"))
	}
}

func FuzzContrast(f *testing.F) {
	long := strings.Repeat(`é\"`, 40)
	f.Add(long+"a"+long, long+"b"+long)
	f.Add(long, long+long)
	f.Add(strings.Repeat("\x80", 99), strings.Repeat("\x80", 50))
	f.Add(strings.Repeat(`\`, 99), strings.Repeat(`\`, 50))
	f.Fuzz(func(t *testing.T, a, b string) {
		short := Contrast(a, b, 40)
		assert.LessOrEqual(t, utf8.RuneCountInString(short), 40)
		assert.Equal(t, a == b, short == Contrast(b, a, 40))
		if utf8.ValidString(a) {
			assert.True(t, utf8.ValidString(short))
		}
	})
}
