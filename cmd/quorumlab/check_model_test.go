package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Without --model, check infers the model from the operations in the history.
func TestCheckInfersModel(t *testing.T) {
	line := func(op, in, out string) string {
		return `{"client":1,"op":"` + op + `","in":` + in + `,"out":` + out + `,"call":1,"return":2,"outcome":"ok"}` + "\n"
	}
	for history, want := range map[string]string{
		line("write", `"a"`, "null"): "--model register",
		strings.Replace(line("write", `"a"`, "null"), `"op"`, `"key":"x","op"`, 1): "--model kv",
		line("append", `"a"`, "null"):                                          "--model text",
		line("read", "null", `{"a":1}`):                                        "--model bank",
		line("incr", "1", "1"):                                                 "--model counter",
		line("send", `"a"`, "0"):                                               "--model log",
		line("insert", `"a"`, "true"):                                          "--model set",
		line("acquire", `"a"`, "true"):                                         "--model lock",
		line("txn", `[["append","x",1]]`, `[["append","x",1]]`):                "--model list-append",
		line("txn", `[["w","x",1],["r","y"]]`, `[["w","x",1],["r","y",null]]`): "--model rw-register",
		`{"client":1,"op":"transfer","value":{"from":"a","to":"b","amount":5},"call":3,"return":4,"outcome":"ok"}`: "--model bank",
		line("read", "null", "null"):   "only reads",
		line("enqueue", `"a"`, "null"): "if messages must stay in order",
		line("fly", `"a"`, "null"):     "fly",
	} {
		file := historyFile(t, history)
		code, out, complaint := call("check", file)
		assert.Contains(t, complaint, want, history)
		_, model, found := strings.Cut(want, "--model ")
		if !found {
			assert.Equal(t, exitUsage, code, history)
			continue
		}
		wantCode, wantOut, _ := call("check", file, "--model", model)
		assert.Equal(t, wantCode, code, history)
		verdict, _, _ := strings.Cut(out, "\n")
		require.True(t, strings.HasPrefix(wantOut, verdict), history)
	}
}
