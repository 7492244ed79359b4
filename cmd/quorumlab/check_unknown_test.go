package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCheckReportsUnknownVerdictForEachFamily(t *testing.T) {
	const (
		etcdPut = `{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a","Value":{"Value":"1"}}}]}}`
		pending = `,"client":1,"call":1,"outcome":"unknown"}` + "\n"
	)
	report := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(report, "client-1"), 0o755))
	operation := `{"ClientId":1,"Input":` + etcdPut + `,"Call":1,"Return":2,"Output":{"Error":"context deadline exceeded"}}`
	require.NoError(t, os.WriteFile(filepath.Join(report, "client-1", "operations.json"), []byte(operation), 0o644))
	for model, path := range map[string]string{
		"etcd":         report,
		"register":     historyFile(t, `{"op":"write","value":1`+pending),
		"total-queue":  historyFile(t, `{"op":"enqueue","value":"a"`+pending),
		"eventual-set": historyFile(t, `{"op":"add","value":1`+pending),
		"list-append":  historyFile(t, `{"op":"txn","value":[["append","x",1]]`+pending),
	} {
		for _, flags := range [][]string{nil, {"--json"}, {"--out", t.TempDir()}} {
			code, out, complaint := call(append([]string{"check", path, "--model", model}, flags...)...)
			assert.Equal(t, exitUnknown, code, "%s %s: %s", model, strings.Join(flags, " "), complaint)
			assert.Contains(t, out, "unknown", model)
		}
	}
}
