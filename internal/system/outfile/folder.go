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

// SaveFolder is [Save] for a folder that is replaced as a whole. The function write has to create it.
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
			return fmt.Errorf("cannot keep a copy of %s: %w", path, err)
		}
		announce(path, backup)
	}
	err := write(path)
	record(path, dirChecksum(path))
	return err
}

// RemoveUnchanged removes a folder if it is as [SaveFolder] left it.
func RemoveUnchanged(path string) error {
	if !isRecorded(path, dirChecksum) {
		return nil
	}
	record(path, "")
	return os.RemoveAll(path)
}

// dirChecksum covers all names and contents in a folder. It is empty if any of them can't be read.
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
