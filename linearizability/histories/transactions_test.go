package histories

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/transactions"
)

// The files in testdata/transactions contain the same history in different formats.
func TestTransactionFormats(t *testing.T) {
	files, err := filepath.Glob("testdata/transactions/*")
	require.NoError(t, err)
	require.Len(t, files, 4)
	for _, name := range files {
		content, err := os.ReadFile(name)
		require.NoError(t, err)
		file, err := ReadTransactions(strings.NewReader(string(content)), "list-append")
		require.NoError(t, err, name)
		var got []string
		for i := range file.Transactions {
			got = append(got, file.Transactions[i].Outcome.String()+" "+file.Transactions[i].String())
		}
		assert.Equal(t, []string{
			"ok append 1 to x, read y = [1]",
			"unknown append 2 to x, append 1 to y",
			"failed append 3 to x",
			"ok read x = [1 2]",
			"unknown read x",
		}, got, name)
		level, err := transactions.ParseLevel("read-committed")
		require.NoError(t, err)
		report, err := transactions.Check(file.Transactions, level, time.Minute)
		require.NoError(t, err)
		require.Len(t, report.Anomalies, 1, name)
		assert.Equal(t, "G1c", report.Anomalies[0].Name)
	}
}

// Elle's example histories contain only completions, sometimes without process IDs, so
// they imply no real-time order.
func TestElleHistoryWithoutInvocations(t *testing.T) {
	const history = `{:type :ok, :value [[:append :x 1]]} {:type :ok, :value [[:r :x nil]]}`
	file, err := ReadTransactions(strings.NewReader(history), "list-append")
	require.NoError(t, err)
	level, err := transactions.ParseLevel("strict-serializable")
	require.NoError(t, err)
	report, err := transactions.Check(file.Transactions, level, time.Minute)
	require.NoError(t, err)
	assert.Empty(t, report.Anomalies)
}

// Histories from the "transactions" scenario encode each transaction's steps as a string.
func TestReadTransactionsEncodedAsCommands(t *testing.T) {
	const history = `{"client":1,"op":"command","in":"[[\"append\",\"a\",1],[\"r\",\"b\",null]]","out":"[[\"append\",\"a\",1],[\"r\",\"b\",[7]]]","call":1,"return":2,"outcome":"ok"}`
	file, err := ReadTransactions(strings.NewReader(history), "list-append")
	require.NoError(t, err)
	assert.Equal(t, "append 1 to a, read b = [7]", file.Transactions[0].String())
}

func TestReadTransactionsRejectsMalformedSteps(t *testing.T) {
	const call = `{"process":0,"type":"invoke","f":"txn","value":[["r","x",null]]}` + "\n"
	for _, c := range []struct{ model, content, want string }{
		{"list-append", `[["w","x",1]]`, "line 2: value: w requires --model rw-register"},
		{"rw-register", `[["append","x",1]]`, "line 2: value: append requires --model list-append"},
		{"rw-register", `[["add","x",1]]`, `line 2: value: "add" is not one of r, w, append`},
		{"rw-register", `[["r"]]`, `line 2: value: ["r"] is not a step; want [operation, key, value]`},
		{"rw-register", `7`, `line 2: value: 7 is not a list of steps`},
		{"rw-register", `[["w","x",null]]`, `line 2: value: a step writes null`},
		{"list-append", `[["r","x",1]]`, `line 2: value: a read returned 1 instead of a list`},
		{"bank", `[1]`, `line 2: op: "txn" is neither read nor transfer`},
	} {
		// The call and the return both contain the invalid value, and the error must cite the
		// line of the call.
		content := "\n" + strings.Replace(call, `[["r","x",null]]`, c.content, 1) + strings.NewReplacer(`[["r","x",null]]`, c.content, "invoke", "ok").Replace(call)
		_, err := ReadTransactions(strings.NewReader(content), c.model)
		assert.ErrorContains(t, err, c.want)
	}
}

func FuzzTransactions(f *testing.F) {
	files, err := filepath.Glob("testdata/transactions/*")
	require.NoError(f, err)
	for _, name := range files {
		content, err := os.ReadFile(name)
		require.NoError(f, err)
		f.Add(string(content))
	}
	f.Fuzz(func(t *testing.T, content string) {
		for _, model := range []string{"list-append", "rw-register"} {
			file, err := ReadTransactions(strings.NewReader(content), model)
			if err != nil {
				continue
			}
			require.NotEmpty(t, file.Transactions)
			require.Len(t, file.Lines, len(file.Transactions))
			level, err := transactions.ParseLevel("strict-serializable")
			require.NoError(t, err)
			report, err := transactions.Check(file.Transactions, level, time.Second)
			if err == nil {
				require.NotEmpty(t, report.String())
			}
		}
	})
}
