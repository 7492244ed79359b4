// Package outfile writes output files into the user's directories without overwriting the user's
// work.
//
// A file is overwritten only if Quorumlab wrote it and it has not changed since. Any other file at
// the same path is renamed to an unused name, and a notice is printed on standard error.
//
// This package is for file names that Quorumlab chooses. It is not needed if the user specified the
// exact file, or if the caller has just created the directory.
package outfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"quorumlab/internal/system/atomicfile"
)

// WriteFile writes content to path, following the rules of [Save]. The parent directory must exist.
func WriteFile(path string, content []byte) error {
	return Save(path, func(path string) error { return atomicfile.Write(path, content, 0o644) })
}

// Rewrite is like [WriteFile], for a large file that is written repeatedly. The previous argument
// is the content that the caller last wrote to path, or nil. Comparing the file with previous is
// much faster than computing its checksum.
func Rewrite(path string, previous, content []byte) error {
	if previous == nil || !isWritableCopy(path, previous) {
		return WriteFile(path, content)
	}
	sum := sha256.Sum256(content)
	if err := atomicfile.Write(path, content, 0o644); err != nil {
		return err
	}
	record(path, hex.EncodeToString(sum[:]))
	return nil
}

// isWritableCopy reports whether path is a writable, regular file with the given content.
func isWritableCopy(path string, content []byte) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o200 == 0 {
		return false
	}
	current, err := os.ReadFile(path)
	return err == nil && bytes.Equal(current, content)
}

// Save calls write to create or replace the file at path. If an existing file may contain the
// user's work, Save first renames it to a backup name. A typical write function is a figure's Save
// method.
func Save(path string, write func(path string) error) error {
	backup, err := preserve(path)
	if err != nil {
		return err
	}
	if err := write(path); err != nil {
		return errors.Join(err, moveBack(backup, path))
	}
	written := checksum(path)
	record(path, written)
	if backup == "" {
		return nil
	}
	if written != "" && checksum(backup) == written { // the backup would be identical
		return moveBack(backup, path)
	}
	announce(path, backup)
	return nil
}

// Link creates path as a symbolic link to target. It fails if path is an existing file or
// directory, or if the operating system does not allow symbolic links.
func Link(target, path string) error {
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() != fs.ModeSymlink {
		return &fs.PathError{Op: "link", Path: path, Err: fs.ErrExist}
	}
	return Save(path, func(path string) error {
		_ = os.Remove(path) // if this fails, Symlink reports an error
		return os.Symlink(target, path)
	})
}

// FolderWithout returns dir if it does not contain the named file. Otherwise, it returns the first
// numbered subdirectory of dir, starting from 2, that does not contain the file.
func FolderWithout(dir, file string) string {
	free := dir
	for number := 2; ; number++ {
		if !exists(filepath.Join(free, file)) {
			return free
		}
		free = filepath.Join(dir, strconv.Itoa(number))
	}
}

// preserve renames the file at path unless it is safe to overwrite. It returns the backup's path,
// or "" if no backup was needed.
func preserve(path string) (backup string, err error) {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	case info.IsDir():
		return "", fmt.Errorf("cannot write %s: a directory with that name exists; rename the directory", path)
	case info.Mode().Perm()&0o200 == 0: // the user made it read-only
	case isRecorded(path, checksum):
		return "", nil
	}
	return moveAside(path)
}

// moveAside renames the file at path to an unused name, and returns the new path.
func moveAside(path string) (string, error) {
	backup, err := reserveName(path)
	if err != nil {
		return "", fmt.Errorf("cannot back up %s: %w", path, err)
	}
	err = os.Rename(path, backup)
	if err == nil {
		return backup, nil
	}
	_ = os.Remove(backup) // remove the empty placeholder
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil // another process moved the file first
	}
	return "", fmt.Errorf("cannot back up %s: %w", path, err)
}

// reserveName creates an empty file with an unused backup name, such as index.old-1.html. It keeps
// the extension so that the backup opens in the same application as the original.
func reserveName(path string) (string, error) {
	extension := filepath.Ext(strings.TrimPrefix(filepath.Base(path), "."))
	for number := 1; ; number++ {
		name := backupName(strings.TrimSuffix(path, extension), number) + extension
		file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err == nil {
			return name, file.Close()
		}
		if !errors.Is(err, fs.ErrExist) {
			return "", err
		}
	}
}

func backupName(stem string, number int) string { return fmt.Sprintf("%s.old-%d", stem, number) }

var backupSuffix = regexp.MustCompile(`\.old-\d+(\.\w+)?$`)

// OriginalName returns the name that a backup file had before [Save] renamed it. Other names are
// returned unchanged.
func OriginalName(name string) string { return backupSuffix.ReplaceAllString(name, "$1") }

// moveBack restores a file that was renamed by preserve.
func moveBack(backup, path string) error {
	if backup == "" {
		return nil
	}
	return os.Rename(backup, path)
}

// announce tells the user that a file was renamed. It writes to standard error, because standard
// output may be JSON.
func announce(path, backup string) {
	fmt.Fprintf(os.Stderr, "quorumlab: %q may contain your changes, so it was renamed to %q\n", filepath.ToSlash(path), filepath.ToSlash(backup))
}
