//go:build testify

package main

// This file is never compiled. The go command ignores build tags when it resolves dependencies, so
// "go get -tool quorumlab/cmd/quorumlab" adds testify to the user's module, and "go mod tidy" keeps
// it there. The manual's examples would otherwise fail with a missing go.sum entry.
import _ "github.com/stretchr/testify/require"
