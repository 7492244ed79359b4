package sim

import (
	"fmt"
	"time"

	"quorumlab/internal/text/names"
)

// Bandwidth limits the number of bytes per second that links can carry. Each message is transmitted
// after all earlier messages on its link, and is dropped if it would be queued for more than a
// second. If multiple limits apply to a link, the lowest takes precedence.
//
// When a limit begins or ends, queued messages keep their departure times, and later messages don't
// wait for them.
type Bandwidth struct {
	Span
	// Target selects the machines whose incoming and outgoing links are limited. If empty, every
	// link is limited. The limit applies separately to each link and each direction.
	Target         Target `json:"target,omitempty"`
	BytesPerSecond int64  `json:"bytesPerSecond"`
}

// Kind implements Fault.
func (Bandwidth) Kind() string { return "bandwidth" }

func (Bandwidth) traits() Traits { return Traits{Affects: PartLinks} }

// Label implements Fault.
func (Bandwidth) Label() string { return "limited bandwidth" }

func (f Bandwidth) String() string {
	return fmt.Sprintf("bandwidth limited to %d bytes/s on %s, %v", f.BytesPerSecond, f.Target.links(), f.Span)
}

func (f Bandwidth) validate() error {
	err := allValid(f.Span.validate(), f.Target.validateOptional("target"))
	if err == nil && f.BytesPerSecond <= 0 {
		err = names.Errorf("bytesPerSecond", "%d is not positive", f.BytesPerSecond)
	}
	return err
}

func (f Bandwidth) begin(w *World, s *stream) effect {
	w.metered = true
	e := onLinksOf(w.resolveLinks(f.Target, s), func(c *linkCondition) {
		if c.bandwidth == 0 || f.BytesPerSecond < c.bandwidth {
			c.bandwidth = f.BytesPerSecond
		}
	})
	e.metered = true
	return e
}

// transmission returns the time needed to transmit size bytes at bandwidth bytes per second.
func transmission(size int, bandwidth int64) time.Duration {
	return bounded(float64(size) / float64(bandwidth) * float64(time.Second))
}
