package histories

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
)

var codes = Options{Operations: map[string]string{"0": "read", "1": "write", "2": "cas"}}

// The files in testdata contain the same history in different formats.
func TestFormats(t *testing.T) {
	files, err := filepath.Glob("testdata/*.*")
	require.NoError(t, err)
	require.Len(t, files, 10)
	for _, name := range files {
		content, err := os.ReadFile(name)
		require.NoError(t, err)
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err = w.Write(content)
		require.NoError(t, err)
		require.NoError(t, w.Close())
		for form, content := range map[string][]byte{
			"":      content,
			"gzip":  packed.Bytes(),
			"CRLF":  bytes.ReplaceAll(content, []byte("\n"), []byte("\r\n")),
			"a BOM": append([]byte("\ufeff"), content...),
		} {
			options := Options{}
			if strings.Contains(name, "porcupine") {
				options = codes
			}
			file, err := Read(bytes.NewReader(content), options)
			require.NoError(t, err, "%s %s", name, form)
			got := []string{}
			for _, op := range file.History {
				got = append(got, op.String())
			}
			assert.Equal(t, []string{
				`client 0 key "x": write(1) → ok`,
				`client 1 key "x": read() → 1`,
				`client 1 key "x": write(2) → ?`,
				`client 2 key "x": cas(1, 3) → failed`,
				`client 3 key "x": read() → 2`,
				`client 3 key "x": read() → 1`,
			}, canonical(got), "%s %s", name, form)
			report, err := linearizability.Check(linearizability.KeyValue(), file.History, 0)
			require.NoError(t, err)
			assert.Equal(t, linearizability.VerdictViolation, report.Verdict, name)
			if strings.Contains(name, "history.edn") || strings.Contains(name, "jepsen") {
				assert.Equal(t, []linearizability.Annotation{{Lane: "faults", Description: "start-partition", Start: 35, End: 95}}, file.Annotations)
			}
		}
	}
}

// canonical rewrites the cas that returned false as a failed operation, because Porcupine's
// formats record that failure as an ordinary response.
func canonical(ops []string) []string {
	for i, op := range ops {
		ops[i] = strings.Replace(op, "cas(1, 3) → false", "cas(1, 3) → failed", 1)
	}
	return ops
}

func TestReadTimeFormats(t *testing.T) {
	const form = `{"client":"a","op":"write","in":1,"call":CALL,"return":RETURN}`
	for times, want := range map[string][2]int64{
		`"3" "5"`:         {3, 5},
		`1.5 2`:           {15, 20},
		`1.7e3 1800`:      {1700, 1800},
		`"1.5ms" "2 s"`:   {1500000, 2000000000},
		`"0.5ns" "1.5ns"`: {5, 15},
		`"1970-01-01T00:00:01.5Z" "1970-01-01T01:00:02+01:00"`: {1500000000, 2000000000},
	} {
		call, ret, _ := strings.Cut(times, " ")
		if strings.Contains(times, " s") {
			ret = `"2 s"`
		}
		file, err := Read(strings.NewReader(strings.NewReplacer("CALL", call, "RETURN", ret).Replace(form)), Options{})
		require.NoError(t, err, times)
		assert.Equal(t, want, [2]int64{file.History[0].Call, file.History[0].Return}, times)
		assert.Equal(t, map[int]string{0: "a"}, file.Names)
	}
}

func TestReadRejectsMalformedFiles(t *testing.T) {
	for content, want := range map[string]string{
		"":            "line 1: the file is empty",
		"client;op\n": "line 2: the file has a header but no operations",
		"Run 7\nclient,op,in,call,return\n1,write,a,1,2\nn/a,write,b,3,4": `line 4: client: got "n/a", but line 3 has 1; identify clients either by number or by name`,
		"client,op,in,out,call,return\n1,write,1,,1,2\n1,read,,1.0,3,4":   `line 3: out: 1.0 is not a 64-bit integer`,
		"<html></html>": "line 1: the HTML page contains no history; only Porcupine",
		`[{"History":[{"Description":"{0 1}"}]}]`: `line 1: "{0 1}" is not of the form get('key') -> 'value'; save the Porcupine operations as JSON instead`,
		"hello":                             "want JSON, EDN, or CSV with a header",
		`[{"client":1,"op":"read","call":1`: "line 1: unterminated object",
		"[\n{\"client\":1,\"op\":\"raed\",\"out\":1,\"call\":1,\"return\":2}]":      `line 2: op: unknown operation "raed"; want one of`,
		"[\n{\"client\":1,\"clientId\":1}]":                                         `line 2: client: specified twice, as "client" and "clientId"`,
		`[{"client":1,"op":"read","out":1,"call":1,"return":2}`:                     "line 1: unterminated list",
		`{"client":1,"op":"write","in":"a","call":"1ms","return":5,"outcome":"ok"}`: `line 1: return: 5 is a number, but "1ms" on line 1 is a duration; use the same format`,
		"[{\"client\":1,\"client\":1}]":                                             `line 1: client: duplicate field`,
		"[{\"client\":1,\"kye\":1}]":                                                `line 1: unknown field "kye"`,
		`[{"client":1,"op":"read","out":1,"call":1,"return":"01/02/2024"}]`:         `line 1: return: "01/02/2024" is not a time`,
		`[{"client":1,"op":"read","out":1,"call":1,"return":"2s"}]`:                 `line 1: return: "2s" is a duration, but 1 on line 1 is a number; use the same format`,
		`{:type :ok, :f :read, :value 1, :process 0}`:                               "line 1: client 0 has a return without a matching call",
		`{:type :invoke, :f :txn, :value [[:r 1 nil] [:w 1 2]], :process 0}`:        "line 1: value: want a single step, such as [[:r x 1]]; for transactions, use --model rw-register or list-append",
		"client,op,in,out,call,return\n1,read,,null,1,2":                            "line 2: out: null is ambiguous, because it could be a string or a missing value; leave the cell empty",
		"client,op,in,out,call,return\n1,read,,a,1":                                 "line 2: the header has 6 columns, but this line has 5",
		"0\t:invoke\t:read\tnil\n0 ok":                                              `line 2: "0 ok" is not of the form PROCESS :TYPE :F VALUE`,
		`{"ClientId":0,"Input":{"Op":1,"Value":1},"Call":1,"Output":{},"Return":2}`: "line 1: op: unknown operation code 1; map each code to a name, for example with --operations 0=read,1=write",
		`[{"client":1,"op":"write","in":1,"call":3,"return":2}]`:                    "line 1: return time 2 is earlier than call time 3",
		"[{\"client\":1,\"op\":\"write\",\"in\":1,\"call\":1,\"return\":5},\n\n" + `{"client":1,"op":"write","in":2,"call":3,"return":6}]`: "line 3: call: 3 is before return 5 of line 1; operations by client 1 must not overlap",
	} {
		_, err := Read(strings.NewReader(content), Options{})
		if assert.Error(t, err, content) {
			assert.Contains(t, err.Error(), want, content)
		}
	}
}

func fuzz(f *testing.F, pattern string) {
	files, err := filepath.Glob(pattern)
	require.NoError(f, err)
	require.NotEmpty(f, files)
	for _, name := range files {
		content, err := os.ReadFile(name)
		require.NoError(f, err)
		f.Add(string(content))
	}
	f.Fuzz(func(t *testing.T, content string) {
		file, err := Read(strings.NewReader(content), codes)
		if err == nil {
			// Any accepted input must yield a valid history, with a line number for each operation.
			require.NotEmpty(t, file.History)
			require.NoError(t, linearizability.WriteHistory(&bytes.Buffer{}, file.History))
			require.Len(t, file.Lines, len(file.History))
		}
	})
}

func FuzzEDN(f *testing.F)  { fuzz(f, "testdata/*.edn") }
func FuzzLog(f *testing.F)  { fuzz(f, "testdata/*.txt") }
func FuzzCSV(f *testing.F)  { fuzz(f, "testdata/*.csv") }
func FuzzJSON(f *testing.F) { fuzz(f, "testdata/*.json*") }
func FuzzPage(f *testing.F) { fuzz(f, "testdata/*.html") }

// Read must parse the various styles in which Porcupine models describe their operations.
func TestReadPorcupineDescriptions(t *testing.T) {
	for description, want := range map[string]string{
		`get('k') -> 'it's (1)'`:      `client 0 key "k": read() → "it's (1)"`,
		`Put("k", "a, b") -> ok`:      `client 0 key "k": write("a, b") → ok`,
		`put("k", "v") -> ok, rev: 5`: `client 0 key "k": write("v") → ok`,
		`get("k") -> "v", rev: 5`:     `client 0 key "k": read() → "v"`,
		`append('k', '')`:             `client 0 key "k": append("") → ok`,
		`put('5')`:                    `client 0: write("5") → ok`,
		`get() -> nil`:                `client 0: read() → null`,
		`cas(1, 2) -> unknown`:        `client 0: cas(1, 2) → ?`,
		`enqueue(7)`:                  `client 0: enqueue("7") → ok`,
		`dequeue() -> 'a'`:            `client 0: dequeue() → "a"`,
	} {
		data, err := json.Marshal([]any{map[string]any{"History": []any{map[string]any{"Description": description}}}})
		require.NoError(t, err)
		file, err := Read(bytes.NewReader(data), Options{})
		require.NoError(t, err, description)
		assert.Equal(t, want, file.History[0].String())
	}
}

// Porcupine histories may use client ID 0 for every operation, so Read must assign
// overlapping operations to separate clients.
func TestReadAssignsMissingClientIDs(t *testing.T) {
	const history = `{"ClientId":0,"Input":{"Op":"put","Value":"a"},"Call":1,"Output":{"Value":""},"Return":9}
{"ClientId":0,"Input":{"Op":"get","Value":""},"Call":2,"Output":{"Value":"a"},"Return":3}`
	file, err := Read(strings.NewReader(history), Options{})
	require.NoError(t, err)
	assert.Equal(t, 1, file.History[1].Client)
}

// If events in a Jepsen history have equal timestamps, their order in the file determines which came first.
func TestEventOrderBreaksTimestampTies(t *testing.T) {
	const history = `{:type :invoke, :f :write, :value 1, :process 0, :time -1}
{:type :ok, :f :write, :value 1, :process 0, :time -1}
{:type :invoke, :f :read, :value nil, :process 1, :time -1}
{:type :ok, :f :read, :value nil, :process 1, :time -1}`
	file, err := Read(strings.NewReader(history), Options{})
	require.NoError(t, err)
	report, err := linearizability.Check(linearizability.Register(), file.History, 0)
	require.NoError(t, err)
	assert.Equal(t, linearizability.VerdictViolation, report.Verdict)
}

// In a CSV file with a space after each comma, the spaces are not part of the values.
func TestReadCSVWithSpacesAfterCommas(t *testing.T) {
	file, err := Read(strings.NewReader("client, op, key, in, call, return\n1, write, x, 1, 2, 3"), Options{})
	require.NoError(t, err)
	assert.Equal(t, `client 1 key "x": write(1) → ok`, file.History[0].String())
}
