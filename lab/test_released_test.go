package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/scenarios/insync"
	"quorumlab/scenarios/mqtt"
	"quorumlab/sim"
)

// TestDrawsAreKept: replay files of these swarms have no configuration, but draw it from
// their seed. So release 0.1 drew them. To draw otherwise, write the configuration into
// new files first.
func TestDrawsAreKept(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	assert.Equal(t, insyncRun{
		replicas: 3, producers: 2, consumers: 2, config: insync.Config{MinInSync: 2, Unclean: true, Flush: true},
		acks: insync.AcksAll, numbered: true, every: 10 * ms,
		partition: Often{Every: 1800 * ms, For: 900 * ms}, disturbance: Often{Every: 300 * ms, For: 300 * ms}, pause: Often{Every: 2 * s, For: 60 * ms},
	}, drawInSync(4))
	assert.Equal(t, mqttRun{
		levels: []mqtt.QoS{1, 2}, subscribed: 2, subscribers: 3, every: 2 * ms, latency: 5 * ms, patience: 20 * ms,
		partition: Often{Every: 3 * s, For: 600 * ms}, filter: Often{Every: 150 * ms, For: 200 * ms},
	}, drawMQTT(1))
	duel := drawDuel(1)
	assert.Equal(t, 9, duel.Servers)
	assert.Equal(t, 4700*ms, duel.Duration)
	assert.Equal(t, []Load{{Sessions: 1, Think: 30 * ms}, {Sessions: 1, Think: 30 * ms}}, duel.Clients)
	assert.Equal(t, sim.Config{
		Network:     sim.Network{Latency: sim.Pareto(ms, 1.5), Duplication: 0.3, Reordering: 0.1},
		Disk:        sim.DiskTiming{Sync: sim.Exponential(2 * ms)},
		ShuffleTies: true,
	}, duel.World)
}
