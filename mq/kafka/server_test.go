package kafka_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"quorumlab/internal/testing/testtls"
	"quorumlab/mq/broker"
	"quorumlab/mq/kafka"
)

// testContext returns a context whose deadline is reached only if the test hangs.
func testContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// listen starts a server and returns its address. The server's queue defaults to an in-memory broker.
func listen(t testing.TB, s *kafka.Server, secure *tls.Config) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	if secure != nil {
		l = tls.NewListener(l, secure)
	}
	if s.Queue == nil {
		s.Queue = broker.NewMemory()
	}
	s.Log = slog.New(slog.DiscardHandler)
	ended := make(chan error)
	go func() { ended <- s.Serve(l) }()
	t.Cleanup(func() {
		_ = s.Close()
		assert.ErrorIs(t, <-ended, kafka.ErrServerClosed)
	})
	return l.Addr().String()
}

func start(t testing.TB) string { return listen(t, new(kafka.Server), nil) }

// connect returns a client that produces to partition 0 of topic t by default.
func connect(t testing.TB, address string, options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(address), kgo.DefaultProduceTopic("t"), kgo.AllowAutoTopicCreation(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.DisableClientMetrics(),
	}, options...)...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func send[A kmsg.Response](t testing.TB, c *kgo.Client, q interface {
	RequestWith(context.Context, kmsg.Requestor) (A, error)
}) A {
	a, err := q.RequestWith(testContext(t), c)
	require.NoError(t, err)
	return a
}

// createTopic creates a topic. The settings are alternating names and values.
func createTopic(t testing.TB, c *kgo.Client, name string, partitions int32, settings ...string) kmsg.CreateTopicsResponseTopic {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: 3}
	for i := 0; i < len(settings); i += 2 {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: settings[i], Value: &settings[i+1]})
	}
	return send(t, c, &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}}).Topics[0]
}

func produce(t testing.TB, c *kgo.Client, values ...string) {
	for _, v := range values {
		require.NoError(t, c.ProduceSync(testContext(t), kgo.StringRecord(v)).FirstErr())
	}
}

func poll(t testing.TB, c *kgo.Client, n int) (records []*kgo.Record) {
	for ctx := testContext(t); len(records) < n; {
		fetches := c.PollRecords(ctx, n-len(records))
		require.NoError(t, fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

func values(records []*kgo.Record) (all []string) {
	for _, r := range records {
		all = append(all, string(r.Value))
	}
	return all
}

func TestLogin(t *testing.T) {
	dir := testtls.Folder(t)
	certificate, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	require.NoError(t, err)
	authority, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	require.NoError(t, err)
	trusting := &tls.Config{RootCAs: x509.NewCertPool()}
	trusting.RootCAs.AppendCertsFromPEM(authority)
	address := listen(t, &kafka.Server{Users: map[string]string{"ann": "secret"}}, &tls.Config{Certificates: []tls.Certificate{certificate}})
	try := func(options ...kgo.Opt) error {
		_, err := kmsg.NewPtrMetadataRequest().RequestWith(testContext(t), connect(t, address, append(options, kgo.DialTLSConfig(trusting), kgo.RequestRetries(0))...))
		return err
	}
	as := func(a plain.Auth) kgo.Opt { return kgo.SASL(a.AsMechanism()) }
	assert.NoError(t, try(as(plain.Auth{User: "ann", Pass: "secret"})))
	assert.NoError(t, try(as(plain.Auth{User: "ann", Pass: "secret"}), kgo.MaxVersions(kversion.V0_11_0())), "login must work with the original SASL handshake")
	assert.Error(t, try(as(plain.Auth{User: "ann", Pass: "wrong"}), kgo.MaxVersions(kversion.V0_11_0())))
	for _, a := range []plain.Auth{{User: "ann", Pass: "wrong"}, {User: "bob", Pass: "secret"}, {Zid: "bob", User: "ann", Pass: "secret"}} {
		assert.ErrorIs(t, try(as(a)), kerr.SaslAuthenticationFailed)
	}
	assert.Error(t, try(), "a client that does not log in must be rejected")
}

func TestMetadataContainsAdvertisedAddress(t *testing.T) {
	c := connect(t, listen(t, &kafka.Server{Advertise: "localhost:25999"}, nil))
	a, err := kmsg.NewPtrMetadataRequest().RequestWith(testContext(t), c)
	require.NoError(t, err)
	require.Len(t, a.Brokers, 1)
	assert.Equal(t, "localhost:25999", fmt.Sprintf("%s:%d", a.Brokers[0].Host, a.Brokers[0].Port))
}

// blockedQueue reports a memory alarm until freed is closed.
type blockedQueue struct {
	*broker.Memory
	freed chan struct{}
}

func (q blockedQueue) Blocked() (string, <-chan struct{}) {
	select {
	case <-q.freed:
		return "", nil
	default:
		return "low on memory", q.freed
	}
}

func TestProduceTimesOutDuringMemoryAlarm(t *testing.T) {
	q := blockedQueue{broker.NewMemory(), make(chan struct{})}
	address := listen(t, &kafka.Server{Queue: q}, nil)
	createTopic(t, connect(t, address), "t", 1)
	c := dial(t, address)
	refused := c.produce(oneRecord())
	assert.Equal(t, kerr.RequestTimedOut.Code, refused.ErrorCode)
	assert.Contains(t, *refused.ErrorMessage, "low on memory")
	close(q.freed)
	stored := c.produce(oneRecord())
	assert.Zero(t, stored.ErrorCode)
	assert.Zero(t, stored.BaseOffset)
}
