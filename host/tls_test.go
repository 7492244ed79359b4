package host

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testport"
	"quorumlab/internal/testing/testtls"
	"quorumlab/node"
)

func mutualTLS(t *testing.T) *tls.Config {
	dir := testtls.Folder(t)
	certificate, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	require.NoError(t, err)
	text, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	require.NoError(t, err)
	authority := x509.NewCertPool()
	require.True(t, authority.AppendCertsFromPEM(text))
	return MutualTLS(certificate, authority)
}

// A server accepts messages only from peers whose certificate was signed by its own CA.
func TestTLS(t *testing.T) {
	ours := mutualTLS(t)
	listener := testport.Listen(t)
	_, server := startProbe(t, Config{ID: 1, Listener: listener, TLS: ours}, nil)
	peers := map[node.ID]string{1: listener.Addr().String()}
	for id, config := range map[node.ID]*tls.Config{2: ours, 3: mutualTLS(t), 4: nil} {
		client, _ := startProbe(t, Config{ID: id, Peers: peers, TLS: config}, nil)
		for range 20 { // messages are dropped until the connection is established
			client.Do(func(h node.Handler) { h.(*probe).env.Send(1, ping{"hello"}) })
			time.Sleep(time.Millisecond)
		}
	}
	require.Eventually(t, func() bool { return len(server.calls) > 0 }, waitTimeout, time.Millisecond)
	for len(server.calls) > 0 {
		require.Equal(t, `"hello" from 2`, <-server.calls)
	}
}

func TestClientOnlyCertificateIsRejected(t *testing.T) {
	verify := func(uses ...x509.ExtKeyUsage) error {
		return mutualTLS(t).VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{{ExtKeyUsage: uses}}})
	}
	require.ErrorContains(t, verify(x509.ExtKeyUsageClientAuth), "only for clients")
	require.NoError(t, verify(x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth))
}

func TestConnectionWithoutTLSHandshakeIsClosed(t *testing.T) {
	testflags.OnlySlow(t)
	listener := testport.Listen(t)
	startProbe(t, Config{ID: 1, Listener: listener, TLS: mutualTLS(t)}, nil)
	conn, err := net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(6*helloTimeout)))
	_, err = io.ReadAll(conn)
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
}
