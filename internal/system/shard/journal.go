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

// Journal is a file of results that a command is writing. Its whole lines never change, so a command that was
// stopped can continue, and no command can overwrite a result.
type Journal struct {
	file     *os.File
	lock     *flock.Flock
	header   []byte // the first line of a new file
	complete int64  // the length of the whole lines that the file had when it was opened

	mu     sync.Mutex
	failed error // of a write, which may have left half a line
}

// ErrLocked means that a file of results has a writer already.
var ErrLocked = errors.New("another process is writing to it; wait until it ends, or use a new file")

// OpenJournal opens or creates a file, and locks it. It passes the file's lines to read, as [ReadLines] does. That
// function returns an error if they belong to another command. The file doesn't change before [Journal.Begin].
// Errors don't name the path.
func OpenJournal(path string, header any, read func(line []byte) error) (*Journal, error) {
	first, err := encodeLine(header)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // reading it might never end
		return nil, errors.New("it is not a regular file")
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

// tryLock succeeds without a lock on file systems that have none, and on Windows, where the lock would keep us
// from reading.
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
	// Half a first line may be removed only if this command could have written it.
	partial, err := io.ReadAll(io.NewSectionReader(j.file, 0, int64(len(byteOrderMark)+len(j.header))))
	if err != nil {
		return err
	}
	if !bytes.HasPrefix(j.header, bytes.TrimPrefix(partial, byteOrderMark)) {
		return errors.New("line 1: not a file of results of this command; use a new file")
	}
	return nil
}

// Begin prepares the file for [Journal.Append]. It removes an incomplete last line, and gives a new file its head.
func (j *Journal) Begin() error {
	// Windows can't truncate through a handle that appends.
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

// Append adds a line of JSON. Several goroutines may call it.
func (j *Journal) Append(value any) error {
	line, err := encodeLine(value)
	if err != nil {
		return err
	}
	return j.write(line)
}

// write writes nothing more after an error, so that an incomplete line can only be the last one.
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
