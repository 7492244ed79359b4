package drill

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"quorumlab/internal/tools/drill/machine"
)

// roles lists the programs that the test binary can run instead of the tests, keyed by its first argument.
var roles = map[string]func(arguments []string){
	machine.Command: func([]string) { must(0, machine.Keep(os.Stdin, os.Stdout)) },
	"toy":           func(a []string) { runToy(a[0], a[1], a[2]) },
	"drill": func(a []string) {
		if a[1] == "shared" {
			probe = noNamespaces
		}
		must(Run(context.Background(), Config{Broker: must(Load(a[0], nil)), Length: Longest, Faults: []string{"pause"}, Out: a[2], Progress: io.Discard}))
	},
}

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && roles[os.Args[1]] != nil {
		roles[os.Args[1]](os.Args[2:])
		return
	}
	minRedeliveryPatience = 3 * time.Second
	os.Exit(m.Run())
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// toy is a minimal MQTT broker with a selectable bug. It writes messages and acknowledgements to a log.
type toy struct {
	bug     string
	mu      sync.Mutex
	log     *os.File
	waiting map[string][]string // by topic
	// consumers allows one consumer per topic at a time. Otherwise, the next consumer could receive a message
	// before handleUnacknowledged has dealt with it.
	consumers map[string]*sync.Mutex
}

func runToy(bug, port, dir string) {
	t := &toy{bug: bug, waiting: make(map[string][]string)}
	t.consumers = map[string]*sync.Mutex{liveQueue: {}, backlogQueue: {}}
	path := "log"
	if bug == "writes-elsewhere" {
		path = dir + "/elsewhere"
	}
	if bug == "writes-elsewhere" { // only an irrelevant file is written to the data directory
		go func() {
			for range time.Tick(20 * time.Millisecond) {
				must(0, os.WriteFile("diary", []byte("got a message"), 0o600))
			}
		}()
	}
	t.log = must(os.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600))
	restarted := false
	for lines := bufio.NewScanner(t.log); lines.Scan(); restarted = true {
		topic, body, _ := strings.Cut(lines.Text(), " ")
		t.apply(topic, body)
	}
	switch {
	case bug == "never-starts", bug == "never-restarts" && restarted:
		fmt.Println("out of cheese")
		os.Exit(7)
	case bug == "daemon":
		return
	case bug == "invents" && restarted:
		t.apply(liveQueue, "\x1b[2J<script>\xff")
	case bug == "repeats" && restarted:
		t.apply(backlogQueue, t.waiting[backlogQueue][len(t.waiting[backlogQueue])-1])
	case bug == "holds-back" && restarted: // as if a dead consumer still held the messages
		held := t.waiting[backlogQueue]
		delete(t.waiting, backlogQueue)
		time.AfterFunc(2*time.Second, func() {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.waiting[backlogQueue] = append(t.waiting[backlogQueue], held...)
		})
	case !restarted && bug == "stops-delivering":
		t.bug = ""
	}
	listener := must(net.Listen("tcp", "127.0.0.1:"+port))
	fmt.Println("the toy is ready")
	for {
		go t.serve(must(listener.Accept()))
	}
}

// apply appends a message to the topic, or removes the topic's first message if body is empty.
func (t *toy) apply(topic, body string) {
	if body != "" {
		t.waiting[topic] = append(t.waiting[topic], body)
	} else if len(t.waiting[topic]) > 0 {
		t.waiting[topic] = t.waiting[topic][1:]
	}
}

// store logs a message, and calls confirm.
func (t *toy) store(topic, body string, confirm func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.apply(topic, body)
	if t.bug != "never-writes" {
		must(fmt.Fprintln(t.log, topic, body))
	}
	switch t.bug {
	case "never-syncs":
		confirm()
	case "never-confirms":
	case "syncs-after-confirming":
		confirm()
		must(0, t.log.Sync())
	case "never-syncs-folder", "syncs-folder":
		t.replaceLog()
		confirm()
	default:
		t.mu.Unlock() // consumers need not wait for the disk
		must(0, t.log.Sync())
		confirm()
		t.mu.Lock()
	}
}

// replaceLog writes the waiting messages to a new file, and renames it over the log.
func (t *toy) replaceLog() {
	var text bytes.Buffer
	for topic, bodies := range t.waiting {
		for _, body := range bodies {
			fmt.Fprintln(&text, topic, body)
		}
	}
	must(0, t.log.Close())
	t.log = must(os.Create("new"))
	must(t.log.Write(text.Bytes()))
	must(0, t.log.Sync())
	must(0, os.Rename("new", "log"))
	if t.bug == "syncs-folder" {
		syncPath(".")
	}
}

func syncPath(path string) {
	f := must(os.Open(path))
	defer f.Close()
	must(0, f.Sync())
}

// handleUnacknowledged deals with a message whose consumer disconnected without acknowledging it.
func (t *toy) handleUnacknowledged(topic, body string) {
	switch t.bug {
	case "drops-unacknowledged":
		t.acknowledge(topic, body)
	case "redelivers-late": // as NATS does
		t.acknowledge(topic, body)
		time.AfterFunc(2*time.Second, func() { t.store(topic, body, func() {}) })
	}
}

// serve handles one connection, keeping at most one unacknowledged message in flight.
func (t *toy) serve(c net.Conn) {
	defer c.Close()
	in := make(chan packets.ControlPacket, 10)
	go func() {
		defer close(in)
		for p, err := packets.ReadPacket(c); err == nil; p, err = packets.ReadPacket(c) {
			in <- p
		}
	}()
	topic, sent := "", ""
	defer func() {
		if sent != "" {
			t.handleUnacknowledged(topic, sent)
		}
		if topic != "" {
			t.consumers[topic].Unlock()
		}
	}()
	for {
		t.mu.Lock()
		if waiting := t.waiting[topic]; sent == "" && len(waiting) > 0 && t.bug != "stops-delivering" {
			sent = waiting[0]
			_ = (&packets.PublishPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Publish, Qos: 1}, TopicName: topic, MessageID: 1, Payload: []byte(sent)}).Write(c)
		}
		t.mu.Unlock()
		var p packets.ControlPacket
		select {
		case p = <-in:
		case <-time.After(10 * time.Millisecond):
			continue
		}
		switch p := p.(type) {
		case *packets.ConnectPacket:
			_ = packets.NewControlPacket(packets.Connack).Write(c)
		case *packets.SubscribePacket:
			topic = p.Topics[0]
			t.consumers[topic].Lock()
			_ = (&packets.SubackPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Suback}, MessageID: p.MessageID, ReturnCodes: []byte{1}}).Write(c)
		case *packets.UnsubscribePacket:
			_ = (&packets.UnsubackPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Unsuback}, MessageID: p.MessageID}).Write(c)
		case *packets.PublishPacket:
			t.store(p.TopicName, string(p.Payload), func() {
				_ = (&packets.PubackPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Puback}, MessageID: p.MessageID}).Write(c)
			})
		case *packets.PubackPacket:
			t.acknowledge(topic, sent)
			sent = ""
		case *packets.PingreqPacket:
			_ = packets.NewControlPacket(packets.Pingresp).Write(c)
		default:
			return
		}
	}
}

// acknowledge removes a message, unless another connection has already done so.
func (t *toy) acknowledge(topic, body string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if waiting := t.waiting[topic]; len(waiting) > 0 && waiting[0] == body {
		t.apply(topic, "")
		if t.bug != "never-writes" {
			must(fmt.Fprintln(t.log, topic))
		}
	}
}

func noNamespaces() machine.Abilities {
	missing := errors.New("it needs luck")
	return machine.Abilities{Partition: missing, Power: missing}
}
