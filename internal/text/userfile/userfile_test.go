package userfile_test

import (
	"bufio"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/text/userfile"
)

// inUTF16 encodes text as little-endian or big-endian UTF-16.
func inUTF16(text string, lowFirst bool) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		low, high := byte(unit), byte(unit>>8)
		if !lowFirst {
			low, high = high, low
		}
		b.Write([]byte{low, high})
	}
	return b.String()
}

func TestEncodings(t *testing.T) {
	const text = "{\"a\": \"Zürich 𝄞\"}\n"
	for name, saved := range map[string]string{
		"plain":                  text,
		"with a byte order mark": "\ufeff" + text,
		"UTF-16, low first":      inUTF16("\ufeff"+text, true),
		"UTF-16, high first":     inUTF16("\ufeff"+text, false),
	} {
		read, err := userfile.ReadAll(iotest.OneByteReader(strings.NewReader(saved)), 100)
		require.NoError(t, err, name)
		assert.Equal(t, text, string(read), name)
	}
	_, err := userfile.ReadAll(strings.NewReader("a\nZ\xfcrich"), 100)
	require.EqualError(t, err, "line 2: not valid UTF-8; save the file as UTF-8")
	_, err = userfile.ReadAll(strings.NewReader(inUTF16("a", true)), 100)
	require.EqualError(t, err, "line 1: contains NUL bytes; save the file as UTF-8")
	_, err = userfile.ReadAll(strings.NewReader(text), 10)
	require.EqualError(t, err, "file is larger than 10 bytes")
}

func TestSplitLines(t *testing.T) {
	for _, end := range []string{"\n", "\r\n", "\r"} {
		for _, text := range []string{"a|b", "a|b|", "a||b|", "|", ""} {
			lines := bufio.NewScanner(iotest.OneByteReader(strings.NewReader(strings.ReplaceAll(text, "|", end))))
			lines.Split(userfile.SplitLines)
			var found []string
			for lines.Scan() {
				found = append(found, lines.Text())
			}
			want := strings.Split(strings.TrimSuffix(text, "|"), "|")
			if text == "" {
				want = nil
			}
			assert.Equal(t, want, found, "%q with %q", text, end)
		}
	}
}

// A truncated final character is left for the parser, which reports the missing input.
func TestTruncatedCharacter(t *testing.T) {
	text, err := userfile.ReadAll(strings.NewReader("\"Z\xc3"), 100)
	require.NoError(t, err)
	assert.Equal(t, "\"Z\xc3", string(text))
}
