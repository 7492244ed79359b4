package insync

import "fmt"

// Replica is a read-only view of a broker's log and partition state.
type Replica struct {
	Partition
	Start, High int64
	Records     []Record // records starting at offset Start; must not be modified
}

// Replica returns the broker's current state.
func (b *Broker) Replica() Replica {
	if b.log == nil {
		return Replica{}
	}
	return Replica{b.partition, b.log.start, b.high, b.log.records}
}

func (b *Broker) String() string {
	r := b.Replica()
	return fmt.Sprintf("epoch %d, in sync %v, log start %d, high watermark %d, log end %d", r.Epoch, r.InSync, r.Start, r.High, r.Start+int64(len(r.Records)))
}
