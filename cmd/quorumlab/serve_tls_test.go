package main

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// TestDocumentedCertificates runs the openssl commands from the docs with the loopback address.
// Two servers and a client then connect using the resulting certificates.
func TestDocumentedCertificates(t *testing.T) {
	testflags.OnlySlow(t) // needs OpenSSL 3
	doc, err := os.ReadFile("../../docs/server/serve.md")
	require.NoError(t, err)
	commands := regexp.MustCompile("(?s)```\n(mkdir certificates\n.*?)```").FindSubmatch(doc)
	require.NotNil(t, commands)
	dir := t.TempDir()
	// Python has verified certificates this strictly since version 3.13.
	const verify = "openssl verify -x509_strict -CAfile certificates/ca.pem certificates/cert.pem"
	shell := exec.Command("sh", "-ec", strings.ReplaceAll(string(commands[1]), "10.0.0.1", "127.0.0.1")+verify)
	shell.Dir = dir
	out, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", out)

	users, certificates := filepath.Join(dir, "users"), filepath.Join(dir, "certificates")
	require.NoError(t, os.WriteFile(users, []byte("bob secret\n"), 0o600))
	peers := peersFlag(freeAddresses(t, 2))
	var server *serveProcess
	for _, id := range []string{"1", "2"} {
		server = startServe(t, currentProgram(t), "--dir", filepath.Join(dir, id), "--id", id, "--peers", peers, "--users", users, "--tls", certificates)
	}
	authority, err := os.ReadFile(filepath.Join(certificates, "ca.pem"))
	require.NoError(t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	require.True(t, config.RootCAs.AppendCertsFromPEM(authority))
	connection, err := amqp091.DialTLS("amqps://bob:secret@"+server.address("AMQP"), config)
	require.NoError(t, err)
	defer connection.Close()
	channel, err := connection.Channel()
	require.NoError(t, err)
	amqpClient{channel, t}.declare("q", nil)
}
