package sim

// machineCondition is the combined effect of all active faults on a machine.
type machineCondition struct {
	down   bool
	paused bool
	slow   []slowness // one entry for each active SlowCPU fault
	clock  clockRate
	disk   diskCondition
}

// linkCondition describes how a link currently treats messages. It combines the network
// configuration with the effects of all active faults.
type linkCondition struct {
	loss, duplication, reordering, corruption float64 // probabilities

	bandwidth int64  // bytes per second, or zero for unlimited
	rules     *rules // linked list, or nil
	cut       bool
	clogged   bool
}

// healthy reports whether no fault affects the machine.
func (c *machineCondition) healthy() bool {
	return !c.down && !c.paused && len(c.slow) == 0 && c.clock == steadyClock && c.disk.healthy()
}

func (c *diskCondition) healthy() bool {
	errors := c.readError + c.writeError + c.syncError
	corruption := c.lostWrite + c.misdirected + c.lostWriteLater + c.misdirectedLater
	fails := c.full || c.syncForgets || c.syncLies || c.wiped
	return errors == 0 && corruption == 0 && !fails && len(c.syncTime) == 0 && len(c.stale) == 0
}

// blocks reports whether the link currently delivers no messages at all.
func (c linkCondition) blocks() bool {
	for r := c.rules; r != nil; r = r.next {
		if r.types == nil && r.drop == 1 {
			return true
		}
	}
	return c.cut || c.clogged || c.loss == 1 || c.corruption == 1
}
