//go:build known

package goleveldb

import (
	"errors"
	"testing"

	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"

	"quorumlab/examples/stores"
	"quorumlab/programs"
)

// TestLevelDB is expected to fail, because version 1.0.0 switches to a new manifest without syncing
// it first (goleveldb issue 335).
func TestLevelDB(t *testing.T) { programs.Test(t, stores.Cluster(open)) }

func open() (stores.Store, error) {
	db, err := leveldb.OpenFile("db", nil)
	return stores.Store{
		Get: func(key []byte) ([]byte, error) {
			value, err := db.Get(key, nil)
			if errors.Is(err, leveldb.ErrNotFound) {
				return nil, nil
			}
			return value, err
		},
		Put: func(key, value []byte) error { return db.Put(key, value, &opt.WriteOptions{Sync: true}) },
	}, err
}
