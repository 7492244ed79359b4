// Package skeleton detects whether a student has started an exercise. Such an exercise is graded even
// without the -grade flag, because a skipped test would print the same "ok" as a correct solution.
package skeleton

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"go/scanner"
	"go/token"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// sumFile is the file in an exercise's directory that contains the checksum of the code as it was
// handed out.
const sumFile = "skeleton.sum"

// Changed reports whether the code in dir differs from its skeleton. It returns false if no skeleton
// has been recorded.
func Changed(dir string) (bool, error) {
	recorded, err := os.ReadFile(filepath.Join(dir, sumFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	sum, err := checksum(dir)
	return sum != strings.TrimSpace(string(recorded)), err
}

// Record makes the current code in dir its skeleton.
func Record(dir string) error {
	sum, err := checksum(dir)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, sumFile), []byte(sum+"\n"), 0o644)
}

// checksum returns a hash of the Go files that the go command compiles in dir, excluding tests.
func checksum(dir string) (string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	for _, e := range entries {
		name := e.Name()
		ignored := e.IsDir() || strings.ContainsAny(name[:1], "._")
		if ignored || filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return "", err
		}
		writeTokens(sum, source)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)), nil
}

// writeTokens writes the source without its layout, line endings or comments, except that it marks
// the position of each GAP comment.
func writeTokens(w io.Writer, source []byte) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, scanner.ScanComments)
	for {
		switch _, kind, text := s.Scan(); {
		case kind == token.EOF:
			return
		case kind != token.COMMENT:
			fmt.Fprintln(w, kind, text)
		case strings.HasPrefix(text, "// GAP"):
			fmt.Fprintln(w, "GAP")
		}
	}
}
