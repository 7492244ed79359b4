package main

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestVersion(t *testing.T) {
	code, out, _ := call("--version")
	assert.Equal(t, exitOK, code)
	assert.Regexp(t, `^quorumlab \d+\.\d+(-dev)?,.* built with go1\.\d+`, out)

	info := &debug.BuildInfo{GoVersion: "go1.26.0", Settings: []debug.BuildSetting{
		{Key: "vcs.revision", Value: "0123456789abcdef0123456789abcdef01234567"},
		{Key: "vcs.time", Value: "2026-11-26T01:02:03Z"}, {Key: "vcs.modified", Value: "true"},
	}}
	assert.Equal(t, release+", commit 0123456789ab of 2026-11-26T01:02:03Z with uncommitted changes, built with go1.26.0", describeBuild(info))
	assert.Equal(t, release+", module v1.2.3, built with go1.26.0", describeBuild(&debug.BuildInfo{GoVersion: "go1.26.0", Main: debug.Module{Version: "v1.2.3"}}))
}
