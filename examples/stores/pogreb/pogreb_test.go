//go:build known

package pogreb

import (
	"errors"
	"sync"
	"testing"

	"github.com/akrylysov/pogreb"

	"quorumlab/examples/stores"
	"quorumlab/programs"
)

// TestPogreb is expected to fail. After the database recovers from a torn write, any new writes are
// lost in the next crash.
func TestPogreb(t *testing.T) { programs.Test(t, stores.Cluster(open)) }

func open() (stores.Store, error) {
	db, err := pogreb.Open("db", &pogreb.Options{BackgroundSyncInterval: -1}) // sync after every write
	return stores.Store{Get: db.Get, Put: db.Put}, err
}

// TestClose is expected to fail, because Close does not sync the index. The store is reopened for
// every operation, as a command-line tool would do. This makes runs slow, so select a single run
// with -seed.
func TestClose(t *testing.T) {
	programs.Test(t, stores.Cluster(func() (stores.Store, error) {
		var mu sync.Mutex
		use := func(do func(*pogreb.DB) error) error {
			mu.Lock()
			defer mu.Unlock()
			db, err := pogreb.Open("db", &pogreb.Options{BackgroundSyncInterval: -1})
			if err != nil {
				return err
			}
			return errors.Join(do(db), db.Close())
		}
		return stores.Store{
			Get: func(key []byte) (value []byte, err error) {
				err = use(func(db *pogreb.DB) error { value, err = db.Get(key); return err })
				return value, err
			},
			Put: func(key, value []byte) error { return use(func(db *pogreb.DB) error { return db.Put(key, value) }) },
		}, use(func(*pogreb.DB) error { return nil })
	}))
}
