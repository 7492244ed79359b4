package grading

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

// skeletonFile is the file in an exercise's directory that contains the checksum of the code as it
// was handed out. Once the code differs, go test grades it even without -grade, because a skipped
// test would print the same "ok" as a correct solution.
const skeletonFile = "skeleton.sum"

// exerciseDir is the directory of the package under test, before any test changes the working directory.
var exerciseDir, _ = os.Getwd()

// started reports whether the code in dir differs from its skeleton. It returns false if dir has no
// skeletonFile.
func started(dir string) (bool, error) {
	recorded, err := os.ReadFile(filepath.Join(dir, skeletonFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	sum, err := checksum(dir)
	return sum != strings.TrimSpace(string(recorded)), err
}

// recordSkeleton makes the current code in dir its skeleton.
func recordSkeleton(dir string) error {
	sum, err := checksum(dir)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, skeletonFile), []byte(sum+"\n"), 0o644)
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
