package pool

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"quorumlab"
	"quorumlab/lab"
)

// job describes a sweep.
type job struct {
	Scenario string            `json:"scenario"`
	Protocol string            `json:"protocol"`
	Set      map[string]string `json:"set,omitempty"` // overrides for fields of the random configuration
	First    uint64            `json:"first"`
	Seeds    int               `json:"seeds"`
	Program  string            `json:"program"` // identifies the build; see identity
}

func (j job) encode() []byte {
	text, _ := json.Marshal(j) // cannot fail: a job contains only strings and numbers
	return text
}

// prefix returns the prefix for this job's NATS subjects.
func (j job) prefix() string {
	sum := sha256.Sum256(j.encode())
	return fmt.Sprintf("quorumlab.%x.", sum[:8])
}

// has reports whether a seed belongs to the job.
func (j job) has(seed uint64) bool { return seed-j.First < uint64(j.Seeds) }

// rangeSize is the number of seeds that are assigned to a worker at a time. Starting the process
// for a range takes as long as running a few seeds.
const rangeSize = 100

// ranges returns the number of seed ranges in the job. Ranges are numbered from 0.
func (j job) ranges() int { return (j.Seeds + rangeSize - 1) / rangeSize }

// seedsOf returns the first seed and the number of seeds in range r.
func (j job) seedsOf(r int) (first uint64, count int) {
	return j.First + uint64(r*rangeSize), min(rangeSize, j.Seeds-r*rangeSize)
}

// setting looks up the job's scenario and protocol.
func (j job) setting(protocols []lab.Protocol) (s lab.Scenario, p lab.Protocol, err error) {
	switch {
	case len(j.Set) == 0:
		s, err = lab.ByName(j.Scenario)
	case j.Scenario == "swarm":
		s, err = lab.SwarmScenario(j.Set)
	case j.Scenario == "queue-swarm":
		s, err = lab.QueueSwarmScenario(j.Set)
	default:
		err = errors.New("--set: supported only by the swarm and queue-swarm scenarios")
	}
	if err != nil {
		return s, p, err
	}
	named := func(p lab.Protocol) bool { return p.Name == j.Protocol }
	all := slices.Concat(protocols, lab.Protocols(), lab.Services())
	if j.Protocol == "" {
		named = func(p lab.Protocol) bool { return s.Suits(p) == nil }
	}
	if i := slices.IndexFunc(all, named); i >= 0 {
		p = all[i]
	} else if p, err = lab.ProtocolByName(j.Protocol); err != nil {
		return s, p, fmt.Errorf("--protocol: %w", err)
	}
	return s, p, s.Suits(p)
}

// identity returns an ID for this program, such that programs with the same ID produce the same
// runs. Without custom protocols, the ID depends only on Quorumlab's source code, so each machine
// can build the command itself. Otherwise it is a hash of the executable.
func identity(protocols []lab.Protocol) (string, error) {
	if len(protocols) == 0 {
		return quorumlab.ID(), nil
	}
	path, err := os.Executable()
	if err != nil {
		return "", err
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, file); err != nil {
		return "", err
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:16]), nil
}
