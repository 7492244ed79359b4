package main

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestListJSON(t *testing.T) {
	code, out, complaint := call("list", "--json")
	require.Equal(t, exitOK, code, complaint)
	var all map[string][]listEntry
	require.NoError(t, json.Unmarshal([]byte(out), &all))
	for _, k := range listKinds {
		assert.NotEmpty(t, all[k.name], k.name)
		for _, thing := range all[k.name] {
			assert.NotEmpty(t, thing.Name, k.name)
			assert.NotEmpty(t, thing.Title, thing.Name)
		}
	}
	_, out, _ = call("list", "experiments")
	assert.Contains(t, out, "Ongaro")
	assert.NotContains(t, out, "leader-crash")
}

func TestList(t *testing.T) {
	code, out, _ := call("list")
	assert.Equal(t, exitOK, code)
	for _, name := range []string{"steady", "leader-crash", "minority-partition", "majority-partition", "lossy", "rolling-restart", "raft", "paxos"} {
		assert.Contains(t, out, name)
	}
}
