//go:build ignore

// This program writes an overlay that shrinks the internal size limits, so that short runs split
// messages, records and snapshots as only large clusters otherwise would. The limits are constants, so
// an ordinary build pays nothing for this.
//
//	go run .ci/limits.go DIRECTORY
//	QUORUMLAB_DEEP=1 go test -overlay DIRECTORY/overlay.json -run Deep ./raft
//	go build -overlay DIRECTORY/overlay.json -o DIRECTORY/quorumlab ./cmd/quorumlab
//
// Some of the limits are part of a file format, so such a build cannot read ordinary data directories.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// limits lists the constants to replace in each file, with their new values.
var limits = map[string]map[string]string{
	"internal/wal/log.go":        {"maxBuffer": "128"},
	"internal/wal/parts.go":      {"maxRemovalsPerSync": "1"},
	"internal/wal/parts_file.go": {"blockBytes": "64"},
	"mq/ordered.go":              {"maxChunk": "4"},
	"mq/piece.go":                {"longContent": "16", "shortContent": "4"},
	"mq/segment.go":              {"segmentSize": "16"},
	"mq/value_runs.go":           {"valuesPerRun": "2"},
	"paxos/batch.go":             {"sharedBytes": "32"},
	"paxos/slots.go":             {"batchRequests": "2", "catchUpRequests": "3", "batchBytes": "128"},
	"raft/blocklist.go":          {"blockLength": "4", "maxSpare": "2"},
	"raft/early.go":              {"farBehind": "3"},
	"raft/entry.go":              {"maxChunkEntries": "2", "maxChunkBytes": "128"},
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go run .ci/limits.go DIRECTORY")
	}
	dir := os.Args[1]
	replacements := make(map[string]string)
	for file, constants := range limits {
		source, err := os.ReadFile(file)
		if err != nil {
			log.Fatal(err)
		}
		for name, value := range constants {
			declaration := regexp.MustCompile(`(?m)^(const |\t)` + name + ` += .*$`)
			if n := len(declaration.FindAll(source, -1)); n != 1 {
				log.Fatalf("%s has %d declarations of %s, want 1; update .ci/limits.go", file, n, name)
			}
			source = declaration.ReplaceAll(source, fmt.Appendf(nil, "${1}%s = %s", name, value))
		}
		replacements[file] = filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		write(replacements[file], source)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replacements})
	if err != nil {
		log.Fatal(err)
	}
	write(filepath.Join(dir, "overlay.json"), overlay)
}

func write(name string, content []byte) {
	if err := os.WriteFile(name, content, 0o644); err != nil {
		log.Fatal(err)
	}
}
