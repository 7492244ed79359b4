package shard

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"runtime"
	"sync"

	"github.com/gofrs/flock"
)

// Journal is an append-only results file. Complete lines are never modified, so an interrupted
// command can resume, and no command can overwrite a result.
type Journal struct {
	file     *os.File
	lock     *flock.Flock
	header   []byte // first line of a new file
	complete int64  // length of the complete lines when the file was opened

	mu     sync.Mutex
	failed error // first write error, which may have left a partial line
}

// ErrLocked indicates that another process is already writing to the results file.
var ErrLocked = errors.New("another process is writing to this file; wait for it to finish, or use a different file")

// OpenJournal opens or creates a results file and locks it. It passes each existing line to read,
// as [ReadLines] does, and read should return an error if the file belongs to a different command.
// The file is not modified until [Journal.Begin] is called. Errors do not include the path.
func OpenJournal(path string, header any, read func(line []byte) error) (*Journal, error) {
	first, err := encodeLine(header)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // reading could block forever
		return nil, errors.New("not a regular file")
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o644)
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	j := &Journal{file: file, lock: flock.New(path), header: first}
	if err := j.tryLock(); err != nil {
		return nil, errors.Join(err, j.Close())
	}
	if err := j.readSaved(read); err != nil {
		return nil, errors.Join(err, j.Close())
	}
	return j, nil
}

// tryLock locks the file, or returns ErrLocked. It succeeds without locking on file systems that do
// not support locks, and on Windows, where the lock would block our own reads.
func (j *Journal) tryLock() error {
	if runtime.GOOS == "windows" {
		return nil
	}
	locked, err := j.lock.TryLock()
	if err == nil && !locked {
		return ErrLocked
	}
	return nil
}

func (j *Journal) readSaved(read func(line []byte) error) (err error) {
	j.complete, err = ReadLines(j.file, read)
	if err != nil || j.complete > 0 {
		return err
	}
	// The file has no complete line. Begin will discard its partial first line, which is safe only
	// if that line is a prefix of the header that this command writes.
	partial, err := io.ReadAll(io.NewSectionReader(j.file, 0, int64(len(byteOrderMark)+len(j.header))))
	if err != nil {
		return err
	}
	if !bytes.HasPrefix(j.header, bytes.TrimPrefix(partial, byteOrderMark)) {
		return errors.New("line 1: not a results file for this command; use a different file")
	}
	return nil
}

// Begin prepares the file for [Journal.Append]. It removes an incomplete last line, and writes the
// header if the file is new.
func (j *Journal) Begin() error {
	// Windows cannot truncate a file through a handle opened for appending.
	if err := os.Truncate(j.file.Name(), j.complete); err != nil {
		return err
	}
	if j.complete == 0 {
		return j.write(j.header)
	}
	last := make([]byte, 1)
	if _, err := j.file.ReadAt(last, j.complete-1); err != nil {
		return err
	}
	if last[0] != '\n' {
		return j.write([]byte("\n"))
	}
	return nil
}

// Append writes value as a line of JSON. It is safe for concurrent use.
func (j *Journal) Append(value any) error {
	line, err := encodeLine(value)
	if err != nil {
		return err
	}
	return j.write(line)
}

// write appends a line to the file. After an error, all further writes fail, so only the last line
// can be incomplete.
func (j *Journal) write(line []byte) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failed == nil {
		_, j.failed = j.file.Write(line)
	}
	return j.failed
}

// Close closes and unlocks the file.
func (j *Journal) Close() error { return errors.Join(j.file.Close(), j.lock.Unlock()) }

func encodeLine(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	return append(text, '\n'), err
}
