//go:build known

package diskv

import (
	"bytes"
	"errors"
	"io/fs"
	"testing"

	"github.com/peterbourgon/diskv/v3"

	"quorumlab/examples/stores"
	"quorumlab/programs"
)

// TestDiskv is expected to fail, because a write syncs the file but not the directory into which
// the file is renamed.
func TestDiskv(t *testing.T) { programs.Test(t, stores.Cluster(open)) }

func open() (stores.Store, error) {
	d := diskv.New(diskv.Options{BasePath: "db", TempDir: "temp"}) // TempDir makes writes atomic
	return stores.Store{
		Get: func(key []byte) ([]byte, error) {
			value, err := d.Read(string(key[1:])) // strip the leading slash
			if errors.Is(err, fs.ErrNotExist) {
				return nil, nil
			}
			return value, err
		},
		Put: func(key, value []byte) error { return d.WriteStream(string(key[1:]), bytes.NewReader(value), true) },
	}, nil
}
