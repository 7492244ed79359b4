package insyncload

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/scenarios/insync"
	"quorumlab/scenarios/mqjudge"
)

// passage records when a record reached each stage on its leader. Only studies use these times.
type passage struct {
	readable  time.Duration // when the high watermark passed the record
	firstRead time.Duration // when the record was first sent to a consumer that accepted it
	lastRead  time.Duration
}

// noteReadable records the time at which records become readable. It is called whenever a
// partition's high watermark may have advanced.
func (s *topicServer) noteReadable(partition int) {
	if _, leads := s.of(partition).Leads(); !leads {
		return
	}
	log, p := s.of(partition).Replica(), &s.driver.partitions[partition]
	for _, stored := range log.Records[min(p.readable, log.High):log.High] {
		if r := s.driver.byValue[stored.Value]; r != nil {
			r.readable = cmp.Or(r.readable, s.driver.Now())
		}
	}
	p.readable = log.High
}

// noteInSync tracks the periods in which any partition has too few in-sync replicas. It is called
// whenever a partition's in-sync set may have changed.
func (s *topicServer) noteInSync(partition int) {
	d, known := s.driver, s.of(partition).Replica()
	if _, leads := s.of(partition).Leads(); !leads || known.Epoch != d.coordinator.decision(partition).Epoch {
		return
	}
	p := &d.partitions[partition]
	if p.hasTooFew == (len(known.InSync) < p.config.MinInSync) {
		return
	}
	hasTooFew := func(p topicPartition) bool { return p.hasTooFew }
	if !slices.ContainsFunc(d.partitions, hasTooFew) {
		d.tooFewInSync = append(d.tooFewInSync, mqjudge.Period{Start: d.Now()})
	}
	p.hasTooFew = !p.hasTooFew
	if !slices.ContainsFunc(d.partitions, hasTooFew) {
		d.tooFewInSync[len(d.tooFewInSync)-1].End = d.Now()
	}
}

func (s *topicServer) Synced(sync node.Sync, err error) {
	s.brokers.Synced(sync, err)
	for partition := range s.partitioned {
		s.noteReadable(partition)
	}
}

// recordingEnv is a broker's node.Env. It records the times at which records are sent to consumers.
type recordingEnv struct {
	node.Env
	driver *topicDriver
}

func (e recordingEnv) Send(to node.ID, m node.Message) {
	polled, _ := m.(insync.Polled)
	for _, value := range polled.Values {
		if r := e.driver.byValue[value]; r != nil {
			r.readable = cmp.Or(r.readable, e.driver.Now())
			r.lastRead = e.driver.Now()
		}
	}
	e.Env.Send(to, m)
}

// timesOf returns the latency breakdown for a record that the consumer has just processed.
func (c *topicConsumer) timesOf(r fetchedRecord) mqjudge.Times {
	return mqjudge.Times{
		Queued: r.firstRead - r.readable, Redelivery: r.read - r.firstRead,
		Received: r.at, Began: c.began, Ended: c.Now(), Consumer: c.number,
	}
}
