package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/check"
)

const (
	enqueueA = `{"client":0,"op":"enqueue","in":"a","out":null,"call":1,"return":2,"outcome":"ok"}` + "\n"
	enqueueB = `{"client":0,"op":"enqueue","in":"b","out":null,"call":3,"return":4,"outcome":"ok"}` + "\n"
	dequeueB = `{"client":1,"op":"dequeue","out":"b","call":5,"return":6,"outcome":"ok"}` + "\n"
	dequeueA = `{"client":1,"op":"dequeue","out":"a","call":7,"return":8,"outcome":"ok"}` + "\n"
	sendAB   = `{"client":0,"op":"send","in":"a","out":0,"call":1,"return":2,"outcome":"ok"}` + "\n" +
		`{"client":0,"op":"send","in":"b","out":null,"call":3,"return":4,"outcome":"ok"}` + "\n"
	pendingDequeue = `{"client":2,"op":"dequeue","call":5,"outcome":"unknown"}` + "\n"
	writeA         = `{"client":0,"op":"write","in":"a","out":null,"call":1,"return":2,"outcome":"ok"}` + "\n"
	backwards      = `{"client":0,"op":"read","out":null,"call":3,"return":2,"outcome":"ok"}` + "\n"
)

func historyFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "history.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
	return path
}

func TestCheckVerdicts(t *testing.T) {
	for _, c := range []struct {
		name, model, content string
		code                 int
		judge                string
		core                 int
	}{
		{"in order", "queue", enqueueA + enqueueB + dequeueA, exitOK, "monitor", 0},
		{"out of order", "queue", enqueueA + enqueueB + dequeueB + dequeueA, exitViolation, "monitor", 3},
		{"out of order, none lost", "total-queue", enqueueA + enqueueB + dequeueB + dequeueA, exitOK, "monitor", 0},
		{"lost", "total-queue", enqueueA + pendingDequeue, exitViolation, "monitor", 1},
		{"possibly taken by a pending dequeue", "queue", enqueueA + pendingDequeue, exitOK, "monitor", 0},
		{"unexpected", "total-queue", dequeueB, exitViolation, "monitor", 1},
		{"poll returns swapped records", "log", sendAB + `{"client":1,"op":"poll","out":[[0,"b"],[1,"a"]],"call":9,"return":10,"outcome":"ok"}` + "\n",
			exitViolation, "monitor", 2},
		{"register", "register", writeA, exitOK, "monitor", 0},
		{"duplicate value", "queue", enqueueA + strings.Replace(enqueueB, `"b"`, `"a"`, 1), exitOK, "porcupine", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := historyFile(t, c.content)
			code, out, complaint := call("check", path, "--model", c.model, "--json")
			assert.Equal(t, c.code, code, complaint)
			assert.Empty(t, complaint)
			var j check.Result
			require.NoError(t, json.Unmarshal([]byte(out), &j))
			assert.Equal(t, map[int]string{exitOK: "ok", exitViolation: "violation"}[c.code], j.Verdict)
			assert.Equal(t, c.model, j.Model)
			assert.Equal(t, c.judge, j.Judge)
			assert.Equal(t, strings.Count(c.content, "\n"), j.Operations)
			assert.Equal(t, strings.Count(c.content, `"unknown"`), j.Unknown)
			assert.NotNil(t, j.Core)
			assert.Len(t, j.Core, c.core)
			if c.code == exitViolation { // the violation core must be a well-formed history that violates the model by itself
				core := ""
				for _, line := range j.Core {
					core += string(line) + "\n"
				}
				code, _, complaint := call("check", historyFile(t, core), "--model", c.model)
				assert.Equal(t, exitViolation, code, complaint)
			}
		})
	}
}

func TestCheckExplainsLostMessages(t *testing.T) {
	_, out, _ := call("check", historyFile(t, enqueueA+pendingDequeue), "--model", "total-queue")
	assert.Contains(t, out, `The enqueue("a") by client 0 was acknowledged at 2, but no dequeue returned the message.`)
	_, out, _ = call("check", historyFile(t, dequeueB), "--model", "total-queue")
	assert.Contains(t, out, `The dequeue by client 1 returned "b" at 6, but no operation enqueued that message.`)
}

func TestCheckBadInput(t *testing.T) {
	for _, c := range []struct {
		name, model, content, want string
	}{
		{"empty", "queue", "", "line 1: the file is empty"},
		{"return before call", "register", writeA + backwards, "line 2: return time 2 is earlier than call time 3"},
		{"unsupported operation", "queue", enqueueA + strings.Replace(writeA, `"client":0`, `"client":9`, 1), "line 2: op: the queue model does not support write"},
		{"no model", "", enqueueA, `--model: required; use --model queue if messages must stay in order, or --model total-queue`},
		{"no such model", "stack", enqueueA, `--model: unknown model "stack"`},
		{"unknown operation name", "queue", `{"client":1,"op":"pull","out":"a","call":1,"return":2,"outcome":"ok"}` + "\n", "use --operations pull=NAME"},
		{"line too long", "queue", enqueueA + strings.Repeat("x", 1_000_000), "line 2: longer than"},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, out, complaint := call("check", historyFile(t, c.content), "--model", c.model)
			assert.Equal(t, exitUsage, code)
			assert.Empty(t, out)
			assert.Equal(t, 1, strings.Count(complaint, "\n"), complaint)
			assert.Contains(t, complaint, c.want)
		})
	}
	for arguments, want := range map[string]string{
		"check --model queue":                                              "one file, but got 0",
		"check nowhere.jsonl --model queue":                                "nowhere.jsonl",
		"check nowhere.jsonl other --model queue":                          "one file, but got 2",
		"check nowhere.jsonl --model queue --jason":                        "--jason",
		"check nowhere.jsonl --model queue --consistency eventual":         `--consistency: unknown level "eventual"; want one of linearizable, sequential`,
		"check nowhere.jsonl --model total-queue --consistency sequential": "--consistency: does not apply to the total-queue model",
		"check nowhere.jsonl --model queue --timeout 0s":                   "--timeout: invalid value 0s; want a positive",
		"check nowhere.jsonl --model queue --annotations nowhere":          "--annotations: open nowhere",
	} {
		code, _, complaint := call(strings.Fields(arguments)...)
		assert.Equal(t, exitUsage, code)
		assert.Contains(t, complaint, want)
	}
}

func TestCheckWritesViolationCore(t *testing.T) {
	path := historyFile(t, enqueueA+enqueueB+dequeueB+dequeueA)
	dir := filepath.Join(t.TempDir(), "out")
	code, out, complaint := call("check", path, "--model", "queue", "--out", dir)
	require.Equal(t, exitViolation, code, complaint)
	assert.Contains(t, out, "violation")
	text, err := os.ReadFile(filepath.Join(dir, "core.txt"))
	require.NoError(t, err)
	assert.Contains(t, string(text), `enqueue("a")`)
	html, err := os.ReadFile(filepath.Join(dir, "core.html"))
	require.NoError(t, err)
	assert.Contains(t, string(html), "<html")
	entries := resultsIn(t, dir)
	assert.Len(t, entries, 8)
	history := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
	own := filepath.Join(dir, "check-"+history+"-queue-linearizable.html")
	assert.Contains(t, out, "For details, open "+own)
	assert.FileExists(t, own)
	for _, name := range []string{"core.png", "core.svg", "core.pdf", "core-porcupine.html"} {
		assert.FileExists(t, filepath.Join(dir, name))
	}
}

func TestCheckDrawsLinearizableHistory(t *testing.T) {
	const increment = `{"client":1,"op":"incr","in":2,"out":2,"call":1,"return":2,"outcome":"ok"}`
	for _, c := range []struct{ model, history, label string }{
		{"queue", enqueueA + dequeueA, "dequeue() → a"},
		{"counter", increment, "incr(2) → 2"},
	} {
		dir := t.TempDir()
		code, _, complaint := call("check", historyFile(t, c.history), "--model", c.model, "--out", dir)
		require.Equal(t, exitOK, code, complaint)
		slide, err := os.ReadFile(filepath.Join(dir, "history.svg"))
		require.NoError(t, err)
		assert.Contains(t, string(slide), c.label)
		for _, name := range []string{"history.png", "history.pdf", "history-porcupine.html"} {
			assert.FileExists(t, filepath.Join(dir, name))
		}
	}
}

func TestCheckShowsAnnotations(t *testing.T) {
	path := historyFile(t, enqueueA+enqueueB+dequeueB+dequeueA)
	notes := historyFile(t, `{"lane":"faults","description":"isolate S1","start":2,"end":6}`+"\n\n"+
		`{"lane":"leaders","description":"S2 leads","start":3}`+"\n")
	dir := filepath.Join(t.TempDir(), "out")
	code, _, complaint := call("check", path, "--model", "queue", "--out", dir, "--annotations", notes)
	require.Equal(t, exitViolation, code, complaint)
	html, err := os.ReadFile(filepath.Join(dir, "core.html"))
	require.NoError(t, err)
	assert.Contains(t, string(html), "S2 leads")
	picture, err := os.ReadFile(filepath.Join(dir, "core.svg"))
	require.NoError(t, err)
	assert.Contains(t, string(picture), "isolate S1")
	assert.Contains(t, string(picture), "leader change")

	_, _, complaint = call("check", path, "--model", "queue", "--annotations", historyFile(t, `{"lane":"faults","start":100,"end":200}`))
	assert.Contains(t, complaint, "no annotation falls within the history's time range")

	for content, want := range map[string]string{
		`{"description":"x","start":2}`:                       "line 1: lane: missing",
		`{"lane":"x","description":"x"}`:                      "line 1: start: missing",
		"\n" + `{"lane":"x","start":2,"end":1}`:               "line 2: end: 1 is before start 2",
		`{"lane":"x","start":2,"stop":1}`:                     "unknown field",
		`{"lane":"x","start":"soon","description":"nothing"}`: "line 1",
	} {
		code, _, complaint := call("check", path, "--model", "queue", "--annotations", historyFile(t, content))
		assert.Equal(t, exitUsage, code)
		assert.Contains(t, complaint, want)
	}
}

const (
	writeB        = `{"client":0,"op":"write","in":"b","call":3,"return":4,"outcome":"ok"}` + "\n"
	staleA        = `{"client":1,"op":"read","out":"a","call":5,"return":6,"outcome":"ok"}` + "\n"
	laterStaleA   = `{"client":1,"op":"read","out":"a","call":7,"return":8,"outcome":"ok"}` + "\n"
	freshB        = `{"client":1,"op":"read","out":"b","call":5,"return":6,"outcome":"ok"}` + "\n"
	unwrittenRead = `{"client":99,"op":"read","out":"thin air","call":5,"return":6,"outcome":"ok"}` + "\n"
	writeOne      = `{"client":%d,"op":"write","in":"%d","call":%d,"return":%d,"outcome":"ok"}` + "\n"
)

func TestCheckSequential(t *testing.T) {
	for content, want := range map[string]int{writeA + writeB + staleA: exitOK, writeA + writeB + freshB + laterStaleA: exitViolation} {
		path := historyFile(t, content)
		code, _, _ := call("check", path, "--model", "register")
		assert.Equal(t, exitViolation, code)
		code, out, complaint := call("check", path, "--model", "register", "--consistency", "sequential", "--json", "--out", t.TempDir())
		assert.Equal(t, want, code, complaint)
		assert.Contains(t, out, `"judge":"search"`)
		assert.Equal(t, want == exitViolation, strings.Contains(out, "It should have returned"), out)
	}
}

func TestCheckerFlag(t *testing.T) {
	path := historyFile(t, writeA+writeB+staleA)
	for checker, want := range map[string]string{"fast": " s)", "porcupine": "by Porcupine)", "both": "by Porcupine and the fast checker)"} {
		code, out, _ := call("check", path, "--checker", checker)
		assert.Equal(t, exitViolation, code)
		assert.Contains(t, out, want)
	}
	code, out, _ := call("run", "steady", "--checker", "porcupine", "--json")
	assert.Equal(t, exitOK, code)
	assert.Contains(t, out, `"Porcupine":`)
	for _, arguments := range [][]string{
		{"check", path, "--checker", "slow"},
		{"check", path, "--checker", "both", "--consistency", "sequential"},
		{"check", path, "--checker", "both", "--model", "total-queue"},
		{"run", "steady", "--checker", "slow"},
	} {
		code, _, complaint := call(arguments...)
		assert.Equal(t, 2, code)
		assert.Contains(t, complaint, "--checker: ")
	}
}

func TestCheckRequiresLeaseExpiryBeforeRedelivery(t *testing.T) {
	const twice = `{"client":0,"op":"enqueue","in":"a","call":1,"return":2,"outcome":"ok"}
{"client":1,"op":"receive","out":"a","call":3,"return":4,"outcome":"ok"}
{"client":2,"op":"receive","out":"a","call":7,"return":8,"outcome":"ok"}
`
	code, out, _ := call("check", historyFile(t, twice))
	assert.Equal(t, exitViolation, code)
	assert.Contains(t, out, "the file needs an expire")
	code, _, _ = call("check", historyFile(t, twice+`{"client":3,"op":"expire","in":"a","call":5,"outcome":"unknown"}`))
	assert.Equal(t, exitOK, code)
}

func TestCheckVerdictIsUnknownOnTimeout(t *testing.T) {
	content := strings.Replace(strings.Replace(unwrittenRead, `"call":5`, `"call":100`, 1), `"return":6`, `"return":101`, 1)
	for i := range 60 {
		content += fmt.Sprintf(writeOne, i, i/2, i, 90+i)
	}
	path := historyFile(t, content)
	code, out, complaint := call("check", path, "--model", "register", "--json", "--timeout", "30ms")
	assert.Equal(t, exitUnknown, code, complaint)
	assert.Contains(t, out, `"verdict":"unknown"`)
	assert.Contains(t, out, `"judge":"porcupine"`)
}

// The check command reads histories written by other tools. Its errors name the offending
// line and, where one helps, the flag to use.
func TestCheckOtherFormats(t *testing.T) {
	testflags.OnlySlow(t)
	const folder = "../../linearizability/histories/testdata/"
	for _, c := range []struct {
		arguments, want string
		code            int
	}{
		{"history.edn --model kv", `It should have returned 2`, exitViolation},
		{"history.csv --model kv", `It should have returned 2`, exitViolation},
		{"porcupine-events.jsonl --model kv --operations 0=read,1=write,2=cas", `It should have returned 2`, exitViolation},
		{"porcupine-events.jsonl --model kv", "line 1: op: unknown operation code 1; map each code to a name, for example with --operations 0=read,1=write", exitUsage},
		{"porcupine-operations.jsonl", "line 1: op: unknown operation code 1", exitUsage},
		{"history.edn --model queue", "line 1: op: the queue model does not support write", exitUsage},
		{"history.edn --model kv --operations read=look", `line 3: op: unknown operation "look"; want one of`, exitUsage},
	} {
		code, out, complaint := call(append([]string{"check"}, strings.Fields(folder+c.arguments)...)...)
		assert.Equal(t, c.code, code, c.arguments)
		assert.Contains(t, out+complaint, c.want)
	}
	dir := t.TempDir()
	_, _, complaint := call("check", folder+"history.edn", "--model", "kv", "--out", dir)
	require.Empty(t, complaint)
	picture, err := os.ReadFile(filepath.Join(dir, "core.svg"))
	require.NoError(t, err)
	assert.Contains(t, string(picture), "start-partition")
}

// A history may start from a non-empty state, and its add operations may return the new
// value. If a history needs a flag for either behaviour, the report suggests that flag.
func TestCheckInitialState(t *testing.T) {
	const (
		read4  = `{"client":1,"op":"read","key":"a","out":"4","call":1,"return":2,"outcome":"ok"}` + "\n"
		incrs  = `{"client":1,"op":"add","in":1,"out":1,"call":1,"return":2,"outcome":"ok"}` + "\n" + `{"client":1,"op":"add","in":1,"out":2,"call":3,"return":4,"outcome":"ok"}` + "\n"
		kafka  = `{"client":1,"op":"send","in":"a","out":100,"call":1,"return":2,"outcome":"ok"}` + "\n" + `{"client":2,"op":"poll","out":[[100,"a"]],"call":5,"return":6,"outcome":"ok"}` + "\n"
		erased = `{"client":1,"op":"write","in":"a","call":1,"return":2,"outcome":"ok"}` + "\n" + `{"client":1,"op":"delete","call":3,"return":4,"outcome":"ok"}` + "\n"
	)
	for _, c := range []struct {
		model, content, initial, hint string
	}{
		{"kv", read4, `"4"`, `--initial '{"a":"4"}'`},
		{"kv", read4, `{"a":"4"}`, `--initial '{"a":"4"}'`},
		{"kv", read4 + strings.NewReplacer(`"a"`, `"b"`, `"client":1`, `"client":2`).Replace(read4), `"4"`, `--initial '"4"'`},
		{"counter", strings.ReplaceAll(incrs, "add", "incr"), "0", ""},
		{"counter", incrs, "1", "--operations add=incr"},
		{"log", kafka, "100", "--initial 100"},
		{"queue", dequeueB, `["b"]`, ""},
		{"total-queue", dequeueB, `["b"]`, ""},
		{"set", `{"client":1,"op":"insert","in":"a","out":false,"call":1,"return":2,"outcome":"ok"}`, `["a"]`, ""},
		{"lock", `{"client":1,"op":"acquire","in":"a","out":false,"call":1,"return":2,"outcome":"ok"}`, "b", ""},
		{"register", erased + `{"client":1,"op":"read","out":null,"call":5,"return":6,"outcome":"ok"}`, "b", ""},
	} {
		path := historyFile(t, c.content)
		code, out, complaint := call("check", path, "--model", c.model, "--initial", c.initial)
		assert.Equal(t, exitOK, code, "%s %s%s", c.content, out, complaint)
		assert.Contains(t, out, fmt.Sprintf("(%d operation", strings.Count(strings.TrimSpace(c.content), "\n")+1))
		if c.hint != "" {
			code, out, _ := call("check", path, "--model", c.model)
			assert.Equal(t, exitViolation, code)
			assert.Contains(t, out, c.hint)
		}
	}
	code, out, _ := call("check", historyFile(t, `{"initial":"4","key":"a"}`+"\n"+read4), "--model", "kv")
	assert.Equal(t, exitOK, code, out)
	code, out, _ = call("check", historyFile(t, erased+`{"client":1,"op":"read","out":"a","call":5,"return":6,"outcome":"ok"}`), "--model", "register", "--json")
	assert.Equal(t, exitViolation, code, out)
	var j check.Result
	require.NoError(t, json.Unmarshal([]byte(out), &j))
	assert.Contains(t, string(j.Explanation.Wrong), `"op":"read"`)
	assert.Equal(t, []json.RawMessage{json.RawMessage("null")}, j.Explanation.Instead)
	for initial, want := range map[string]string{
		"4":        `--initial: 4 is an integer, but the values in the file are strings; use '"4"'`,
		"a=4":      `use an object such as '{"a":0}'`,
		"a: 4":     `use an object such as '{"a":0}'`,
		`["4"]`:    `--initial: ["4"] is not a string or an integer`,
		`{"a":4`:   `--initial: {"a":4 is not valid JSON`,
		`{"a":{}}`: `--initial: {} is not a string or an integer`,
	} {
		code, _, complaint := call("check", historyFile(t, read4), "--model", "kv", "--initial", initial)
		assert.Equal(t, exitUsage, code, initial)
		assert.Contains(t, complaint, want)
	}
}
