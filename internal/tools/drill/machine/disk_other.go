//go:build !linux || 386 || arm || mips || mipsle

package machine

import "errors"

// disk is a stub. The real implementation requires 64-bit Linux, because go-fuse does not compile
// on 32-bit systems.
type disk struct{}

var errNoDisk = errors.New("requires 64-bit Linux")

func newDisk(Config) (*disk, error)         { return nil, errNoDisk }
func (*disk) losePower() (Forgotten, error) { return Forgotten{}, errNoDisk }
func (*disk) written() int                  { return 0 }
func (*disk) beginStall()                   {}
func (*disk) failSyncs()                    {}
func (*disk) sync()                         {}
func (*disk) close()                        {}
