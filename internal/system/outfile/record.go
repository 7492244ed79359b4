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

// RecordName is the file that lists what Quorumlab has written into its folder. After recordHeader, each line has a
// quoted name and a checksum. The lines are sorted, so that equal results give equal folders.
//
// A line can get lost, as in a crash or where folders can't be locked. That costs only a needless copy.
const RecordName = ".quorumlab-written"

const recordHeader = "# Quorumlab wrote these files, and replaces them only while they have these checksums. Version 1."

// recordLock guards all records. Pictures are drawn in parallel.
var recordLock sync.Mutex

// lockTimeout is far longer than any process needs to change a record.
const lockTimeout = 5 * time.Second

// lockDir keeps other processes from changing a record, if the system can lock a folder. A lock file would stay
// among the results.
func lockDir(dir string) (unlock func()) {
	ctx, cancel := context.WithTimeout(context.Background(), lockTimeout)
	defer cancel()
	lock := flock.New(dir, flock.SetFlag(os.O_RDONLY))
	_, _ = lock.TryLockContext(ctx, time.Millisecond)
	return func() { _ = lock.Close() }
}

// checksum returns the SHA-256 of a file's content, or of the path in a link. It is empty if neither can be read.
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

// copyRegular reads a file. It follows no link, and doesn't wait for a pipe.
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

// locate returns the record of a file, and how its line there begins.
func locate(path string) (recordPath, key string) {
	dir, name := filepath.Split(path)
	return dir + RecordName, strconv.Quote(name) + " "
}

// isRecorded reports whether a file has the checksum that it had when Quorumlab last wrote it.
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

// record notes that Quorumlab has written a file. If that fails, the file counts as the user's, which is safe.
// An empty checksum removes the file's line.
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

// readRecord returns the lines after the head, or an error if the file has anything else.
func readRecord(path string) ([]string, error) {
	var text strings.Builder
	if err := copyRegular(&text, path); err != nil {
		return nil, err
	}
	return parseRecord(text.String())
}

func parseRecord(text string) (lines []string, err error) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n") // git may have converted the file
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

// writeRecord replaces a record at once. It doesn't sync, which would double the time for writing small files.
func writeRecord(path string, lines []string) {
	temporary := path + "-" + rand.Text()
	defer os.Remove(temporary)
	text := strings.Join(append([]string{recordHeader}, lines...), "\n") + "\n"
	if err := os.WriteFile(temporary, []byte(text), 0o644); err == nil {
		_ = os.Rename(temporary, path)
	}
}
