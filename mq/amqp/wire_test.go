package amqp_test

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"

	"quorumlab/internal/queue/table"
)

// wire is a raw client that sends arbitrary frames and reports every method that it receives. A
// client library would hide their order and would not send invalid frames. The only frames
// that wire sends automatically are close-ok responses.
type wire struct {
	net.Conn
	name  string
	inbox *inbox
}

// inbox collects the responses for multiple clients.
type inbox struct {
	mu        sync.Mutex
	responses []response
	arrived   chan struct{}
}

func newInbox() *inbox { return &inbox{arrived: make(chan struct{}, 1)} }

func (in *inbox) take() []response {
	in.mu.Lock()
	defer in.mu.Unlock()
	taken := in.responses
	in.responses = nil
	return taken
}

// response is a method received from the server.
type response struct {
	client  string
	channel uint16
	method  string
	fields  []any // strings and uint64s
	content string
}

// methods lists the class and number of each method. For methods that the server sends, it also
// lists the field types: a digit is an integer of that many bytes, and s is a short string.
var methods = map[string]struct {
	class, number uint16
	fields        string
}{
	"connection.start": {10, 10, ""}, "connection.start-ok": {10, 11, ""}, "connection.tune": {10, 30, ""},
	"connection.tune-ok": {10, 31, ""}, "connection.open": {10, 40, ""}, "connection.open-ok": {10, 41, ""},
	"connection.close": {10, 50, "2s22"}, "connection.close-ok": {10, 51, ""},
	"channel.open": {20, 10, ""}, "channel.open-ok": {20, 11, ""}, "channel.flow": {20, 20, ""},
	"channel.flow-ok": {20, 21, "1"}, "channel.close": {20, 40, "2s22"}, "channel.close-ok": {20, 41, ""},
	"exchange.declare": {40, 10, ""}, "exchange.declare-ok": {40, 11, ""}, "exchange.delete": {40, 20, ""},
	"exchange.delete-ok": {40, 21, ""}, "exchange.bind": {40, 30, ""}, "exchange.bind-ok": {40, 31, ""},
	"exchange.unbind": {40, 40, ""}, "exchange.unbind-ok": {40, 51, ""},
	"queue.declare": {50, 10, ""}, "queue.declare-ok": {50, 11, "s44"}, "queue.bind": {50, 20, ""}, "queue.bind-ok": {50, 21, ""},
	"queue.purge": {50, 30, ""}, "queue.purge-ok": {50, 31, "4"}, "queue.delete": {50, 40, ""}, "queue.delete-ok": {50, 41, "4"},
	"queue.unbind": {50, 50, ""}, "queue.unbind-ok": {50, 51, ""},
	"basic.qos": {60, 10, ""}, "basic.qos-ok": {60, 11, ""}, "basic.consume": {60, 20, ""}, "basic.consume-ok": {60, 21, "s"},
	"basic.cancel": {60, 30, "s1"}, "basic.cancel-ok": {60, 31, "s"}, "basic.publish": {60, 40, ""},
	"basic.return": {60, 50, "2sss"}, "basic.deliver": {60, 60, "s81ss"}, "basic.get": {60, 70, ""},
	"basic.get-ok": {60, 71, "81ss4"}, "basic.get-empty": {60, 72, ""}, "basic.ack": {60, 80, "81"},
	"basic.reject": {60, 90, ""}, "basic.recover": {60, 110, ""}, "basic.recover-ok": {60, 111, ""}, "basic.nack": {60, 120, "8"},
	"confirm.select": {85, 10, ""}, "confirm.select-ok": {85, 11, ""},
	"tx.select": {90, 10, ""}, "tx.select-ok": {90, 11, ""}, "tx.commit": {90, 20, ""}, "tx.commit-ok": {90, 21, ""},
	"tx.rollback": {90, 30, ""}, "tx.rollback-ok": {90, 31, ""},
}

var methodNames = func() map[uint32]string {
	names := map[uint32]string{}
	for name, m := range methods {
		names[uint32(m.class)<<16|uint32(m.number)] = name
	}
	return names
}()

type (
	bits     []bool
	fields   []table.Field
	longText string
)

func (f fields) String() string {
	var list []string
	_, dead := table.Find(f, "x-death")
	for _, field := range f {
		if !dead || field.Name != "x-last-death-exchange" && field.Name != "CC" { // Known difference: RabbitMQ sets these two headers differently in dead letters, so omit them
			list = append(list, field.Name+":"+valueText(field.Value))
		}
	}
	slices.Sort(list)
	return "{" + strings.Join(list, " ") + "}"
}

func valueText(v table.Value) string {
	if nested, ok := v.Table(); ok {
		return fields(nested).String()
	}
	if values, ok := v.Array(); ok {
		var list []string
		for _, v := range values {
			list = append(list, valueText(v))
		}
		return fmt.Sprint(list)
	}
	if v.Type == 'T' {
		return "TIME"
	}
	return fmt.Sprintf("%c%q", v.Type, v)
}

func encode(values ...any) (b []byte) {
	for _, v := range values {
		switch v := v.(type) {
		case string:
			b = append(append(b, byte(len(v))), v...)
		case longText:
			b = append(binary.BigEndian.AppendUint32(b, uint32(len(v))), v...)
		case fields:
			b = table.Append(b, v...)
		case bits:
			b = append(b, 0)
			for i, bit := range v {
				if bit {
					b[len(b)-1] |= 1 << i
				}
			}
		default:
			var err error
			if b, err = binary.Append(b, binary.BigEndian, v); err != nil {
				panic(err)
			}
		}
	}
	return b
}

func frameOf(kind byte, channel uint16, payload []byte) []byte {
	return encode(kind, channel, longText(payload), byte(206))
}

func methodFrame(channel uint16, name string, values ...any) []byte {
	m := methods[name]
	return frameOf(1, channel, encode(m.class, m.number, encode(values...)))
}

// contentFrames returns the header and body frames of a message. The properties must begin with
// the property flags.
func contentFrames(channel uint16, properties []byte, body string) []byte {
	return append(frameOf(2, channel, encode(uint16(60), uint16(0), uint64(len(body)), properties)), frameOf(3, channel, []byte(body))...)
}

// handshake returns the requests that open a connection and channel 1. Each has one response.
func handshake(user, password, host string) [][]byte {
	properties := fields{{Name: "capabilities", Value: table.Table(table.Field{Name: "consumer_cancel_notify", Value: table.Bool(true)})}}
	return [][]byte{
		[]byte("AMQP\x00\x00\x09\x01"),
		methodFrame(0, "connection.start-ok", properties, "PLAIN", longText("\x00"+user+"\x00"+password), "en_US"),
		append(methodFrame(0, "connection.tune-ok", uint16(10), uint32(4096*4), uint16(0)), methodFrame(0, "connection.open", host, "", bits{})...),
		methodFrame(1, "channel.open", ""),
	}
}

// logIn opens a connection and channel 1. The inbox receives only the responses that follow.
func logIn(conn net.Conn, name, user, password, host string, in *inbox) (*wire, error) {
	w, from := &wire{conn, name, in}, bufio.NewReader(conn)
	for _, request := range handshake(user, password, host) {
		if _, err := conn.Write(request); err != nil {
			return nil, err
		}
		if _, err := w.read(from); err != nil {
			return nil, err
		}
	}
	go func() {
		defer conn.Close()
		for a, err := w.read(from); err == nil; a, err = w.read(from) {
			if a.method == "channel.close" || a.method == "connection.close" {
				_, _ = conn.Write(methodFrame(a.channel, a.method+"-ok"))
			}
			in.mu.Lock()
			in.responses = append(in.responses, a)
			in.mu.Unlock()
			select {
			case in.arrived <- struct{}{}:
			default:
			}
			if strings.HasPrefix(a.method, "connection.close") {
				return
			}
		}
	}()
	return w, nil
}

func readFrame(from io.Reader) (channel uint16, payload []byte, err error) {
	var head [7]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return 0, nil, err
	}
	payload = make([]byte, binary.BigEndian.Uint32(head[3:])+1)
	_, err = io.ReadFull(from, payload)
	return binary.BigEndian.Uint16(head[1:]), payload[:len(payload)-1], err
}

// read reads a method and its content, if any. The body must fit in a single frame.
func (w *wire) read(from io.Reader) (response, error) {
	channel, b, err := readFrame(from)
	if err != nil {
		return response{}, err
	}
	a := response{client: w.name, channel: channel, method: methodNames[binary.BigEndian.Uint32(b)]}
	a.fields = decode(b[4:], methods[a.method].fields)
	if a.method != "basic.deliver" && a.method != "basic.get-ok" && a.method != "basic.return" {
		return a, nil
	}
	_, header, err := readFrame(from)
	if err != nil {
		return a, err
	}
	var types string
	for i, kind := range "sst11ssss8ssss" {
		if binary.BigEndian.Uint16(header[12:])&(1<<(15-i)) != 0 {
			types += string(kind)
		}
	}
	_, body, err := readFrame(from)
	a.content = fmt.Sprintf(" %s %x%v", body, header[12:14], decode(header[14:], types))
	return a, err
}

func decode(b []byte, types string) (values []any) {
	for _, kind := range types {
		switch kind {
		case 's':
			n := 1 + int(b[0])
			values, b = append(values, string(b[1:n])), b[n:]
		case 't':
			list, rest, _ := table.Cut(b)
			values, b = append(values, fields(list)), rest
		default:
			n := kind - '0'
			values, b = append(values, binary.BigEndian.Uint64(append(make([]byte, 8-n), b[:n]...))), b[n:]
		}
	}
	return values
}

// variable matches text that may differ between servers: generated names, and explanations of
// why a value is invalid.
var variable = regexp.MustCompile(`(amq\.gen-|reply-to\.)[^\s'"\]]+|(PRECONDITION_FAILED - invalid (arg|expiration) '[^']*')( for [^:]*)?: [^"]*`)

// quotes removes an Erlang term from one of RabbitMQ's error messages, and replaces double quotes
// so that they do not end a match of variable early. It also hides the sequence's virtual host
// (see record).
var quotes = strings.NewReplacer("vhost 'v'", "vhost '/'", `<<"quorum">>`, "quorum", `"`, "'")

func (a response) String() string {
	text := fmt.Sprintf("%s.%d %s", a.client, a.channel, a.method)
	for i, f := range a.fields {
		if a.method == "queue.declare-ok" && i == 2 && isQuorum(a.fields[0].(string)) {
			f = "some" // Known difference: RabbitMQ counts quorum queue consumers differently
		}
		if s, ok := f.(string); ok {
			f = fmt.Sprintf("%q", quotes.Replace(s))
		}
		text += fmt.Sprint(" ", f)
	}
	return variable.ReplaceAllString(text+a.content, "$1$2$4")
}
