package host

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
)

// MutualTLS returns a configuration for Config.TLS. Both sides of a connection present a
// certificate that this authority has signed. The certificate of a server has to be valid
// for the host in its address.
func MutualTLS(certificate tls.Certificate, authority *x509.CertPool) *tls.Config {
	return &tls.Config{
		Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS13,
		RootCAs: authority, ClientCAs: authority, ClientAuth: tls.RequireAndVerifyClientCert,
		VerifyConnection: rejectClientOnly,
	}
}

// rejectClientOnly refuses a certificate that its authority has limited to clients. Its owner could
// otherwise vote, and change the members.
func rejectClientOnly(c tls.ConnectionState) error {
	uses := c.PeerCertificates[0].ExtKeyUsage // both sides have presented one
	if len(uses) > 0 && !slices.Contains(uses, x509.ExtKeyUsageServerAuth) && !slices.Contains(uses, x509.ExtKeyUsageAny) {
		return errors.New("the peer's certificate is only for clients; give it the extended key usages serverAuth and clientAuth")
	}
	return nil
}

// secure returns the client's side of a connection, with TLS if it is configured. The first
// message waits for the handshake.
func (n *network) secure(conn net.Conn, address string) net.Conn {
	if n.tls == nil {
		return conn
	}
	c := n.tls.Clone()
	c.ServerName, _, _ = net.SplitHostPort(address) // Dial has accepted it
	return tls.Client(conn, c)
}

func (n *network) secureServer(conn net.Conn) net.Conn {
	if n.tls == nil {
		return conn
	}
	return tls.Server(conn, n.tls)
}
