package sim

import (
	"reflect"

	"quorumlab/node"
)

// Affected returns the machines whose process, clock or disk the active fault f affects, and the
// links on which it blocks, holds or filters messages. Roles such as "leader" are resolved to the
// machines that were selected when the fault began.
func (w *World) Affected(f Fault) (machines []node.ID, links [][2]node.ID) {
	for _, a := range w.active {
		if a.fault != f {
			continue
		}
		for _, from := range w.machines {
			if a.effect.machine != nil {
				c := machineCondition{clock: steadyClock}
				a.effect.machine(from, &c)
				if !reflect.DeepEqual(c, machineCondition{clock: steadyClock}) {
					machines = append(machines, from.id)
				}
			}
			for i := range from.links {
				if to := w.machines[i]; a.effect.link != nil && to != from {
					var c linkCondition
					a.effect.link(from, to, &c)
					if c.cut || c.clogged || c.rules != nil {
						links = append(links, [2]node.ID{from.id, to.id})
					}
				}
			}
		}
		break
	}
	return machines, links
}
