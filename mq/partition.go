package mq

// partition is one partition of a log. It holds a sequence of records with consecutive offsets.
type partition struct {
	start, end uint64 // the partition holds offsets [start, end)
	first      uint64 // segment number of list[0]
	list       []*recordSegment
}

// recordSegment holds the records for segmentSize consecutive offsets.
type recordSegment struct {
	piece
	records [segmentSize]Record
}

func (p *partition) at(offset uint64) *Record {
	return &p.list[offset/segmentSize-p.first].records[offset%segmentSize]
}

func (p *partition) append(r Record) {
	number := p.end / segmentSize
	if len(p.list) == 0 {
		p.first = number
	}
	if number-p.first == uint64(len(p.list)) {
		p.list = append(p.list, &recordSegment{})
	}
	seg := p.list[number-p.first]
	seg.records[p.end%segmentSize] = r
	seg.changed()
	p.end++
}

// trim removes all records with offsets below start.
func (p *partition) trim(start uint64) {
	for ; p.start < start; p.start++ {
		*p.at(p.start) = Record{}
		if p.start%segmentSize == segmentSize-1 {
			p.list = p.list[1:]
			p.first++
		}
	}
	if p.start == p.end {
		p.list = nil
	} else {
		p.list[0].changed()
	}
}

// Partition returns the partition for a key, using the same hash as Kafka's producers. Records with
// the same key go to the same partition, which preserves their order.
func Partition(key string, partitions uint32) uint32 {
	return murmur2(key) & 0x7fffffff % max(partitions, 1)
}

// murmur2 is Kafka's variant of Austin Appleby's MurmurHash2.
func murmur2(key string) uint32 {
	const m = 0x5bd1e995
	h := uint32(0x9747b28c) ^ uint32(len(key))
	for ; len(key) >= 4; key = key[4:] {
		k := uint32(key[0]) | uint32(key[1])<<8 | uint32(key[2])<<16 | uint32(key[3])<<24
		k *= m
		k ^= k >> 24
		k *= m
		h = h*m ^ k
	}
	for i := len(key) - 1; i >= 0; i-- {
		h ^= uint32(key[i]) << (8 * i)
	}
	if len(key) > 0 {
		h *= m
	}
	h ^= h >> 13
	h *= m
	return h ^ h>>15
}
