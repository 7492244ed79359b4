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

// A file of results has one JSON object in each line. The first line begins with the field format.

var byteOrderMark = []byte("\ufeff")

func headerPrefix(format string) []byte { return []byte(`{"format":"` + format + `"`) }

// IsEmpty reports whether a file ends before or within its first line. A process leaves such a file if it is
// killed at once, or if the disk is full.
func IsEmpty(text []byte, format string) bool {
	text = bytes.TrimPrefix(text, byteOrderMark)
	prefix := headerPrefix(format)
	if bytes.HasPrefix(prefix, text) {
		return true
	}
	return bytes.HasPrefix(text, prefix) && !bytes.Contains(text, []byte("\n"))
}

// ReadLines calls read for the first line of a file of results, and for each further line that isn't blank. It
// ignores an incomplete last line, which a killed process leaves, and returns the length of the others.
func ReadLines(r io.Reader, read func(line []byte) error) (complete int64, err error) {
	lines := bufio.NewReader(r)
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		if err != nil && err != io.EOF {
			return complete, err
		}
		text := bytes.TrimSpace(bytes.TrimPrefix(line, byteOrderMark))
		if err == io.EOF && !isObject(text) { // a whole line may lack its newline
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

// Results is what one shard has written.
type Results struct {
	Text []byte
	// Joined means that its file has the results of other shards too, so the shard can't continue there.
	Joined bool
	Path   string
}

// Read calls add for the results of each shard in some files, and notes these files as taken. It skips empty
// files, and splits those that were joined with cat.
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
		return errors.New("all files are empty; run their commands again")
	}
	return nil
}

// Split returns the files that were joined to a text, without the empty ones. One of them may end within a line.
func Split(text []byte, format string) (pieces [][]byte) {
	prefix := headerPrefix(format) // no JSON string contains it, because of its quotes
	for i, piece := range bytes.Split(text, prefix) {
		piece = bytes.TrimSuffix(piece, byteOrderMark) // of the next file
		if i > 0 {
			piece = append(bytes.Clone(prefix), piece...)
		}
		if !IsEmpty(piece, format) {
			pieces = append(pieces, piece)
		}
	}
	return pieces
}
