package outfile

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// SaveFolder is like [Save], but replaces an entire directory. The write function must create the
// directory.
func SaveFolder(path string, write func(path string) error) error {
	if err := RemoveUnchanged(path); err != nil {
		return err
	}
	if exists(path) {
		number := 1
		for exists(backupName(path, number)) {
			number++
		}
		backup := backupName(path, number)
		if err := os.Rename(path, backup); err != nil {
			return fmt.Errorf("cannot back up %s: %w", path, err)
		}
		announce(path, backup)
	}
	err := write(path)
	record(path, dirChecksum(path))
	return err
}

// RemoveUnchanged removes the directory at path if it has not changed since [SaveFolder] wrote it.
func RemoveUnchanged(path string) error {
	if !isRecorded(path, dirChecksum) {
		return nil
	}
	record(path, "")
	return os.RemoveAll(path)
}

// dirChecksum returns a checksum of all file names and contents under dir, or "" if any file cannot
// be read.
func dirChecksum(dir string) string {
	sum := sha256.New()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		content := checksum(path)
		if content == "" && !entry.IsDir() {
			return errors.ErrUnsupported
		}
		name, err := filepath.Rel(dir, path)
		fmt.Fprintf(sum, "%q %s\n", name, content)
		return err
	})
	if err != nil {
		return ""
	}
	return hex.EncodeToString(sum.Sum(nil))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
