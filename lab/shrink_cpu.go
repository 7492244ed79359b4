package lab

import "quorumlab/internal/cputime"

// cpuSeconds returns the CPU time that this process has used.
func cpuSeconds() float64 { return cputime.Total().Seconds() }
