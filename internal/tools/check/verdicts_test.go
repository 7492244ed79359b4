package check

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// jepsen returns a history in EDN. Each operation has the form "PROCESS F VALUE", followed by
// " -> RESPONSE" if the response differs from VALUE. A response of info or fail sets the outcome,
// which is otherwise ok. Operations are sequential, but one that ends with "&" overlaps the next.
func jepsen(operations ...string) string {
	var lines, open []string
	for _, o := range operations {
		o, overlaps := strings.CutSuffix(o, " &")
		parts := strings.SplitN(o, " ", 3)
		value, answer, _ := strings.Cut(parts[2], " -> ")
		kind := "ok"
		if answer == "info" || answer == "fail" {
			kind, answer = answer, ""
		}
		const form = "{:type :%s, :process %s, :f :%s, :value %s"
		lines = append(lines, fmt.Sprintf(form, "invoke", parts[0], parts[1], value))
		if open = append(open, fmt.Sprintf(form, kind, parts[0], parts[1], cmp.Or(answer, value))); !overlaps {
			lines, open = append(lines, open...), nil
		}
	}
	text := ""
	for i, line := range lines {
		text += fmt.Sprintf("%s, :time %d}\n", line, (i+1)*1_000_000)
	}
	return text
}

// jsonLines returns a history of successful, sequential operations by one client.
func jsonLines(operations ...string) (text string) {
	for i, fields := range operations {
		text += fmt.Sprintf(`{"client":1,%s,"call":%d,"return":%d,"outcome":"ok"}`+"\n", fields, 2*i+1, 2*i+2)
	}
	return text
}

func page(descriptions ...string) string {
	var all []any
	for i, text := range descriptions {
		all = append(all, map[string]any{"Start": 2 * i, "End": 2*i + 1, "Description": text})
	}
	return toJSON([]any{map[string]any{"History": all, "PartialLinearizations": [][]struct{}{make([]struct{}, len(all))}}})
}

type example struct{ history, model, verdict, text string }

func checkExamples(t *testing.T, examples map[string]example) {
	for name, c := range examples {
		r, err := run(c.history, c.model)
		if c.verdict == "refused" {
			assert.ErrorContains(t, err, c.text, name)
		} else if assert.NoError(t, err, name) {
			assert.Equal(t, c.verdict, r.Verdict, "%s\n%s", name, r.Text)
			assert.Contains(t, r.Text, c.text, name)
		}
	}
}

const (
	send1, send2, send3 = `0 send [[:send "a" 1]] -> [[:send "a" [0 1]]]`, `0 send [[:send "a" 2]] -> [[:send "a" [2 2]]]`, `0 send [[:send "a" 3]] -> [[:send "a" [3 3]]]`
	rewind              = `2 assign ["a"], :seek-to-beginning? true`
	final               = ", :final? true"
)

func poll(process int, records string) string {
	return fmt.Sprintf(`%d poll [[:poll]] -> [[:poll {"a" [%s]}]]`, process, records)
}

func TestWorkloads(t *testing.T) {
	checkExamples(t, map[string]example{
		"late broadcast":                        {jepsen("0 broadcast 1", "1 read nil -> []", "1 read nil -> [1]"), "", "ok", "stable latencies in ms: min 1, median 1,"},
		"read of nil":                           {jepsen("0 broadcast 1", "0 read nil"), "", "violation", "violation: not eventually consistent (eventual-set): 1 lost"},
		"one server misses it":                  {jepsen("0 broadcast 1", "1 read nil -> []"+final, "0 read nil -> [1]"+final), "", "violation", "The final read by client 1 (called on line 3) did not return 1"},
		"no final read":                         {jepsen("0 broadcast 1", "0 read nil -> [1]", "0 broadcast 2", "0 read nil"+final+" -> fail"), "", "unknown", "no final read completed after 1"},
		"added after the read":                  {jepsen("0 broadcast 1", "0 read nil -> [1]", "0 broadcast 2"), "", "ok", "1 element was acknowledged, but the set was not read afterwards"},
		"one final read fails":                  {jepsen("0 broadcast 1", "0 read nil -> [1]"+final, "1 read nil"+final+" -> fail"), "", "ok", "as far as clients could observe; 1 final read received no response"},
		"one final counter read times out":      {jepsen("0 add 1", "0 read nil -> 1"+final, "1 read nil"+final+" -> info"), "", "ok", "as far as clients could observe; 1 final read received no response"},
		"unmarked final reads":                  {jepsen("0 broadcast 1", "1 read nil -> []", "0 read nil -> [1]"), "", "ok", "1 element is missing from a client's last read"},
		"unexpected element":                    {jepsen("0 broadcast 1", "0 read nil -> [1 2]"), "", "violation", "stable 1,"},
		"set is only eventually consistent":     {jepsen("0 add 1", "1 read nil -> #{}", "1 read nil -> #{1}"), "", "violation", "not linearizable (set): the weaker eventual-set model holds"},
		"violates both set models":              {jepsen("0 add 1", "1 read nil -> #{}"), "", "violation", "violates the weaker guarantee of --model eventual-set"},
		"incompatible reads":                    {jepsen("0 add 1 &", "1 add 2 &", "2 read nil -> #{1} &", "3 read nil -> #{2}"), "set", "violation", "incompatible-reads"},
		"order of additions":                    {strings.Replace(jepsen("0 add 1", "0 add 2"), "{", "{:type :invoke, :process 1, :f :read, :time 0}\n{", 1) + "{:type :ok, :process 1, :f :read, :value [2], :time 9000000}", "", "violation", "incomplete-read"},
		"added twice":                           {jepsen("0 add 1", "0 add 1", "0 read nil -> #{1}"), "", "ok", "linearizable (set)"},
		"sets with keys":                        {jepsen("0 add [5 1]", "0 add [6 2]", "0 read [6 nil] -> [6 #{1 2}]"), "", "violation", `returned 1 for key "6"`},
		"counter converges late":                {jepsen("0 add 2", "1 read nil -> 0", "1 read nil -> 2"+final), "", "ok", "eventually consistent (eventual-counter)"},
		"counter is only eventually consistent": {jepsen("0 add 2", "1 read nil -> 0", "1 read nil -> 2"), "", "violation", "use --model eventual-counter"},
		"explicit model wins":                   {jepsen("0 add 2", "1 read nil -> 0", "1 read nil -> 2"+final), "counter", "violation", "not linearizable (counter)"},
		"unreachable sum":                       {jepsen("0 add 5 -> info", "1 read nil -> 3"+final), "", "violation", "wrong-final-read"},
		"wrapped final read":                    {jepsen("0 add 9223372036854775807", "0 add 1", "0 read nil -> -9223372036854775808"+final), "", "violation", "sum to 9223372036854775808"},
		"wrapped read":                          {jepsen("0 add 9223372036854775807", "0 add 1", "0 read nil -> -9223372036854775808"), "", "violation", "should have returned 9223372036854775808"},
		"large IDs":                             {jepsen("0 generate nil -> 9223372036854775808N", `0 generate nil -> ["n1" 1]`, "0 generate nil -> 9223372036854775808N"), "", "violation", "received the ID 9223372036854775808."},
		"Maelstrom echo":                        {jepsen(`0 echo "a" -> {:type "echo_ok", :echo "a"}`), "", "ok", "(echo)"},
		"gaps":                                  {jepsen(send1, send2, poll(1, "[0 1] [2 2]")), "", "ok", "ordered and lossless (kafka)"},
		"gaps in a log":                         {jsonLines(`"op":"send","in":"a","out":0`, `"op":"send","in":"b","out":2`), "log", "violation", "no poll reached 2 acknowledged records. If that is all the service guarantees, use --model kafka"},
		"lost record":                           {jepsen(send1, send2, poll(1, "[2 2]")), "", "violation", "lost-write"},
		"skipped record":                        {jepsen(send1, send2, send3, poll(2, "[0 1] [2 2]"), poll(1, "[0 1]"), poll(1, "[3 3]")), "", "violation", "1 poll-skip\n"},
		"rebalanced":                            {jepsen(send1, send2, `1 subscribe ["a"]`, poll(1, "[0 1] [2 2]"), poll(1, "[2 2]")), "", "ok", ""},
		"rewound":                               {jepsen(send1, poll(2, "[0 1]"), rewind, poll(2, "[0 1]")), "", "ok", ""},
		"never polled":                          {jepsen(send1, send2, rewind, poll(2, "[0 1]"), poll(2, "")), "", "violation", "unseen"},
		"final poll times out":                  {jepsen(send1, rewind, "2 poll [[:poll]] -> info"), "", "unknown", "the final polls ended before"},
		"two sends":                             {jepsen(`0 txn [[:send "a" 1] [:send "a" 2]] -> [[:send "a" [0 1]] [:send "a" [1 2]]]`), "log", "ok", ""},
		"two sends backwards":                   {jepsen(`0 txn [[:send "a" 1] [:send "a" 2]] -> [[:send "a" [1 1]] [:send "a" [0 2]]]`), "", "violation", "int-nonmonotonic-send"},
		"cycle": {jepsen(`0 txn [[:send "a" 1] [:poll]] -> [[:send "a" [0 1]] [:poll {"b" [[0 1]]}]] &`, `1 txn [[:send "b" 1] [:poll]] -> [[:send "b" [0 1]] [:poll {"a" [[0 1]]}]]`),
			"", "violation", "G1c"},
		"weaker level":    {jepsen("0 txn [[:r 1 nil] [:w 1 1]]", "1 txn [[:r 1 nil] [:w 1 2]]"), "", "violation", "add --consistency read-committed"},
		"ambiguous queue": {jepsen("0 enqueue 1", "0 enqueue 2", "1 drain nil -> [2 1]"), "", "refused", `(the verdict would be "violation" with queue and "ok" with total-queue)`},
	})
}

func TestExplicitConsistencyOverridesInference(t *testing.T) {
	r, err := run(jepsen("0 broadcast 1", "1 read nil -> []", "1 read nil -> [1]"), "", func(o *Options) { o.HasConsistency = true })
	require.NoError(t, err)
	assert.Equal(t, "violation set ok", r.Verdict+" "+r.Model+" "+r.Weaker.Verdict)
}

func TestUnexaminedOperationsAppearInJSON(t *testing.T) {
	r, err := run(jepsen(send1), "")
	require.NoError(t, err)
	assert.Contains(t, toJSON(r), `"unexamined":"no poll reached 1 acknowledged record"`)
}

func TestIsolationLevelWithSingleStepTransactions(t *testing.T) {
	r, err := run(jepsen("0 txn [[:w 1 1]]", "1 txn [[:r 1 nil]]"), "", func(o *Options) { o.Consistency, o.HasConsistency = "read-committed", true })
	require.NoError(t, err)
	assert.Equal(t, "ok rw-register", r.Verdict+" "+r.Model)
}

func TestIncrementOverflow(t *testing.T) {
	const most, least = "9223372036854775807", "-9223372036854775808"
	incr := func(in, out string) string { return `"op":"incr","in":` + in + `,"out":` + out }
	checkExamples(t, map[string]example{
		"upwards":             {jsonLines(incr(most, most), incr("1", least)), "", "violation", "returned " + least + ". It should have returned 9223372036854775808"},
		"downwards":           {jsonLines(incr(least, least), incr("-1", most)), "", "violation", "It should have returned -9223372036854775809"},
		"only ones":           {jsonLines(incr("1", "1"), incr("1", least)), "", "violation", "It should have returned 2"},
		"overflow, then back": {jsonLines(`"op":"add","in":`+most, `"op":"add","in":1`, incr("-1", most)), "", "ok", ""},
	})
}

func TestWorkloadInitialState(t *testing.T) {
	for initial, history := range map[string]string{
		"[7]": jepsen("0 broadcast 1", "1 read nil -> [1 7]"), `{"5":[7]}`: jepsen("0 add [5 1]", "1 read [5 nil] -> [5 [1 7]]"), "7": jepsen("0 add 1", "1 read nil -> 8"+final),
	} {
		for given, want := range map[bool]string{true: "ok", false: "violation"} {
			r, err := run(history, "", func(o *Options) { o.Initial, o.HasInitial = initial, given })
			require.NoError(t, err)
			assert.Equal(t, want, r.Verdict, r.Text)
		}
	}
}

// history.txt does not mark final reads, so the workload must be inferred from the directory name.
func TestWorkloadIsInferredFromStorePath(t *testing.T) {
	path := filepath.Join(t.TempDir(), "store", "g-counter", "20240101T000000.000Z", "history.txt")
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte("0 :invoke :add 2\n0 :ok :add 2\n1 :invoke :read nil\n1 :ok :read 0\n1 :invoke :read nil\n1 :ok :read 2"), 0o644))
	r, err := File(path, Options{Consistency: linearizable, Timeout: 1 << 40, LongFile: 1 << 20, Note: func(string) {}, Working: func(string) func() { return func() {} }})
	require.NoError(t, err)
	assert.Equal(t, "ok eventual-counter", r.Verdict+" "+r.Model)
}

// If a file contains data that the reader cannot represent in a history, the check must not
// silently pass.
func TestUncheckedDataDoesNotPassSilently(t *testing.T) {
	checkExamples(t, map[string]example{
		"no response":                      {jepsen("0 write 1 -> info", "1 read nil -> fail"), "", "unknown", "no operation received a response"},
		"no transaction":                   {jepsen("0 txn [[:append 1 1]] -> fail"), "", "unknown", "no operation received a response"},
		"no bank read":                     {jepsen("0 transfer {:amount 1}"), "", "unknown", "no read received a response"},
		"drain":                            {jepsen("0 enqueue 1", "0 enqueue 2", "1 drain nil -> [2 1]"), "queue", "violation", `returned "2" before "1"`},
		"drain of equal values":            {jepsen("0 enqueue 1", "0 enqueue 1", "0 enqueue 2", "1 drain nil -> [1 2 1]"), "queue", "unknown", "was not enqueued exactly once"},
		"consumers in a log":               {jepsen(send1, `0 send [[:send "a" 2]] -> [[:send "a" [1 2]]]`, poll(1, "[1 2]")), "log", "unknown", "lost-write"},
		"order within a poll":              {jsonLines(`"op":"send","in":"a","out":0`, `"op":"send","in":"b","out":1`, `"op":"poll","out":[[1,"b"],[0,"a"]]`), "", "unknown", "int-nonmonotonic-poll"},
		"offset of a poll":                 {jsonLines(`"op":"send","in":"a","out":0`, `"op":"send","in":"b","out":1`, `"op":"poll","in":0,"out":[[1,"b"]]`), "", "unknown", "poll-skip"},
		"return has a different value":     {jepsen("0 write 1 -> 2"), "", "unknown", "line 2: the write was called with 1 but returned 2"},
		"return has a different key":       {jepsen("0 write [1 1]", "0 read [1 nil] -> [2 1]"), "", "unknown", "line 4: the key is 2"},
		"return has a different operation": {strings.Replace(jepsen("0 write 1"), ":ok, :process 0, :f :write", ":ok, :process 0, :f :read", 1), "", "unknown", "line 2: op is"},
		"return has different steps":       {jepsen("0 txn [[:append 1 1] [:append 2 1]] -> [[:append 1 1]]"), "", "unknown", "differ from the steps in the call"},
		"separate result field":            {jepsen("0 write 1", "0 cas [1 2] -> [1 2], :result false"), "", "unknown", "the result field is not checked"},
		"cas response":                     {jepsen("0 write 1", "0 cas [1 2] -> false"), "", "violation", ""},
		"unknown field":                    {jepsen("0 write 1, :ttl 5"), "", "ok", `were ignored: ["ttl"]`},
		"clients with names":               {jepsen(":a write 1", ":b read nil -> 2"), "", "violation", ""},
		"error without outcome":            {`{"client":1,"op":"write","in":1,"call":1,"return":2,"error":"timeout"}`, "", "unknown", "has an error but no outcome"},
		"put response":                     {page("put('k', 'a') -> ErrWrongLeader"), "", "unknown", "ErrWrongLeader"},
		"extra response text":              {page("put('k', 'a')", "get('k') -> 'a', rev: 5"), "", "unknown", "rev: 5"},
		"timeout or no value":              {page("put('k', 'a')", "get('k') -> nil"), "", "unknown", "an empty response from a timeout"},
		"half of a transaction":            {jepsen("0 txn [[:append 1 1] [:append 1 2]]", "0 txn [[:r 1 nil]] -> [[:r 1 [2]]]"), "", "violation", "T2 appended 1 before 2"},
		"corrupt line":                     {"0\t:invoke\t:write\t1\n0\t:info\t:write\t1\ttimeout\n1\t:invok\t:read\tnil", "", "refused", "line 3:"},
		"set or counter":                   {jepsen("0 add 1", "0 read nil -> info"), "", "unknown", "no read received a response"},
		"read without a result":            {jsonLines(`"op":"add","in":1`, `"op":"read","out":[1]`, `"op":"read"`), "", "refused", "line 3: out: missing"},
		"generate without an ID":           {"client,op,out,call,return\n1,generate,7,1,2\n1,generate,,3,4", "", "refused", "line 3: out: missing"},
		"rounded times":                    {"client,op,in,out,call,return\n1,write,a,,1.69E+12,1.69E+12\n2,read,,,1.69E+12,1.69E+12", "", "unknown", "line 2: call: a spreadsheet may have rounded 1.69E+12"},
		"rounded IDs":                      {"client;op;out;call;return\n1;generate;1,23457E+17;1;2\n1;generate;1,23457E+17;3;4", "", "unknown", "may have rounded 1,23457E+17"},
		"space after a key":                {"client,op,key,in,out,call,return\n1,write,x,a,,1,2\n2,read,x ,,,3,4", "", "unknown", `line 3: the keys "x" and "x " differ only in whitespace`},
		"bank total":                       {jepsen("0 read nil -> {0 45, 1 50}"), "bank", "ok", "compared only with each other"},
	})
}

// Every statement in an explanation must be true of the original file.
func TestExplanations(t *testing.T) {
	checkExamples(t, map[string]example{
		"written later":    {jepsen("0 read nil -> 0", "0 write 0"), "", "violation", "had not yet been written. It should have returned null."},
		"initial value":    {jepsen("0 cas [0 1]", "0 write 0"), "", "violation", "add --initial 0"},
		"initial count":    {jepsen("0 read nil -> 5", "0 add 1", "0 read nil -> 6"), "", "violation", "add --initial 5"},
		"latest write":     {jepsen("0 write 1", "0 write 2", "0 write 3", "0 write 4", "0 read nil -> 1"), "", "violation", "It should have returned 4, because the write(4)"},
		"incr":             {jsonLines(`"op":"incr","in":1,"out":1`, `"op":"incr","in":1,"out":1`), "", "violation", "The incr(1) by client 1, called at 3, returned 1. It should have returned 2"},
		"omitted write":    {jepsen("0 write 1", "0 read nil -> 2"), "", "violation", "Considering only the operations in the table:\nNo operation can come first, because each candidate needs an earlier operation to explain its response:\n  client 0: read() returned 2\n"},
		"made-up message":  {jepsen("0 enqueue 1", "0 dequeue nil -> 1", "0 dequeue nil -> 2"), "total-queue", "violation", "not free of lost and unexpected messages"},
		"own write":        {jepsen("0 txn [[:w 1 1] [:r 1 nil]]"), "", "violation", "T1 read 1 = nothing, which contradicts"},
		"not renumbered":   {jsonLines(`"op":"add","out":0`, `"op":"add","out":1`, `"op":"add","out":2`, `"op":"add","out":2`), "", "violation", "add(1)     2"},
		"fractions":        {"client,op,in,out,call,return\n1,write,a,,0.5,1.25\n1,read,,b,1.5,2", "", "violation", "called at 1.5,"},
		"no times":         {"0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n0 :ok :read nil", "", "violation", "called at line 3,"},
		"failed enqueue":   {jepsen("0 enqueue 1 -> fail", "0 dequeue nil -> 1"), "total-queue", "violation", "every enqueue of that message failed"},
		"one of two lost":  {jepsen("0 enqueue 1", "0 enqueue 1", "0 dequeue nil -> 1"), "total-queue", "violation", "fewer dequeues than acknowledged enqueues"},
		"line of an error": {"\n\n" + jsonLines(`"op":"enqueue","in":"operation 1"`, `"op":"write","in":1`), "queue", "refused", "line 4: op: the queue model does not support write"},
	})
}

func TestCommonFileIrregularities(t *testing.T) {
	const mixture = `1 and "1" are different values`
	write := jsonLines(`"op":"write","in":1`)
	checkExamples(t, map[string]example{
		"mixed types":            {jepsen("0 write 1", `0 read nil -> "1"`), "", "violation", mixture},
		"harmless mixed types":   {jsonLines(`"op":"write","in":1`, `"op":"write","in":"1"`, `"op":"read","out":"1"`), "", "ok", mixture},
		"mixed types in a queue": {jsonLines(`"op":"enqueue","in":1`, `"op":"dequeue","out":"1"`), "queue", "violation", mixture},
		"mixed types in a set":   {jepsen("0 broadcast 1", `0 read nil -> ["1"]`), "", "violation", mixture},
		"mixed types in lists":   {jepsen("0 txn [[:append 1 1]]", `0 txn [[:r 1 nil]] -> [[:r 1 ["1"]]]`), "", "violation", mixture},
		"notations":              {jepsen(`0 write 1N, :error [#object[Socket 0x5a "x"] #<Foo a> ##Inf #'a/b \} 1/2 #"[" #:a{:b 1}]`, "0 read nil -> 1"), "", "ok", ""},
		"line of spaces":         {strings.Replace(jsonLines(`"op":"write","in":1`, `"op":"read","out":1`), "\n", "\n  \n", 1), "", "ok", ""},
		"comments and commas":    {"# run 7\n" + strings.Replace(write, "}", ",}, // \"first", 1), "", "ok", ""},
		"slashes in a string":    {jsonLines(`"op":"write","in":"a//b,]"`, `"op":"read","out":"a//b ]"`), "", "violation", ""},
		"NaN":                    {write + `{"client":NaN}`, "", "refused", `line 2: invalid JSON at "NaN}"`},
		"NaN in a table":         {"client,op,in,call,return\nNaN,write,a,1,2\n1,write,b,3,4", "", "refused", `line 2: client: got "NaN"`},
		"thousands":              {"client;op;in;call;return\n1;write;a;950;1.070", "", "refused", "line 2: return: 1.070 is ambiguous"},
		"fractions":              {"client;op;in;call;return\n1;write;a;0.950;1.070", "", "ok", ""},
	})
}

func TestInputLimits(t *testing.T) {
	testflags.OnlySlow(t)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(bytes.Repeat([]byte(" "), 1<<20))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	const tooDeep = "brackets or tags are nested more than 100 levels deep"
	checkExamples(t, map[string]example{
		"gzip":               {strings.Repeat(packed.String(), 2048), "", "refused", "expands to more than 500 times its compressed size"},
		"zeros":              {string(make([]byte, 1<<21)), "", "refused", "line 1: contains NUL bytes"},
		"rows":               {"client,op" + strings.Repeat("\n1", 10_000_001), "", "refused", "more than 10000000 records"},
		"tags":               {jepsen("0 write " + strings.Repeat("#a ", 10_000) + "1"), "", "refused", tooDeep},
		"tags in text":       {"0 :invoke :write " + strings.Repeat("#a ", 10_000) + "1", "", "refused", "not valid EDN"},
		"brackets":           {jepsen("0 write " + strings.Repeat("[", 10_000)), "", "refused", "nested more than 100 levels deep"},
		"top-level brackets": {strings.Repeat("[", 10_000), "", "refused", tooDeep},
	})
}

func TestLargeFileLimits(t *testing.T) {
	testflags.OnlySlow(t)
	checkExamples(t, map[string]example{
		"objects": {strings.Repeat("{}\n", 10_000_001), "", "refused", "more than 10000000 records"},
		"bytes":   {strings.Repeat("1", 1<<30+1), "", "refused", "larger than 1 GiB"},
	})
}

// FuzzFile checks that any file produces either a verdict or an error.
func FuzzFile(f *testing.F) {
	for _, seed := range []string{
		jepsen(send1, rewind, poll(2, "[0 1]"), `1 subscribe ["a"]`), jepsen("0 broadcast 1", "1 read nil -> #{1}"+final), jepsen("0 add 1 -> info", "1 read nil -> 1"+final),
		jepsen("0 generate nil -> #uuid \"1\"", `0 generate nil -> {:a ##NaN, "b" (1.5M \c)}`), jepsen("0 enqueue 1", "0 drain nil -> [1 2]"), jepsen("0 add [1 1]", "1 read [1 nil] -> [1 []]"),
		"/* a */ [" + jsonLines(`"op":"send","in":1,"out":0`, `"op":"poll","in":0,"out":[0,1]`) + ",]", "0\t:invoke\t:echo\t\"a\"\n0\t:info\t:echo\t\"a\"\tb\nc",
		page("put('k', 'a', '0') -> ('ErrMaybe')", "get('k') -> ('a', '1', 'OK')"), "client;op;in;out;call;return\n1;incr;1;2;1.070;1.5",
	} {
		f.Add(seed, uint8(0))
	}
	f.Fuzz(func(t *testing.T, text string, model uint8) {
		names := append([]string{""}, Models()...)
		if r, err := run(text, names[int(model)%len(names)], func(o *Options) { o.Timeout = 1e8 }); err == nil {
			require.True(t, strings.HasPrefix(r.Text, r.Verdict+": "), r.Text)
		}
	})
}

// If no client writes the initial value, then renaming that value to null cannot change the verdict.
func TestInitialStateUnderSequentialConsistency(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	verdictOf := func(history string) string {
		r, err := run(history, "kv", func(o *Options) { o.Consistency = "sequential" })
		require.NoError(t, err)
		return r.Verdict
	}
	seen := make(map[string]int)
	for range 300 {
		history := ""
		for i := range 5 {
			action := []string{`"write","in":1`, `"write","in":1`, `"read","out":1`, `"read","out":0`}[random.IntN(4)]
			const format = `{"client":%d,"key":"k%d","op":%s,"call":%d,"return":%d,"outcome":"ok"}` + "\n"
			history += fmt.Sprintf(format, random.IntN(2), random.IntN(2), action, 2*i, 2*i+1)
		}
		want := verdictOf(strings.ReplaceAll(history, `"out":0`, `"out":null`))
		require.Equal(t, want, verdictOf(`{"initial":0}`+"\n"+history), history)
		seen[want]++
	}
	assert.Greater(t, min(seen["ok"], seen["violation"]), 50)
}
