package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/check"
)

// The low-memory readers that check uses for long files must produce the same result as
// the regular reader.
func TestCheckLongFiles(t *testing.T) {
	testflags.OnlySlow(t)
	defer func(before int64) { longFile = before }(longFile)
	readB := `{"client":1,"op":"read","out":"b","call":3,"return":4,"outcome":"ok"}` + "\n"
	row := func(call int, operation string) string {
		return fmt.Sprintf(`{"client":1,%s,"call":%d,"return":%d,"outcome":"ok"}`+"\n", operation, call, call+1)
	}
	for _, content := range []string{
		writeA, writeA + readB, strings.ReplaceAll(writeA, `"in"`, `"key":"k","in"`), backwards, enqueueA,
		row(1, `"op":"cas","in":["a","b"],"out":true`) + row(3, `"op":"read","out":"a"`),
		row(1, `"op":"write","in":"a"`) + row(3, `"op":"write","in":"b"`) + row(5, `"op":"read","out":"a"`),
		row(1, `"op":"add","in":1,"out":1`) + row(3, `"op":"add","in":1,"out":2`),
		row(1, `"op":"add","in":1,"out":0`) + row(3, `"op":"add","in":1,"out":0`),
		row(1, `"op":"send","in":"a","out":7`) + row(3, `"op":"poll","in":7,"out":"b"`),
		row(1, `"op":"enqueue","in":"a"`) + row(3, `"op":"dequeue","out":"a"`) + row(5, `"op":"dequeue","out":"a"`),
		row(1, `"op":"insert","in":"a","out":true`) + row(3, `"op":"insert","in":"a","out":true`),
		row(1, `"op":"write","in":1`) + row(3, `"op":"read","out":"1"`),
	} {
		for _, model := range [][]string{nil, {"--model", "kv"}, {"--model", "queue"}} {
			arguments := append([]string{"check", historyFile(t, content), "--json"}, model...)
			answer := func(long int64) (int, string, check.Result) {
				longFile = long
				code, out, complaint := call(arguments...)
				var j check.Result
				if out != "" {
					require.NoError(t, json.Unmarshal([]byte(out), &j))
					j.Seconds = 0
				}
				return code, complaint, j
			}
			code, complaint, want := answer(1 << 20)
			quickCode, quickComplaint, got := answer(0)
			assert.Equal(t, code, quickCode)
			assert.Equal(t, complaint, quickComplaint)
			assert.Equal(t, want, got)
		}
	}
}
