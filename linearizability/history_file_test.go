package linearizability

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// file is a history file with an operation of each kind and outcome.
const file = `{"client":0,"op":"write","key":"x","in":"a","out":null,"call":1,"return":2,"outcome":"ok"}
{"client":1,"op":"write","key":"x","in":null,"call":1,"outcome":"unknown"}
{"client":0,"op":"read","key":"x","out":"a","call":3,"return":4,"outcome":"ok"}
{"client":2,"op":"read","key":"y","out":null,"call":3,"return":9,"outcome":"ok"}
{"client":0,"op":"cas","key":"x","in":["a","b"],"out":true,"call":5,"return":6,"outcome":"ok"}
{"client":2,"op":"cas","key":"y","in":[null,"b"],"call":10,"return":11,"outcome":"failed"}
{"client":0,"op":"add","in":-3,"out":9007199254740993,"call":7,"return":8,"outcome":"ok"}
{"client":3,"op":"read","out":6,"call":-5,"return":-5,"outcome":"ok"}
{"client":4,"op":"enqueue","in":"a","out":null,"call":1,"return":2,"outcome":"ok"}
{"client":4,"op":"dequeue","out":"a","call":3,"return":4,"outcome":"ok"}
{"client":4,"op":"dequeue","out":null,"call":5,"return":6,"outcome":"ok"}
{"client":4,"op":"dequeue","call":7,"outcome":"unknown"}
{"client":5,"op":"send","key":"p","in":"a","out":0,"call":1,"return":2,"outcome":"ok"}
{"client":5,"op":"poll","key":"p","in":0,"out":"a","call":3,"return":4,"outcome":"ok"}
{"client":5,"op":"poll","key":"p","in":1,"out":null,"call":5,"return":6,"outcome":"ok"}
{"client":5,"op":"poll","key":"p","out":[[0,"a"]],"call":7,"return":8,"outcome":"ok"}
{"client":6,"op":"receive","out":"a","call":1,"return":2,"outcome":"ok"}
{"client":6,"op":"acknowledge","in":"a","out":true,"call":3,"return":4,"outcome":"ok"}
{"client":6,"op":"expire","in":"a","call":5,"outcome":"unknown"}
{"client":7,"op":"insert","in":"a","out":true,"call":1,"return":2,"outcome":"ok"}
{"client":7,"op":"remove","in":"a","out":true,"call":3,"return":4,"outcome":"ok"}
{"client":7,"op":"contains","in":"a","out":false,"call":5,"return":6,"outcome":"ok"}
{"client":7,"op":"acquire","in":"me","out":true,"call":7,"return":8,"outcome":"ok"}
{"client":7,"op":"release","in":"me","out":true,"call":9,"return":10,"outcome":"ok"}
`

func TestHistoryFile(t *testing.T) {
	want := History{
		on("x", done(0, 1, 2, Write{"a"}, nil)),
		on("x", open(1, 1, Write{nil})),
		on("x", done(0, 3, 4, Read{}, "a")),
		on("y", done(2, 3, 9, Read{}, nil)),
		on("x", done(0, 5, 6, CompareAndSwap{"a", "b"}, true)),
		on("y", failed(2, 10, 11, CompareAndSwap{nil, "b"})),
		done(0, 7, 8, Add{-3}, int64(1<<53+1)),
		done(3, -5, -5, Read{}, int64(6)),
		done(4, 1, 2, Enqueue{"a"}, nil),
		done(4, 3, 4, Dequeue{}, "a"),
		done(4, 5, 6, Dequeue{}, nil),
		open(4, 7, Dequeue{}),
		on("p", done(5, 1, 2, Send{"a"}, int64(0))),
		on("p", done(5, 3, 4, Poll{0}, "a")),
		on("p", done(5, 5, 6, Poll{1}, nil)),
		on("p", done(5, 7, 8, Consume{}, NewRecords(Record{0, "a"}))),
		done(6, 1, 2, Receive{}, "a"),
		done(6, 3, 4, Acknowledge{"a"}, true),
		open(6, 5, Expire{"a"}),
		done(7, 1, 2, Insert{"a"}, true),
		done(7, 3, 4, Remove{"a"}, true),
		done(7, 5, 6, Contains{"a"}, false),
		done(7, 7, 8, Acquire{"me"}, true),
		done(7, 9, 10, Release{"me"}, true),
	}
	got, err := ReadHistory(strings.NewReader(file))
	require.NoError(t, err)
	require.Equal(t, want, got)
	got, err = ReadHistory(strings.NewReader("\ufeff" + file))
	require.NoError(t, err, "with a byte order mark")
	require.Equal(t, want, got)

	var written bytes.Buffer
	require.NoError(t, WriteHistory(&written, want))
	require.Equal(t, file, written.String())
}

func TestHistoryFileRoundTrip(t *testing.T) {
	for _, w := range workloads() {
		t.Run(w.model.String(), func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				h := w.history(t)
				for i := range h {
					// Use strings that need JSON escaping. The history need not stay linearizable.
					h[i].Key = rapid.String().Draw(t, "key")
					if _, isWrite := h[i].Input.(Write); isWrite {
						h[i].Input = Write{rapid.String().Draw(t, "value")}
					}
				}
				var written bytes.Buffer
				require.NoError(t, WriteHistory(&written, h))
				again, err := ReadHistory(&written)
				require.NoError(t, err)
				require.Equal(t, h, again)
			})
		})
	}
}

func TestLinesMergesOnlyPollsOfOneRequest(t *testing.T) {
	first := done(0, 1, 1, Poll{0}, "a")
	tests := []struct {
		name   string
		second Operation
		lines  int
	}{
		{"same request", done(0, 1, 1, Poll{1}, "b"), 1},
		{"later return", done(0, 1, 2, Poll{1}, "b"), 2},
		{"another log", on("x", done(0, 1, 1, Poll{1}, "b")), 2},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			lines, err := Lines(History{first, test.second})
			require.NoError(t, err)
			require.Len(t, lines, test.lines)
		})
	}
}

func TestReadHistoryIgnoresCaseInCompareAndSwap(t *testing.T) {
	for _, in := range []string{`{"Old":null,"NEW":"b"}`, `{"To":"b","From":null}`} {
		h, err := ReadHistory(strings.NewReader(`{"client":0,"op":"cas","in":` + in + `,"call":1,"return":2,"outcome":"ok"}`))
		require.NoError(t, err)
		require.Equal(t, CompareAndSwap{Old: nil, New: "b"}, h[0].Input)
	}
}

// ReadHistory must decode surrogate pairs, and must not decode text that only looks like
// an escape sequence.
func TestReadHistoryDecodesUnicodeEscapes(t *testing.T) {
	h, err := ReadHistory(strings.NewReader(`{"client":0,"op":"write","key":"\ud834\udd1e\u0041\\","in":"\\ud800\\\u00e9","out":null,"call":1,"return":2,"outcome":"ok"}`))
	require.NoError(t, err)
	require.Equal(t, "\U0001D11EA\\", h[0].Key)
	require.Equal(t, Write{Value: `\ud800\é`}, h[0].Input)
}

func TestReadHistoryRejectsMalformedLines(t *testing.T) {
	const good = `{"client":0,"op":"read","out":null,"call":1,"return":2,"outcome":"ok"}`
	with := func(old, new string) string { return strings.Replace(good, old, new, 1) }
	tests := []struct{ name, line, want string }{
		{"empty line", "\n" + with(`"client":0`, `"client":1`), "empty"},
		{"not JSON", "read x", "invalid character 'r' looking for beginning of value"},
		{"truncated line", good[:30], "each object must be on a single line"},
		{"not an object", "[]", "got a JSON array; want an object"},
		{"two objects", good + good, "multiple JSON objects on one line"},
		{"trailing garbage", good + "}", "multiple JSON objects on one line"},
		{"not UTF-8", with("null", "\"\xff\""), "not valid UTF-8"},
		{"lone high surrogate", with("null", `"a\uD800b"`), `out: \uD800 is an unpaired UTF-16 surrogate`},
		{"lone low surrogate", with(`"read"`, `"write","in":"\udc00"`), `in: \udc00 is an unpaired UTF-16 surrogate`},
		{"reversed surrogates", with(`"read"`, `"read","key":"\udc00\ud800"`), `key: \udc00 is an unpaired`},
		{"high surrogate before another escape", with(`"read"`, `"read","key":"\ud800\u0041"`), `key: \ud800 is an unpaired`},
		{"lone surrogate in a nested value", with(`"read"`, `"cas","in":{"old":"\ud834","new":"b"}`), `in: \ud834 is an unpaired UTF-16 surrogate`},
		{"unknown field", with(`"call"`, `"cal"`), `unknown field "cal"`},
		{"no client", with(`"client":0,`, ``), "client: missing"},
		{"negative client", with(`"client":0`, `"client":-1`), "client: -1 is negative"},
		{"invalid client type", with(`"client":0`, `"client":"a"`), "client: a JSON string is not allowed here; want a whole number"},
		{"no call", with(`"call":1,`, ``), "call: missing"},
		{"invalid call type", with(`"call":1`, `"call":1.5`), "call: a JSON number 1.5 is not allowed here; want a whole number"},
		{"no return", with(`"return":2,`, ``), "return: missing with outcome ok"},
		{"return before call", with(`"return":2`, `"return":0`), "return time 0 is earlier than call time 1"},
		{"return with unknown outcome", with(`"ok"`, `"unknown"`), "return: not allowed with outcome unknown"},
		{"no outcome", with(`,"outcome":"ok"`, ``), `outcome: "" is not one of ok, failed, unknown`},
		{"invalid outcome", with(`"ok"`, `"fine"`), `outcome: "fine" is not one of ok, failed, unknown`},
		{"no op", with(`"op":"read",`, ``), "op: missing"},
		{"unknown op", with(`"read"`, `"peek"`), `op: unknown operation "peek"; want one of acknowledge, acquire, add, append, cas, command, contains, delete, dequeue, enqueue, expire, incr, insert, poll, read, receive, release, remove, send, write`},
		{"read with an input", with(`"out"`, `"in":"x","out"`), "in: read takes no input"},
		{"no out", with(`"out":null,`, ``), "out: missing with outcome ok; want the value, or null if there was none"},
		{"insert without an output", strings.Replace(with(`"out":null,`, ``), `"read"`, `"insert","in":"a"`, 1), "out: missing with outcome ok; want true or false"},
		{"failed operation with an output", strings.Replace(with(`"ok"`, `"failed"`), `null`, `"a"`, 1), "out: not allowed with outcome failed"},
		{"invalid out type", with(`null`, `true`), "out: true is not a string, an integer or null"},
		{"output is not an integer", with(`null`, `1e3`), "out: 1e3 is not a 64-bit integer"},
		{"out is not a scalar value", with(`null`, `{}`), "out: {} is not a scalar value"},
		{"no in", with(`"read"`, `"write"`), "in: missing for op write"},
		{"no owner", with(`"read"`, `"acquire"`), "in: missing for op acquire; want the lock owner"},
		{"invalid write input", with(`"read"`, `"write","in":true`), "in: true is not a string, an integer or null"},
		{"invalid write output", strings.Replace(with(`"read"`, `"write","in":"a"`), `null`, `"b"`, 1), `out: write must return null, not "b"`},
		{"invalid add input", with(`"read"`, `"add","in":"5"`), `in: "5" is not an integer`},
		{"add out of range", with(`"read"`, `"add","in":9223372036854775808`), "in: 9223372036854775808 is not a 64-bit integer"},
		{"invalid cas input", with(`"read"`, `"cas","in":"a"`), `in: cas takes [old, new], not "a"`},
		{"cas with three values", with(`"read"`, `"cas","in":["a","b","c"]`), `in: cas takes [old, new], not ["a","b","c"]`},
		{"invalid old value in cas", with(`"read"`, `"cas","in":[[],"b"]`), `in (old): [] is not a scalar value`},
		{"invalid new value in cas", with(`"read"`, `"cas","in":["a",{}]`), `in (new): {} is not a scalar value`},
		{"cas object with mixed field names", with(`"read"`, `"cas","in":{"old":"a","to":"b"}`), `in: cas takes [old, new], not {"old":"a","to":"b"}`},
		{"cas object without a new value", with(`"read"`, `"cas","in":{"old":"a"}`), `in: cas takes [old, new], not {"old":"a"}`},
		{"cas object with a duplicate field", with(`"read"`, `"cas","in":{"old":"a","old":"c","new":"b"}`), `in: cas takes [old, new]`},
		{"invalid cas output", strings.Replace(with(`"read"`, `"cas","in":["a","b"]`), `null`, `"a"`, 1), `out: cas must return a boolean, not "a"`},
		{"cas object with mixed names", with(`"read"`, `"cas","in":{"old":"a","to":"b"}`), `in: cas takes [old, new]`},
		{"cas object with both pairs", with(`"read"`, `"cas","in":{"old":1,"new":2,"from":1,"to":2}`), `in: cas takes [old, new]`},
		{"delimiter in a field name", with(`"outcome"`, `"out_come"`), `unknown field "out_come"`},
		{"duplicate field", with(`"call":1`, `"call":1,"call":1`), "call: duplicate key"},
		{"duplicate field in different case", with(`"call":1`, `"call":1,"Call":1`), "Call: duplicate field"},
		{"not a number", with(`null`, `NaN`), "invalid character 'N'"},
		{"invalid enqueue input", with(`"read"`, `"enqueue","in":5.5`), "in: 5.5 is not a 64-bit integer"},
		{"invalid send input", with(`"read"`, `"send","in":null`), "in: null is neither a string nor an integer"},
		{"invalid poll input", with(`"read"`, `"poll","in":"5"`), `in: "5" is not an integer`},
		{"poll without any offset", strings.Replace(with(`"read"`, `"poll"`), `null`, `"a"`, 1), `out: a poll without "in" must return [offset, value]`},
		{"record without a value", strings.Replace(with(`"read"`, `"poll"`), `null`, `[1]`, 1), "out: [1] is not an [offset, value] pair"},
		{"record with a null value", strings.Replace(with(`"read"`, `"poll"`), `null`, `[[1,"a"],[2,null]]`, 1), "out: null is neither a string nor an integer"},
		{"record with a negative offset", strings.Replace(with(`"read"`, `"poll"`), `null`, `[-1,"a"]`, 1), "out: offset -1 is negative"},
		{"poll with a negative offset", with(`"read"`, `"poll","in":-5`), "in: offset -5 is negative"},
		{"invalid lock owner", with(`"read"`, `"acquire","in":true`), "in: true is neither a string nor an integer"},
		{"dequeue with an input", with(`"read"`, `"dequeue","in":"5"`), "in: dequeue takes no input"},
		{"overlap", good, "call: 1 is before return 2 of line 1; operations by client 0 must not overlap"},
		{"too long", with(`null`, `"`+strings.Repeat("a", maxLineBytes)+`"`), "longer than 262144 bytes"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			h, err := ReadHistory(strings.NewReader(good + "\n" + test.line + "\n"))
			require.ErrorContains(t, err, test.want)
			require.ErrorContains(t, err, "line 2: ")
			require.Empty(t, h)
		})
	}
	broken := errors.New("broken disk")
	_, err := ReadHistory(iotest.ErrReader(broken))
	require.ErrorIs(t, err, broken)
}

// ReadHistory must accept the variations of the format that other programs produce.
func TestReadHistoryAcceptsFormatVariants(t *testing.T) {
	tests := []struct {
		name, line string
		want       Operation
	}{
		{"capital letters", `"Op":"Read","Out":null,"Return":2,"Outcome":"OK"`, done(0, 1, 2, Read{}, nil)},
		{"null input", `"op":"read","in":null,"out":null,"return":2,"outcome":"ok"`, done(0, 1, 2, Read{}, nil)},
		{"null output and return with unknown outcome", `"op":"read","out":null,"return":null,"outcome":"unknown"`, open(0, 1, Read{})},
		{"an integer in a register", `"op":"write","in":5,"return":2,"outcome":"ok"`, done(0, 1, 2, Write{int64(5)}, nil)},
		{"an integer read", `"op":"read","out":5,"return":2,"outcome":"ok"`, done(0, 1, 2, Read{}, int64(5))},
		{"a write that returns its value", `"op":"write","in":5,"out":5,"return":2,"outcome":"ok"`, done(0, 1, 2, Write{int64(5)}, nil)},
		{"an enqueue that returns true", `"op":"enqueue","in":"a","out":true,"return":2,"outcome":"ok"`, done(0, 1, 2, Enqueue{"a"}, nil)},
		{"an enqueue that returns ok", `"op":"enqueue","in":"a","out":"ok","return":2,"outcome":"ok"`, done(0, 1, 2, Enqueue{"a"}, nil)},
		{"an integer in a queue", `"op":"enqueue","in":5,"return":2,"outcome":"ok"`, done(0, 1, 2, Enqueue{"5"}, nil)},
		{"an integer from a queue", `"op":"dequeue","out":5,"return":2,"outcome":"ok"`, done(0, 1, 2, Dequeue{}, "5")},
		{"a cas with old and new fields", `"op":"cas","in":{"new":2,"old":null},"out":true,"return":2,"outcome":"ok"`, done(0, 1, 2, CompareAndSwap{nil, int64(2)}, true)},
		{"a cas with from and to fields", `"op":"cas","in":{"from":1,"to":2},"out":false,"return":2,"outcome":"ok"`, done(0, 1, 2, CompareAndSwap{int64(1), int64(2)}, false)},
		{"a cas that is only acknowledged", `"op":"cas","in":[1,2],"return":2,"outcome":"ok"`, done(0, 1, 2, CompareAndSwap{int64(1), int64(2)}, true)},
		{"an acquire that is only acknowledged", `"op":"acquire","in":"a","return":2,"outcome":"ok"`, done(0, 1, 2, Acquire{"a"}, true)},
		{"a cas that failed", `"op":"cas","in":[1,2],"out":false,"return":2,"outcome":"failed"`, failed(0, 1, 2, CompareAndSwap{int64(1), int64(2)})},
		{"a failure without a return", `"op":"add","in":1,"outcome":"failed"`, failed(0, 1, 1, Add{1})},
		{"an add that defaults to 1", `"op":"add","out":7,"return":2,"outcome":"ok"`, done(0, 1, 2, Add{1}, int64(7))},
		{"an add that is only acknowledged", `"op":"add","in":3,"out":null,"return":2,"outcome":"ok"`, done(0, 1, 2, Add{3}, nil)},
		{"a send that is only acknowledged", `"op":"send","in":3,"return":2,"outcome":"ok"`, done(0, 1, 2, Send{"3"}, nil)},
		{"a poll at an offset", `"op":"poll","in":4,"out":3,"return":2,"outcome":"ok"`, done(0, 1, 2, Poll{4}, "3")},
		{"nothing at an offset", `"op":"poll","in":4,"out":[],"return":2,"outcome":"ok"`, done(0, 1, 2, Poll{4}, nil)},
		{"a poll of one record", `"op":"poll","out":[4,"a"],"return":2,"outcome":"ok"`, done(0, 1, 2, Consume{}, NewRecords(Record{4, "a"}))},
		{"a poll of records", `"op":"poll","in":4,"out":[[4,"a"],[5,"b"]],"return":2,"outcome":"ok"`,
			done(0, 1, 2, Consume{}, NewRecords(Record{4, "a"}, Record{5, "b"}))},
		{"a poll of no records", `"op":"poll","out":[],"return":2,"outcome":"ok"`, done(0, 1, 2, Consume{}, NewRecords())},
		{"a poll that returns null", `"op":"poll","out":null,"return":2,"outcome":"ok"`, done(0, 1, 2, Consume{}, NewRecords())},
		{"a poll without a response", `"op":"poll","outcome":"unknown"`, open(0, 1, Consume{})},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			h, err := ReadHistory(strings.NewReader(`{"client":0,"call":1,` + test.line + "}\r\n\n \n"))
			require.NoError(t, err)
			require.Equal(t, History{test.want}, h)
			var written bytes.Buffer
			require.NoError(t, WriteHistory(&written, h))
			again, err := ReadHistory(&written)
			require.NoError(t, err)
			require.Equal(t, h, again)
		})
	}
}

// A file that contains both 7 and "7" is ambiguous, because they may or may not denote the
// same value.
func TestReadHistoryRejectsAmbiguousValues(t *testing.T) {
	const number = `{"client":0,"op":"enqueue","in":7,"call":1,"return":2,"outcome":"ok"}` + "\n"
	const text = `{"client":1,"op":"dequeue","out":"a","call":1,"return":2,"outcome":"ok"}` + "\n"
	const digits = `{"client":2,"op":"dequeue","out":"7","call":1,"return":2,"outcome":"ok"}` + "\n"
	_, err := ReadHistory(strings.NewReader(number + text))
	require.NoError(t, err)
	_, err = ReadHistory(strings.NewReader(number + text + digits))
	require.EqualError(t, err, `line 3: out: "7": the file has an integer value on line 1 but a string of digits on line 3; use a single type`)
}

func TestReadHistoryRejectsEmptyFile(t *testing.T) {
	_, err := ReadHistory(strings.NewReader(""))
	require.EqualError(t, err, "line 1: the file is empty")
	_, err = ReadHistory(strings.NewReader("\n\n"))
	require.EqualError(t, err, "line 1: the file is empty")
}

func TestWriteHistoryRejectsInvalidHistory(t *testing.T) {
	var written bytes.Buffer
	err := WriteHistory(&written, History{done(0, 1, 2, Read{}, nil), done(1, 5, 4, Read{}, nil)})
	require.EqualError(t, err, "operation 2: return time 4 is earlier than call time 5")
	require.Empty(t, written.String(), "an invalid history must not be partially written")
}

// Any history that ReadHistory accepts must be valid, and must survive a round trip unchanged.
func FuzzReadHistory(f *testing.F) {
	f.Add([]byte(file))
	for line := range strings.Lines(file) {
		f.Add([]byte(line))
	}
	f.Add([]byte(`{"client":0,"op":"cas","in":[null,"\u0000"],"call":1,"outcome":"unknown"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		h, err := ReadHistory(bytes.NewReader(data))
		if err != nil {
			return
		}
		require.NoError(t, h.validate())
		var written bytes.Buffer
		require.NoError(t, WriteHistory(&written, h))
		again, err := ReadHistory(&written)
		require.NoError(t, err)
		require.Equal(t, h, again)
	})
}

// The fast path for simple lines must produce the same result as the JSON decoder.
func FuzzPlainFields(f *testing.F) {
	for line := range strings.Lines(file) {
		f.Add([]byte(line))
	}
	for _, line := range []string{
		` { "client" : -0 , "call":01,"in":[ "a" , [ 1,"]" ] ],"out":false } `, `{"client":1,"return":null}`,
		`{"client":9223372036854775808}`, `{"client":1-2}`, `{"client":-}`, `{"in":[1,]}`, `{"in":[}`, `{"in":tru}`, `{"in":[]x}`, `{}`, `{"in":"\t"}`,
	} {
		f.Add([]byte(line))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		fast, plain := new(lineParser).parsePlainFields(line)
		if !plain || !utf8.Valid(line) {
			return
		}
		slow, err := parseAnyFields(line)
		require.NoError(t, err)
		require.Equal(t, slow, fast)
	})
}

// Parsing a write may allocate only three times: once for the written string, and once for each
// of the two interface values that wrap it.
func TestLineParserAllocations(t *testing.T) {
	var p lineParser
	line, _, _ := strings.Cut(file, "\n")
	text := []byte(line)
	require.LessOrEqual(t, testing.AllocsPerRun(100, func() { _, _ = p.parse(text) }), 3.0)
}

// Simple lines must use the fast path, or reading a million of them takes too long.
func TestSimpleLinesUseFastPath(t *testing.T) {
	for line := range strings.Lines(file) {
		_, plain := new(lineParser).parsePlainFields([]byte(line))
		require.True(t, plain, line)
	}
}
