package resources

import (
	"math"
	"os"
	"path"
	"strconv"
	"strings"
	"syscall"
)

// allowedMemory returns the machine's total RAM and the memory limits of the process and its
// cgroups, in bytes.
func allowedMemory() (limits []int64) {
	var machine syscall.Sysinfo_t
	if syscall.Sysinfo(&machine) == nil {
		limits = append(limits, int64(machine.Totalram)*int64(machine.Unit))
	}
	var data syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_DATA, &data) == nil {
		limits = append(limits, int64(min(data.Cur, math.MaxInt64)))
	}
	files := []string{"/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"}
	groups, _ := os.ReadFile("/proc/self/cgroup")
	if _, group, ok := strings.Cut(string(groups), "0::/"); ok {
		for group = strings.TrimSpace(group); len(group) > 1; group = path.Dir(group) {
			files = append(files, path.Join("/sys/fs/cgroup", group, "memory.max"))
		}
	}
	for _, file := range files {
		text, _ := os.ReadFile(file)
		if limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
			limits = append(limits, limit)
		}
	}
	return limits
}

// MaxOpenFiles returns the maximum number of file descriptors that the process may open.
func MaxOpenFiles() int {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return math.MaxInt32
	}
	return int(min(files.Cur, math.MaxInt32))
}
