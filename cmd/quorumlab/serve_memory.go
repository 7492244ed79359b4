package main

import (
	"fmt"
	"strconv"
	"strings"

	"quorumlab/internal/server"
)

// memoryLimit is the value of the --memory flag, in bytes. Zero selects the default limit.
type memoryLimit int64

// memoryUnits maps lower-case size suffixes to bytes. As in Docker, single-letter suffixes are
// powers of two.
var memoryUnits = map[string]float64{
	"": 1, "b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
}

func (l *memoryLimit) Set(text string) error {
	unit := strings.TrimLeft(text, "0123456789.")
	number, err := strconv.ParseFloat(text[:len(text)-len(unit)], 64)
	bytes := number * memoryUnits[strings.ToLower(strings.TrimSpace(unit))]
	if err != nil || bytes < server.MinMemory || bytes > 1<<50 {
		return fmt.Errorf("want a size of at least %dMiB, such as 256MiB or 2GiB", server.MinMemory>>20)
	}
	*l = memoryLimit(bytes)
	return nil
}

func (l *memoryLimit) String() string { return strconv.FormatInt(int64(*l), 10) }

func (*memoryLimit) Type() string { return "size" }
