//go:build linux || darwin || freebsd

package resources

import "syscall"

// DiskSpace returns the free and total bytes on the file system that contains dir, or zeros if they
// are unknown.
func DiskSpace(dir string) (free, capacity int64) {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil {
		return 0, 0
	}
	return int64(s.Bavail) * int64(s.Bsize), int64(s.Blocks) * int64(s.Bsize)
}
