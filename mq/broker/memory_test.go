package broker_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// do applies a command and returns its response.
func do(b *broker.Memory, c mq.Command) []byte {
	answers := make(chan []byte, 1)
	b.Do(c, func(answer []byte, err error) {
		if err != nil {
			panic(err)
		}
		answers <- answer
	})
	return <-answers
}

// received returns the bodies of the messages that queue q can currently deliver.
func received(t *testing.T, b *broker.Memory) (bodies []string) {
	receive := mq.Receive{Queue: "q", Consumer: 1, Max: 10, Lease: time.Minute}
	r, err := receive.Result(do(b, receive))
	require.NoError(t, err)
	for _, d := range r.Deliveries {
		bodies = append(bodies, string(d.Body))
	}
	return bodies
}

func publish(b *broker.Memory, body string) []byte {
	return do(b, mq.Publish{Key: "q", Messages: [][]byte{[]byte(body)}})
}

func TestMemoryBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := broker.NewMemory()
		_, err := mq.Publish{}.Result(publish(b, "too early"))
		require.ErrorIs(t, err, mq.ErrUnknownQueue)
		do(b, mq.DeclareQueue{Queue: "q"})

		woken := make(chan bool, 10)
		stop := b.Watch("q", func() { woken <- true })
		synctest.Wait()
		require.Empty(t, woken)
		publish(b, "first")
		<-woken
		require.Equal(t, []string{"first"}, received(t, b))
		require.Empty(t, received(t, b))

		// The lease expires without any client activity, because the broker issues a command itself.
		began := time.Now()
		<-woken
		require.Equal(t, time.Minute, time.Since(began))
		require.Equal(t, []string{"first"}, received(t, b))

		stop()
		publish(b, "second")
		synctest.Wait()
		require.Empty(t, woken)
		require.Equal(t, []string{"second"}, received(t, b))
	})
}

// Callbacks may call back into the broker.
func TestCallbacksAreReentrant(t *testing.T) {
	b := broker.NewMemory()
	do(b, mq.DeclareQueue{Queue: "q"})
	order := make(chan int, 3)
	b.Do(mq.Purge{Queue: "q"}, func([]byte, error) {
		b.Do(mq.Purge{Queue: "q"}, func([]byte, error) {
			b.Watch("q", func() { order <- 3 })()
			order <- 2
		})
		order <- 1
	})
	require.Equal(t, 1, <-order)
	require.Equal(t, 2, <-order)
}

// The consumer that is notified first is likely to receive the message, so the notification order
// must rotate.
func TestWatcherNotificationOrderRotates(t *testing.T) {
	b := broker.NewMemory()
	do(b, mq.DeclareQueue{Queue: "q"})
	heard := make(chan string, 4)
	defer b.Watch("q", func() { heard <- "a" })()
	defer b.Watch("q", func() { heard <- "b" })()
	publish(b, "1")
	first := []string{<-heard, <-heard}
	publish(b, "2")
	require.Equal(t, []string{first[1], first[0]}, []string{<-heard, <-heard})
}
