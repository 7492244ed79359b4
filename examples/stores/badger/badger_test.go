//go:build known

package badger

import (
	"errors"
	"testing"

	"github.com/dgraph-io/badger/v4"

	"quorumlab/examples/stores"
	"quorumlab/programs"
)

// TestBadger is expected to fail. A crash between two system calls can leave an empty file, which
// makes Open fail (Badger issue 2207).
func TestBadger(t *testing.T) { programs.Test(t, stores.Cluster(open)) }

// open uses small tables and caches, so that even a short run fills them.
func open() (stores.Store, error) {
	db, err := badger.Open(badger.DefaultOptions("db").WithSyncWrites(true).
		WithMemTableSize(256 << 10).WithValueThreshold(1 << 10).WithValueLogFileSize(1 << 20).WithBlockCacheSize(1 << 20))
	return stores.Store{
		Get: func(key []byte) (value []byte, err error) {
			err = db.View(func(tx *badger.Txn) error {
				item, err := tx.Get(key)
				if err == nil {
					value, err = item.ValueCopy(nil)
				}
				return err
			})
			if errors.Is(err, badger.ErrKeyNotFound) {
				return nil, nil
			}
			return value, err
		},
		Put: func(key, value []byte) error {
			return db.Update(func(tx *badger.Txn) error { return tx.Set(key, value) })
		},
	}, err
}
