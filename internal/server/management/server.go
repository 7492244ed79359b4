// Package management implements the HTTP interface of quorumlab serve: a management page, a subset
// of RabbitMQ's HTTP API, and Prometheus metrics. It also imports RabbitMQ definitions files. See
// docs/server/http.md for the user documentation.
//
// Reads are served from the local replica (state.go). Most writes go through an in-memory AMQP
// server (client.go), so they have the same validation and error messages as in package amqp.
//
// The manual omits these details of the API:
//
//   - A publish request may omit routing_key and properties.
//   - The totals in message_stats exclude deleted queues.
//   - In a PUT request, durable defaults to false, as in RabbitMQ.
//   - The columns parameter selects fields, and list endpoints also accept sort and page.
package management

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/refusals"
	"quorumlab/internal/server/roster"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
)

// Queue is the interface to a local replica. It is implemented by the servers in package broker.
type Queue interface {
	front.Queue
	Inspect(read func(*mq.Machine, broker.Status)) error
}

// Server serves the HTTP interface. Its fields must be set before the first call to Serve.
type Server struct {
	Queue     Queue
	Users     map[string]string   // passwords by user name; if nil, guest/guest is accepted
	Listeners map[string]net.Addr // addresses of this process's listeners, keyed by protocol
	// ShortNames allows a Host header without a dot, since containers use such names to reach each
	// other.
	ShortNames bool
	// Connections, if non-nil, returns the AMQP connections of this process.
	Connections func() []roster.Connection
	Log         *slog.Logger // if nil, slog.Default() is used

	once     sync.Once
	http     http.Server
	amqp     amqpClient
	shares   shares
	refusals refusals.Log

	changingHosts chan struct{} // semaphore; see lockHosts
	deletingHosts sync.Map      // set of the virtual hosts that this process is deleting
}

func (s *Server) prepare(b *budget.Budget) {
	s.changingHosts = make(chan struct{}, 1)
	s.shares.budget = b
	s.http.ConnContext = s.shares.connect
	s.http.ConnState = s.shares.changed
	s.http.Handler = http.HandlerFunc(s.serve)
	s.http.ReadHeaderTimeout = 10 * time.Second
	s.http.ReadTimeout = readTimeout
	s.http.IdleTimeout = 2 * time.Minute
	s.http.ErrorLog = slog.NewLogLogger(slog.Default().Handler(), slog.LevelDebug)
	s.amqp.server.Queue = s.Queue
	s.amqp.server.Users = s.Users
	// the internal AMQP server needs a separate budget, or it could wait for memory that the HTTP
	// request holds
	s.amqp.budget = b.Separate()
}

// Serve accepts connections until the listener fails or the server is shut down.
func (s *Server) Serve(l net.Listener) error {
	s.once.Do(func() { s.prepare(budget.Of(l)) })
	return s.http.Serve(l)
}

// Shutdown closes all connections. If ctx is done first, Shutdown returns an error that wraps the
// context's error.
func (s *Server) Shutdown(ctx context.Context) error {
	return errors.Join(s.http.Close(), s.amqp.close(ctx))
}

//go:embed page/*.html page/*.css page/*.js
var page embed.FS

var pageFiles = map[string]string{"/": "page/index.html", "/page.js": "page/page.js", "/page.css": "page/page.css"}

func (s *Server) serve(writer http.ResponseWriter, r *http.Request) {
	share, _ := r.Context().Value(shareKey{}).(*budget.Client)
	if share == nil {
		return // the budget has already closed the connection
	}
	w := &usage{ResponseWriter: writer, share: share}
	defer w.release()
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'self'; img-src data:; frame-ancestors 'none'; form-action 'none'; base-uri 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	var result any
	err := s.checkOrigin(r)
	switch file := pageFiles[r.URL.Path]; {
	case err != nil:
	case file != "": // static files contain no data, and the page prompts for the password itself
		http.ServeFileFS(w, r, page, file)
		return
	case !s.authenticate(r):
		h.Set("WWW-Authenticate", `Basic realm="Quorumlab"`)
		err = failure{http.StatusUnauthorized, "not_authorized", "Not_Authorized"}
	default:
		result, err = s.route(w, r)
	}
	respond(w, result, err)
}

// checkOrigin rejects cross-origin requests from other web pages.
func (s *Server) checkOrigin(r *http.Request) error {
	// In a DNS rebinding attack, the attacker's page appears to be same-origin, but its domain name
	// is in the Host header. With TLS, certificate validation prevents the attack. Names without a
	// dot are safe, because no page on the internet can have such a name.
	name := strings.ToLower((&url.URL{Host: r.Host}).Hostname())
	isLocal := name == "localhost" || s.ShortNames && !strings.Contains(name, ".")
	if r.TLS == nil && !isLocal && net.ParseIP(name) == nil {
		return failure{http.StatusForbidden, "forbidden", "use localhost or an IP address as the host"}
	}
	site, origin := r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Origin")
	_, from, _ := strings.Cut(origin, "://")
	link := r.Method == http.MethodGet && r.URL.Path == "/" && r.Header.Get("Sec-Fetch-Dest") == "document"
	if !link && (site != "" && site != "same-origin" && site != "none" || origin != "" && from != r.Host) {
		return failure{http.StatusForbidden, "forbidden", "other web pages may not use this port"}
	}
	return nil
}

// authenticate reports whether the request has valid credentials, and logs failed logins.
func (s *Server) authenticate(r *http.Request) bool {
	users := s.Users
	if users == nil {
		users = refusals.Guest
	}
	user, password, given := r.BasicAuth()
	login := refusals.Login{Protocol: "HTTP", Client: r.RemoteAddr, User: user, Password: password}
	if login.IsValid(users) || s.Users == nil && r.URL.Path == "/metrics" {
		return true
	}
	// Do not log probes. To find out whether a password is required, browsers first send no
	// credentials, and the management page tries guest.
	probes := !given || r.URL.Path == "/page/state" && login.IsValid(refusals.Guest)
	if !probes {
		s.refusals.WarnOfLogin(s.Log, login, users)
	}
	return false
}

// object is a JSON object.
type object = map[string]any

// failure is an error with an HTTP status code and the fields of a RabbitMQ error response.
type failure struct {
	status       int
	kind, reason string
}

func (f failure) Error() string { return f.reason }

var errNotFound = failure{http.StatusNotFound, "Object Not Found", "Not Found"}

func badRequest(format string, arguments ...any) error {
	return failure{http.StatusBadRequest, "bad_request", fmt.Sprintf(format, arguments...)}
}

func unavailable(reason string) error {
	return failure{http.StatusServiceUnavailable, "service_unavailable", reason}
}

// A handler's result is encoded as JSON with status 200, unless it has one of the following types.
type (
	status   int // status code with no body
	response struct {
		status int
		body   object
	}
	metricsText string
)

// declared returns the status code for a successful PUT request.
func declared(existed bool) status {
	if existed {
		return http.StatusNoContent
	}
	return http.StatusCreated
}

func respond(w http.ResponseWriter, result any, err error) {
	if err != nil {
		f, ok := errors.AsType[failure](err)
		if !ok {
			f = unavailable("").(failure)
		}
		result = response{f.status, object{"error": f.kind, "reason": err.Error()}}
	}
	switch r := result.(type) {
	case status:
		w.WriteHeader(int(r))
	case metricsText:
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		fmt.Fprint(w, r)
	case response:
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(r.status)
		_ = json.NewEncoder(w).Encode(r.body) // the client may have disconnected
	default:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(r)
	}
}
