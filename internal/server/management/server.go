// Package management is the HTTP port of quorumlab serve: a page, a part of RabbitMQ's HTTP API, and
// metrics for Prometheus. It also imports RabbitMQ's definitions. docs/server/http.md describes all this.
//
// It reads the replica of its own server (state.go). It changes things as a client of an AMQP server in
// memory (client.go), so the rules and error texts are those of package amqp.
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

// Queue is a server of package broker.
type Queue interface {
	front.Queue
	Inspect(read func(*mq.Machine, broker.Status)) error
}

// Server serves HTTP. Set the fields before the first call of Serve.
type Server struct {
	Queue     Queue
	Users     map[string]string   // passwords; the default is guest with the password guest
	Listeners map[string]net.Addr // the ports of this process, by protocol
	// ShortNames admits host names without a dot, by which containers reach each other.
	ShortNames bool
	// Connections returns the AMQP connections of this process. It may be nil.
	Connections func() []roster.Connection
	Log         *slog.Logger // the default is slog.Default()

	once     sync.Once
	http     http.Server
	amqp     amqpClient
	shares   shares
	refusals refusals.Log
}

func (s *Server) prepare(b *budget.Budget) {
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
	s.amqp.budget = b.Separate() // or a request would wait for the memory that it holds itself
}

// Serve accepts connections until the listener fails or the server is shut down.
func (s *Server) Serve(l net.Listener) error {
	s.once.Do(func() { s.prepare(budget.Of(l)) })
	return s.http.Serve(l)
}

// Shutdown ends all connections. If the context ends before, Shutdown returns its error.
func (s *Server) Shutdown(ctx context.Context) error {
	return errors.Join(s.http.Close(), s.amqp.close(ctx))
}

//go:embed page/*.html page/*.css page/*.js
var page embed.FS

var pageFiles = map[string]string{"/": "page/index.html", "/page.js": "page/page.js", "/page.css": "page/page.css"}

func (s *Server) serve(writer http.ResponseWriter, r *http.Request) {
	share, _ := r.Context().Value(shareKey{}).(*budget.Client)
	if share == nil {
		return // the connection has been closed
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
	case file != "": // has no data; the page asks for the password itself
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

// checkOrigin refuses requests that another web page has made.
func (s *Server) checkOrigin(r *http.Request) error {
	// With DNS rebinding, a page is of the same origin, but its own name is in Host. With TLS, the
	// certificate prevents this. A page on the internet can't have a name without a dot.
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

// authenticate checks a user's password, and logs if it is wrong.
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
	// To find out whether they must ask for a password, browsers first send none, and our page tries guest.
	probes := !given || r.URL.Path == "/page/state" && login.IsValid(refusals.Guest)
	if !probes {
		s.refusals.WarnOfLogin(s.Log, login, users)
	}
	return false
}

// object is an object of JSON.
type object = map[string]any

// failure is an error with its status and the fields that RabbitMQ gives it.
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

// The result of a request is JSON with status 200, unless it has one of these types.
type (
	status   int // without a body
	response struct {
		status int
		body   object
	}
	metricsText string
)

// declared returns the status of a PUT.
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
		_ = json.NewEncoder(w).Encode(r.body) // the client may be gone
	default:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(r)
	}
}
