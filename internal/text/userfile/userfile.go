// Package userfile reads text files as people save them: in UTF-8, or in UTF-16 with a
// byte order mark, and with the line ends of any system.
package userfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns a reader of the same text in UTF-8, without a byte order mark.
func NewReader(r io.Reader) io.Reader {
	in := bufio.NewReaderSize(r, 1<<16)
	if start, _ := in.Peek(1); len(start) == 1 && start[0] < utf8.RuneSelf {
		return in // no byte order mark, so there is nothing to convert
	}
	return transform.NewReader(in, unicode.BOMOverride(transform.Nop))
}

// Check reports text that was saved in another encoding. Without it, the JSON decoder
// would replace such characters, and two values might become one.
func Check(text []byte) error {
	switch {
	case !utf8.Valid(text):
		return errors.New("not valid UTF-8; save the file as UTF-8")
	case bytes.IndexByte(text, 0) >= 0:
		return errors.New("contains zero bytes; save the file as UTF-8")
	}
	return nil
}

// ReadAll reads a file of at most the given number of bytes and checks every line.
func ReadAll(r io.Reader, maxBytes int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(NewReader(r), int64(maxBytes)+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxBytes {
		return nil, fmt.Errorf("larger than %d bytes", maxBytes)
	}
	if err := CheckLines(text); err != nil {
		return nil, err
	}
	return text, nil
}

// CheckLines is Check with the line in the error.
func CheckLines(text []byte) error {
	complete := text // without an incomplete character at the end, if the file was cut off
	if last := bytes.LastIndexFunc(text, func(rune) bool { return true }); last >= 0 && !utf8.FullRune(text[last:]) {
		complete = text[:last]
	}
	number := 0
	for line := range bytes.Lines(complete) {
		number++
		if err := Check(line); err != nil {
			return Errorf(number, "%w", err)
		}
	}
	return nil
}

// SplitLines is a bufio.SplitFunc like bufio.ScanLines. It also accepts a carriage
// return alone as the end of a line.
func SplitLines(data []byte, atEOF bool) (advance int, line []byte, err error) {
	if atEOF && len(data) == 0 {
		return 0, nil, nil
	}
	end := bytes.IndexByte(data, '\n')
	before := data
	if end >= 0 {
		before = data[:end]
	}
	switch first := bytes.IndexByte(before, '\r'); {
	case first >= 0 && first+1 < len(data) && data[first+1] == '\n':
		return first + 2, data[:first], nil
	case first >= 0 && (first+1 < len(data) || atEOF):
		return first + 1, data[:first], nil
	case first >= 0:
		return 0, nil, nil // a line feed may follow
	case end >= 0:
		return end + 1, before, nil
	case atEOF:
		return len(data), data, nil
	}
	return 0, nil, nil
}
