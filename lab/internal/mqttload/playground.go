package mqttload

import (
	"fmt"
	"strconv"
	"time"

	"quorumlab/internal/queue/mqtt"
	"quorumlab/internal/simulation/picture"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// PlaygroundClients is the number of clients in the playground: one publisher and three
// subscribers.
const PlaygroundClients = 4

var (
	qosField      = []picture.Field{{Label: "QoS", Value: "2", Choices: []string{"0", "1", "2"}}}
	publishVerb   = &picture.Verb{Name: "publish", Label: "Publish", Rank: 1, Fields: qosField}
	subscribeVerb = &picture.Verb{Name: "subscribe", Label: "Add a subscriber", Rank: 2, Fields: qosField}
	loseVerb      = &picture.Verb{Name: "lose", Label: "Lose a packet", Rank: 3, Fields: []picture.Field{
		{Label: "packet", Value: "PUBLISH", Choices: []string{"PUBLISH", "PUBACK", "PUBREC", "PUBREL", "PUBCOMP"}},
	}}
	killVerb = &picture.Verb{Name: picture.KillLeader.Name, Label: "Crash the broker", Rank: picture.KillLeader.Rank}

	// Verbs lists the actions that a user can trigger on each playground client.
	Verbs = picture.Verbs{"C1": {publishVerb, loseVerb}, "C2": {loseVerb}, "C3": {subscribeVerb, loseVerb}, "C4": {subscribeVerb, loseVerb}}
)

// playground is the driver for the mqtt-playground scenario. Each machine's handler survives a
// crash, which simulates a persistent session (MQTT 5.0 §4.1).
type playground struct {
	*driver
	handlers map[node.ID]node.Handler
	broker   *mqtt.Broker
	losing   map[loss]bool
}

// loss requests that the next packet of a given type between a client and the broker be dropped.
type loss struct {
	client node.ID
	packet string
}

// NewPlayground returns a driver for a single mqtt-playground run.
func NewPlayground(ctx workload.Context) workload.Driver {
	config := Config{Subscribed: 2, Subscribers: 1, Patience: time.Second}
	return &playground{driver: newDriver(config, ctx), handlers: make(map[node.ID]node.Handler), losing: make(map[loss]bool)}
}

// Server implements workload.Service.
func (p *playground) Server(env node.Env) node.Handler {
	if p.broker == nil {
		p.broker = p.driver.Server(env).(*mqtt.Broker)
	}
	return session{p.broker, p, env}
}

// Client implements workload.Driver.
func (p *playground) Client(number int, _ workload.Load) node.Factory {
	return func(env node.Env) node.Handler {
		if p.handlers[env.ID()] == nil {
			p.handlers[env.ID()] = p.driver.Client(number, workload.Load{})(env)
		}
		return session{p.handlers[env.ID()], p, env}
	}
}

// session wraps a handler to perform the user's actions and drop the packets that the user has
// selected.
type session struct {
	node.Handler
	playground *playground
	env        node.Env
}

func (session) TakesActions() {}

func (s session) String() string { return s.playground.broker.String() }

func (s session) Receive(from node.ID, m node.Message) {
	p, id := s.playground, s.env.ID()
	number, step := int(id-workload.ClientID(0)), picture.Via("", "", sim.Name(id))
	verb, values := Verbs.Read(id, m)
	_, subscribed := p.subscriptions[number]
	switch l := (loss{max(from, id), packetName(m)}); {
	case verb == publishVerb:
		payload := fmt.Sprintf("m%d", len(p.order)+1)
		p.publish(payload, level(values[0]))
		p.senders[0].Publish(payload, level(values[0]))
	case verb == subscribeVerb && !subscribed:
		p.subscriptions[number] = subscription{level(values[0]), len(p.order)}
		p.broker.Subscribe(id, level(values[0]))
		s.env.Note(step.Says("%s subscribes with a maximum QoS of %s.", sim.Name(id), values[0]))
	case verb == loseVerb:
		p.losing[loss{id, values[0]}] = true
		s.env.Note(step.Says("The next %s between %s and the broker will be lost.", values[0], sim.Name(id)))
	case p.losing[l]:
		delete(p.losing, l)
	case l.packet != "":
		s.Handler.Receive(from, m)
	}
}

func level(text string) mqtt.QoS {
	qos, _ := strconv.Atoi(text) // text is always one of the field's choices
	return mqtt.QoS(qos)
}

// Narrate implements picture.Narrated.
func (p *playground) Narrate(b *picture.Board) picture.Narrator {
	n := newNarrator(p.driver, b, p)
	b.Invite("Nothing is stored anywhere until you publish a message.")
	return n
}

// offers returns the actions that are currently available to the user.
func (p *playground) offers() []picture.Part {
	publisher := workload.ClientID(1)
	all := []picture.Part{picture.Offer(publisher, publishVerb), picture.Offer(publisher, loseVerb), picture.Offer(p.Servers[0], killVerb)}
	for number, spare := 2, true; number <= PlaygroundClients; number++ {
		if _, subscribed := p.subscriptions[number]; subscribed {
			all = append(all, picture.Offer(workload.ClientID(number), loseVerb))
		} else if spare {
			all, spare = append(all, picture.Offer(workload.ClientID(number), subscribeVerb)), false
		}
	}
	return all
}
