package check

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The report may suggest --initial only if no operation in the history accounts for the incorrect
// response, because the flag would otherwise hide a real bug.
func TestSuggestedFlagDoesNotHideBugs(t *testing.T) {
	failed := func(line string) string { return strings.Replace(line, `"outcome":"ok"`, `"outcome":"failed"`, 1) }
	const wouldBeCorrect = "would be correct if the "
	for name, c := range map[string]struct{ history, model, text, hint string }{
		"failed write":                             {jepsen("0 write 7 -> fail", "1 read nil -> 7"), "register", "The write(7) by client 0 tried to write that value, but was reported as failed at 2000000.", ""},
		"failed write, repeated":                   {jepsen("0 write 7", "0 write 8", "0 write 7 -> fail", "1 read nil -> 7"), "register", wouldBeCorrect + "write(7) by client 0 had taken effect", ""},
		"swap of a failed write":                   {jepsen("0 write 7 -> fail", "1 cas [7 8]"), "register", wouldBeCorrect + "write(7)", ""},
		"swap returned false":                      {jsonLines(`"op":"cas","in":[1,7],"out":false`, `"op":"read","out":7`), "register", "was reported as failed", ""},
		"write applied twice":                      {jepsen("0 read nil -> 7 &", "1 write 7 -> info", "0 write 8", "0 read nil -> 7"), "register", "", ""},
		"write to another key":                     {jepsen("0 write [1 7]", "0 read [2 nil] -> [2 7]"), "kv", `No operation wrote that value to key "2"`, ""},
		"failed write to one of two keys":          {jepsen("0 read [1 nil] -> [1 7]", "0 write [2 7] -> fail", "0 read [2 nil] -> [2 7]"), "kv", "", ""},
		"failed addition":                          {jepsen("0 add 5 -> fail", "1 read nil -> 5"), "counter", wouldBeCorrect + "add(5)", ""},
		"addition applied twice":                   {jepsen("0 add 5 -> info", "1 read nil -> 10"), "counter", "", ""},
		"increment counts a failed addition":       {failed(jsonLines(`"op":"add","in":1`, `"op":"add","in":1,"out":1`)), "counter", wouldBeCorrect + "add(1)", ""},
		"failed send":                              {failed(jsonLines(`"op":"send","in":"a"`, `"op":"send","in":"b","out":1`)), "log", wouldBeCorrect + `send("a")`, ""},
		"failed enqueue":                           {jepsen("0 enqueue 1 -> fail", "1 dequeue nil -> 1"), "queue", "was reported as failed", ""},
		"value of another key":                     {jepsen("0 txn [[:w 1 7]]", "1 txn [[:r 2 nil]] -> [[:r 2 7]]"), "rw-register", "garbage-read", ""},
		"read from the future":                     {jepsen("1 read nil -> 7", "0 write 7"), "register", "had not yet been written", ""},
		"failed insertion":                         {jepsen("0 add 5 -> fail", "1 read nil -> [5]"), "set", "the addition of that element by client 0 (called on line 1) failed", ""},
		"failed broadcast":                         {jepsen("0 broadcast 5 -> fail", "1 read nil -> [5]"), "eventual-set", "the addition of that element by client 0 (called on line 1) failed", ""},
		"made-up element":                          {jepsen("0 add 4 -> fail", "1 read nil -> [5]"), "eventual-set", "but no operation added it.", ""},
		"final sum includes one failed addition":   {jepsen("0 add 3 -> fail", "0 add 5 -> fail", "1 read nil -> 5"), "eventual-counter", wouldBeCorrect + "addition by client 0 (called on line 3) had", ""},
		"final sum includes both failed additions": {jepsen("0 add 3 -> fail", "0 add 5 -> fail", "1 read nil -> 8"), "eventual-counter", "would be correct if some of the 2 failed additions had", ""},
		"failed additions cannot explain the sum":  {jepsen("0 add 3 -> fail", "0 add 5 -> fail", "1 read nil -> 7"), "eventual-counter", "sum to 0.\n", ""},

		"zero, written later":            {jepsen("1 read nil -> 0", "0 write 0"), "register", "", "--initial 0"},
		"values that repeat":             {jepsen("1 read nil -> 7", "0 write 7", "0 write 7"), "register", "", "--initial 7"},
		"other failed write":             {jepsen("0 write 8 -> fail", "1 read nil -> 7"), "register", "No operation wrote that value", "--initial 7"},
		"write that fails late":          {jepsen("1 read nil -> 7", "0 write 7 -> fail"), "register", "had not yet been written", "--initial 7"},
		"small failed addition":          {jepsen("0 add 1 -> fail", "1 read nil -> 100"), "counter", "", "--initial 100"},
		"most keys have no failed write": {jepsen("0 read [1 nil] -> [1 0]", "0 read [3 nil] -> [3 0]", "0 write [2 0] -> fail", "0 read [2 nil] -> [2 0]"), "kv", "", "--initial 0"},
	} {
		r, err := run(c.history, c.model)
		require.NoError(t, err, name)
		assert.Equal(t, "violation", r.Verdict, name)
		assert.Contains(t, r.Text, c.text, name)
		assert.Equal(t, c.hint == "", r.Hint == "", "%s\n%s", name, r.Text)
		assert.Contains(t, r.Hint, c.hint, name)
		assert.Equal(t, strings.Contains(r.Text, "reported as failed"), strings.Contains(toJSON(r), `"failed":{`), name)
	}
}

// When the history comes from a Porcupine HTML visualisation, keys may start at Go's zero value.
func TestZeroInitialValueIsInferredForPorcupineHTML(t *testing.T) {
	unordered := func(page string) string { return strings.Replace(page, "PartialLinearizations", "Other", 1) }
	checkExamples(t, map[string]example{
		"empty string":                  {page("get('k') -> ''", "put('k', 'a')", "get('k') -> 'a'"), "", "ok", `every key is assumed to start as ""`},
		"only reads":                    {page("get('k') -> ''"), "kv", "ok", ""},
		"lost put":                      {unordered(page("get('j') -> ''", "put('k', 'a')", "get('k') -> ''")), "", "violation", `It should have returned "a"`},
		"zero":                          {page("get() -> '0'", "put('1')", "get() -> '1'"), "", "ok", `start as "0"`},
		"zero, without a linearization": {unordered(page("get() -> '0'", "put('1')")), "", "violation", "No operation wrote that value"},
		"both nil and the empty string": {unordered(page("get('j') -> nil", "get('k') -> ''", "put('k', 'a')")), "", "violation", ""},
		"other value":                   {page("get('k') -> 'b'", "put('k', 'a')"), "", "violation", "--initial"},
	})
	r, err := run(page("get('k') -> ''", "put('k', 'a')"), "", func(o *Options) { o.Initial, o.HasInitial = `""`, true })
	require.NoError(t, err)
	assert.Equal(t, "ok", r.Verdict)
}

func TestUnobservableWriteOrderIsNotedAtWeakIsolation(t *testing.T) {
	uncommitted := func(o *Options) { o.Consistency, o.HasConsistency = "read-uncommitted", true }
	cycle := jepsen("1 txn [[:w :y 1] [:r :x nil] [:w :x 1]] -> [[:w :y 1] [:r :x 2] [:w :x 1]] &", "2 txn [[:w :x 2] [:r :y nil] [:w :y 2]] -> [[:w :x 2] [:r :y 1] [:w :y 2]]")
	r, err := run(cycle, "", uncommitted)
	require.NoError(t, err)
	require.Len(t, r.Anomalies, 1)
	assert.Equal(t, "G0", r.Anomalies[0].Name)
	r, err = run(cycle, "")
	require.NoError(t, err)
	assert.Nil(t, r.Weaker)

	blind := jepsen("1 txn [[:w :x 1] [:w :y 1]] &", "2 txn [[:w :x 2] [:w :y 2]]", "1 txn [[:r :x nil] [:r :y nil]] -> [[:r :x 1] [:r :y 2]]")
	r, err = run(blind, "", uncommitted)
	require.NoError(t, err)
	assert.Contains(t, r.Text, "ok: read-uncommitted (rw-register): as far as clients could observe; no read reveals the write order of 2 registers")
	assert.NotEmpty(t, r.Unexamined)
	r, err = run(blind, "")
	require.NoError(t, err)
	assert.Contains(t, r.Text, "The history is read-committed, as far as clients could observe;")
}
