package main

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	paho "github.com/eclipse/paho.mqtt.golang"
	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"

	"quorumlab/internal/testing/testflags"
)

func TestWrongPasswordsAreLogged(t *testing.T) {
	testflags.OnlySlow(t)
	users := filepath.Join(t.TempDir(), "users")
	require.NoError(t, os.WriteFile(users, []byte("ann right-secret\n"), 0o600))
	p := startServe(t, currentProgram(t), "--dir", filepath.Join(t.TempDir(), "data"), "--users", users)

	require.Error(t, getOverHTTP(p.address("HTTP"), "/api/queues", "", ""))
	require.Error(t, getOverHTTP(p.address("HTTP"), "/page/state", "guest", "guest"))
	assert.NotContains(t, p.output(), "wrong user", "the initial probes from a browser and the page must not be logged as failed logins")

	for protocol, logIn := range map[string]func(address, user, password string) error{
		"AMQP":  logInWithAMQP,
		"MQTT":  logInWithMQTT,
		"Kafka": func(address, user, password string) error { return logInWithKafka(t, address, user, password) },
		"HTTP":  func(address, user, password string) error { return getOverHTTP(address, "/api/queues", user, password) },
	} {
		address := p.address(protocol)
		lines := func() []string {
			return regexp.MustCompile(protocol+": wrong user name or password.*").FindAllString(p.output(), -1)
		}
		require.NoError(t, logIn(address, "ann", "right-secret"), protocol)
		require.Empty(t, lines())

		require.Error(t, logIn(address, "ann", "wrong-secret"), protocol)
		require.NotEmpty(t, lines(), protocol)
		assert.Regexp(t, `client=127\.0\.0\.1:\d+ user=ann$`, lines()[0])

		require.Error(t, logIn(address, "right-secret", "ann"), protocol)
		assert.Contains(t, lines()[len(lines())-1], "user=(unknown)")
		require.Error(t, logIn(address, "ann\nsecond line \x1b[31m", "wrong-secret"), protocol)

		for range 30 {
			require.Error(t, logIn(address, "ann", "wrong-secret"), protocol)
		}
		assert.Less(t, len(lines()), 30, protocol) // logging is rate limited, so the exact count depends on timing
		require.NoError(t, logIn(address, "ann", "right-secret"), protocol)
	}
	assert.NotRegexp(t, "secret|second line|\x1b", p.output())
}

func logInWithAMQP(address, user, password string) error {
	login := &amqp091.PlainAuth{Username: user, Password: password}
	c, err := amqp091.DialConfig("amqp://"+address, amqp091.Config{SASL: []amqp091.Authentication{login}})
	if err != nil {
		return err
	}
	return c.Close()
}

func logInWithMQTT(address, user, password string) error {
	c := paho.NewClient(paho.NewClientOptions().AddBroker(address).SetProtocolVersion(4).SetUsername(user).SetPassword(password))
	connected := c.Connect()
	connected.Wait()
	if connected.Error() == nil {
		c.Disconnect(0)
	}
	return connected.Error()
}

func logInWithKafka(t *testing.T, address, user, password string) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.SASL(saslplain.Auth{User: user, Pass: password}.AsMechanism()))
	require.NoError(t, err)
	defer c.Close()
	return c.Ping(t.Context())
}

// getOverHTTP sends a GET request, with credentials unless user is empty.
func getOverHTTP(address, path, user, password string) error {
	request, err := http.NewRequest(http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return err
	}
	if user != "" {
		request.SetBasicAuth(user, password)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New(answer.Status)
	}
	return nil
}
