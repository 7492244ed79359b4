package etcdraft

import (
	"crypto/rand"
	"encoding/binary"
	"io"
	"sync"

	"quorumlab/node"
)

// etcd's raft takes its random election timeouts from crypto/rand.Reader and has no
// other option. So during each call of a server, that variable holds the machine's own
// random stream. Other runs have to wait meanwhile, and no other code in this process
// may create keys. Use this only in tests.

// diceLock is held while rand.Reader is replaced.
var readerLock sync.Mutex

// dice is a machine's random stream, as bytes.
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

// rolling holds the previous value of rand.Reader.
type readerOverride struct{ before io.Reader }

// roll replaces rand.Reader by the machine's stream until done is called.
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
