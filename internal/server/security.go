package server

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"quorumlab/host"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/text/userfile"
	"quorumlab/mq/broker"
)

// security holds the authentication and TLS settings that protect the server's ports.
type security struct {
	users    map[string]string // passwords by user name; nil unless --users is set
	tls      *tls.Config       // used for both client and peer connections; nil means plain TCP
	private  bool              // the network is unreachable from outside, as in a simulation
	insecure bool              // the operator has allowed unprotected access with --insecure
	log      *slog.Logger
}

// readSecurity loads the files specified by --users and --tls.
func (c *Config) readSecurity() (s security, err error) {
	s.private = c.Simulation != nil
	s.insecure = c.Insecure
	s.log = c.Log
	if c.Users != "" {
		if s.users, err = readUsers(c.Users); err != nil {
			return s, fmt.Errorf("--users: %w", err)
		}
	}
	if c.TLS != "" {
		if s.tls, err = readCertificates(c.TLS); err != nil {
			return s, fmt.Errorf("--tls: %w", err)
		}
	}
	return s, nil
}

// checkExposure returns an error if address is reachable from other machines and is not protected
// by both passwords and TLS. With --insecure, it logs a warning instead.
func (s security) checkExposure(flag, address string) error {
	name, _, _ := net.SplitHostPort(address) // host.Listen reports a malformed address
	if ip := net.ParseIP(name); s.private || name == "" || name == "localhost" || ip.IsLoopback() {
		return nil
	}
	if s.users != nil && s.tls != nil {
		return nil
	}
	if !s.insecure {
		return fmt.Errorf("--%s: %s is reachable from other machines; add --users FILE and --tls DIR, use 127.0.0.1, "+
			"or add --insecure for testing in a container", flag, address)
	}
	s.log.Warn(fmt.Sprintf("--insecure: anyone who can reach --%s %s %s", flag, address, s.exposure(flag)))
	return nil
}

// checkPeerPort returns an error if passwords are configured without TLS for a server with --peers,
// because only certificates protect its peer port. With --insecure, it logs a warning instead.
func (s security) checkPeerPort() error {
	if s.users == nil || s.tls != nil || s.private {
		return nil
	}
	problem := "passwords do not protect --peers, so any program on this machine " + s.exposure(peersFlag)
	if !s.insecure {
		return fmt.Errorf("--users: %s; add --tls DIR on every server, or add --insecure for testing", problem)
	}
	s.log.Warn("--insecure: " + problem)
	return nil
}

// checkJoin returns an error if a server without passwords would join a cluster that has them, and
// so let any client read the cluster's data.
func (s security) checkJoin(cluster broker.Identity) error {
	if cluster.Passwords && s.users == nil && !s.insecure {
		return errors.New("--join: the cluster requires passwords, but this server would admit any client; " +
			"add the same --users and --tls as on the other servers, or add --insecure for testing")
	}
	return nil
}

// checkOwnAddress returns an error if a joining server's certificate is not valid for its address.
// The members do not check the host of a server that dials them, so they would store its claim,
// although nobody could then connect to it.
func (s security) checkOwnAddress(address string) error {
	if s.tls == nil {
		return nil
	}
	certificate, err := x509.ParseCertificate(s.tls.Certificates[0].Certificate[0])
	if err != nil {
		return fmt.Errorf("--tls: %w", err)
	}
	name, _, _ := net.SplitHostPort(address) // members.add has validated the address
	if err := certificate.VerifyHostname(name); err != nil {
		return fmt.Errorf("--tls: %w; issue a certificate for %q with the cluster's CA, or correct this server's address in --peers", err, name)
	}
	return nil
}

// exposure returns a phrase for a security warning that describes what an unauthorised user could
// do on a port. The port is identified by the flag that sets its address.
func (s security) exposure(flag string) string {
	switch {
	case flag == peersFlag && s.tls != nil:
		return "still needs a certificate signed by your CA"
	case flag == peersFlag:
		return "can impersonate a server, and read and modify all data without a password"
	case s.users != nil:
		return "can log in with a password from --users, and passwords are sent unencrypted"
	case flag == MQTT.Flag || flag == Kafka.Flag:
		return "can read and modify all data without a password"
	default:
		return "can read and modify all data by logging in as guest with the password guest"
	}
}

const peersFlag = "peers"

// maxUsersFile is the maximum size of the --users file in bytes.
const maxUsersFile = 1 << 20

// readUsers reads a file that contains one user name and password per line.
func readUsers(path string) (map[string]string, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Mode().Perm()&0o077 != 0 && runtime.GOOS != "windows" {
		return nil, fmt.Errorf("%s is accessible to other users of this machine; run %s", path, shell.Line("chmod", "600", path))
	}
	text, err := userfile.ReadAll(file, maxUsersFile)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	users := make(map[string]string)
	for number, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, password, _ := strings.Cut(line, " ")
		password = strings.TrimSpace(password)
		if password == "" || users[name] != "" {
			return nil, fmt.Errorf("%s, line %d: want a unique user name, a space and a password", path, number+1)
		}
		users[name] = password
	}
	if len(users) == 0 {
		return nil, fmt.Errorf("%s contains no users; want a user name, a space and a password on each line", path)
	}
	return users, nil
}

// readCertificates loads the server's certificate and key, and the CA certificate, from dir.
func readCertificates(dir string) (*tls.Config, error) {
	certificate, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	if err != nil {
		return nil, fmt.Errorf("the directory must contain cert.pem, key.pem and ca.pem: %w", err)
	}
	text, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	if err != nil {
		return nil, err
	}
	authority := x509.NewCertPool()
	if !authority.AppendCertsFromPEM(text) {
		return nil, errors.New("ca.pem contains no valid certificate")
	}
	return host.MutualTLS(certificate, authority), nil
}

// client returns the TLS configuration for client connections, or nil if TLS is disabled. Clients
// authenticate with passwords rather than certificates.
func (s security) client() *tls.Config {
	if s.tls == nil {
		return nil
	}
	return &tls.Config{Certificates: s.tls.Certificates, MinVersion: tls.VersionTLS12}
}
