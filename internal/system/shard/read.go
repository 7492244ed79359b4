package shard

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// A results file contains one JSON object per line. The first field of the first object is
// "format".

var byteOrderMark = []byte("\ufeff")

func headerPrefix(format string) []byte { return []byte(`{"format":"` + format + `"`) }

// IsEmpty reports whether a results file is empty or ends partway through its header line. This
// happens if the process was killed immediately after starting, or if the disk was full.
func IsEmpty(text []byte, format string) bool {
	text = bytes.TrimPrefix(text, byteOrderMark)
	prefix := headerPrefix(format)
	if bytes.HasPrefix(prefix, text) {
		return true
	}
	return bytes.HasPrefix(text, prefix) && !bytes.Contains(text, []byte("\n"))
}

// ReadLines calls read for the first line of a results file, and for every later line that is not
// blank. It ignores an incomplete last line, as left by a killed process, and returns the total
// length of the complete lines.
func ReadLines(r io.Reader, read func(line []byte) error) (complete int64, err error) {
	lines := bufio.NewReader(r)
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		if err != nil && err != io.EOF {
			return complete, err
		}
		text := bytes.TrimSpace(bytes.TrimPrefix(line, byteOrderMark))
		if err == io.EOF && !isObject(text) { // a complete last line may have no newline
			return complete, nil
		}
		if len(text) > 0 || number == 1 {
			if err := read(text); err != nil {
				return complete, fmt.Errorf("line %d: %w", number, err)
			}
		}
		complete += int64(len(line))
	}
}

func isObject(text []byte) bool { return bytes.HasPrefix(text, []byte("{")) && json.Valid(text) }

// Results holds the output of a single shard.
type Results struct {
	Text []byte
	// Joined reports whether the file also contains other shards' results, in which case the shard
	// cannot resume in that file.
	Joined bool
	Path   string
}

// Read calls add for each shard's results in the given files, and marks the files as in use. It
// skips empty files, and splits files that were concatenated with cat.
func (f Files) Read(paths []string, format string, add func(Results) error) error {
	found := false
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		pieces := Split(text, format)
		for _, piece := range pieces {
			found = true
			f.Take(path)
			if err := add(Results{Text: piece, Joined: len(pieces) > 1, Path: path}); err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
		}
	}
	if !found {
		return errors.New("all results files are empty; rerun the commands that wrote them")
	}
	return nil
}

// Split splits concatenated results files into the original files, omitting empty ones. Any of the
// files may end with an incomplete line.
func Split(text []byte, format string) (pieces [][]byte) {
	prefix := headerPrefix(format) // its unescaped quotes cannot occur inside a JSON string
	for i, piece := range bytes.Split(text, prefix) {
		piece = bytes.TrimSuffix(piece, byteOrderMark) // the BOM belongs to the next file
		if i > 0 {
			piece = append(bytes.Clone(prefix), piece...)
		}
		if !IsEmpty(piece, format) {
			pieces = append(pieces, piece)
		}
	}
	return pieces
}
