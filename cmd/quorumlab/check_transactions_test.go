package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"quorumlab/internal/tools/check"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCheckTransactions(t *testing.T) {
	const (
		lists = "../../linearizability/histories/testdata/transactions/lists.edn"
		write = `{"client":1,"op":"txn","in":[["w","x",1]],"out":[["w","x",1]],"call":1,"return":2,"outcome":"ok"}` + "\n"
		old   = `{"client":2,"op":"txn","in":[["r","x"]],"out":[["r","x",7]],"call":5,"return":6,"outcome":"ok"}` + "\n"
		money = `{"client":1,"op":"read","value":{"a":60,"b":40},"call":1,"return":2,"outcome":"ok"}` + "\n" + `{"client":1,"op":"transfer","value":{"from":"a","to":"b","amount":5},"call":3,"return":4,"outcome":"ok"}` + "\n"
	)
	dir := t.TempDir()
	for _, c := range []struct {
		arguments string // FILE is replaced with the path of a file that holds content
		content   string
		code      int
		want      string
	}{
		{lists + " --model list-append --out " + dir, "", exitViolation, "T1 --wr--> T2 --ww--> T1"},
		{lists + " --model list-append --consistency read-uncommitted", "", exitOK, "ok: read-uncommitted"},
		{lists + " --model list-append --consistency eventual", "", exitUsage, `--consistency: unknown level "eventual"; want one of read-uncommitted`},
		{lists + " --model rw-register", "", exitUsage, "line 1: value: append requires --model list-append"},
		{"FILE --model rw-register", write + write, exitUsage, "line 2: steps: value 1 is written to key x twice, first in line 1"},
		{"FILE --model rw-register", strings.Replace(old, "5", "0", 1), exitViolation, `--initial '{"x":7}'`},
		{`FILE --model rw-register --initial {"x":7}`, write + old, exitViolation, "G-single-realtime"},
		{`FILE --model rw-register --initial {"x":7} --consistency serializable`, write + old, exitOK, "(2 transactions; checked in "},
		{`FILE --model rw-register`, write, exitOK, "(1 transaction; checked in "},
		{"FILE --model bank", money, exitOK, "ok: a bank with a constant total"},
		{"FILE --model bank --initial 90", money, exitViolation, "T1 read a total of 100 instead of 90"},
		{"FILE --model bank --consistency serializable", money, exitUsage, "--consistency: does not apply to the bank model"},
	} {
		arguments := wordsOf(strings.Replace(c.arguments, "FILE", historyFile(t, c.content), 1))
		code, out, complaint := call(append([]string{"check"}, arguments...)...)
		assert.Equal(t, c.code, code, "%s\n%s%s", c.arguments, out, complaint)
		assert.Contains(t, out+complaint, c.want)
	}
	picture, err := os.ReadFile(filepath.Join(dir, "G1c.svg"))
	require.NoError(t, err)
	assert.Contains(t, string(picture), "append 2 to x")
	assert.FileExists(t, filepath.Join(dir, "anomalies.txt"))

	_, out, _ := call("check", lists, "--model", "list-append", "--json")
	var j check.Result
	require.NoError(t, json.Unmarshal([]byte(out), &j))
	assert.Equal(t, "strict-serializable", j.Consistency)
	require.Len(t, j.Anomalies, 1)
	assert.Equal(t, "G1c", j.Anomalies[0].Name)
	assert.ElementsMatch(t, []int{1, 2}, j.Anomalies[0].Lines)
}
