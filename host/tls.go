package host

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
)

// MutualTLS returns a mutual TLS configuration for Config.TLS. Both sides of a connection must
// present a certificate signed by the given authority. A server's certificate must be valid for the
// host in its address.
func MutualTLS(certificate tls.Certificate, authority *x509.CertPool) *tls.Config {
	return &tls.Config{
		Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS13,
		RootCAs: authority, ClientCAs: authority, ClientAuth: tls.RequireAndVerifyClientCert,
		VerifyConnection: rejectClientOnly,
	}
}

// rejectClientOnly rejects a peer whose certificate is restricted to client authentication.
// Otherwise, the holder of such a certificate could vote and change the cluster's membership.
func rejectClientOnly(c tls.ConnectionState) error {
	uses := c.PeerCertificates[0].ExtKeyUsage // with mutual TLS, the peer always presents a certificate
	if len(uses) > 0 && !slices.Contains(uses, x509.ExtKeyUsageServerAuth) && !slices.Contains(uses, x509.ExtKeyUsageAny) {
		return errors.New("the peer's certificate is valid only for clients; issue it with the extended key usages serverAuth and clientAuth")
	}
	return nil
}

// secure wraps an outgoing connection in a TLS client, if TLS is configured. The handshake takes
// place when the connection is first used.
func (n *network) secure(conn net.Conn, address string) net.Conn {
	if n.tls == nil {
		return conn
	}
	c := n.tls.Clone()
	c.ServerName, _, _ = net.SplitHostPort(address) // cannot fail, because Dial accepted the address
	return tls.Client(conn, c)
}

func (n *network) secureServer(conn net.Conn) net.Conn {
	if n.tls == nil {
		return conn
	}
	return tls.Server(conn, n.tls)
}
