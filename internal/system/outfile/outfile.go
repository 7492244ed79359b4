// Package outfile writes the files whose names Quorumlab chooses, in folders that belong to the user.
//
// It has one rule: a file is replaced only if Quorumlab wrote it and it is unchanged. Any other file that is in
// the way gets an unused name, and standard error says so.
//
// Code needs no such care if the user has named the very file, or if it has just made the folder itself.
package outfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/google/renameio/v2/maybe"
)

// WriteFile writes a file into an existing folder.
func WriteFile(path string, content []byte) error {
	return Save(path, func(path string) error { return maybe.WriteFile(path, content, 0o644) })
}

// Save calls a function that would replace whatever is at the path, such as the method Save of a figure.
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
	if written != "" && checksum(backup) == written { // a copy would add nothing
		return moveBack(backup, path)
	}
	announce(path, backup)
	return nil
}

// Link makes a symbolic link. It fails if a file or a folder has that name, or if the system allows no links.
func Link(target, path string) error {
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() != fs.ModeSymlink {
		return &fs.PathError{Op: "link", Path: path, Err: fs.ErrExist}
	}
	return Save(path, func(path string) error {
		_ = os.Remove(path) // if it stays, Symlink fails
		return os.Symlink(target, path)
	})
}

// FolderWithout returns the path of a folder, or of a numbered one in it, that doesn't have a file yet.
func FolderWithout(dir, file string) string {
	free := dir
	for number := 2; ; number++ {
		if !exists(filepath.Join(free, file)) {
			return free
		}
		free = filepath.Join(dir, strconv.Itoa(number))
	}
}

// preserve renames the file at a path unless it may be replaced. It returns the new path, or "".
func preserve(path string) (backup string, err error) {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	case info.IsDir():
		return "", fmt.Errorf("cannot write %s, because a folder has that name; rename the folder", path)
	case info.Mode().Perm()&0o200 == 0: // the user has protected it
	case isRecorded(path, checksum):
		return "", nil
	}
	return moveAside(path)
}

// moveAside gives a file an unused name, and returns that.
func moveAside(path string) (string, error) {
	backup, err := reserveName(path)
	if err != nil {
		return "", fmt.Errorf("cannot keep a copy of %s: %w", path, err)
	}
	err = os.Rename(path, backup)
	if err == nil {
		return backup, nil
	}
	_ = os.Remove(backup) // it is still empty
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil // another process has moved it
	}
	return "", fmt.Errorf("cannot keep a copy of %s: %w", path, err)
}

// reserveName creates an empty file such as index.old-1.html. The extension stays, so the same program opens it.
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

// OriginalName returns the name that a file had before it was moved out of the way. Other names stay as they are.
func OriginalName(name string) string { return backupSuffix.ReplaceAllString(name, "$1") }

// moveBack undoes preserve.
func moveBack(backup, path string) error {
	if backup == "" {
		return nil
	}
	return os.Rename(backup, path)
}

// announce tells the user where a file is now. It uses standard error, because standard output may be JSON.
func announce(path, backup string) {
	fmt.Fprintf(os.Stderr, "quorumlab: %q may have your own work, so it is kept as %q\n", filepath.ToSlash(path), filepath.ToSlash(backup))
}
