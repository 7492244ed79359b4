//go:build quorumlab

package programs

import (
	"cmp"
	"io/fs"
	"path/filepath"
	"syscall"
)

// defaultDiskSize is the size of a disk without Cluster.DiskSize. Half of it is always free.
const defaultDiskSize = 256 << 30

// free returns the free bytes of a machine's disk.
func (k *kernel) free(inc *incarnation) int64 {
	switch {
	case inc.disk.state.Full:
		return 0
	case k.cluster.DiskSize == 0:
		return defaultDiskSize / 2
	}
	return max(k.cluster.DiskSize-usedBy(inc.disk.root), 0) / pageSize * pageSize
}

// describeDisk returns the result of statfs. Programs choose limits by it.
func (k *kernel) describeDisk(inc *incarnation) syscall.Statfs_t {
	const ext4 = 0xef53
	size, free := uint64(cmp.Or(k.cluster.DiskSize, defaultDiskSize))/pageSize, uint64(k.free(inc))/pageSize
	return syscall.Statfs_t{Type: ext4, Bsize: pageSize, Frsize: pageSize, Blocks: size, Bfree: free, Bavail: free, Files: 1 << 24, Ffree: 1 << 23, Namelen: 255}
}

// usedBy returns the length of the files in a folder, in whole pages.
func usedBy(dir string) (used int64) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error { // a folder that can't be read counts as empty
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

// fit returns how much of a write to a file of some size has room. As in ext4, the pages that the file
// has can always be written again.
func (k *kernel) fit(inc *incarnation, size, offset, length int64) int64 {
	if offset+length <= wholePages(size) {
		return length
	}
	return min(length, wholePages(size)+k.free(inc)-offset)
}
