package broker

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/node"
)

// settableClock is an Env for server 1 whose clock the test controls.
type settableClock struct {
	node.Env
	now time.Duration
}

func (c *settableClock) Now() time.Duration { return c.now }

func (*settableClock) ID() node.ID { return 1 }

// When a server resumes after a pause, its peers appear silent even though they are running and
// may even have removed it. The server must not immediately report that it is waiting for them.
func TestProcessPauseIsNotReportedAsStall(t *testing.T) {
	var log strings.Builder
	clock := new(settableClock)
	m := &member{protocol: suspended{}, env: clock, log: slog.New(slog.NewTextHandler(&log, nil))}
	m.config.Peers = map[node.ID]string{1: ":7001", 2: ":7002", 3: ":7003"}
	checkAt := func(seconds ...time.Duration) string {
		for _, second := range seconds {
			clock.now = second * time.Second
			m.explainStall()
		}
		return log.String()
	}
	assert.Empty(t, checkAt(0, 1, 20, 21, 22, 23, 24))
	assert.Contains(t, checkAt(25), "the queue is waiting for the listed servers")
}
