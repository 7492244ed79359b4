package main

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/check"
	"quorumlab/internal/tools/drill"
	"quorumlab/internal/tools/hunt"
	"quorumlab/internal/tools/maelstrom"
	"quorumlab/internal/tools/seeded"
	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

// TestJSONFieldsAreKept checks that the commands still print every released JSON field. The
// runs use the backup protocol because its behaviour never changes.
func TestJSONFieldsAreKept(t *testing.T) {
	testflags.OnlySlow(t)
	const nearlyFixed = `{"scenario":"duels","protocol":"synod","verdict":"violation","judge":"inside","invariant":"Agreement","times":9,"runs":9,"seed":1,"commit":"c","clean":1}`
	fields := make(map[string]bool)
	for _, c := range []struct {
		command string
		code    int
	}{
		{"list --json", exitOK},
		{"run swarm --protocol backup --seed 6 --json --out " + t.TempDir(), exitViolation},
		{"run queue-swarm --protocol backup --seed 13 --json", exitViolation},
		{"run steady --protocol backup --seed 2 --json --schedule " + released + "/schedule.json", exitViolation},
		{"run swarm --protocol backup --seed 16 --seeds 2 --json", exitViolation},
		{"replay --json " + released + "/swarm-backup-15-shrunk.json", exitViolation},
		{"shrink --json --runs 5 --out " + t.TempDir() + "/small.json " + released + "/swarm-backup-15-shrunk.json", exitOK},
		{"compare steady cost --json --out " + t.TempDir(), exitOK},
		{"experiment raft-figure-16 --case 12-24 --trials 5 --json", exitOK},
		{"story figure-8 --json", exitOK},
		{"explore synod --depth 3 --json", exitOK},
		{"check --json --model log " + released + "/queue-swarm-backup-11-history.jsonl", exitViolation},
		{"check --json --model list-append ../../linearizability/histories/testdata/transactions/lists.jsonl", exitViolation},
		{"check --json --model rw-register " + historyFile(t, `{"client":2,"op":"txn","in":[["r","x"]],"out":[["r","x",7]],"call":0,"return":6,"outcome":"ok"}`), exitViolation},
		{"check --json --model register " + historyFile(t, `{"client":1,"op":"read","out":7,"call":0,"return":6,"outcome":"ok"}`), exitViolation},
		{"replay --json " + released + "/insync-swarm-insync-4-replay.json", exitOK},
		{"replay --json " + released + "/mqtt-swarm-mqtt-1-replay.json", exitOK},
		{"run duels --json", exitOK},
		{"run steady --set duration=1s --set faults=crash,start=500ms,target=all --json", exitOK}, // this run's summary includes a note
		{"run transactions --json", exitOK},
		{"run swarm --protocol backup --seed 16 --seeds 2 --json --results " + copyOfReleased(t, "swarm-backup-results.jsonl"), exitViolation},
		{"replay --json " + released + "/queue-swarm-backup-13-shrunk.json", exitViolation},
		{"merge --json --open " + copyOfReleased(t, "open-failures.jsonl") + " " + released + "/swarm-backup-results-v2.jsonl " + released + "/duels-synod-results.jsonl", exitViolation},
		{"merge --json " + released + "/queue-swarm-backup-results.jsonl", exitViolation},
		{"merge --json --open " + historyFile(t, nearlyFixed) + " " + released + "/duels-synod-results.jsonl", exitOK},
		{"when --json --runs 70 " + released + "/swarm-backup-15-shrunk.json", exitOK},
		{"bugs --list --json", exitOK},
		{"experiment list --json", exitOK},
		{"explore synod --walks 2 --depth 3 --json", exitOK},
		{"replay --json " + release03 + "/kafka-swarm-raft-3-replay.json", exitOK},
		{"replay --json " + release03 + "/queue-swarm-paxos-3-replay.json", exitOK},
		{"check --json " + release03 + "/maelstrom/history.jsonl", exitViolation},
		{"check --json --model total-queue " + release03 + "/drill/history.jsonl.gz", exitOK},
		{"compare steady --vary servers=3,5 --measure p50 --set duration=1s --seeds 3 --json --out " + t.TempDir(), exitOK},
		{"compare leader-crash --protocol backup --measure p50 --json --out " + t.TempDir(), exitViolation},
		{"compare steady --measure p50 --set duration=1s --seeds 3 --shard 1/2 --json --results " + t.TempDir() + "/part.jsonl", exitOK},
		{"merge --json " + release04 + "/sweep-1.jsonl", exitViolation},
		{"merge --json " + release04 + "/study-1.jsonl", exitUnknown},
		{"merge --json --out " + t.TempDir() + " " + releasedShards(release04, "study"), exitOK},
		{"merge --json " + releasedShards(release04, "test"), exitViolation},
		{"merge --json " + releasedShards(release05, "sweep"), exitViolation},
		{"merge --json " + releasedShards(release05, "test"), exitViolation},
		{"merge --json --out " + t.TempDir() + " " + releasedShards(release05, "views"), exitOK},
		{"merge --json " + releasedShards(release07, "sweep"), exitViolation},
		{"merge --json --out " + t.TempDir() + " " + releasedShards(release07, "operations"), exitOK},
		{"merge --json --out " + t.TempDir() + " " + releasedShards(release07, "regions"), exitOK},
		{"merge --json " + releasedShards(release08, "sweep"), exitUnknown},
		{"merge --json --out " + t.TempDir() + " " + releasedShards(release08, "backlog"), exitOK},
		{"merge --json --out " + t.TempDir() + " " + releasedShards(release08, "timeline"), exitOK},
		{"merge --json --out " + t.TempDir() + " " + releasedShards(release09, "timing"), exitOK},
		{"compare queue-simple --set duration=4s --set faults=crash,start=1s,end=2s,target=all --measure backlog --timeline --protocol raft --seeds 3 --json --out " + t.TempDir(), exitOK},
		{"compare leader-crash --set servers=3 --measure p50,throughput --why --distribution --timeline --seeds 3 --json --out " + t.TempDir(), exitOK},
	} {
		arguments := strings.Fields(c.command)
		code, out, complaint := call(arguments...)
		require.Equal(t, c.code, code, "%s: %s", c.command, complaint)
		for d := json.NewDecoder(strings.NewReader(out)); d.More(); {
			var value any
			require.NoError(t, d.Decode(&value), c.command)
			addFields(fields, arguments[0]+" ", value)
		}
	}
	bugs, err := json.Marshal(hunt.Report{
		Bugs: []hunt.BugRow{{All: []hunt.Catch{{Sentences: []string{""}, Unshrunk: "?"}}, Error: "?"}}, Clean: []hunt.CleanRow{{Set: []string{""}}},
	})
	require.NoError(t, err)
	var value any
	require.NoError(t, json.Unmarshal(bugs, &value))
	addFields(fields, "bugs ", value)
	assertListKept(t, "json.txt", slices.Sorted(maps.Keys(fields)))
}

// dataObjects matches the paths of objects whose keys depend on the run, such as the machines
// that a fault affected.
var dataObjects = regexp.MustCompile(`(marks|/evidence/(hits|hitRuns|ignored|notes|linearizable|faults\[\]/(machines|experiment/hits)))$`)

// addFields adds the path and type of a JSON value, and of everything nested in it, to fields.
// It skips the keys of objects that match dataObjects, and null, which has no type.
func addFields(fields map[string]bool, path string, value any) {
	switch v := value.(type) {
	case nil:
		return
	case map[string]any:
		if !dataObjects.MatchString(path) {
			for name, part := range v {
				addFields(fields, strings.TrimSuffix(path, "/")+"/"+name, part)
			}
		}
		fields[path+" object"] = true
	case []any:
		for _, part := range v {
			addFields(fields, path+"[]", part)
		}
		fields[path+" array"] = true
	default:
		fields[fmt.Sprintf("%s %T", path, value)] = true
	}
}

// TestJSONTypesAreKept inspects the Go types, in order to cover fields that are omitted when
// empty and commands that are too slow to run.
func TestJSONTypesAreKept(t *testing.T) {
	fields := make(map[string]bool)
	for name, value := range map[string]any{
		"bugs":        hunt.Report{},
		"check":       check.Result{},
		"drill":       drill.Result{},
		"maelstrom":   maelstrom.Report{},
		"run":         lab.Summary{},
		"sweep":       lab.Sweep{},
		"swarm":       lab.Swarm{},
		"queue-swarm": lab.QueueSwarm{},
		"compare":     comparison.Summary{},
		"merge":       mergeReport{},
		"test":        seeded.Report{},
	} {
		addTypeFields(fields, name+" ", reflect.TypeOf(value))
	}
	assertListKept(t, "json-types.txt", slices.Sorted(maps.Keys(fields)))
}

// addTypeFields is like addFields, but takes a Go type instead of a value. The parents argument
// lists the enclosing types, so that recursive types terminate.
func addTypeFields(fields map[string]bool, path string, t reflect.Type, parents ...reflect.Type) {
	implements := reflect.PointerTo(t).Implements
	kind := "float64"
	switch {
	case slices.Contains(parents, t):
		return
	case t.Kind() == reflect.Pointer:
		addTypeFields(fields, path, t.Elem(), parents...)
		return
	case t.Kind() == reflect.Interface, implements(reflect.TypeFor[json.Marshaler]()):
		kind = "any"
	case t.Kind() == reflect.String, implements(reflect.TypeFor[encoding.TextMarshaler]()):
		kind = "string"
	case t.Kind() == reflect.Bool:
		kind = "bool"
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		kind = "array"
		addTypeFields(fields, path+"[]", t.Elem(), parents...)
	case t.Kind() == reflect.Map:
		kind = "object"
		addTypeFields(fields, path+"/*", t.Elem(), parents...)
	case t.Kind() == reflect.Struct:
		kind = "object"
		for field := range t.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if field.Anonymous && name == "" {
				addTypeFields(fields, path, field.Type, append(parents, t)...)
			} else if field.IsExported() && name != "-" {
				addTypeFields(fields, path+"/"+cmp.Or(name, field.Name), field.Type, append(parents, t)...)
			}
		}
	}
	fields[path+" "+kind] = true
}

// TestHTTPFieldsAreKept checks the fields of the HTTP API's responses, and its metric names.
func TestHTTPFieldsAreKept(t *testing.T) {
	testflags.OnlySlow(t)
	p := serveDataDir(t, unpackDataDir(t, release03, "raft", 0), "raft")
	p.dial().declare("current", nil) // once this returns, the server has applied its log
	fields := make(map[string]bool)
	for _, request := range []string{
		"GET /api/overview", "GET /api/cluster-name", "GET /api/whoami", "GET /api/nodes", "GET /api/vhosts",
		"GET /api/aliveness-test/%2F", "GET /api/health/checks/alarms", "GET /api/definitions",
		"GET /api/queues", "GET /api/queues?page=1", "GET /api/queues/%2F/orders", "GET /api/exchanges", "GET /api/bindings",
		`POST /api/queues/%2F/orders/get {"count":1,"ackmode":"ack_requeue_true","encoding":"auto"}`,
		`POST /api/exchanges/%2F/shop/publish {"routing_key":"order.new","payload":"17","payload_encoding":"string"}`,
	} {
		parts := append(strings.Fields(request), "")
		status, answer := p.request(parts[0], parts[1], parts[2])
		require.Equal(t, http.StatusOK, status, "%s: %s", request, answer)
		var value any
		require.NoError(t, json.Unmarshal([]byte(answer), &value), request)
		addFields(fields, parts[1]+" ", value)
	}
	_, metrics := p.request("GET", "/metrics", "")
	for line := range strings.Lines(metrics) {
		if metric, ok := strings.CutPrefix(line, "# TYPE "); ok {
			fields["/metrics "+strings.TrimSpace(metric)] = true
		}
	}
	assertListKept(t, "http.txt", slices.Sorted(maps.Keys(fields)))
}
