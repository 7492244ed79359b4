package host

import (
	"fmt"
	"hash/crc32"
	"reflect"

	"github.com/ugorji/go/codec"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// builtInMessages maps wire numbers to the message types of this package, package rsm, Raft and
// Paxos. Released servers depend on these numbers, so they must never change. A new message type
// may use any unused number.
var builtInMessages = map[uint32]node.Message{
	helloNumber: hello{},

	0x9fbc02a9: rsm.Request{},
	0xbbcec3fe: rsm.Reply{},
	0x0f82f48e: rsm.TransferLeadership{},
	0x190152e6: rsm.ChangeMembership{},
	0x43229ddf: rsm.AdminReply{},

	0x24051436: raft.PreVote{},
	0x3a504747: raft.PreVoteReply{},
	0x8a071243: raft.RequestVote{},
	0x1d09322d: raft.RequestVoteReply{},
	0xeab3c920: raft.AppendEntries{},
	0x95643c43: raft.AppendEntriesReply{},
	0x3d4f96f1: raft.Committed{},
	0x3597c873: raft.InstallSnapshot{},
	0x6b8fd9d1: raft.InstallSnapshotReply{},
	0x6fb69115: raft.TimeoutNow{},
	0x832f5fc9: raft.BoundRequest{},
	0xfda25d83: raft.Bound{},

	0x4e51d48a: paxos.Prepare{},
	0xb19a2390: paxos.Promise{},
	0x4a0b79cf: paxos.Accept{},
	0x7637604e: paxos.Accepted{},
	0xbe027943: paxos.Nack{},
	0x0a7dc74f: paxos.Heartbeat{},
	0xab96e34a: paxos.HeartbeatReply{},
	0xda367bd9: paxos.Missing{},
	0x84862848: paxos.Decision{},
	0x2001d9ea: paxos.HandOver{},
	0xe88d8a9e: paxos.Known{},
	0xb232bfe6: paxos.CatchUpRequest{},
	0x3ac009ae: paxos.CatchUp{},
	0xb643c602: paxos.SnapshotChunk{},
	0x57a3e15b: paxos.SnapshotRequest{},
	0x56e1885e: paxos.FillRequest{},
}

const helloNumber = 0x22b6fe5b

// messageTypes is the registry used to encode and decode messages. The encoding is CBOR (RFC 8949),
// with each struct encoded as an array of its exported fields. A later version may therefore append
// fields to a message, but must not remove or reorder them.
type messageTypes struct {
	cbor    codec.CborHandle
	sharing codec.CborHandle // zero-copy variant for large payloads
	numbers map[reflect.Type]uint32
	types   map[uint32]reflect.Type
}

// newMessageTypes returns a registry of the built-in message types and those listed in c.Messages.
func newMessageTypes(c Config) (*messageTypes, error) {
	t := &messageTypes{numbers: make(map[reflect.Type]uint32), types: make(map[uint32]reflect.Type)}
	t.cbor.StructToArray = true
	t.sharing.StructToArray, t.sharing.ZeroCopy = true, true
	for number, m := range builtInMessages {
		if err := t.add(number, reflect.TypeOf(m)); err != nil {
			return nil, err
		}
	}
	t.numbers[reflect.TypeFor[greeting]()] = helloNumber
	for _, m := range c.Messages {
		added := reflect.TypeOf(m)
		if _, numbered := t.numbers[added]; numbered {
			continue
		}
		number := hashOfName(added)
		if n, ok := m.(numberedMessage); ok {
			number = n.MessageNumber()
		}
		if err := t.add(number, added); err != nil {
			return nil, fmt.Errorf("Config.Messages: %w", err)
		}
	}
	return t, nil
}

// numberedMessage is implemented by messages in other packages of this module that specify their
// own wire number, so that the number doesn't change if the type is renamed.
type numberedMessage interface{ MessageNumber() uint32 }

// hashOfName returns the default wire number for a message type. Deriving it from the name ensures
// that servers agree on the numbers even if they register different sets of types.
func hashOfName(t reflect.Type) uint32 {
	if t == nil {
		return 0
	}
	return crc32.ChecksumIEEE([]byte(t.PkgPath() + " " + t.String()))
}

func (t *messageTypes) add(number uint32, added reflect.Type) error {
	if added == nil {
		return fmt.Errorf("message is nil; use a value of the message type")
	}
	if added.Kind() == reflect.Struct {
		for i := range added.NumField() {
			if field := added.Field(i); !field.IsExported() {
				return fmt.Errorf("field %s of %v is not exported and would be lost; export it", field.Name, added)
			}
		}
	}
	if other, used := t.types[number]; used {
		return fmt.Errorf("%v has the same wire number as %v; rename one of them", added, other)
	}
	t.types[number], t.numbers[added] = added, number
	return nil
}

// encoder encodes successive messages into a reusable buffer.
type encoder struct {
	types   *messageTypes
	encoder *codec.Encoder
	payload []byte
}

func (t *messageTypes) newEncoder() *encoder {
	e := &encoder{types: t}
	e.encoder = codec.NewEncoderBytes(&e.payload, &t.cbor)
	return e
}

// encode returns a message's type number and payload. The payload is valid until the next call.
func (e *encoder) encode(m node.Message) (number uint32, payload []byte, err error) {
	if m == (keepAlive{}) {
		return helloNumber, []byte(keepAlivePayload), nil
	}
	number, ok := e.types.numbers[reflect.TypeOf(m)]
	if !ok {
		return 0, nil, fmt.Errorf("message type %T is unknown; add it to Config.Messages", m)
	}
	e.payload = e.payload[:0]
	e.encoder.ResetBytes(&e.payload)
	return number, e.payload, e.encoder.Encode(withoutUnusedFields(m))
}

// withoutUnusedFields omits an appended field if it is zero, so that a message that an earlier
// release could have sent keeps its encoding.
func withoutUnusedFields(m node.Message) any {
	if r, ok := m.(raft.AppendEntriesReply); ok && r.LastMissing == 0 {
		return shortReply{r.Term, r.PrevLogIndex, r.Round, r.MatchIndex, r.ConflictIndex, r.Success, r.Lost}
	}
	return m
}

// shortReply is the layout of raft.AppendEntriesReply in release 0.9.
type shortReply struct {
	Term          raft.Term
	PrevLogIndex  raft.Index
	Round         uint64
	MatchIndex    raft.Index
	ConflictIndex raft.Index
	Success       bool
	Lost          bool
}

// decoder decodes successive messages, reusing its internal state.
type decoder struct {
	types   *messageTypes
	decoder *codec.Decoder
}

func (t *messageTypes) newDecoder() *decoder {
	return &decoder{types: t, decoder: codec.NewDecoderBytes(nil, &t.cbor)}
}

// decode decodes a payload as a message of the given type. The message aliases the payload only if
// the payload is larger than sharedPayload. Without aliasing, the CBOR library would copy the data
// again for every 256 KiB.
func (d *decoder) decode(number uint32, payload []byte) (node.Message, error) {
	messageType, ok := d.types.types[number]
	if !ok {
		return nil, fmt.Errorf("unknown message type %08x", number)
	}
	if number == helloNumber && string(payload) == keepAlivePayload {
		return keepAlive{}, nil
	}
	if number == helloNumber && len(payload) > 1 { // a plain hello is encoded as a one-byte empty array
		messageType = reflect.TypeFor[greeting]()
	}
	m := reflect.New(messageType)
	if len(payload) > sharedPayload {
		d = &decoder{types: d.types, decoder: codec.NewDecoderBytes(nil, &d.types.sharing)}
	}
	d.decoder.ResetBytes(payload)
	if err := d.decoder.Decode(m.Interface()); err != nil {
		return nil, fmt.Errorf("%v: %w", messageType, err)
	}
	if read := d.decoder.NumBytesRead(); read != len(payload) {
		return nil, fmt.Errorf("%v: %d trailing bytes", messageType, len(payload)-read)
	}
	return m.Elem().Interface(), nil
}
