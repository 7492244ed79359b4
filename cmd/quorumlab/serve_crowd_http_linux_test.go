package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/stretchr/testify/require"
)

// askHTTP lets all clients send a request, and expects answers of at least so many bytes. NAME in the path
// stands for the client.
func (c crowd) askHTTP(method, path, body string, least int64) {
	c.atOnce(func(name string) func() error {
		url := "http://guest:guest@" + c.address("HTTP") + strings.Replace(path, "NAME", name, 1)
		request, err := http.NewRequestWithContext(c.t.Context(), method, url, strings.NewReader(body))
		require.NoError(c.t, err)
		return func() error {
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			length, err := io.Copy(io.Discard, response.Body)
			err = checkAnswer(err, "class of status", response.StatusCode/100*100, http.StatusOK)
			return checkAnswer(err, "bytes", min(length, least), least)
		}
	})
}

func (c crowd) publishHTTP() {
	c.dial().declare("q", nil)
	body := fmt.Sprintf(`{"routing_key": "q", "payload_encoding": "string", "payload": %q}`, strings.Repeat("x", longBody))
	c.askHTTP(http.MethodPost, "/api/exchanges/%2F/amq.default/publish", body, 1)
}

func (c crowd) getHTTP() {
	c.fillQueues()
	c.askHTTP(http.MethodGet, "/page/queue?vhost=/&name=NAME", "", 4<<10)
	c.askHTTP(http.MethodPost, "/api/queues/%2F/NAME/get", `{"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}`, longBody)
}

func (c crowd) listHTTP() {
	const queues = 1000
	client := c.dial()
	for i := range queues {
		client.declare(fmt.Sprint(i), nil)
	}
	for _, path := range []string{"/api/queues", "/api/definitions", "/metrics"} {
		c.askHTTP(http.MethodGet, path, "", 50*queues)
	}
}

func (c crowd) peekTopicHTTP() {
	c.createTopic(1, c.compressedBatch(1))
	c.askHTTP(http.MethodGet, "/page/topic?name=t", "", 4<<10)
}

func (c crowd) importHTTP() {
	var queues []string
	for i := range 1000 {
		queues = append(queues, fmt.Sprintf(`{"name": "%0250d", "vhost": "/", "durable": true, "arguments": {"x-max-length": 5}}`, i))
	}
	c.askHTTP(http.MethodPost, "/api/definitions", `{"queues": [`+strings.Join(queues, ",")+`]}`, 0)
}
