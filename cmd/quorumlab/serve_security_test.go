package main

import (
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server"
	"quorumlab/internal/testing/testtls"
	"quorumlab/mq/broker"
)

// A server may listen on an address that other machines can reach only if both authentication
// and TLS are configured.
func TestServeSecurity(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	require.NoError(t, os.WriteFile(path, []byte("# my comment\nann  secret word\r\n\r\nbob b"), 0o600))
	o := newServeOptions(t, "none")
	o.Users, o.TLS = path, testtls.Folder(t)
	assert.Equal(t, "amqps://NAME:PASSWORD@10.0.0.1:5671", o.url("amqp", "10.0.0.1:5671"))
	half := *o
	half.TLS = ""
	assert.Equal(t, "mqtt://NAME:PASSWORD@localhost:1883", half.url("mqtt", "localhost:1883"))

	// Port 70000 is invalid, so no listener is ever opened, and the error shows whether the address
	// passed the security check.
	for address, anyone := range map[string]bool{
		":70000": false, "localhost:70000": false, "127.0.0.1:70000": false, "[::1]:70000": false,
		"0.0.0.0:70000": true, "[::]:70000": true, "192.0.2.1:70000": true, "queue.example:70000": true,
	} {
		for _, c := range []server.Config{o.Config, half.Config, {Protocol: "raft"}} {
			c.Ports = []server.Port{{Protocol: server.AMQP, Address: address}}
			want := "invalid port"
			if anyone && c.TLS == "" {
				want = "add --users FILE and --tls DIR"
			}
			_, err := server.Start(t.Context(), c)
			assert.ErrorContains(t, err, want, address)
		}
	}

	users := make(chan map[string]string, 1)
	o.Ports = []server.Port{{Protocol: server.AMQP, Address: ":0"}}
	o.Ports[0].New = func(b server.Backend) server.Frontend {
		users <- b.Users
		return server.AMQP.New(b)
	}
	s, err := server.Start(t.Context(), o.Config)
	require.NoError(t, err)
	defer s.Stop()
	assert.Equal(t, map[string]string{"ann": "secret word", "bob": "b"}, <-users)
}

// Port 70000 is invalid, so this test never opens a listener.
func TestInsecureModeWarnsAboutExposure(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users")
	require.NoError(t, os.WriteFile(users, []byte("ann secret"), 0o600))
	logOf := func(c server.Config) string {
		var log strings.Builder
		c.Protocol = "raft"
		c.Insecure = true
		c.Log = slog.New(slog.NewTextHandler(&log, nil))
		_, err := server.Start(t.Context(), c)
		require.ErrorContains(t, err, "invalid port")
		return log.String()
	}
	at := func(p server.Protocol, host string) []server.Port {
		return []server.Port{{Protocol: p, Address: host + ":70000"}}
	}
	assert.Contains(t, logOf(server.Config{Ports: at(server.AMQP, "0.0.0.0")}),
		"anyone who can reach --amqp 0.0.0.0:70000 can read and modify all data by logging in as guest")
	assert.Contains(t, logOf(server.Config{Ports: at(server.Kafka, "0.0.0.0")}), "without a password")
	assert.Contains(t, logOf(server.Config{Ports: at(server.MQTT, "0.0.0.0"), Users: users}), "sent unencrypted")
	assert.Contains(t, logOf(server.Config{ID: 1, Peers: []string{"1=0.0.0.0:70000"}}), "can impersonate a server")
	assert.Contains(t, logOf(server.Config{ID: 1, Peers: []string{"1=:70000"}, Users: users}), "any program on this machine can impersonate a server")
	assert.Empty(t, logOf(server.Config{ID: 1, Peers: []string{"1=:70000"}}))
	assert.Empty(t, logOf(server.Config{Ports: at(server.AMQP, "127.0.0.1")}))
}

// Clients cannot connect to a wildcard address, so the startup message must print a usable
// address instead.
func TestStartupMessagePrintsUsableAddresses(t *testing.T) {
	greeting := func(ip net.IP, advertise string) string {
		o := newServeOptions(t, "none")
		o.Advertise = advertise
		var out strings.Builder
		o.printConnectionHelp(&out, map[string]net.Addr{"amqp": &net.TCPAddr{IP: ip, Port: 5672}, "kafka": &net.TCPAddr{IP: ip, Port: 9092}})
		return out.String()
	}
	for _, all := range []net.IP{net.IPv6unspecified, net.IPv4zero} {
		text := greeting(all, "")
		assert.Contains(t, text, "amqp://guest:guest@127.0.0.1:5672.")
		assert.Contains(t, text, "kcat -b 127.0.0.1:9092 ")
		assert.Contains(t, text, "from another machine")
	}
	assert.Contains(t, greeting(net.IPv6unspecified, "broker:9092"), "Kafka clients connect to broker:9092.")
	local := greeting(net.IPv6loopback, "")
	assert.Contains(t, local, "amqp://guest:guest@[::1]:5672.")
	assert.NotContains(t, local, "from another machine")
}

func TestInsecureModeAcceptsContainerHostNames(t *testing.T) {
	status := func(insecure bool, host string) int {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		port := httpProtocol.New(server.Backend{Queue: broker.NewMemory(), Insecure: insecure})
		go port.Serve(l)
		defer port.Shutdown(t.Context())
		request, err := http.NewRequest(http.MethodGet, "http://"+l.Addr().String()+"/api/queues", nil)
		require.NoError(t, err)
		request.Host = host
		answer, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		defer answer.Body.Close()
		return answer.StatusCode
	}
	assert.Equal(t, http.StatusUnauthorized, status(true, "broker:15672"), "the host name must be accepted, and a password required")
	assert.Equal(t, http.StatusForbidden, status(true, "page.example:15672"))
	assert.Equal(t, http.StatusForbidden, status(false, "broker:15672"))
}

func TestServeRejectsBadUsersFile(t *testing.T) {
	for text, want := range map[string]string{
		"":                 "contains no users",
		"ann a\nbob":       "line 2: want a unique user name",
		"ann a\nann other": "line 2: want a unique user name",
	} {
		path := filepath.Join(t.TempDir(), "users")
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		_, err := server.Start(t.Context(), server.Config{Protocol: "raft", Users: path})
		assert.ErrorContains(t, err, want)
		if runtime.GOOS == "windows" {
			continue // Windows has no Unix permission bits
		}
		require.NoError(t, os.Chmod(path, 0o644))
		_, err = server.Start(t.Context(), server.Config{Protocol: "raft", Users: path})
		assert.ErrorContains(t, err, "chmod 600")
	}
	code, _, complaint := call("serve", "--dir", filepath.Join(t.TempDir(), "data"), "--tls", t.TempDir())
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, complaint, "must contain cert.pem, key.pem and ca.pem")
}
