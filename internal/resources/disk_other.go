//go:build !linux && !darwin && !freebsd && !windows

package resources

func diskSpace(string) (free, capacity int64) { return 0, 0 }
