package resources

import "golang.org/x/sys/windows"

// DiskSpace returns the free and total bytes on the file system that contains dir, or zeros if they
// are unknown.
func DiskSpace(dir string) (free, capacity int64) {
	var available, total uint64
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil || windows.GetDiskFreeSpaceEx(name, &available, &total, nil) != nil {
		return 0, 0
	}
	return int64(available), int64(total)
}
