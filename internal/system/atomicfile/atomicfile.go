//go:build !windows

// Package atomicfile replaces files so that a reader never sees partial contents.
package atomicfile

import (
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"
)

// Write is like [os.WriteFile], but replaces an existing file atomically, except on Windows.
func Write(path string, content []byte, perm os.FileMode) error {
	// By default, renameio creates the file in the system's temporary directory, so the file would
	// not inherit the group or the default ACL of its own directory.
	return renameio.WriteFile(path, content, perm, renameio.WithTempDir(filepath.Dir(path)))
}
