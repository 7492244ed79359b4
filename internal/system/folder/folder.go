// Package folder makes the names of files and folders durable. Syncing a file doesn't do that.
package folder

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// Make creates a folder durably, with its parents.
func Make(dir string) error { return makeWith(Sync, filepath.Clean(dir)) }

func makeWith(sync func(dir string) error, dir string) error {
	parent := filepath.Dir(dir)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := makeWith(sync, parent); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return sync(parent)
}

// Sync makes the names in a folder durable.
func Sync(dir string) error {
	if runtime.GOOS == "windows" {
		return nil // which can't sync folders
	}
	file, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// WriteFile replaces a file durably. A crash leaves the old content or the new one, and perhaps a file
// whose name begins with ".new-". Only one call for a path may run at a time.
func WriteFile(path string, content []byte) error {
	dir := filepath.Dir(path)
	temporary := filepath.Join(dir, ".new-"+filepath.Base(path))
	file, err := os.OpenFile(temporary, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := os.Rename(temporary, path); err != nil {
		return err
	}
	return Sync(dir)
}
