package host

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncData makes a file's content and size durable, but not its modification time.
func syncData(f *os.File) error {
	for {
		if err := unix.Fdatasync(int(f.Fd())); err != unix.EINTR {
			return err
		}
	}
}
