package maelstrom

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func ask(s *services, service, client, format string, arguments ...any) string {
	m := message{body: fmt.Appendf(nil, format, arguments...)}
	return string(encode(s.handle(service, client, m.fields())))
}

func TestLinearizableServices(t *testing.T) {
	s := newServices(rand.New(rand.NewPCG(1, 1)))
	for _, c := range [][2]string{
		{`{"type":"read","key":1}`, `"code":20`},
		{`{"type":"cas","key":1,"from":0,"to":1}`, `"code":20`},
		{`{"type":"cas","key":1,"from":0,"to":{"b":1,"a":2},"create_if_not_exists":true}`, `cas_ok`},
		{`{"type":"cas","key":1,"from":0,"to":1,"create_if_not_exists":true}`, `"code":22`},
		{`{"type":"cas","key":1,"from":{"a":2, "b":1},"to":null}`, `cas_ok`},
		{`{"type":"read","key":1}`, `"value":null`},
		{`{"type":"read","key":"1"}`, `"code":20`},
		{`{"type":"write","key":1,"value":12345678901234567890}`, `write_ok`},
		{`{"type":"read","key":1}`, `"value":12345678901234567890`},
		{`{"type":"delete","key":1}`, `"code":10`},
	} {
		assert.Contains(t, ask(s, "lin-kv", "n1", "%s", c[0]), c[1], c[0])
	}
	assert.Contains(t, ask(s, "lww-kv", "n1", `{"type":"cas","key":1,"from":0,"to":1,"create_if_not_exists":true}`), `"code":20`)
	assert.Contains(t, ask(s, "lin-tso", "n1", `{"type":"ts"}`), `"ts":0`)
	assert.Contains(t, ask(s, "lin-tso", "n2", `{"type":"ts"}`), `"ts":1`)
}

// One node writes increasing numbers while another reads them. Both services may return stale values, but only
// lww-kv may go backwards or miss a node's own writes.
func TestWeaklyConsistentServices(t *testing.T) {
	for service, goesBack := range map[string]bool{"seq-kv": false, "lww-kv": true} {
		s := newServices(rand.New(rand.NewPCG(1, 1)))
		read := func(client string) int {
			var reply struct{ Value int }
			require.NoError(t, json.Unmarshal([]byte(ask(s, service, client, `{"type":"read","key":"x"}`)), &reply))
			return reply.Value
		}
		stale, back, ownStale, last := false, false, false, 0
		for n := 1; n <= 200; n++ {
			ask(s, service, "n1", `{"type":"write","key":"x","value":%d}`, n)
			got := read("n2")
			stale, back, ownStale, last = stale || got < n, back || got < last, ownStale || read("n1") < n, got
		}
		assert.True(t, stale, service)
		assert.Equal(t, goesBack, back, service)
		assert.Equal(t, goesBack, ownStale, service)
		for range 100 {
			last = read("n2")
		}
		for range 20 {
			assert.Equal(t, last, read("n2"), "%s must converge", service)
		}
	}
}

func TestTopologies(t *testing.T) {
	nodes := []string{"a", "b", "c", "d", "e"}
	for name, want := range map[string]string{
		"grid":  "map[a:[d b] b:[e c a] c:[b] d:[a e] e:[b d]]",
		"line":  "map[a:[b] b:[a c] c:[b d] d:[c e] e:[d]]",
		"tree":  "map[a:[b c] b:[a d e] c:[a] d:[b] e:[b]]",
		"tree3": "map[a:[b c d] b:[a e] c:[a] d:[a] e:[b]]",
		"tree4": "map[a:[b c d e] b:[a] c:[a] d:[a] e:[a]]",
		"total": "map[a:[b c d e] b:[a c d e] c:[a b d e] d:[a b c e] e:[a b c d]]",
	} {
		assert.Equal(t, want, fmt.Sprint(topology(name, nodes)), name)
		alone := `{"a":[]}`
		if name == "line" {
			alone = `{}`
		}
		assert.Equal(t, alone, string(encode(topology(name, nodes[:1]))), name)
	}
}

func TestInvalidOptions(t *testing.T) {
	file := func(text string, mode os.FileMode) string {
		path := filepath.Join(t.TempDir(), "node")
		require.NoError(t, os.WriteFile(path, []byte(text), mode))
		return path
	}
	cases := map[string]func(o *Options){
		`--workload: unknown value "brodcast"`: func(o *Options) { o.Workload = "brodcast" },
		"--nemesis: ":                          func(o *Options) { o.Nemesis = []string{"partition", "fire"} },
		"--concurrency: ":                      func(o *Options) { o.Concurrency = "n2" },
		"--availability: ":                     func(o *Options) { o.Availability = "NaN" },
		"--consistency-models: ":               func(o *Options) { o.ConsistencyModels = []string{"nice"} },
		"--rate: invalid value NaN":            func(o *Options) { o.Rate = math.NaN() },
		"limit of 1000000 operations":          func(o *Options) { o.Rate = 50_000 },
		`--nodes: invalid node name "../n1"`:   func(o *Options) { o.Nodes = []string{"../n1"} },
		`--nodes: invalid node name "c1"`:      func(o *Options) { o.Nodes = []string{"c1"} },
		"--bin: required":                      func(*Options) {},
		"does not exist":                       func(o *Options) { o.Bin = "./missing" },
		"is not a wasip1 module": func(o *Options) {
			o.Bin = filepath.Join(t.TempDir(), "node.wasm")
			require.NoError(t, os.WriteFile(o.Bin, nil, 0o644))
		},
	}
	if os.PathSeparator == '/' {
		cases["chmod +x"] = func(o *Options) { o.Bin = file("#!/bin/sh\n", 0o644) }
		cases["Unix line endings"] = func(o *Options) { o.Bin = file("#!/bin/sh\r\n", 0o755) }
		cases["has no shebang line"] = func(o *Options) { o.Bin = file("import sys\n", 0o755) }
	}
	for want, change := range cases {
		o := Defaults()
		change(&o)
		_, err := Test(t.Context(), o)
		assert.ErrorContains(t, err, want)
	}
}

// FuzzFields checks that fieldsOf splits an object in the same way as encoding/json.
func FuzzFields(f *testing.F) {
	for _, seed := range []string{`{}`, `null`, `[{"a":1}]`, `"{"`, `{"a": {"b": [1, {"c": "}"}]}, "d": ",:", "a": null}`, `{"\u0061\"": "\\", "": "\\\"é"}`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		var compact bytes.Buffer
		if json.Compact(&compact, []byte(value)) != nil || !utf8.ValidString(value) {
			return
		}
		var want fields
		_ = json.Unmarshal(compact.Bytes(), &want) // want stays nil unless the value is an object
		require.Equal(t, want, fieldsOf(compact.Bytes()))
		for _, field := range want {
			var wantText string
			_ = json.Unmarshal(field, &wantText) // wantText stays empty unless the field is a string
			assert.Equal(t, wantText, text(field))
		}
	})
}

// FuzzParseMessage checks that any line from a node is either rejected, or can be delivered and replied to.
func FuzzParseMessage(f *testing.F) {
	f.Add(`{"src": "n1", "dest": "lin-kv", "body": {"type": "cas", "msg_id": 1, "key": [1], "to": 1e999, "create_if_not_exists": true}}`)
	f.Add(`{"src":"n1","dest":"c1","body":{"type":"poll_ok","in_reply_to":1,"msgs":{"a":[[1,2],[]]}}}`)
	f.Add(`{"src":1,"body":null}`)
	f.Fuzz(func(t *testing.T, line string) {
		m, err := parseMessage([]byte(line))
		if err != nil {
			return
		}
		m.src, m.dest = "n1", "n2"
		again, err := parseMessage(m.line(1))
		require.NoError(t, err)
		assert.Equal(t, m, again)
		for _, service := range serviceNames {
			encode(newServices(rand.New(rand.NewPCG(1, 1))).handle(service, m.src, m.fields()))
		}
		for _, spec := range workloads {
			for _, want := range spec.replies {
				problemOf(m.fields(), &message{kind: strings.TrimSuffix(m.kind, "_ok"), body: m.body}, want)
			}
		}
	})
}
