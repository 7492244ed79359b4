package etcdraft

import (
	"crypto/rand"
	"encoding/binary"
	"io"
	"sync"

	"quorumlab/node"
)

// etcd-io/raft always generates its election timeouts from crypto/rand.Reader. To make runs
// deterministic, we replace that variable with the machine's seeded generator for the duration of
// each handler call. This serialises parallel runs, and makes it unsafe for any other code in the
// process to generate keys. Use this technique only in tests.

// readerLock is held while rand.Reader is overridden.
var readerLock sync.Mutex

// seededReader adapts a machine's random number generator to io.Reader.
type seededReader struct{ env node.Env }

// Read implements io.Reader.
func (r *seededReader) Read(p []byte) (int, error) {
	var word [8]byte
	for rest := p; len(rest) > 0; {
		binary.LittleEndian.PutUint64(word[:], r.env.Rand().Uint64())
		rest = rest[copy(rest, word[:]):]
	}
	return len(p), nil
}

// readerOverride saves the original rand.Reader so that it can be restored.
type readerOverride struct{ before io.Reader }

// override installs r as rand.Reader until the result's done method is called.
func (r *seededReader) override() readerOverride {
	readerLock.Lock()
	before := rand.Reader
	rand.Reader = r
	return readerOverride{before}
}

func (r readerOverride) done() {
	rand.Reader = r.before
	readerLock.Unlock()
}
