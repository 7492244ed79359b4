package server

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testtls"
	"quorumlab/mq/broker"
)

func writeUsers(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "users")
	require.NoError(t, os.WriteFile(path, []byte("ann secret\n"), 0o600))
	return path
}

func TestPasswordsWithPeersNeedTLS(t *testing.T) {
	t.Parallel()
	users, certificates := writeUsers(t), testtls.Folder(t)
	for name, test := range map[string]struct {
		config   Config
		rejected bool
	}{
		"cluster":       {Config{Users: users, ID: 1, Peers: []string{"1=:70000", "2=:70001"}}, true},
		"single server": {Config{Users: users, ID: 1, Peers: []string{"1=:70000"}}, true},
		"join":          {Config{Users: users, ID: 2, Peers: []string{"1=:70001", "2=:70000"}, Join: true}, true},
		"TLS":           {Config{Users: users, ID: 1, Peers: []string{"1=:70000"}, TLS: certificates}, false},
		"insecure":      {Config{Users: users, ID: 1, Peers: []string{"1=:70000"}, Insecure: true}, false},
		"no passwords":  {Config{ID: 1, Peers: []string{"1=:70000"}}, false},
	} {
		// Port 70000 is invalid, so the error shows whether the flags passed the check.
		want := "invalid port"
		if test.rejected {
			want = "add --tls DIR on every server, or add --insecure"
		}
		test.config.Protocol = "raft"
		test.config.Log = newCluster(t, "raft").flags(1).Log
		_, err := Start(t.Context(), test.config)
		require.ErrorContains(t, err, want, name)
	}
}

// A join begins with a query, which separate servers respond to within milliseconds.
func TestSingleProcessCannotBeJoined(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		c.create(0)
		c.publish(0, 5, 0)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := broker.Identify(ctx, randomClientID(), c.running[0].members.peers, nil)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		c.publish(0, 1, 0)
	})
}

func TestJoinNeedsPasswordsOfCluster(t *testing.T) {
	t.Parallel()
	const advice = "add the same --users and --tls as on the other servers, or add --insecure"
	for name, test := range map[string]struct {
		steps  int // performed with the correct flags
		remedy func(wrong *Config, right Config)
	}{
		"new":         {0, func(wrong *Config, right Config) { wrong.Users = right.Users }},
		"interrupted": {startRecorded, func(wrong *Config, right Config) { wrong.Users = right.Users }},
		"insecure":    {0, func(wrong *Config, _ Config) { wrong.Insecure = true }},
	} {
		withEachProtocol(t, name, func(t *testing.T, c *cluster) {
			users, certificates := writeUsers(t), testtls.Folder(t)
			c.adjust = func(config *Config) { config.Users, config.TLS = users, certificates }
			c.createWithDeadServer()
			right := c.joinFlags(4, 1, 2)
			c.interruptJoin(right, test.steps)
			wrong := right
			wrong.Users = ""
			require.ErrorContains(t, c.awaitExit(wrong), advice)
			require.False(t, wrong.hasData())
			test.remedy(&wrong, right)
			c.start(wrong)
			c.requireWhole(1, 2, 4)
		})
	}
}

func TestJoinNeedsCertificateFromClusterAuthority(t *testing.T) {
	t.Parallel()
	for name, certificates := range map[string]string{"no TLS": "", "another authority": testtls.Folder(t)} {
		withEachProtocol(t, name, func(t *testing.T, c *cluster) {
			users, trusted := writeUsers(t), testtls.Folder(t)
			c.adjust = func(config *Config) { config.Users, config.TLS = users, trusted }
			c.createWithDeadServer()
			config := c.joinFlags(4, 1, 2)
			config.TLS, config.Insecure = certificates, true
			require.ErrorContains(t, c.awaitExit(config), "check --tls")
			c.join(4, 1, 2)
			c.requireWhole(1, 2, 4)
		})
	}
}

// The certificate is valid for 127.0.0.1, but not for localhost.
func TestJoinNeedsCertificateForOwnAddress(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		certificates := testtls.Folder(t)
		c.adjust = func(config *Config) { config.TLS = certificates }
		c.createWithDeadServer()
		config := c.joinFlags(4, 1, 2)
		config.Peers[0] = strings.Replace(config.Peers[0], "127.0.0.1", "localhost", 1)
		s, err := Start(t.Context(), config)
		if err == nil {
			_ = s.Stop()
		}
		require.ErrorContains(t, err, `issue a certificate for "localhost" with the cluster's CA, or correct this server's address`)
		c.join(4, 1, 2) // the rejected join has not used up the ID
		c.requireWhole(1, 2, 4)
	})
}
