// Package mqstory follows messages between clients and a broker, and tells what happened to each:
//
//	17 published, confirmed, delivered, acknowledgement lost, delivered again, acknowledged
//
// It has three parts, which can be used alone. A [Decoder] turns the bytes of one connection into
// events. A [Tap] applies one to a net.Conn, and can break the connection at a chosen event. A [Story]
// collects the events of all connections and words them. Nothing here has a goroutine or a clock.
//
// A message is known by its body. So one that a client publishes again stays the same message.
package mqstory

// Step is a step in the life of a message.
type Step int

const (
	Published     Step = iota + 1 // by a client
	Confirmed                     // to its publisher
	Refused                       // the broker has told the publisher that it didn't store it
	Returned                      // to its publisher, because it reached no queue
	Delivered                     // to a consumer
	Acknowledged                  // by a consumer
	Requeued                      // by a consumer
	Rejected                      // by a consumer, for good
	Abandoned                     // its consumer's channel or connection has ended without settling it
	Committed                     // a Kafka group has sent an offset; the event has no body
	CommitRefused                 // the broker has refused that offset
	Concluded                     // a Kafka transaction has been committed; the event has no body
	Aborted                       // the same for an aborted one
	UnknownTag                    // an AMQP consumer has settled a delivery that it doesn't have; Offset is the tag
)

// Event is a step of a message, as a connection shows it.
type Event struct {
	Step Step
	Body string
	// Place is where a consumer gets the message from: a queue, or a Kafka topic. For MQTT, it is the client.
	Place string
	// Lost means that the connection broke before the other side heard of the step.
	Lost bool
	// Unanswered means that the client has asked for no confirmation, or will send no acknowledgement.
	Unanswered bool
	// Once marks steps of MQTT's QoS 2.
	Once bool

	// Only for Kafka:
	Transaction string // the transactional ID
	Group       string // of a commit
	Member      string // that sends a commit outside a transaction
	Partition   int32
	Offset      int64
}

// Decoder follows one connection from its first byte.
type Decoder interface {
	// Next reads the first frame of data, which goes to the broker or comes from it. It returns the
	// frame's length, or zero if it is incomplete.
	Next(toBroker bool, data []byte) (length int, events []Event)
	// End returns the events that the end of the connection causes.
	End() []Event
}

// open holds the events that wait for an answer, in their order, with the number that the answer will have.
type open []numbered

type numbered struct {
	number uint64
	Event
}

// resolve removes the event with a number, or all up to it, and returns them as another step.
func (o *open) resolve(step Step, number uint64, multiple bool) (answered []Event) {
	kept := (*o)[:0]
	for _, n := range *o {
		if n.number == number || multiple && (n.number < number || number == 0) {
			n.Step = step
			answered = append(answered, n.Event)
		} else {
			kept = append(kept, n)
		}
	}
	*o = kept
	return answered
}

// fields reads big-endian fields. Behind the end, it returns zeros; the server refuses such frames.
type fields []byte

func (f *fields) take(n int) []byte {
	n = min(n, len(*f))
	taken := (*f)[:n]
	*f = (*f)[n:]
	return taken
}

func (f *fields) number(bytes int) (n uint64) {
	for _, b := range f.take(bytes) {
		n = n<<8 | uint64(b)
	}
	return n
}

// text reads a string behind its length.
func (f *fields) text(lengthBytes int) string { return string(f.take(int(f.number(lengthBytes)))) }
