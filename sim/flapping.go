package sim

import (
	"fmt"
	"time"
)

// Flapping is a network partition that repeatedly appears and heals. The links are down during the
// first half of each period and up during the second.
type Flapping struct {
	Partition
	Period Duration `json:"period"`
}

// Kind implements Fault.
func (Flapping) Kind() string { return "flapping" }

func (Flapping) traits() Traits { return Traits{Affects: PartLinks} }

// Label implements Fault.
func (f Flapping) Label() string { return fmt.Sprintf("%s flapping", f.Side) }

func (f Flapping) String() string {
	return fmt.Sprintf("%s, flapping with a period of %v, %v", f.describe(), f.Period, f.Span)
}

func (f Flapping) validate() error {
	err := f.Partition.validate()
	if err == nil {
		err = validateInterval("period", f.Period)
	}
	return err
}

func (f Flapping) begin(w *World, s *stream) effect {
	partition := f.Partition.begin(w, s)
	cut := w.alternate(time.Duration(f.Period)/2, func() { w.refreshLinks(false) })
	return effect{
		link: func(from, to *machine, c *linkCondition) {
			if cut.on {
				partition.link(from, to, c)
			}
		},
		end: cut.stop,
	}
}
