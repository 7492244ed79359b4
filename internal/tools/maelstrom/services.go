package maelstrom

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/node"
)

var serviceNames = []string{"lin-kv", "seq-kv", "lww-kv", "lin-tso"}

// services is the simulated machine that hosts Maelstrom's built-in services, such as lin-kv.
type services struct {
	workload.Idle
	directory
	env       node.Env
	random    *rand.Rand
	seed      uint64
	last      time.Duration // time of the most recent request
	lin       map[string]string
	seq       sequentialStore
	lww       map[string]*[lwwReplicas]version
	timestamp int

	used      []string       // names of the services that have received a request
	responses []weakResponse // responses from seq-kv and lww-kv
}

// weakResponse records a response from a service that is allowed to return stale data.
type weakResponse struct {
	at        time.Duration
	to        node.ID
	request   *message
	key       string
	got, want json.RawMessage // the actual and up-to-date replies; nil if they are the same
}

// version is one version of a key's value, as canonical JSON. An empty value means that the key
// does not exist.
type version struct {
	number int
	value  string
}

func newServices(random *rand.Rand) *services {
	return &services{
		random: random, seed: random.Uint64(), lin: make(map[string]string), lww: make(map[string]*[lwwReplicas]version),
		seq: sequentialStore{versions: make(map[string][]version), seen: make(map[string]int)},
	}
}

func (s *services) Receive(from node.ID, received node.Message) {
	m, is := received.(*message)
	if !is {
		return
	}
	// Reseed from the current time, so that a request's random choices stay the same when shrinking
	// removes other requests.
	if now := s.env.Now(); now != s.last {
		s.last, s.random = now, rand.New(rand.NewPCG(s.seed, uint64(now)))
	}
	request := m.fields()
	if !slices.Contains(s.used, m.dest) {
		s.used = append(s.used, m.dest)
	}
	key := canonical(request["key"])
	newest, isWeak := s.newest(m.dest, key)
	reply := s.handle(m.dest, m.src, request)
	if isWeak {
		a := weakResponse{at: s.last, to: from, request: m, key: key}
		fresh, _ := applyToKey(request, newest)
		if !reflect.DeepEqual(reply, fresh) {
			a.got, a.want = encode(reply), encode(fresh)
		}
		s.responses = append(s.responses, a)
	}
	reply["in_reply_to"] = request["msg_id"]
	if m.kind != "error" { // never reply to an error, which could start an endless exchange
		s.env.Send(s.machine(m.src), newMessage(m.dest, m.src, reply))
	}
}

// newest returns the latest value of a key. The isWeak result reports whether the service is
// allowed to return an older value.
func (s *services) newest(service, key string) (value string, isWeak bool) {
	switch {
	case service == "seq-kv":
		return s.seq.valueAfter(key, s.seq.changes), true
	case service == "lww-kv" && s.lww[key] != nil:
		return slices.MaxFunc(s.lww[key][:], func(a, b version) int { return a.number - b.number }).value, true
	}
	return "", false
}

// staleResponseDuring describes a stale service response that may have affected one of the calls,
// for appending to a failure report. It ignores a response if the node queried the same key again
// before the call ended.
func (s *services) staleResponseDuring(calls []*call) string {
	for _, c := range slices.Backward(calls) {
		askedAgain := make(map[[2]string]bool)
		for _, a := range slices.Backward(s.responses) {
			if a.at < c.recorded.Called || a.at > c.recorded.Ended || a.to != s.machine(c.node) {
				continue
			}
			service := a.request.dest
			if a.got != nil && !askedAgain[[2]string{service, a.key}] {
				return fmt.Sprintf("\nAt %.4fs, %s sent %s a stale reply. %s\n  request:           %s\n  reply:             %s\n  up-to-date reply:  %s",
					a.at.Seconds(), service, c.node, weaknesses[service], excerpt(a.request.body, 200), excerpt(a.got, 200), excerpt(a.want, 200))
			}
			askedAgain[[2]string{service, a.key}] = true
		}
	}
	return ""
}

var weaknesses = map[string]string{
	"seq-kv": "This is allowed: a node is guaranteed to see only the changes that precede its own most recent write to any key.",
	"lww-kv": "This service may return stale data at any time, and may lose writes.",
}

func (s *services) handle(service, client string, request fields) (reply object) {
	key := canonical(request["key"])
	switch service {
	case "lin-kv":
		reply, s.lin[key] = applyToKey(request, s.lin[key])
	case "seq-kv":
		reply = s.seq.apply(s.random, client, key, request)
	case "lww-kv":
		reply = s.applyToReplica(key, request)
	default:
		if text(request["type"]) != "ts" {
			return errorBody(notSupported, "lin-tso only knows the type ts")
		}
		reply = object{"type": "ts_ok", "ts": s.timestamp}
		s.timestamp++
	}
	return reply
}

func errorBody(code int, text string) object {
	return object{"type": "error", "code": code, "text": text}
}

// applyToKey applies a request to a key's current value, and returns the reply and the new value.
func applyToKey(request fields, value string) (reply object, next string) {
	switch kind := text(request["type"]); {
	case kind == "write":
		return object{"type": "write_ok"}, canonical(request["value"])
	case kind != "read" && kind != "cas":
		return errorBody(notSupported, "a key-value service only knows the types read, write and cas"), value
	case value == "" && (kind == "read" || !isTrue(request["create_if_not_exists"])):
		return errorBody(keyDoesNotExist, "key does not exist"), value
	case kind == "read":
		return object{"type": "read_ok", "value": json.RawMessage(value)}, value
	case value != "" && value != canonical(request["from"]):
		return errorBody(preconditionFailed, fmt.Sprintf("current value %s is not %s", value, canonical(request["from"]))), value
	}
	return object{"type": "cas_ok"}, canonical(request["to"])
}

// isTrue reports whether value is truthy in Clojure.
func isTrue(value json.RawMessage) bool {
	return !slices.Contains([]string{"", "null", "false"}, string(value))
}

// sequentialStore implements seq-kv, which is sequentially consistent but not linearizable. A
// request that changes nothing may observe a stale state, but never a state older than one that the
// same client has already observed.
type sequentialStore struct {
	changes  int
	versions map[string][]version
	seen     map[string]int // number of changes that each client has observed
}

// staleChanges is the maximum number of updates by which a read from Maelstrom's sequentially
// consistent store, seq-kv, may lag behind. It matches Maelstrom's limit.
const staleChanges = 31

func (s *sequentialStore) apply(random *rand.Rand, client, key string, request fields) object {
	oldest := max(s.seen[client], s.changes-staleChanges)
	s.seen[client] = oldest + random.IntN(s.changes-oldest+1)
	old := s.valueAfter(key, s.seen[client])
	if reply, next := applyToKey(request, old); next == old {
		return reply
	}
	reply, next := applyToKey(request, s.valueAfter(key, s.changes))
	s.changes++
	versions := s.versions[key]
	s.seen[client], s.versions[key] = s.changes, append(versions[max(len(versions)-staleChanges, 0):], version{s.changes, next})
	return reply
}

func (s *sequentialStore) valueAfter(key string, changes int) (value string) {
	for _, v := range s.versions[key] {
		if v.number <= changes {
			value = v.value
		}
	}
	return value
}

const lwwReplicas = 2

// applyToReplica implements lww-kv. Each request goes to a random replica. Before each request, one
// replica may receive another replica's version and keep the later of the two. As a result, reads
// can be stale or go back in time, and writes can be lost.
func (s *services) applyToReplica(key string, request fields) object {
	if s.lww[key] == nil {
		s.lww[key] = new([lwwReplicas]version)
	}
	delete(request, "create_if_not_exists") // Maelstrom's lww-kv does not support this option
	replicas := s.lww[key]
	if from, to := s.random.IntN(lwwReplicas), s.random.IntN(lwwReplicas); replicas[from].number > replicas[to].number {
		replicas[to] = replicas[from]
	}
	i := s.random.IntN(lwwReplicas)
	reply, next := applyToKey(request, replicas[i].value)
	if next != replicas[i].value || reply["type"] == "write_ok" { // Lamport clock, with ties broken by replica index
		replicas[i] = version{(replicas[i].number/lwwReplicas+1)*lwwReplicas + i, next}
	}
	return reply
}
