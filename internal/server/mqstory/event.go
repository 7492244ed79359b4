// Package mqstory traces messages between clients and a broker, and produces a timeline for each
// message:
//
//	17 published, confirmed, delivered, acknowledgement lost, delivered again, acknowledged
//
// The package has three components, which can be used independently. A [Decoder] converts the bytes
// of one connection into events. A [Tap] applies a decoder to a net.Conn, and can break the
// connection at a chosen event. A [Story] collects the events from all connections and formats
// them. The package starts no goroutines and does not read the clock.
//
// Messages are identified by their bodies, so a message that a client republishes counts as the
// same message.
package mqstory

// Step is a stage in the lifecycle of a message.
type Step int

const (
	Published     Step = iota + 1 // a client published the message
	Confirmed                     // the broker confirmed the message to its publisher
	Refused                       // the broker told the publisher that the message was not stored
	Returned                      // the broker returned the message to its publisher as unroutable
	Delivered                     // the broker delivered the message to a consumer
	Acknowledged                  // a consumer acknowledged the message
	Requeued                      // a consumer returned the message to its queue
	Rejected                      // a consumer rejected the message without requeueing it
	Abandoned                     // the consumer's channel or connection closed before it settled the message
	Committed                     // a Kafka consumer sent an offset commit; the event has no body
	CommitRefused                 // the broker rejected an offset commit
	Concluded                     // a Kafka transaction was committed; the event has no body
	Aborted                       // a Kafka transaction was aborted; the event has no body
	UnknownTag                    // an AMQP consumer settled an unknown delivery tag, which is stored in Offset
)

// Event is a step in a message's lifecycle, as observed on one connection.
type Event struct {
	Step Step
	Body string
	// Place is the queue or Kafka topic from which a consumer receives the message. For MQTT, it is
	// the client ID.
	Place string
	// Lost reports that the connection broke before the event's frame reached the other side.
	Lost bool
	// Unanswered reports that the publisher did not request a confirmation, or that the consumer
	// does not send acknowledgements.
	Unanswered bool
	// Once reports that the message uses MQTT QoS 2.
	Once bool

	// The remaining fields apply only to Kafka.
	Transaction string // transactional ID
	Group       string // consumer group of an offset commit
	Member      string // group member that sent a non-transactional commit
	Partition   int32
	Offset      int64
}

// Decoder decodes the traffic on one connection, starting from the first byte.
type Decoder interface {
	// Next decodes the first frame in data; toBroker specifies its direction. It returns the
	// frame's length and events, or zero if the frame is incomplete.
	Next(toBroker bool, data []byte) (length int, events []Event)
	// End returns the events caused by closing the connection.
	End() []Event
}

// open lists, in order, the publishes that await a confirmation or the deliveries that await a
// settlement. Each has the number, such as a delivery tag, by which the response will refer to it.
type open []numbered

type numbered struct {
	number uint64
	Event
}

// resolve handles a confirmation or settlement. It removes the pending event with the given number
// or, if multiple is set, all events up to that number, and returns them with Step set to the
// outcome.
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

// fields reads big-endian fields from a frame. Reads past the end return zero values, which is
// harmless because the server rejects truncated frames.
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

// text reads a length-prefixed string.
func (f *fields) text(lengthBytes int) string { return string(f.take(int(f.number(lengthBytes)))) }
