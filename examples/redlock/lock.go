// Package redlock tests a distributed lock that does not use consensus. The redsync library
// acquires the lock on a majority of three independent Redis servers. The servers run miniredis,
// which keeps all data in memory.
package redlock

import (
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	goredis9 "github.com/redis/go-redis/v9"

	"quorumlab/linearizability"
	"quorumlab/programs"
)

const port = 6379

// Main runs one Redis server.
func Main(m *programs.Machine) error {
	s := miniredis.NewMiniRedis()
	if err := s.StartAddr(m.Endpoint(m.Number(), port)); err != nil {
		return err
	}
	for {
		time.Sleep(100 * time.Millisecond)
		s.FastForward(100 * time.Millisecond) // miniredis expires keys only when its clock is advanced
	}
}

// Client returns a client that acquires and releases the lock. The lock's expiry time is much
// longer than a run.
func Client(m *programs.Machine) func(programs.Operation) (any, error) {
	var pools []redis.Pool
	for i := range m.Servers() {
		pools = append(pools, goredis.NewPool(goredis9.NewClient(&goredis9.Options{
			Addr: m.Endpoint(i+1, port), DialTimeout: 100 * time.Millisecond, ReadTimeout: 100 * time.Millisecond, MaxRetries: -1,
		})))
	}
	locks := redsync.New(pools...)
	held := make(map[string]*redsync.Mutex)
	return func(o programs.Operation) (any, error) {
		switch in := o.Input.(type) {
		case linearizability.Acquire:
			l := locks.NewMutex("lock", redsync.WithTries(1), redsync.WithExpiry(time.Hour), redsync.WithTimeoutFactor(0.0001))
			if err := l.Lock(); err != nil {
				return nil, programs.NoEffect(err)
			}
			held[in.Owner] = l
			return true, nil
		case linearizability.Release:
			l := held[in.Owner]
			if l == nil {
				return false, nil
			}
			delete(held, in.Owner)
			return l.Unlock()
		}
		panic("unknown operation")
	}
}
