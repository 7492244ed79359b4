package programs

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"quorumlab/sim"
)

// kind says what a record is about.
type kind uint8

// The simulator tells the programs:
const (
	boot       kind = iota + 1 // Life of machine ID begins, with an empty disk if Number is 1
	kill                       // Life ends
	powerFails                 // the disk of Life, which has ended, loses unsynced data; all of it if Number is 1
	pause                      // Life stops for a while
	resume                     // Life goes on
	clock                      // the clock of Life is Number nanoseconds ahead, and drifts at the rate whose bits are ID
	diskState                  // faults change the disk to Disk
	connected                  // ID is connected
	accepted                   // ID is a new connection from Data to port Number
	arrived                    // Data arrived on ID
	finished                   // nothing more will arrive on ID
	broken                     // ID is broken, with error Number
	credit                     // ID may send Number bytes more
	datagram                   // Data, which begins with the sender's address, arrived at port Number
	synced                     // sync ID ended, with error Number
	perform                    // a client performs the operation Data, with number ID
	arm                        // trap ID of Life is the sim.CrashPoint in Data, or is removed
)

// The programs tell the simulator:
const (
	listen    kind = iota + 101 // Life accepts connections at port Number, from all machines if ID is fromAll
	unlisten                    // no longer
	dial                        // ID connects from port Number to Data
	send                        // Data is sent on ID
	shutdown                    // nothing more will be sent on ID
	hangUp                      // ID is closed
	abort                       // ID is closed, with data that was not read
	congested                   // the buffer of ID is full if Number is 1, and otherwise has room again
	transmit                    // the datagram Data, which begins with the destination, is sent from port Number
	syncing                     // sync ID begins
	response                    // the outcome of operation ID is Number, with Data
	exit                        // the program has ended, with Data as the reason and Number as its exit code
	leads                       // the program leads in term ID, if Number is 1
	output                      // the program has printed Data
	trapped                     // trap ID has struck after call Number of the line of source in Data; see hook.Strike for further lines
)

// These are about whole programs and their checks.
const (
	terminate kind = iota + 61 // the simulator sends Life the signal Number, and kills it if it goes on
	upgrade                    // the next life of this machine runs the next version
	check                      // Life runs Check
	retire                     // the hub ends the process of a child
	failed                     // a program has broken the invariant in the first line of Data
	reached                    // the assertion Data was called, and was true if Number is 1
	published                  // Data is a key with Number bytes, and its value
	checked                    // Check has returned
)

var kindNames = map[kind]string{
	listen: "listen", unlisten: "stop listening", dial: "connect", send: "send", shutdown: "send the end", hangUp: "close",
	failed: "fail", reached: "reach an assertion", published: "publish", checked: "end Check",
	abort: "reset", congested: "change its window",
	transmit: "send a datagram", syncing: "sync", response: "answer", exit: "exit", leads: "lead", output: "print",
	trapped: "reach a crash point",
}

// String describes what a program did.
func (r record) String() string { return fmt.Sprintf("%s %.200q", kindNames[r.Kind], r.Data) }

// fromAll is the ID in a listen record if not only the machine itself can connect.
const fromAll = 1

// record is one thing that happened on one side of the border between simulator and programs.
type record struct {
	Kind   kind
	Life   int32 // a machine from one boot to its end
	ID     uint64
	Number int64
	Data   []byte
	Disk   sim.DiskState // only for diskState

	Goroutine uint64 // that did it
	Function  uint64 // where the goroutine began
}

// batch is what programs did at one moment.
type batch struct {
	Turn uint64 // of the world, see sim.Driver
	At   time.Duration
	All  []record
}

// never is after the end of any run.
const never = time.Duration(1<<63 - 1)

// pack encodes d, with the length in front.
func (b batch) pack(buf []byte) []byte {
	buf = append(buf[:0], 0, 0, 0, 0)
	buf = binary.AppendUvarint(buf, b.Turn)
	buf = binary.AppendVarint(buf, int64(b.At))
	for _, r := range b.All {
		buf = append(buf, byte(r.Kind))
		buf = binary.AppendUvarint(buf, uint64(r.Life))
		buf = binary.AppendUvarint(buf, r.ID)
		buf = binary.AppendVarint(buf, r.Number)
		buf = binary.AppendUvarint(buf, r.Goroutine)
		buf = binary.AppendUvarint(buf, r.Function)
		buf = binary.AppendUvarint(buf, uint64(len(r.Data)))
		buf = append(buf, r.Data...)
	}
	binary.LittleEndian.PutUint32(buf, uint32(len(buf)-4))
	return buf
}

var errTruncated = errors.New("a record ends too early")

// unpack decodes what pack wrote, without the length. The records keep parts of b.
func unpack(buf []byte) (b batch, err error) {
	signed := func() int64 {
		v, n := binary.Varint(buf)
		if n <= 0 {
			err = errTruncated
			return 0
		}
		buf = buf[n:]
		return v
	}
	unsigned := func() uint64 {
		v, n := binary.Uvarint(buf)
		if n <= 0 {
			err = errTruncated
			return 0
		}
		buf = buf[n:]
		return v
	}
	b.Turn, b.At = unsigned(), time.Duration(signed())
	for err == nil && len(buf) > 0 {
		r := record{Kind: kind(buf[0])}
		buf = buf[1:]
		r.Life = int32(unsigned())
		r.ID = unsigned()
		r.Number = signed()
		r.Goroutine, r.Function = unsigned(), unsigned()
		length := unsigned()
		if length > uint64(len(buf)) {
			err = errTruncated
		}
		if err == nil {
			r.Data, buf = buf[:length:length], buf[length:]
			b.All = append(b.All, r)
		}
	}
	return b, err
}

// receive reads what pack wrote.
func receive(r io.Reader) (batch, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return batch{}, err
	}
	b := make([]byte, binary.LittleEndian.Uint32(head[:]))
	if _, err := io.ReadFull(r, b); err != nil {
		return batch{}, fmt.Errorf("%w: %w", errTruncated, err)
	}
	return unpack(b)
}
