package host

import (
	"errors"
	"io"
	"io/fs"
	"os"
)

// ReadAt reads part of a file, which is needed for snapshots that don't fit in memory. It returns
// fewer than len(b) bytes only at the end of the file.
//
// The file is open only for the duration of the call, and can't be renamed during that time. As a
// result, a large backlog uses no file descriptors, and its files can be renamed and removed on
// Windows.
func (d *disk) ReadAt(name string, b []byte, offset int64) (int, error) {
	f := d.files[name]
	if f == nil {
		return 0, fs.ErrNotExist
	}
	d.names.Lock()
	defer d.names.Unlock()
	opened, err := openFile(f.path, os.O_RDONLY, 0)
	if err != nil {
		return 0, diskError(err)
	}
	n, err := opened.ReadAt(b[:max(0, min(int64(len(b)), f.size-offset))], offset)
	if err == io.EOF {
		err = nil
	}
	return n, diskError(errors.Join(err, opened.Close()))
}
