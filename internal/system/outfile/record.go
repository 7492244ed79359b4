package outfile

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"
)

// RecordName is the name of the manifest that lists the files Quorumlab has written to a directory.
// Each line after the header contains a quoted file name and a checksum. The lines are sorted so
// that identical results produce identical directories.
//
// A line may be lost in a crash, or on a system that cannot lock directories. The only consequence
// is an unnecessary backup.
const RecordName = ".quorumlab-written"

const recordHeader = "# Quorumlab wrote these files, and replaces them only while they have these checksums. Version 1."

// recordLock serialises updates to the manifests that list the files Quorumlab has written, because
// figures are saved concurrently.
var recordLock sync.Mutex

// lockTimeout is far longer than any process needs to update a manifest.
const lockTimeout = 5 * time.Second

// lockDir prevents other processes from updating the manifest in dir, if the system supports
// locking directories. We lock the directory itself because a lock file would clutter the results.
func lockDir(dir string) (unlock func()) {
	ctx, cancel := context.WithTimeout(context.Background(), lockTimeout)
	defer cancel()
	lock := flock.New(dir, flock.SetFlag(os.O_RDONLY))
	_, _ = lock.TryLockContext(ctx, time.Millisecond)
	return func() { _ = lock.Close() }
}

// checksum returns the SHA-256 hash of a file's contents, or of a symbolic link's target path. It
// returns "" if the file cannot be read.
func checksum(path string) string {
	sum := sha256.New()
	if target, err := os.Readlink(path); err == nil {
		sum.Write([]byte("link to " + target))
		return hex.EncodeToString(sum.Sum(nil))
	}
	if err := copyRegular(sum, path); err != nil {
		return ""
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// copyRegular copies the contents of a regular file to a writer. It rejects other file types, so it
// never follows a symbolic link or blocks on a pipe.
func copyRegular(to io.Writer, path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fs.ErrInvalid
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(to, file)
	return err
}

// locate returns the path of the checksum manifest in a file's directory, and the prefix that
// identifies the file's line in that manifest.
func locate(path string) (recordPath, key string) {
	dir, name := filepath.Split(path)
	return dir + RecordName, strconv.Quote(name) + " "
}

// isRecorded reports whether the file at path is unchanged since Quorumlab last wrote it.
func isRecorded(path string, sumOf func(path string) string) bool {
	recordLock.Lock()
	defer recordLock.Unlock()
	recordPath, key := locate(path)
	lines, _ := readRecord(recordPath)
	return slices.ContainsFunc(lines, func(line string) bool {
		sum, found := strings.CutPrefix(line, key)
		return found && sum == sumOf(path)
	})
}

// record stores a file's checksum in the manifest, or removes the file's entry if sum is empty.
// Errors are safe to ignore, because an unrecorded file is treated as the user's and is never
// overwritten.
func record(path, sum string) {
	recordLock.Lock()
	defer recordLock.Unlock()
	unlock := lockDir(filepath.Dir(path))
	defer unlock()
	recordPath, key := locate(path)
	lines, err := readRecord(recordPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		backup, _ := moveAside(recordPath)
		if backup == "" {
			return
		}
		announce(recordPath, backup)
	}
	if slices.Contains(lines, key+sum) {
		return
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, key) })
	if sum != "" {
		at, _ := slices.BinarySearch(lines, key)
		lines = slices.Insert(lines, at, key+sum)
	}
	writeRecord(recordPath, lines)
}

// readRecord returns the entries of a manifest, or an error if the file contains any other text.
func readRecord(path string) ([]string, error) {
	var text strings.Builder
	if err := copyRegular(&text, path); err != nil {
		return nil, err
	}
	return parseRecord(text.String())
}

func parseRecord(text string) (lines []string, err error) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n") // git may have converted the line endings
		if line == recordHeader {
			continue
		}
		name, err := strconv.QuotedPrefix(line)
		if err != nil || len(line) != len(name)+len(" ")+hex.EncodedLen(sha256.Size) {
			return nil, fs.ErrInvalid
		}
		lines = append(lines, line)
	}
	return lines, nil
}

// writeRecord replaces a manifest atomically. It does not sync, because that would double the time
// it takes to write small files.
func writeRecord(path string, lines []string) {
	temporary := path + "-" + rand.Text()
	defer os.Remove(temporary)
	text := strings.Join(append([]string{recordHeader}, lines...), "\n") + "\n"
	if err := os.WriteFile(temporary, []byte(text), 0o644); err == nil {
		_ = os.Rename(temporary, path)
	}
}
