package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/stretchr/testify/require"
)

// requestHTTP sends the request from all clients concurrently, and expects each response to
// contain at least minBytes bytes. NAME in the path is replaced with the client's name.
func (c crowd) requestHTTP(method, path, body string, minBytes int64) {
	c.concurrently(func(name string) func() error {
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
			err = checkResponse(err, "status class", response.StatusCode/100*100, http.StatusOK)
			return checkResponse(err, "bytes", min(length, minBytes), minBytes)
		}
	})
}

func (c crowd) publishHTTP() {
	c.dial().declare("q", nil)
	body := fmt.Sprintf(`{"routing_key": "q", "payload_encoding": "string", "payload": %q}`, strings.Repeat("x", longBody))
	c.requestHTTP(http.MethodPost, "/api/exchanges/%2F/amq.default/publish", body, 1)
}

func (c crowd) getHTTP() {
	c.fillQueues()
	c.requestHTTP(http.MethodGet, "/page/queue?vhost=/&name=NAME", "", 4<<10)
	c.requestHTTP(http.MethodPost, "/api/queues/%2F/NAME/get", `{"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}`, longBody)
}

func (c crowd) listHTTP() {
	const queues = 1000
	client := c.dial()
	for i := range queues {
		client.declare(fmt.Sprint(i), nil)
	}
	for _, path := range []string{"/api/queues", "/api/definitions", "/metrics"} {
		c.requestHTTP(http.MethodGet, path, "", 50*queues)
	}
}

func (c crowd) peekTopicHTTP() {
	c.createTopic(1, c.compressedBatch(1))
	c.requestHTTP(http.MethodGet, "/page/topic?name=t", "", 4<<10)
}

func (c crowd) importHTTP() {
	var queues []string
	for i := range 1000 {
		queues = append(queues, fmt.Sprintf(`{"name": "%0250d", "vhost": "/", "durable": true, "arguments": {"x-max-length": 5}}`, i))
	}
	c.requestHTTP(http.MethodPost, "/api/definitions", `{"queues": [`+strings.Join(queues, ",")+`]}`, 0)
}
