package budget_test

import (
	"bytes"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/budget"
)

const (
	memory   = 8 << 20
	incoming = memory / 8
	outgoing = memory / 4
)

// peer is a budget client, together with both ends of its connection.
type peer struct {
	*budget.Client
	server, client net.Conn
}

func connect(t *testing.T, b *budget.Budget) peer {
	server, client := net.Pipe()
	p := peer{b.Connect(server, slog.New(slog.DiscardHandler)), server, client}
	t.Cleanup(func() {
		_ = client.Close()
		p.Close()
	})
	return p
}

// receive reads a message in the background as a server would, releases its memory, and sends
// the result on the returned channel.
func (p peer) receive(length int) <-chan error {
	result := make(chan error, 1)
	go func() {
		message, err := p.In.ReadFull(p.server, length)
		p.In.Release(len(message))
		result <- err
	}()
	return result
}

func (p peer) send(length int) { _, _ = p.client.Write(make([]byte, length)) }

func TestUploadsThatSendNoDataDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(256 << 20)
		for range 200 {
			connect(t, b).receive(16 << 20)
		}
		synctest.Wait()
		began, p := time.Now(), connect(t, b)
		go p.send(2 << 20)
		require.NoError(t, <-p.receive(2<<20))
		assert.Zero(t, time.Since(began), "the upload must not have to wait for memory")
	})
}

// The combined size of the messages far exceeds the limit, and their chunks arrive in random order.
func TestUploadsShareOneLimitAndFinish(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			const part, longest = 32 << 10, 3 * incoming
			b := budget.New(memory)
			var all sync.WaitGroup
			var held atomic.Int64
			for i := range uint64(20) {
				p, random := connect(t, b), rand.New(rand.NewPCG(seed, i))
				all.Go(func() {
					length := part * (1 + random.IntN(longest/part))
					for rest := length - part; rest >= 0; rest -= part {
						time.Sleep(time.Duration(random.IntN(1000)))
						assert.NoError(t, p.In.Take(part, rest))
						assert.LessOrEqual(t, held.Add(part), int64(incoming+memory/16+longest))
					}
					held.Add(-int64(length))
					p.In.Release(length)
				})
			}
			all.Wait()
		})
	}
}

func TestStalledUploadIsClosedOnlyIfOthersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(memory)
		var stalled []<-chan error
		for _, length := range []int{4 * incoming, incoming} {
			p := connect(t, b)
			stalled = append(stalled, p.receive(length))
			p.send(length - 1)
		}
		time.Sleep(time.Hour)
		require.Zero(t, len(stalled[0])+len(stalled[1]))

		began, short := time.Now(), connect(t, b)
		go short.send(1000)
		require.NoError(t, <-short.receive(1000))
		assert.Zero(t, time.Since(began), "a short message must use the reserve without waiting")

		long := connect(t, b)
		go long.send(incoming)
		require.NoError(t, <-long.receive(incoming))
		assert.WithinRange(t, time.Now(), began.Add(budget.Patience), began.Add(budget.Patience+time.Second))
		assert.Error(t, <-stalled[0])
		assert.Empty(t, stalled[1], "closing one stalled upload must free enough memory")
	})
}

func TestSlowReaderIsClosedOnlyAfterItStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(memory)
		b.SetLowOnMemory(true)
		p := connect(t, b)
		p.Out.Add(2 * outgoing)
		written := make(chan error, 1)
		go func() {
			_, err := p.Out.Writer(p.server).Write(make([]byte, 2*outgoing))
			written <- err
		}()
		for range 10 {
			_, err := io.ReadFull(p.client, make([]byte, 256<<10))
			require.NoError(t, err)
			time.Sleep(budget.Patience / 2)
		}
		time.Sleep(budget.Patience)
		assert.Error(t, <-written)
	})
}

func TestFetcherRetriesWhenMemoryIsFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(memory)
		retried := make(chan struct{}, 1)
		var first *budget.Fetcher
		for range 3 { // the third fetch succeeds too, because one fetch may exceed the limit
			first = b.NewFetcher(nil, nil)
			require.Equal(t, outgoing/2, first.Begin(outgoing/2))
		}
		late := b.NewFetcher(nil, func() { retried <- struct{}{} })
		require.Zero(t, late.Begin(outgoing/2))
		synctest.Wait()
		require.Empty(t, retried)
		first.End(outgoing / 2)
		<-retried
		assert.Equal(t, outgoing/2, late.Begin(outgoing/2))
	})
}

func TestCloseUnblocksTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(memory)
		connect(t, b).In.Add(2 * incoming)
		connect(t, b).In.Add(2 * incoming)
		p := connect(t, b)
		time.AfterFunc(time.Minute, p.In.Close)
		assert.ErrorIs(t, p.In.Take(1, 0), budget.ErrClosed)
	})
}

func TestTruncatedReadReleasesMemory(t *testing.T) {
	p := connect(t, budget.New(memory))
	_, err := p.In.ReadFull(bytes.NewReader(make([]byte, incoming)), incoming+1)
	assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
	assert.True(t, p.In.Plenty(), "the failed read must release its memory")
}

func TestTakeCopyEnforcesPerClientAndSharedLimits(t *testing.T) {
	const all = memory / 16
	b := budget.New(memory)
	first, second := b.Connect(nil, nil), b.Connect(nil, nil)
	assert.False(t, first.TakeCopy(2, 1), "a copy must not exceed the client's own limit")
	assert.True(t, first.TakeCopy(all, all))
	assert.False(t, second.TakeCopy(1, all))
	first.Close()
	assert.True(t, second.TakeCopy(all, all))
}

func TestOversizedReservationsRunSequentially(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(memory)
		connect(t, b).Work.Add(1000) // another connection holds memory throughout, so the pool is never empty
		began := time.Now()
		var all sync.WaitGroup
		for range 5 {
			r := connect(t, b).Work.Reserve()
			all.Go(func() {
				defer r.Release()
				assert.NoError(t, r.Await(1000))
				assert.NoError(t, r.Await(memory/4))
				time.Sleep(time.Minute)
			})
		}
		all.Wait()
		assert.Equal(t, 5*time.Minute, time.Since(began))
	})
}
