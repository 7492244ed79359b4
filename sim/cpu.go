package sim

import (
	"fmt"
	"time"

	"quorumlab/node"
)

// CPU specifies how long a machine is busy handling each message. Any messages that the handler
// sends are held until this time has elapsed, and so is the next handler call. Timers and completed
// syncs take no CPU time. With the zero value, messages take none either.
type CPU struct {
	PerMessage Distribution
	PerByte    time.Duration
}

func (c CPU) validate() error {
	if err := c.PerMessage.Validate(); err != nil {
		return fmt.Errorf("per message: %w", err)
	}
	if c.PerByte < 0 {
		return fmt.Errorf("per byte: %v is negative", c.PerByte)
	}
	return nil
}

// costOf samples the CPU time, in nanoseconds, that the machine needs to handle a message.
func (m *machine) costOf(message node.Message) int64 {
	m.handled++
	if m.world.costless && len(m.condition.slow) == 0 {
		return 0
	}
	return m.drawCost(message)
}

func (m *machine) drawCost(message node.Message) int64 {
	c := &m.world.config.CPU
	cost := int64(c.PerMessage.sample(&m.work))
	if c.PerByte != 0 { // computing the size of a message with many entries is expensive
		cost += int64(c.PerByte) * int64(sizeOf(message))
	}
	m.call.slowedBy = m.condition.slow
	return cost + m.extraCost(m.condition.slow)
}

// extraCost returns the CPU time that the given faults add to the most recent message.
func (m *machine) extraCost(faults []slowness) (cost int64) {
	for i := range faults {
		cost += faults[i].costs(m)
	}
	return cost
}
