//go:build !linux

package resources

import "math"

func allowedMemory() []int64 { return nil }

// MaxOpenFiles returns math.MaxInt32, because the file descriptor limit is only queried on Linux.
func MaxOpenFiles() int { return math.MaxInt32 }
