package experiment

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"quorumlab/internal/queue/mqtt"
	"quorumlab/node"
	"quorumlab/sim"
)

const mqttStory = `A publisher sends 100 messages to a broker, which forwards them to a subscriber. Each hop uses one of MQTT's
quality-of-service (QoS) levels, and the experiment counts every packet sent.

- qos=0: PUBLISH. One packet, with no delivery guarantee.
- qos=1: PUBLISH, PUBACK. Two packets, with at-least-once delivery.
- qos=2: PUBLISH, PUBREC, PUBREL, PUBCOMP. Four packets, with exactly-once delivery.

With loss=P, each packet is lost with probability P, and unacknowledged packets are retransmitted after 100 ms. QoS 0
then loses messages, QoS 1 delivers some twice, and QoS 2 does neither. Retransmission raises the cost of each packet
and its acknowledgement to 1/(1-P)² + 1/(1-P) packets on average, and QoS 2 needs two such exchanges. At QoS 1, the
broker cannot recognise a retransmitted message, so it forwards both copies. With sub=Q, the subscriber requests a
different QoS level from the publisher, and the lower of the two applies.

Exercise: what would at-least-once delivery cost if messages were acknowledged in batches of ten?`

var mqttQoS = Experiment{
	Name:   "mqtt-qos",
	Title:  "packets per delivery, losses and duplicates, by quality-of-service level",
	Source: "MQTT Version 5.0, OASIS 2019, §4.3",
	Story:  mqttStory,
	Trials: 20,
	Cases:  []string{"qos=0", "qos=1", "qos=2", "qos=2,sub=1", "qos=0,loss=0.1", "qos=1,loss=0.1", "qos=2,loss=0.1"},
	Family: "qos=Q[,sub=Q][,loss=P][,subscribers=N] with Q from 0 to 2, P up to 0.5, N up to 20",
	parse:  parseMQTT,
}

// exchange is one case of the mqtt-qos experiment: the QoS levels of the publisher and subscribers,
// the packet loss rate and the number of subscribers.
type exchange struct {
	qos, sub    mqtt.QoS
	loss        float64
	subscribers int
}

func parseMQTT(name string) (c Case, err error) {
	values, err := parseSettings(name, []string{"qos=", "sub=", "loss=", "subscribers="}, map[string]string{"subscribers": "1", "loss": "0"})
	if err != nil {
		return c, err
	}
	if values["qos"] == "" {
		return c, errors.New("qos is missing")
	}
	if values["sub"] == "" {
		values["sub"] = values["qos"]
	}
	qos, err := parseCount("qos", values["qos"], 0, 2)
	if err != nil {
		return c, err
	}
	sub, err := parseCount("sub", values["sub"], 0, 2)
	if err != nil {
		return c, err
	}
	e := exchange{qos: mqtt.QoS(qos), sub: mqtt.QoS(sub)}
	if e.subscribers, err = parseCount("subscribers", values["subscribers"], 1, 20); err != nil {
		return c, err
	}
	if e.loss, err = strconv.ParseFloat(values["loss"], 64); err != nil || !(e.loss >= 0 && e.loss <= 0.5) {
		return c, fmt.Errorf("loss: invalid value %q; want a number from 0 to 0.5", values["loss"])
	}
	return Case{limit: 10_000, width: mqttColumns, measure: e.measure, rows: e.rows}, nil
}

// These constants are the column indexes of the measurements that each trial of this experiment
// records.
const (
	firstHopColumn = iota // packets between publisher and broker
	lastHopColumn         // packets between broker and subscribers
	publishedColumn
	arrivedColumn   // deliveries to subscribers
	missingColumn   // messages that never reached a subscriber
	duplicateColumn // duplicate deliveries to subscribers
	mqttColumns
)

const (
	mqttMessages     = 100
	mqttRetryTimeout = 100 * time.Millisecond
)

// measure runs one trial.
func (e exchange) measure(seed uint64, values []float64) error {
	// Use a constant latency so that packets arrive in order, as they would over TCP.
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(5 * time.Millisecond), Loss: e.loss}})
	const broker, publisher = 1, 1001
	var subscribers []node.ID
	for i := range e.subscribers {
		subscribers = append(subscribers, node.ID(publisher+1+i))
	}
	w.AddServer(func(env node.Env) node.Handler {
		return mqtt.NewBroker(env, publisher, subscribers, e.sub, mqttRetryTimeout)
	})
	source := &mqttPublisher{qos: e.qos}
	w.AddClient(func(env node.Env) node.Handler {
		source.env, source.hop = env, mqtt.NewSender(env, broker, mqttRetryTimeout)
		return source
	})
	for range subscribers {
		w.AddClient(func(env node.Env) node.Handler {
			got := make(map[string]bool)
			values[missingColumn] += mqttMessages
			return &mqttSubscriber{hop: mqtt.NewReceiver(env, broker, func(p mqtt.Publish) {
				values[arrivedColumn]++
				if got[p.Payload] {
					values[duplicateColumn]++
				} else {
					values[missingColumn]--
				}
				got[p.Payload] = true
			})}
		})
	}
	w.Observe(observer(func(ev *sim.Event) {
		if ev.Machine == publisher || ev.Peer == publisher {
			values[firstHopColumn]++
		} else {
			values[lastHopColumn]++
		}
	}), sim.Sent)
	values[publishedColumn] = mqttMessages
	// Allow ten extra minutes, which is enough for thousands of retransmissions.
	if err := w.Run(mqttMessages*mqttInterval + 10*time.Minute); err != nil {
		return err
	}
	if n := source.hop.InFlight(); n > 0 {
		return fmt.Errorf("%d messages are still in flight", n)
	}
	return nil
}

// rows compares the packet and delivery counts with the values that the MQTT specification implies.
func (e exchange) rows(s Sample) []Row {
	packets := []float64{1, 2, 4}
	count := func(column int) float64 { return sum(s.Column(column)) }
	last := min(e.qos, e.sub)
	first := count(firstHopColumn) / count(publishedColumn)
	onward := count(lastHopColumn) / (count(publishedColumn) * float64(e.subscribers))
	if e.loss == 0 {
		return []Row{
			exactRow("messages per delivery, publisher to broker", first, packets[e.qos]),
			exactRow("messages per delivery, broker to subscriber", onward, packets[last]),
			exactRow("lost", count(missingColumn), 0),
			exactRow("delivered twice", count(duplicateColumn), 0),
		}
	}
	// taken is the mean number of times that the broker forwards each message, allowing for loss at
	// QoS 0 and duplicates at QoS 1.
	taken := []float64{1 - e.loss, 1 / (1 - e.loss), 1}[e.qos]
	rows := []Row{
		relativeRow("messages per message published, publisher to broker", first, packetsOf(e.qos, e.loss), 0.05),
		relativeRow("messages per message published, broker to subscriber", onward, taken*packetsOf(last, e.loss), 0.05),
		exactRow("lost", count(missingColumn), 0),
		exactRow("delivered twice", count(duplicateColumn), 0),
	}
	if last == 0 {
		rows[2] = atLeast("lost, at least", count(missingColumn), 1)
	}
	if e.qos == 1 || last == 1 { // QoS 1 does not detect retransmissions
		rows[3] = atLeast("delivered twice, at least", count(duplicateColumn), 1)
	}
	return rows
}

// packetsOf returns the expected number of packets needed to deliver a message if each packet is
// lost with probability p. A packet and its acknowledgement both arrive with probability (1-p)², so
// on average the packet is sent 1/(1-p)² times and the acknowledgement 1/(1-p) times. QoS 2 needs
// two such exchanges.
func packetsOf(qos mqtt.QoS, loss float64) float64 {
	exchange := 1/((1-loss)*(1-loss)) + 1/(1-loss)
	return []float64{1, exchange, 2 * exchange}[qos]
}

// mqttInterval is the interval between published messages.
const mqttInterval = 20 * time.Millisecond

// mqttPublisher publishes messages at a fixed interval and retransmits unacknowledged packets.
type mqttPublisher struct {
	silentMachine
	env       node.Env
	hop       *mqtt.Sender
	qos       mqtt.QoS
	published int
}

// The publisher's timers, for sending the next message and for retransmission.
const (
	publishTimer node.Timer = iota
	resendTimer
)

// Start implements node.Handler.
func (p *mqttPublisher) Start() {
	p.env.SetTimer(publishTimer, mqttInterval)
	p.env.SetTimer(resendTimer, mqttRetryTimeout)
}

// Timeout implements node.Handler.
func (p *mqttPublisher) Timeout(t node.Timer) {
	if t == resendTimer {
		p.hop.Resend()
		p.env.SetTimer(resendTimer, mqttRetryTimeout)
		return
	}
	p.published++
	p.hop.Publish(fmt.Sprint("message ", p.published), p.qos)
	if p.published < mqttMessages {
		p.env.SetTimer(publishTimer, mqttInterval)
	}
}

// Receive implements node.Handler.
func (p *mqttPublisher) Receive(_ node.ID, m node.Message) { p.hop.Receive(m) }

// mqttSubscriber adapts an mqtt.Receiver to the node.Handler interface.
type mqttSubscriber struct {
	silentMachine
	hop *mqtt.Receiver
}

// Receive implements node.Handler.
func (s *mqttSubscriber) Receive(_ node.ID, m node.Message) { s.hop.Receive(m) }
