package mq_test

import (
	"crypto/sha256"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// result decodes a command's response into the form that the reference implementation returns.
func result(c mq.Command, answer []byte) any { return reference.Result(c, answer) }

// commandGenerator generates random commands that refer to the results of earlier commands.
type commandGenerator struct {
	t         *rapid.T
	leases    []mq.Lease
	sequences map[mq.ProducerID]uint64
	member    mq.Heartbeat // the group member from the latest successful Join
	numbered  []mq.Command // applied commands that have a sequence number, oldest first
}

// setup returns the commands with which most sequences begin.
func (d *commandGenerator) setup() []mq.Command {
	if d.number(4) == 0 {
		return nil
	}
	return []mq.Command{
		mq.DeclareQueue{Queue: "dead", Options: mq.QueueOptions{MaxLength: 4}},
		mq.DeclareQueue{Queue: "q1", Options: d.options()},
		mq.DeclareQueue{Queue: "q2", Options: d.options()},
		mq.DeclareLog{Log: "l1", Options: d.logOptions()},
		mq.DeclareExchange{Exchange: "x1", Type: mq.Topic},
		mq.DeclareExchange{Exchange: "x2", Type: mq.MQTT},
		mq.DeclareExchange{Exchange: "x3", Type: mq.ExchangeType(d.number(3))},
		mq.DeclareExchange{Exchange: "x4", Type: mq.Headers, Options: d.exchangeOptions()},
		mq.KeepAlive{Timeout: time.Minute},
		mq.Bind{Exchange: "x4", Queue: d.queue(), Pattern: d.arguments()},
		mq.Bind{Exchange: "x1", Queue: d.queue(), Pattern: d.pattern()},
		mq.Bind{Exchange: "x2", Queue: d.queue(), Pattern: d.pattern()},
		mq.Bind{Exchange: "x3", Queue: "l1", Pattern: d.pattern()},
		mq.DeclareQueue{Queue: "full", Options: mq.QueueOptions{MaxLength: 1, Overflow: mq.RejectPublish}},
		mq.Bind{Exchange: "x3", Queue: "full", Pattern: d.pattern()},
		mq.SetValue{Name: "q1", Value: d.properties()},
	}
}

func pick[T any](d *commandGenerator, label string, from ...T) T {
	return rapid.SampledFrom(from).Draw(d.t, label)
}

func (d *commandGenerator) queue() string {
	return pick(d, "queue", "q1", "q1", "q2", "q2", "q3", "dead", "l1", "none")
}
func (d *commandGenerator) logName() string {
	return pick(d, "log", "l1", "l1", "l2", "l2", "q1", "none")
}
func (d *commandGenerator) number(limit int) int    { return rapid.IntRange(0, limit).Draw(d.t, "n") }
func (d *commandGenerator) consumer() mq.ConsumerID { return mq.ConsumerID(1 + d.number(2)) }

// gatewayConsumer returns a random consumer ID. The consumer belongs to a gateway, unless
// the chosen gateway ID is zero.
func (d *commandGenerator) gatewayConsumer() mq.ConsumerID {
	return d.gateway().Consumer(uint32(1 + d.number(1)))
}
func (d *commandGenerator) gateway() mq.GatewayID { return mq.GatewayID(d.number(3)) }

func (d *commandGenerator) options() mq.QueueOptions {
	o := d.basicOptions()
	if d.number(1) > 0 {
		return o
	}
	if o.DeadLetters == "" {
		o.DeadLetterExchange = pick(d, "dead exchange", "", "x1", "x3", mq.DefaultExchange)
	}
	if o.DeadLetterExchange != "" || d.number(9) == 0 {
		o.DeadLetterKey = pick(d, "dead key", "", "", mq.EmptyKey, "a.b", "q1", "q2")
	}
	o.MaxBytes = pick[uint64](d, "bytes", 0, 0, 3)
	o.MaxPriority = pick[uint8](d, "priority", 0, 2)
	o.Expires = pick(d, "expires", 0, 0, 0, time.Minute, -1)
	o.AutoDelete, o.SingleActive = d.number(3) == 0, d.number(3) == 0
	if d.number(3) == 0 {
		o.Owner, o.Arguments = d.gatewayConsumer(), "x"
	}
	return o
}

func (d *commandGenerator) exchangeOptions() (o mq.ExchangeOptions) {
	if d.number(1) == 0 {
		o = mq.ExchangeOptions{Alternate: pick(d, "alternate", "", "x1", "x2", "none"), AutoDelete: d.number(2) == 0, Internal: d.number(5) == 0}
	}
	return o
}

func (d *commandGenerator) headers() []table.Field {
	values := []table.Value{table.Text("1"), table.Int(1), table.Int(2), {Type: 'V', Raw: []byte{}}}
	var fields []table.Field
	for _, name := range []string{"a", "b", "x-c", mq.MatchTypes} {
		if i := d.number(len(values)); i < len(values) {
			fields = append(fields, table.Field{Name: name, Value: values[i]})
		}
	}
	if d.number(3) == 0 {
		name := pick(d, "copies", mq.HeaderCC, mq.HeaderBCC)
		fields = append(fields, table.Field{Name: name, Value: table.Array(table.Text(d.key()), table.Text(d.queue()), table.Int(1))})
	}
	return fields
}

// properties returns encoded message properties that contain headers, or sometimes nil.
func (d *commandGenerator) properties() []byte {
	if d.number(2) == 0 {
		return nil
	}
	return table.Append([]byte{0xa0, 0, 4, 't', 'e', 'x', 't'}, d.headers()...)
}

func (d *commandGenerator) arguments() string {
	mode := table.Field{Name: "x-match", Value: table.Text(pick(d, "mode", "all", "any", "any-with-x", "all-with-x", "none"))}
	return string(table.Append(nil, append(d.headers(), mode)...))
}

// publish adds random properties, a priority and a TTL to c half of the time, and sometimes sets
// SkipFull.
func (d *commandGenerator) publish(c mq.Publish) mq.Publish {
	c.SkipFull = d.number(3) == 3
	if c.SkipFull && d.number(9) < 9 {
		c.Number = mq.Number{}
	}
	if d.number(1) == 0 {
		c.Properties, c.Priority = d.properties(), uint8(d.number(3))
		c.TTL = pick(d, "time to live", 0, 0, time.Second, 10*time.Second, -1)
	}
	return c
}

// gatewayCommand returns a random command of a kind that only gateways use.
func (d *commandGenerator) gatewayCommand() mq.Command {
	name := func() string { return pick(d, "name", "q1", "a/b", "a/b/a", "$a/b", "") }
	switch d.number(6) {
	case 0:
		return mq.SetValue{Name: name(), Value: d.properties()}
	case 2: // all non-empty values have the first of these heads
		return mq.ReplaceValue{Name: name(), HeadSum: sha256.Sum256(pick(d, "head", []byte{0xa0, 0}, []byte{0xa0}, nil)), Value: d.properties()}
	case 1:
		return mq.FindValues{Filter: d.pattern(), After: pick(d, "after", "", "", "a/b")}
	}
	if d.number(2) == 0 {
		return mq.KeepAlive{Gateway: d.gateway(), Timeout: pick(d, "silence", 0, 10*time.Second, time.Minute, time.Hour)}
	}
	if d.number(2) == 0 {
		return mq.Unsubscribe{Queue: d.queue(), Consumer: d.gatewayConsumer()}
	}
	return mq.Subscribe{Queue: d.queue(), Consumer: d.gatewayConsumer(), Exclusive: d.number(5) == 0}
}

func (d *commandGenerator) basicOptions() mq.QueueOptions {
	return mq.QueueOptions{
		Contract:      pick(d, "contract", mq.AtLeastOnce, mq.AtLeastOnce, mq.AtLeastOnce, mq.AtMostOnce, mq.EffectivelyOnce, mq.Contract(3)),
		Lease:         pick(d, "lease", 0, 0, 10*time.Second, 13*time.Hour),
		DeliveryLimit: pick[uint32](d, "limit", 0, 1, 2, 3, mq.NoDeliveryLimit),
		DeadLetters:   pick(d, "dead", "", "dead", "dead", "q1", "l1", "none"),
		TTL:           pick(d, "ttl", 0, 0, time.Minute, -1),
		MaxLength:     pick[uint64](d, "length", 0, 0, 3, 5),
		Overflow:      pick(d, "overflow", mq.DropHead, mq.RejectPublish),
	}
}

func (d *commandGenerator) key() string {
	return pick(d, "key", "", "a", "b", "a.b", "a.b.a", "a..b", "a/b", "a/b/a", "$a/b", "a/", "+", "b.a.b")
}

func (d *commandGenerator) pattern() string {
	return pick(d, "pattern", "", "a", "a.b", "a.*", "*.b", "#", "a.#", "#.b", "*.#.b", "#.#", "a*", "a/+", "a/#", "+/b", "#/b", "+", "a/b#")
}

func (d *commandGenerator) label() string {
	return pick(d, "label", "", "", "", "", "", "\xfc", "\xfc", mq.NoLabel)
}

func (d *commandGenerator) producer() mq.Number {
	id := mq.ProducerID(d.number(2))
	return mq.Number{Producer: id, Sequence: uint64(max(0, int(d.sequences[id])+pick(d, "step", 1, 1, 1, 1, 0, 0, -1, 2, -17)))}
}

func (d *commandGenerator) texts() [][]byte {
	n := pick(d, "batch", 1, 1, 1, 2, 3, 0)
	if d.number(60) == 0 {
		return slices.Repeat([][]byte{[]byte("many")}, 200)
	}
	texts := make([][]byte, n)
	for i := range texts {
		texts[i] = []byte{byte('a' + d.number(25))}
	}
	return texts
}

func (d *commandGenerator) someLeases() []mq.Lease {
	leases := make([]mq.Lease, pick(d, "leases", 1, 1, 1, 2, 3, 0))
	for i := range leases {
		if n := len(d.leases); n > 0 && d.number(9) > 0 {
			leases[i] = d.leases[max(0, n-1-d.number(9))]
		} else {
			leases[i] = mq.Lease{Message: uint64(d.number(9)), Attempt: uint32(d.number(3))}
		}
	}
	return leases
}

func (d *commandGenerator) command() mq.Command {
	if d.number(30) > 0 {
		return d.single()
	}
	var b mq.Batch
	for range d.number(3) {
		b.Add(d.single())
	}
	if d.number(2) == 0 {
		return mq.Fenced{Gateway: mq.GatewayID(d.number(3)), Batch: b}
	}
	return b
}

func (d *commandGenerator) single() mq.Command {
	timeout := func() time.Duration { return pick(d, "timeout", 0, 5*time.Second, 12*time.Hour, 13*time.Hour) }
	switch d.number(33) {
	case 0:
		return mq.DeclareQueue{Queue: pick(d, "queue", "q1", "q2", "q3", "l1", ""), Options: d.options()}
	case 1:
		return mq.DeclareQueue{Queue: "dead", Options: mq.QueueOptions{MaxLength: 4}}
	case 2:
		if d.number(3) > 0 {
			return mq.Statistics{Queue: d.queue()}
		}
		return mq.DeleteQueue{Queue: d.queue(), IfUnused: d.number(1) == 0, IfEmpty: d.number(1) == 0,
			Owner: pick(d, "owner", 0, 0, d.gatewayConsumer())}
	case 3:
		return mq.Purge{Queue: d.queue()}
	case 4, 5, 6, 7, 8:
		if n := len(d.numbered); n > 0 && d.number(4) == 0 { // retry, as if the response had been lost
			return d.numbered[max(0, n-1-d.number(20))]
		}
		return d.publish(mq.Publish{Key: d.queue(), Number: d.producer(), Messages: d.texts()})
	case 9, 10:
		return d.publish(mq.Publish{Exchange: pick(d, "exchange", "x1", "x2", "x3", "x4", "none"), Key: d.key(),
			Mandatory: d.number(1) == 0, Number: d.producer(), Messages: d.texts()})
	case 11, 12, 13, 14:
		c := mq.Receive{Queue: d.queue(), Consumer: d.consumer(), Max: pick(d, "max", 0, 1, 1, 2, 3, 100), Lease: timeout()}
		if d.number(2) == 0 {
			c.Consumer, c.Remove = d.gatewayConsumer(), d.number(3) == 0
		}
		return c
	case 15, 16:
		return mq.Acknowledge{Queue: d.queue(), Consumer: d.consumer(), Leases: d.someLeases()}
	case 17:
		return mq.Return{Queue: d.queue(), Consumer: d.consumer(), Leases: d.someLeases()}
	case 18:
		return mq.Reject{Queue: d.queue(), Consumer: d.consumer(), Leases: d.someLeases()}
	case 19:
		return mq.Extend{Queue: d.queue(), Consumer: d.consumer(), Leases: d.someLeases(), Timeout: timeout()}
	case 20:
		return mq.DeclareExchange{Exchange: pick(d, "exchange", "x1", "x2", "x3", ""), Type: mq.ExchangeType(d.number(5)), Options: d.exchangeOptions()}
	case 21, 22:
		return mq.Bind{Exchange: pick(d, "exchange", "x1", "x2", "x3", "none"), Queue: d.queue(), Pattern: d.pattern(), Label: d.label()}
	case 31:
		return mq.Bind{Exchange: "x4", Queue: d.queue(), Pattern: d.arguments()}
	case 32:
		x := pick(d, "from", "x1", "x2", "x3")
		if d.number(3) == 0 {
			return mq.Unbind{Exchange: x, Queue: pick(d, "to", "x2", "x3", "x4"), Pattern: d.pattern(), ToExchange: true, Label: d.label()}
		}
		return mq.Bind{Exchange: x, Queue: pick(d, "to", "x1", "x2", "x3", "x4", "none"), Pattern: d.pattern(), ToExchange: true, Label: d.label()}
	case 33:
		return d.gatewayCommand()
	case 23:
		if d.number(1) > 0 {
			return mq.DescribeProducer{Producer: mq.ProducerID(d.number(2))}
		}
		if d.number(3) > 0 {
			return mq.Unbind{Exchange: pick(d, "exchange", "x1", "x2", "x3"), Queue: d.queue(), Pattern: d.pattern(), Label: d.label()}
		}
		x := pick(d, "exchange", "x1", "x2", "none")
		if d.number(1) == 0 {
			return mq.DescribeExchange{Exchange: x}
		}
		return mq.DeleteExchange{Exchange: x, IfUnused: d.number(1) == 0}
	}
	return d.logCommand()
}

func (d *commandGenerator) logOptions() mq.LogOptions {
	return mq.LogOptions{
		Partitions:  pick[uint32](d, "partitions", 0, 3, 3, 5000),
		RetainCount: pick[uint64](d, "retain", 0, 4, 300),
		RetainAge:   pick(d, "age", 0, 0, time.Minute, -1),
	}
}

func (d *commandGenerator) logCommand() mq.Command {
	group := func() string { return pick(d, "group", "g1", "g1", "g2", "") }
	member := d.member
	if d.number(3) == 0 {
		member.Member = d.consumer()
		member.Generation = uint64(max(0, int(member.Generation)-d.number(1)))
	}
	switch d.number(12) {
	case 0:
		return mq.DeclareLog{Log: pick(d, "log", "l1", "l2", "q1", ""), Options: d.logOptions()}
	case 1:
		if d.number(4) > 0 {
			return mq.DescribeLog{Log: d.logName()}
		}
		return mq.DeleteLog{Log: d.logName()}
	case 2, 3, 4:
		c := mq.Append{Log: d.logName(), Partition: uint32(d.number(3)), Number: d.producer()}
		for _, text := range d.texts() {
			c.Records = append(c.Records, mq.Record{Key: d.key(), Body: text})
		}
		return c
	case 5, 6:
		return mq.Fetch{Log: d.logName(), Partition: uint32(d.number(3)), Offset: uint64(d.number(6)), Max: d.number(3)}
	case 7, 8:
		return mq.Join{Log: d.logName(), Group: group(), Member: d.consumer(), SessionTimeout: pick(d, "session", 0, 10*time.Second, time.Hour)}
	case 9:
		return member
	case 10:
		return mq.Leave{Log: member.Log, Group: member.Group, Member: member.Member}
	case 11:
		return mq.Commit{Log: member.Log, Group: member.Group, Member: member.Member, Generation: member.Generation,
			Partition: uint32(d.number(3)), Offset: uint64(d.number(5))}
	}
	return mq.DescribeGroup{Log: d.logName(), Group: group()}
}

// learn records the leases, group members and sequence numbers that later commands can use.
func (d *commandGenerator) learn(c mq.Command, result any) {
	switch result := result.(type) {
	case mq.Received:
		for _, x := range result.Deliveries {
			d.leases = append(d.leases, x.Lease)
		}
	case mq.Joined:
		j := c.(mq.Join)
		d.member = mq.Heartbeat{Log: j.Log, Group: j.Group, Member: j.Member, Generation: result.Generation}
	case mq.Published:
		d.used(c.(mq.Publish).Number, c, result.Repetition)
	case mq.Appended:
		d.used(c.(mq.Append).Number, c, result.Repetition)
	}
}

func (d *commandGenerator) used(n mq.Number, c mq.Command, r mq.Repetition) {
	if n.Producer != 0 && !r.Duplicate {
		d.sequences[n.Producer] = n.Sequence
		d.numbered = append(d.numbered, c)
	}
}

// TestMachineMatchesReference applies the same random commands to the state machine, a replica
// and the reference implementation. It occasionally replaces the replica with one restored
// from a snapshot.
func TestMachineMatchesReference(t *testing.T) {
	for range testflags.Amount(1, 4) {
		rapid.Check(t, compareWithReference)
	}
}

func compareWithReference(t *rapid.T) {
	machine, replica, naive := mq.New(), mq.New(), new(reference.Machine)
	d := &commandGenerator{t: t, sequences: map[mq.ProducerID]uint64{}}
	clocks := [2]time.Duration{0, pick(d, "clock", time.Hour, mq.KnownTime+time.Hour)} // two servers take turns as leader
	term, newest := uint64(1), uint64(1)
	apply := func(c mq.Command) (answer []byte) {
		command := machine.Stamp(mq.Encode(c), term, clocks[term%2])
		answer = machine.Apply(command)
		require.Equal(t, answer, replica.Apply(command))
		naive.Tick(term, clocks[term%2])
		want := naive.Apply(c)
		require.Equal(t, want, result(c, answer), "%T%+v", c, c)
		require.Equal(t, machine.Hash(), replica.Hash(), "%T%+v", c, c)
		require.Equal(t, naive.String(), machine.Dump(), "%T%+v", c, c)
		d.learn(c, want)
		return answer
	}
	for _, c := range d.setup() {
		apply(c)
	}
	for range rapid.IntRange(1, testflags.Amount(100, 200)).Draw(t, "commands") {
		if d.number(5) == 0 {
			clocks[term%2] += pick(d, "passed", time.Second, 5*time.Second, 10*time.Second, 30*time.Second, time.Minute,
				-time.Minute, 12*time.Hour, 24*time.Hour)
		}
		if d.number(20) == 0 {
			newest++
			term = max(1, newest-uint64(d.number(3))) // may be a stale term
		}
		apply(mq.DescribeProducer{}) // bring the machines' clocks up to date
		before, c := machine.Hash(), d.command()
		if c.ReadOnly() {
			require.Equal(t, result(c, machine.Read(mq.Encode(c))), naive.Apply(c))
		} else {
			require.Equal(t, mq.ErrMalformed, result(c, machine.Read(mq.Encode(c))))
		}
		answer := apply(c)
		publish, _ := c.(mq.Publish)
		isPartial := publish.SkipFull && mq.Code(answer[0]) == mq.ErrQueueFull // apply has checked its effect
		isRejected := answer[0] != 0 && !isPartial
		if isRejected || c.ReadOnly() {
			require.Equal(t, before, machine.Hash(), "%T%+v", c, c)
		}
		decoded, err := mq.Decode(mq.Encode(c))
		require.NoError(t, err)
		require.Equal(t, mq.Encode(c), mq.Encode(decoded))
		if d.number(10) == 0 {
			snapshot := replica.Snapshot()
			require.Equal(t, machine.Snapshot(), snapshot)
			replica = mq.New()
			require.NoError(t, replica.Restore(snapshot))
			require.Equal(t, snapshot, replica.Snapshot())
		}
	}
}
