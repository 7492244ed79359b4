package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// An etcd robustness report is a directory with one subdirectory for each client.
func TestCheckEtcd(t *testing.T) {
	const (
		write = `{"ClientId":1,"Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a","Value":{"Value":"1"}}}]}},"Call":1,"Output":{"Txn":{"Results":[{}]},"Revision":2},"Return":2}`
		read  = `{"ClientId":2,"Input":{"Type":"range","Range":{"Start":"a"}},"Call":5,"Output":{"Range":{"KVs":[],"Count":0},"Revision":1},"Return":6}`
	)
	dir := t.TempDir()
	for name, content := range map[string]string{"client-1": write, "client-2": read} {
		require.NoError(t, os.Mkdir(filepath.Join(dir, name), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name, "operations.json"), []byte(content), 0o644))
	}
	code, out, complaint := call("check", dir)
	assert.Equal(t, exitViolation, code, complaint)
	assert.Contains(t, out, "returned revision 1, but the write of a = 1 by client 1 on line 1 of "+filepath.Join(dir, "client-1", "operations.json"))
	events := filepath.Join(dir, "client-2", "watch.json")
	require.NoError(t, os.Rename(filepath.Join(dir, "client-2", "operations.json"), events))
	require.NoError(t, os.WriteFile(events, []byte(`{"Request":{"Key":"a"},"Responses":[{"Events":[{"Type":"put-operation","Key":"a","Value":{"Value":"2"},"Revision":2}]}]}`), 0o644))
	code, out, complaint = call("check", dir)
	assert.Equal(t, exitViolation, code, complaint)
	assert.Contains(t, out, "The watch for a on line 1 of "+events+" received the write of a = 2 at revision 2, but the write of a = 1")
	code, out, _ = call("check", filepath.Join(dir, "client-1", "operations.json"), "--json")
	assert.Equal(t, exitOK, code)
	assert.Contains(t, out, `"verdict":"ok"`)
	code, _, complaint = call("check", t.TempDir(), "--model", "etcd")
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, complaint, "no client-*/operations.json found")
}
