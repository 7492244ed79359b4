package raft

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

func TestConfigValidate(t *testing.T) {
	tests := []struct {
		name   string
		change func(*Config)
		want   string // substring of the error, or empty if the configuration is valid
	}{
		{"default", func(*Config) {}, ""},
		{"fixed election timeout, as in Figure 16", func(c *Config) { c.ElectionTimeoutMax = c.ElectionTimeoutMin }, ""},
		{"no servers", func(c *Config) { c.Servers = nil }, "Servers"},
		{"zero server ID", func(c *Config) { c.Servers[1] = 0 }, "[1]"},
		{"duplicate server", func(c *Config) { c.Servers[2] = 1 }, "[2]"},
		{"negative server ID", func(c *Config) { c.Servers[1] = -4 }, "[1] is -4"},
		{"zero heartbeat interval", func(c *Config) { c.HeartbeatInterval = 0 }, "HeartbeatInterval"},
		{"zero minimum election timeout", func(c *Config) { c.ElectionTimeoutMin = 0 }, "ElectionTimeoutMin"},
		{"heartbeat interval as long as the election timeout", func(c *Config) { c.HeartbeatInterval = c.ElectionTimeoutMin }, "ElectionTimeoutMin"},
		{"negative thrifty delay", func(c *Config) { c.ThriftyDelay = -1 }, "ThriftyDelay"},
		{"negative candidate timeout", func(c *Config) { c.CandidateTimeoutMin = -1 }, "CandidateTimeoutMin"},
		{"candidate maximum below minimum", func(c *Config) { c.CandidateTimeoutMin = 1 }, "CandidateTimeoutMax"},
		{"candidate minimum missing", func(c *Config) { c.CandidateTimeoutMax = 1 }, "CandidateTimeoutMin"},
		{"unknown read mode", func(c *Config) { c.Reads = 3 }, "Reads"},
		{"lease reads without CheckQuorum", func(c *Config) { c.Reads, c.CheckQuorum = ReadLease, false }, "CheckQuorum"},
		{"ReadIndex with SkipNoOp", func(c *Config) { c.Reads, c.SkipNoOp = ReadIndex, true }, "SkipNoOp"},
		{"SkipNoOp alone", func(c *Config) { c.SkipNoOp = true }, ""},
		{"clock drift bound of 1", func(c *Config) { c.Reads, c.ClockDriftBound = ReadLease, 1 }, ""},
		{"clock drift below 1", func(c *Config) { c.Reads, c.ClockDriftBound = ReadLease, 0.9 }, "ClockDriftBound"},
		{"clock drift is NaN", func(c *Config) { c.Reads, c.ClockDriftBound = ReadLease, math.NaN() }, "ClockDriftBound"},
		{"negative snapshot entries", func(c *Config) { c.SnapshotEntries = -1 }, "SnapshotEntries"},
		{"no snapshots", func(c *Config) { c.SnapshotEntries = 0 }, ""},
		{"negative SnapshotKeep", func(c *Config) { c.SnapshotKeep = -1 }, "SnapshotKeep"},
		{"zero snapshot chunk size", func(c *Config) { c.SnapshotChunkBytes = 0 }, "SnapshotChunkBytes"},
		{"zero in-flight limit", func(c *Config) { c.MaxInFlightEntries = 0 }, "MaxInFlightEntries"},
		{"zero command size limit", func(c *Config) { c.MaxCommandBytes = 0 }, "MaxCommandBytes"},
		{"command size limit exceeds a record", func(c *Config) { c.MaxCommandBytes = maxCommand + 1 }, "MaxCommandBytes"},
		{"negative learning rounds", func(c *Config) { c.LearningRounds = -1 }, "LearningRounds"},
		{"maximum below minimum", func(c *Config) { c.ElectionTimeoutMax = 149 * time.Millisecond }, "ElectionTimeoutMax"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			config := DefaultConfig(servers(3))
			test.change(&config)
			if test.want == "" {
				require.NoError(t, config.Validate())
				return
			}
			var wrong *ConfigError
			require.ErrorAs(t, config.Validate(), &wrong)
			require.Contains(t, wrong.Error(), test.want)
			require.Panics(t, func() { New(newFakeEnv(1), config, &recorder{}) })
		})
	}
}

// A server outside the configuration waits to be added instead of becoming a candidate.
func TestNonMemberDoesNotStartElection(t *testing.T) {
	f := bootConfig(t, 4, DefaultConfig(servers(3)))
	f.expire(ElectionTimer)
	require.Equal(t, Follower, f.Role())
	require.Empty(t, f.take())
	require.Contains(t, f.env.timers, ElectionTimer)
}

func TestDefaultConfigCopiesServerList(t *testing.T) {
	ids := []node.ID{1, 2, 3}
	config := DefaultConfig(ids)
	ids[0] = 9
	require.Equal(t, servers(3), config.Servers)
}

// majority(n) is the smallest size for which any two quorums intersect.
func TestMajority(t *testing.T) {
	for n := 1; n <= 9; n++ {
		require.Greater(t, 2*majority(n), n)
		require.LessOrEqual(t, 2*(majority(n)-1), n)
	}
}
