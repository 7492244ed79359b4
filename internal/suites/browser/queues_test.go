package browser

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/management"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
)

const markup = `<img src=x onerror="document.title='run'">`

// queuePage starts the HTTP listener of a broker whose queue contains two messages.
func queuePage(t *testing.T, users map[string]string) (address string, q *broker.Memory) {
	q = broker.NewMemory()
	for _, c := range []mq.Command{
		mq.DeclareQueue{Queue: "orders"}, mq.DeclareQueue{Queue: ".."}, mq.DeclareQueue{Queue: markup},
		mq.Publish{Key: markup, Messages: [][]byte{[]byte("</pre>" + markup), {0xff, 0}}},
		mq.Topics{Command: topics.Encode(topics.CreateTopic{Topic: "payments", Partitions: 2})},
		mq.Topics{Command: topics.Encode(topics.CommitOffsets{
			Membership: topics.Membership{Group: markup, Generation: -1}, Offsets: []topics.Offset{{Partition: topics.Partition{Topic: "payments"}}},
		})},
	} {
		q.Do(c, func([]byte, error) {})
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &management.Server{Queue: q, Users: users}
	go s.Serve(l)
	t.Cleanup(func() { s.Shutdown(context.Background()) })
	return "http://" + l.Addr().String(), q
}

func TestQueuePage(t *testing.T) {
	address, q := queuePage(t, map[string]string{"me": "sécret"})
	ctx := read(t, address)
	listen(t, ctx, func(event any) {
		if _, ok := event.(*page.EventJavascriptDialogOpening); ok {
			go chromedp.Call(ctx, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{Accept: true})
		}
	})
	do(t, ctx, visible("#user"), typeInto("#user", "me"), setValue("#password", "sécret"), click("#login button"))
	until(t, ctx, `servers.textContent === "server 1: leader (this server)" && queues.rows.length === 3`)
	choose := func(name string) {
		do(t, ctx, evaluate(fmt.Sprintf(`[...main.querySelectorAll("button")].find(b => b.textContent === %q).click()`, name)))
		until(t, ctx, fmt.Sprintf(`title.textContent.startsWith(%q) && messages.children.length > 0`, name))
	}
	choose(markup)
	if got := ask[[]string](t, ctx, `[...messages.querySelectorAll("pre")].map(p => p.textContent)`); strings.Join(got, " ") != "</pre>"+markup+" /wA=" {
		t.Errorf("the messages are %q", got)
	}
	if !ask[bool](t, ctx, `document.images.length === 0 && document.title !== "run"`) {
		t.Error("a name or message body was interpreted as HTML")
	}
	picture(t, ctx, "queues")
	resize(t, ctx, 390, 844)
	until(t, ctx, `document.documentElement.scrollWidth <= innerWidth`)
	picture(t, ctx, "queues-phone")

	ready := func(want uint64) {
		t.Helper()
		if s, err := front.Ask(q, mq.Statistics{Queue: ".."}); err != nil || s.Ready != want || s.Delivered > 0 {
			t.Errorf("the queue has %+v, %v; want %d ready", s, err, want)
		}
	}
	choose("..")
	do(t, ctx, setValue("#body", "17"), click("#publish button"))
	until(t, ctx, `done.textContent === "Published." && messages.querySelector("pre")?.textContent === "17"`)
	ready(1)
	do(t, ctx, click("#purge"))
	until(t, ctx, `done.textContent === "Purged." && messages.textContent === "No messages."`)
	ready(0)

	choose("payments")
	do(t, ctx, click("#publish button"))
	until(t, ctx, `messages.querySelector("pre")?.textContent === "17" && groups.rows[0].lastChild.textContent === "1" && document.images.length === 0`)
	resize(t, ctx, 1280, 720)
	picture(t, ctx, "topics")
}

// A page on another origin submits a form with the default password. Browsers send such a request without
// a CORS preflight, so the server itself must reject it.
func TestQueueRejectsCrossOriginRequests(t *testing.T) {
	address, q := queuePage(t, nil)
	target := strings.Replace(address, "//", "//guest:guest@", 1) + "/api/exchanges/%2F/amq.default/publish"
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `<!doctype html><form method=post enctype=text/plain action="`+target+`">`+
			`<input name='{"routing_key":"orders","payload_encoding":"string","payload":"' value='"}'></form>`)
	}))
	defer other.Close()
	ctx := read(t, other.URL)
	do(t, ctx, leaveBy(evaluate(`document.querySelector("form").submit()`)))
	until(t, ctx, `document.body.innerText.includes("other web pages may not use this port")`)
	if s, _ := front.Ask(q, mq.Statistics{Queue: "orders"}); s.Published > 0 {
		t.Error("a cross-origin page published a message")
	}
}
