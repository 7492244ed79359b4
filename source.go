// Package quorumlab runs Raft, Paxos and a message queue on simulated machines, breaks them, and
// checks the results. You use it from tests, through the packages below it:
//
//	func TestNewLeader(t *testing.T) {
//		down := sim.Between(time.Second, 3*time.Second)
//		lab.Test(t, lab.Scenario{
//			Seeds:    3,
//			Schedule: sim.Schedule{sim.Crash{Span: down, Target: sim.Leader}},
//			Expect:   []lab.Expectation{lab.AnswersWithin(down, time.Second)},
//		})
//	}
//
// To do this, see that:
//
//   - run fault scenarios, compare Raft and Paxos, make plots: [quorumlab/scenarios]
//   - test your own protocol: [quorumlab/lab], and [quorumlab/node] for what it implements
//   - test an existing Go program: [quorumlab/programs]
//   - check what the clients of any service saw: [quorumlab/linearizability]
//   - read the protocols and the queue: [quorumlab/raft], [quorumlab/paxos], [quorumlab/mq]
//   - choose faults: [quorumlab/sim]
//   - play with a cluster in the browser: go run ./cmd/play
//
// This package itself only embeds the source and the docs, for the command.
package quorumlab

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync"
)

//go:generate go run ./internal/system/embeds

// ID identifies the source that this program was built from, wherever and however that was
// done.
var ID = sync.OnceValue(func() string {
	id, _ := Hash(Source) // embedded files can be read
	return id
})

// Hash identifies the source in a folder: the files of Source but tests and documentation.
// A new file counts if Source has one with the same ending in the same folder.
func Hash(root fs.FS) (string, error) {
	tops, err := Source.ReadDir(".")
	if err != nil {
		return "", err
	}
	embedded := make(map[string]bool)
	err = fs.WalkDir(Source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			embedded[pattern(name)] = true
		}
		return err
	})
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	for _, top := range tops {
		err := fs.WalkDir(root, top.Name(), func(name string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.IsDir():
				if isLeftOut(entry.Name()) {
					return fs.SkipDir
				}
				return nil
			case isLeftOut(entry.Name()) || !embedded[pattern(name)]:
				return nil
			}
			content, err := fs.ReadFile(root, name)
			fmt.Fprintf(sum, "%s %d\n%s", name, len(content), content)
			return err
		})
		if err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:16]), nil
}

// pattern returns the folder and the ending of a file, as in raft/*.go.
func pattern(name string) string {
	return path.Join(path.Dir(name), "*"+path.Ext(name))
}

// isLeftOut reports whether a file or folder is left out of the hash.
func isLeftOut(name string) bool {
	return name == "testdata" || strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, ".md") || strings.ContainsAny(name[:1], "._")
}
