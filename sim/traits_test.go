package sim

import (
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestTraitsMatchEffects begins each fault of docs/reference/faults.md, which has every kind, and compares
// what it does to the machines with what it declares.
func TestTraitsMatchEffects(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/faults.md")
	require.NoError(t, err)
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		schedule, err := ReadSchedule(strings.NewReader(block[1]))
		require.NoError(t, err)
		for _, f := range schedule {
			traits := TraitsOf(f)
			assert.NotZero(t, traits, "%v declares nothing", f)
			if traits.Triggered {
				continue // it does nothing at first
			}
			w := idleWorld(t)
			w.Begin(f)
			for _, a := range w.active {
				if a.effect.link != nil {
					assert.Equal(t, PartLinks, traits.Affects, "%v", f)
				}
				if a.effect.machine == nil {
					continue
				}
				var c machineCondition
				for _, m := range w.machines {
					a.effect.machine(m, &c)
				}
				assert.Equal(t, c.down, traits.Stops != "", "stops: %v", f)
				assert.Equal(t, c.paused, traits.Pauses, "pauses: %v", f)
				assert.Equal(t, c.disk.wiped, traits.Wipes, "wipes: %v", f)
				assert.Equal(t, c.paused || !reflect.ValueOf(c.slow).IsZero(), traits.Delays, "delays: %v", f)
				if c.disk.wiped = false; !reflect.ValueOf(c.disk).IsZero() {
					assert.Equal(t, PartDisk, traits.Affects, "%v", f)
				}
				if !reflect.ValueOf(c.clock).IsZero() {
					assert.Equal(t, PartClock, traits.Affects, "%v", f)
				}
			}
		}
	}
}

// idleWorld returns five servers and two clients that have started and do nothing.
func idleWorld(t *testing.T) *World {
	w := New(Config{})
	for range 5 {
		w.AddServer(probing(func(*probe) {}))
	}
	w.AddClient(probing(func(*probe) {}))
	w.AddClient(probing(func(*probe) {}))
	require.NoError(t, w.Run(ms))
	return w
}
