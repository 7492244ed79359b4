package management_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/management"
	"quorumlab/internal/server/topicview"
	"quorumlab/mq/broker"
)

// api is a client of a management server.
type api struct {
	url    string
	client *http.Client
}

func serve(t *testing.T, q management.Queue, users map[string]string) api {
	s := &management.Server{Queue: q, Users: users, Listeners: map[string]net.Addr{"amqp": &net.TCPAddr{Port: 5672}}}
	return serveWithin(t, budget.New(budget.DefaultMemory), s)
}

func serveWithin(t *testing.T, b *budget.Budget, s *management.Server) api {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go s.Serve(b.Attach(l))
	t.Cleanup(func() { assert.NoError(t, s.Shutdown(context.Background())) })
	return api{"http://" + l.Addr().String(), http.DefaultClient}
}

// do sends a request such as "PUT /api/vhosts/a {}" as the guest user. The headers are
// alternating names and values.
func (a api) do(t *testing.T, request string, headers ...string) (status int, body string) {
	parts := append(strings.SplitN(request, " ", 3), "")
	r, err := http.NewRequest(parts[0], a.url+parts[1], strings.NewReader(parts[2]))
	require.NoError(t, err)
	r.SetBasicAuth("guest", "guest")
	r.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(headers, 2) {
		if r.Header.Set(pair[0], pair[1]); pair[0] == "Host" {
			r.Host = pair[1]
		}
	}
	response, err := a.client.Do(r)
	require.NoError(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, string(text)
}

func (a api) must(t *testing.T, request string) string {
	status, body := a.do(t, request)
	require.Less(t, status, 300, "%s: %s", request, body)
	return body
}

// eachRequest calls do with each recorded request and its expected status code.
func eachRequest(t *testing.T, do func(status, request string)) {
	text, err := os.ReadFile("testdata/requests.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if status, request, _ := strings.Cut(strings.TrimSpace(line), " "); status != "#" {
			do(status, request)
		}
	}
}

func TestRequests(t *testing.T) {
	a := serve(t, broker.NewMemory(), nil)
	eachRequest(t, func(want, request string) {
		status, body := a.do(t, request)
		assert.Equal(t, want, fmt.Sprint(status), "%s: %s", request, body)
	})
}

// Every field in our responses must have the same name and value in RabbitMQ's responses.
func TestLikeRabbitMQ(t *testing.T) {
	theirs, ours := api{os.Getenv("RABBITMQ_HTTP"), http.DefaultClient}, serve(t, broker.NewMemory(), nil)
	if theirs.url == "" {
		t.Skip("needs RabbitMQ: bash .ci/rabbitmq go test ./internal/server/management -run LikeRabbitMQ")
	}
	eachRequest(t, func(want, request string) {
		_, body := ours.do(t, request)
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
			status, reference := theirs.do(t, request)
			require.Equal(t, want, fmt.Sprint(status), "%s: %s", request, reference)
			var a, b any
			if status != http.StatusOK || json.Unmarshal([]byte(body), &a) != nil || json.Unmarshal([]byte(reference), &b) != nil {
				require.NotEqual(t, http.StatusOK, status, request)
				return
			}
			problem := difference("", a, b)
			if problem == "" || !strings.HasPrefix(request, "GET") || time.Now().After(deadline) { // RabbitMQ's statistics lag
				assert.Empty(t, problem, request)
				return
			}
		}
	})
	compareConnections(t, theirs)
}

// serverSpecificFields lists the fields whose values are expected to differ between servers.
var serverSpecificFields = []string{"node", "cluster_name", "product_name", "rates_mode", "listeners", "object_totals"}

// difference describes a value in ours that is missing or different in theirs, or returns "" if
// there is none. It ignores the order of lists.
func difference(path string, ours, theirs any) string {
	switch ours := ours.(type) {
	case map[string]any:
		other, _ := theirs.(map[string]any)
		for field, value := range ours {
			text := fmt.Sprint(value)
			_, present := other[field]
			switch {
			case present && (slices.Contains(serverSpecificFields, field) || strings.HasPrefix(text, "quorumlab") || field == "description"):
			case field == "message_stats" && ours["consumers"] == nil: // our totals are sums over the queues, so they exclude unroutable messages
			case field == "properties_key" && len(text) > 1 && strings.Contains(text, "~"): // the key ends with a hash, which differs between servers
			case !present && text == "0": // RabbitMQ omits counters that are zero
			default:
				if d := difference(path+"."+field, value, other[field]); d != "" {
					return d
				}
			}
		}
	case []any:
		other, _ := theirs.([]any)
		other = slices.DeleteFunc(slices.Clone(other), func(v any) bool { return strings.Contains(fmt.Sprint(v), "amq.rabbitmq.") })
		for _, item := range ours {
			if len(ours) != len(other) || !slices.ContainsFunc(other, func(v any) bool { return difference(path, item, v) == "" }) {
				return fmt.Sprintf("%s: %v is not in %v, or the lengths differ", path, item, other)
			}
		}
		if len(ours) != len(other) {
			return fmt.Sprintf("%s: our list is empty, but RabbitMQ has %v", path, other)
		}
	default:
		if ours != theirs {
			return fmt.Sprintf("%s: %v, but RabbitMQ has %v", path, ours, theirs)
		}
	}
	return ""
}

func TestMessagesKeepTheirContent(t *testing.T) {
	a := serve(t, broker.NewMemory(), nil)
	a.must(t, `PUT /api/queues/%2F/q {"arguments":{"x-max-length":1,"x-overflow":"reject-publish"}}`)
	const properties = `{"headers":{"big":9007199254740993,"nested":{"list":[1.5,null]}},"priority":3,"message_id":"7"}`
	publish := `POST /api/exchanges/%2F/amq.default/publish {"routing_key":"q","payload":"ä","payload_encoding":"string","properties":` + properties + `}`
	assert.JSONEq(t, `{"routed":true}`, a.must(t, publish))
	status, _ := a.do(t, publish)
	assert.Equal(t, http.StatusBadRequest, status, "a publish to a full queue must be rejected")
	assert.Contains(t, a.must(t, "GET /page/queue?vhost=/&name=q"), `"payload":"ä"`)
	got := a.must(t, `POST /api/queues/%2F/q/get {"count":2,"ackmode":"ack_requeue_false","encoding":"auto"}`)
	assert.Contains(t, got, properties)
	assert.Contains(t, got, `"redelivered":false`, "browsing a message must not count as a delivery")
	assert.JSONEq(t, `[{"messages":0}]`, a.must(t, "GET /api/queues?columns=messages"))
}

func TestFullQueueDoesNotWithholdMessage(t *testing.T) {
	a := serve(t, broker.NewMemory(), nil)
	a.must(t, `PUT /api/queues/%2F/full {"arguments":{"x-max-length":1,"x-overflow":"reject-publish"}}`)
	a.must(t, `PUT /api/queues/%2F/unlimited`)
	a.must(t, `POST /api/bindings/%2F/e/amq.fanout/q/full`)
	a.must(t, `POST /api/bindings/%2F/e/amq.fanout/q/unlimited`)
	const publish = `POST /api/exchanges/%2F/amq.fanout/publish {"routing_key":"","payload":"x","payload_encoding":"string"}`
	a.must(t, publish)
	status, _ := a.do(t, publish)
	assert.Equal(t, http.StatusBadRequest, status)
	assert.JSONEq(t, `[{"name":"full","messages":1},{"name":"unlimited","messages":2}]`, a.must(t, "GET /api/queues?columns=name,messages"))
}

func TestDeletingVhostRemovesQueuesAndExchanges(t *testing.T) {
	a := serve(t, broker.NewMemory(), nil)
	a.must(t, "PUT /api/vhosts/a")
	empty := a.must(t, "GET /api/definitions")
	a.must(t, "PUT /api/queues/a/q")
	a.must(t, "PUT /api/exchanges/a/x")
	a.must(t, "DELETE /api/vhosts/a")
	assert.NotContains(t, a.must(t, "GET /api/exchanges"), `"vhost":"a"`)
	a.must(t, "PUT /api/vhosts/a")
	assert.Equal(t, empty, a.must(t, "GET /api/definitions"))
}

func TestAuthenticationAndCrossOriginChecks(t *testing.T) {
	a := serve(t, broker.NewMemory(), nil)
	own := strings.TrimPrefix(a.url, "http://")
	for _, c := range []struct {
		want    int
		request string
		headers []string
	}{
		{201, "PUT /api/vhosts/a", []string{"Origin", a.url, "Sec-Fetch-Site", "same-origin"}},
		{200, "GET /api/vhosts", []string{"Host", "localhost:15672"}},
		{200, "GET /api/vhosts", []string{"Host", "[::1]:15672"}},
		{200, "GET /", []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "document"}}, // following a link from another site
		{200, "GET /metrics", []string{"Authorization", ""}},
		{401, "GET /api/vhosts", []string{"Authorization", ""}},
		{401, "GET /page/state", []string{"Authorization", "Basic Z3Vlc3Q6"}},
		{403, "PUT /api/vhosts/b", []string{"Origin", "http://other.example"}},
		{403, "PUT /api/vhosts/b", []string{"Origin", "null"}},
		{403, "PUT /api/vhosts/b", []string{"Origin", "http://" + own + "0"}},
		{403, "GET /metrics", []string{"Sec-Fetch-Site", "same-site"}},
		{403, "GET /", []string{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "iframe"}},
		{403, "GET /metrics", []string{"Host", "rebound.example", "Sec-Fetch-Site", "same-origin"}},
		{403, "GET /", []string{"Host", "localhost.rebound.example:15672"}},
	} {
		status, body := a.do(t, c.request, c.headers...)
		assert.Equal(t, c.want, status, "%s %v: %s", c.request, c.headers, body)
	}
	a = serve(t, broker.NewMemory(), map[string]string{"me": "secret"})
	for _, path := range []string{"/metrics", "/api/overview"} {
		status, _ := a.do(t, "GET "+path)
		assert.Equal(t, http.StatusUnauthorized, status, path)
		status, _ = a.do(t, "GET "+path, "Authorization", "Basic bWU6c2VjcmV0")
		assert.Equal(t, http.StatusOK, status, path)
	}
}

func TestMetrics(t *testing.T) {
	a := serve(t, broker.NewMemory(), nil)
	a.must(t, "PUT /api/vhosts/a%0Ab")
	a.must(t, "PUT /api/queues/a%0Ab/%22q%5C")
	a.must(t, `POST /page/queue?vhost=a%0Ab&name=%22q%5C {"payload":"x"}`)
	text := a.must(t, "GET /metrics")
	assert.Contains(t, text, "\n"+`rabbitmq_queue_messages_ready{vhost="a\nb",queue="\"q\\"} 1`+"\n")
	assert.Contains(t, text, "\nquorumlab_leader_id 1\n")
}

func TestTopics(t *testing.T) {
	q := broker.NewMemory()
	a := serve(t, q, nil)
	_, err := topicview.Ask(q, topics.CreateTopic{Topic: "t", Partitions: 2})
	require.NoError(t, err)
	for i := range 25 {
		a.must(t, fmt.Sprintf(`POST /page/topic?name=t {"payload":"%d"}`, i))
	}
	_, err = topicview.Ask(q, topics.CommitOffsets{
		Membership: topics.Membership{Group: "g", Generation: -1}, Offsets: []topics.Offset{{Partition: topics.Partition{Topic: "t"}, Offset: 20}},
	})
	require.NoError(t, err)
	state := a.must(t, "GET /page/state")
	assert.Contains(t, state, `"topics":[{"name":"t","partitions":2,"records":25}]`)
	assert.Contains(t, state, `"groups":[{"lag":5,"members":0,"name":"g","state":"Empty","topic":"t"}]`)
	assert.Contains(t, a.must(t, "GET /metrics"), `kafka_consumergroup_lag{consumergroup="g",topic="t",partition="0"} 5`+"\n")
	var last []struct{ Payload string }
	require.NoError(t, json.Unmarshal([]byte(a.must(t, "GET /page/topic?name=t")), &last))
	require.Len(t, last, 20)
	assert.Equal(t, []string{"24", "5"}, []string{last[0].Payload, last[19].Payload})
	a.must(t, "DELETE /page/topic?name=t")
	assert.JSONEq(t, "[]", a.must(t, "GET /page/topic?name=t"))
	status, _ := a.do(t, "GET /page/topic?name=none")
	assert.Equal(t, http.StatusNotFound, status)
}

func TestRejectedRequestsChangeNothing(t *testing.T) {
	a := serve(t, broker.NewMemory(), nil)
	a.must(t, "PUT /api/vhosts/v")
	a.must(t, "PUT /api/queues/v/q")
	a.must(t, `POST /page/queue?vhost=v&name=q {"payload":"x"}`)
	for request, want := range map[string]string{
		`POST /api/queues/v/q/get {"count":1,"ackmode":"ack_requeue_false","encoding":"auto","truncate":50000.0}`: "truncate: want",
		`POST /api/exchanges/v/amq.default/publish {"properties":{"priority":300}}`:                               "priority: want a whole number from 0 to 255",
		`PUT /api/queues/v/a%00b`: "U+0000",
	} {
		status, body := a.do(t, request)
		assert.Equal(t, http.StatusBadRequest, status, request)
		assert.Contains(t, body, want)
	}
	assert.JSONEq(t, `[{"name":"q","messages":1}]`, a.must(t, "GET /api/queues?columns=name,messages"))
	assert.JSONEq(t, `{"name":"q","messages":1}`, a.must(t, "GET /api/queues/v/q?columns=name,messages"))
}

func TestSort(t *testing.T) {
	a := serve(t, broker.NewMemory(), nil)
	a.must(t, `PUT /api/queues/%2F/a {"durable":true}`)
	a.must(t, "PUT /api/queues/%2F/b")
	for _, name := range "aaaaaaaaaabb" {
		a.must(t, `POST /page/queue?vhost=/&name=`+string(name)+` {"payload":"x"}`)
	}
	for _, order := range []string{"messages", "message_stats.publish", "durable", "name&sort_reverse=true"} {
		assert.JSONEq(t, `[{"name":"b"},{"name":"a"}]`, a.must(t, "GET /api/queues?columns=name&sort="+order), order)
	}
}
