//go:build quorumlab

package programs

import (
	"cmp"
	"io/fs"
	"path/filepath"
	"syscall"
)

// defaultDiskSize is the reported disk size if Cluster.DiskSize is zero. Such a disk always appears
// half full.
const defaultDiskSize = 256 << 30

// free returns the number of free bytes on a machine's disk.
func (k *kernel) free(inc *incarnation) int64 {
	switch {
	case inc.disk.state.Full:
		return 0
	case k.cluster.DiskSize == 0:
		return defaultDiskSize / 2
	}
	return max(k.cluster.DiskSize-usedBy(inc.disk.root), 0) / pageSize * pageSize
}

// describeDisk returns the simulated result of statfs, which programs use to choose their limits.
func (k *kernel) describeDisk(inc *incarnation) syscall.Statfs_t {
	const ext4 = 0xef53
	size, free := uint64(cmp.Or(k.cluster.DiskSize, defaultDiskSize))/pageSize, uint64(k.free(inc))/pageSize
	return syscall.Statfs_t{Type: ext4, Bsize: pageSize, Frsize: pageSize, Blocks: size, Bfree: free, Bavail: free, Files: 1 << 24, Ffree: 1 << 23, Namelen: 255}
}

// usedBy returns the total size in bytes of the files below dir, with each file rounded up to whole
// pages.
func usedBy(dir string) (used int64) {
	// An unreadable directory counts as empty.
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				used += wholePages(info.Size())
			}
		}
		return nil
	})
	return used
}

func wholePages(bytes int64) int64 { return (bytes + pageSize - 1) / pageSize * pageSize }

// fit returns how many bytes of a write fit on the disk, given the file's current size. As on ext4,
// pages that are already allocated can always be overwritten.
func (k *kernel) fit(inc *incarnation, size, offset, length int64) int64 {
	if offset+length <= wholePages(size) {
		return length
	}
	return min(length, wholePages(size)+k.free(inc)-offset)
}
