package management

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync"

	client "github.com/rabbitmq/amqp091-go"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/memnet"
	"quorumlab/internal/server/vhost"
	"quorumlab/mq/amqp"
)

// amqpClient accesses the queue through an in-memory AMQP server, which is started on first use.
type amqpClient struct {
	server   amqp.Server
	budget   *budget.Budget
	once     sync.Once
	listener *memnet.Listener
}

// guest holds the credentials for a server that has no configured users.
var guest = &client.PlainAuth{Username: "guest", Password: "guest"}

// use opens a new connection and calls do with a channel on it. It converts an AMQP exception from
// the server to an HTTP failure.
func (a *amqpClient) use(ctx context.Context, host vhost.Host, login *client.PlainAuth, do func(*client.Channel) error) error {
	a.once.Do(func() {
		a.listener = memnet.Listen(&net.TCPAddr{})
		go a.server.Serve(a.budget.Attach(a.listener))
	})
	pipe, err := a.listener.Dial()
	if err != nil {
		return err
	}
	defer pipe.Close()
	defer context.AfterFunc(ctx, func() { _ = pipe.Close() })()
	c, err := client.Open(pipe, client.Config{Vhost: string(host), SASL: []client.Authentication{login}})
	if err != nil {
		return unavailable("can't reach the queue: " + err.Error())
	}
	defer c.Close() // Close blocks until all settlements are stored
	ch, err := c.Channel()
	if err != nil {
		return err
	}
	return translate(do(ch))
}

func translate(err error) error {
	e, ok := errors.AsType[*client.Error](err)
	if !ok || !e.Server {
		return err
	}
	_, reason, _ := strings.Cut(e.Reason, " - ")
	switch e.Code {
	case client.NotFound:
		return failure{http.StatusNotFound, "not_found", reason}
	case client.ConnectionForced, client.InternalError:
		return unavailable(reason)
	}
	return badRequest("%s", reason)
}

func (a *amqpClient) close(ctx context.Context) error { return a.server.Shutdown(ctx) }

// channel calls do with an AMQP channel for the request's user and virtual host. On success, the
// result is 204 No Content.
func (r *request) channel(do func(*client.Channel) error) (any, error) {
	user, password, _ := r.http.BasicAuth()
	login := &client.PlainAuth{Username: user, Password: password}
	return status(http.StatusNoContent), r.amqp.use(r.http.Context(), r.host, login, do)
}
