//go:build known

package etcd

import (
	"testing"

	"quorumlab/programs"
)

// TestFirstStart is expected to fail. The default faults can crash a single-member cluster during
// its first start, after it has created its log but before it has recorded the membership. The
// cluster then never elects a leader (etcd issue 12578).
func TestFirstStart(t *testing.T) {
	programs.Test(t, programs.Cluster{Servers: 1, Main: Main, Client: store})
}
