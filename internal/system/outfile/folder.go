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
		for exists(keptName(path, number)) {
			number++
		}
		kept := keptName(path, number)
		if err := os.Rename(path, kept); err != nil {
			return fmt.Errorf("cannot keep a copy of %s: %w", path, err)
		}
		announce(path, kept)
	}
	err := write(path)
	record(path, folderChecksum(path))
	return err
}

// RemoveUnchanged removes a folder if it is as [SaveFolder] left it.
func RemoveUnchanged(path string) error {
	if !isRecorded(path, folderChecksum) {
		return nil
	}
	record(path, "")
	return os.RemoveAll(path)
}

// folderChecksum covers all names and contents in a folder. It is empty if any of them can't be read.
func folderChecksum(folder string) string {
	sum := sha256.New()
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		content := checksum(path)
		if content == "" && !entry.IsDir() {
			return errors.ErrUnsupported
		}
		name, err := filepath.Rel(folder, path)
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
