// Package httpkv provides a ready-made client for testing an HTTP key-value store with package
// programs. The client finds the leader, and distinguishes requests that definitely had no effect
// from requests whose outcome is unknown.
//
//	programs.Test(t, programs.Cluster{
//		Programs: programs.Named{"db": programs.Command("./cmd/db").Times(3)},
//		Client:   httpkv.Store{Port: 8080, Read: "GET /kv/{key}", Write: "PUT /kv/{key} {value}"}.Client,
//	})
package httpkv

// This client is separate from package programs because every server binary built by
// programs.Command links that package, and would then initialise net/http before its simulated
// machine boots.

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"

	"quorumlab/linearizability"
	"quorumlab/programs"
	"quorumlab/programs/internal/hook"
)

// Store describes the HTTP interface of a key-value store.
type Store struct {
	// Program is the name of the program that clients send their requests to. If empty, clients use
	// all servers.
	Program string
	// Port is the TCP port on which the servers listen. If zero, it defaults to 80.
	Port int

	// Read is the template for a read request: the method, the path and an optional body, separated
	// by spaces. If empty, it defaults to "GET /{key}".
	Read string
	// Write is the template for a write request, such as `POST /set
	// {"key":"{key}","value":"{value}"}` or "GET /set?key={key}&value={value}". If empty, it
	// defaults to "PUT /{key} {value}".
	Write string
	// Field is the path to the value in a JSON response, such as "value", "data.value" or "{key}".
	// If Field is empty, the whole response body is the value. An empty value means that the key
	// does not exist.
	Field string

	// NotFound is a regular expression that matches the response to a read of a missing key. It is
	// matched against the status code followed by the body, such as "404 no such key". If empty, it
	// defaults to "^404".
	NotFound string
	// NotLeader is like NotFound, but matches a response which guarantees that the request was
	// rejected and had no effect. The client then retries on the next server. If empty, NotLeader
	// defaults to "^421". After any other error response, the outcome of a write is unknown.
	// Redirects are followed automatically.
	NotLeader string
}

// Client is suitable for the Client field of [programs.Cluster]. It supports the reads and writes
// that the default workload and [programs.Register] generate. Each client starts with a different
// server, and moves on to the next server only after an error.
func (s Store) Client(m *programs.Machine) func(programs.Operation) (any, error) {
	c, err := s.newClient(m)
	if err != nil {
		return func(programs.Operation) (any, error) { return nil, fmt.Errorf("httpkv.Store: %w", err) }
	}
	return c.perform
}

type client struct {
	http                *http.Client
	servers             []string // addresses in host:port form
	read, write         *request
	field               string
	notFound, notLeader *regexp.Regexp
}

// request is the template for reads or for writes. Each template tracks its current server
// separately, so that reads also exercise followers that are willing to serve them.
type request struct {
	method, path, body string
	server             atomic.Int64 // index of the server to use next, modulo the number of servers
}

func (s Store) newClient(m *programs.Machine) (*client, error) {
	c := &client{field: s.Field}
	hosts := m.Servers()
	if s.Program != "" {
		hosts = m.Hosts(s.Program)
	}
	if len(hosts) == 0 {
		return nil, fmt.Errorf("invalid Program %q; want a name from Cluster.Programs", s.Program)
	}
	if s.Port < 0 || s.Port > 65535 {
		return nil, fmt.Errorf("invalid Port %d; want 1 to 65535", s.Port)
	}
	for _, host := range hosts {
		c.servers = append(c.servers, net.JoinHostPort(host, strconv.Itoa(cmp.Or(s.Port, 80))))
	}
	var errs [4]error
	c.read, errs[0] = parseRequest("Read", cmp.Or(s.Read, "GET /{key}"), m.Number()-1)
	c.write, errs[1] = parseRequest("Write", cmp.Or(s.Write, "PUT /{key} {value}"), m.Number()-1)
	c.notFound, errs[2] = parsePattern("NotFound", cmp.Or(s.NotFound, "^404"))
	c.notLeader, errs[3] = parsePattern("NotLeader", cmp.Or(s.NotLeader, "^421"))
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	if !strings.Contains(c.write.path+c.write.body, "{value}") {
		return nil, fmt.Errorf("invalid Write %q; add {value} to its path or body", s.Write)
	}
	timeout := hook.Timeout(m)
	c.http = &http.Client{
		Timeout: timeout,
		// Disable keep-alives, because net/http retries requests on reused connections, which could
		// apply a write twice.
		Transport: &http.Transport{DisableKeepAlives: true, DialContext: (&net.Dialer{Timeout: timeout / 4}).DialContext},
		// Follow redirects ourselves, because net/http would turn a write into a GET without a
		// body.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return c, nil
}

var requestText = regexp.MustCompile(`(?s)^([A-Z]+) (/\S*)(?: (.*))?$`)

func parseRequest(field, text string, firstServer int) (*request, error) {
	parts := requestText.FindStringSubmatch(text)
	if parts == nil {
		return nil, fmt.Errorf(`invalid %s %q; want a method, a path and an optional body, such as "PUT /kv/{key} {value}"`, field, text)
	}
	r := &request{method: parts[1], path: parts[2], body: parts[3]}
	r.server.Store(int64(firstServer))
	return r, nil
}

func parsePattern(field, text string) (*regexp.Regexp, error) {
	pattern, err := regexp.Compile(text)
	if err != nil {
		return nil, fmt.Errorf("invalid %s: %w", field, err)
	}
	return pattern, nil
}

func (c *client) perform(o programs.Operation) (any, error) {
	key := cmp.Or(o.Key, "register")
	switch input := o.Input.(type) {
	case linearizability.Read:
		value, err := c.get(key)
		if err != nil {
			return nil, programs.NoEffect(err)
		}
		if value == "" {
			return nil, nil
		}
		return value, nil
	case linearizability.Write:
		_, err := c.do(c.write, key, fmt.Sprint(input.Value))
		return nil, err
	}
	return nil, fmt.Errorf("httpkv.Store does not support %v; use a workload of reads and writes, or write a custom Client", o.Input)
}

// get returns the value of a key, or "" if the key does not exist.
func (c *client) get(key string) (string, error) {
	body, err := c.do(c.read, key, "")
	if err != nil || body == "" || c.field == "" {
		return body, err
	}
	var value any
	if err := json.Unmarshal([]byte(body), &value); err != nil {
		return "", fmt.Errorf("response %.200q is not valid JSON; omit Field, or set NotFound", body)
	}
	for name := range strings.SplitSeq(c.field, ".") {
		object, _ := value.(map[string]any)
		inner, found := object[strings.ReplaceAll(name, "{key}", key)]
		if !found {
			return "", fmt.Errorf("response %.200q has no field %s; fix Field, or set NotFound", body, c.field)
		}
		value = inner
	}
	text, isText := value.(string)
	if !isText && value != nil {
		return "", fmt.Errorf("field %s in response %.200q is not a string; fix Field", c.field, body)
	}
	return text, nil
}

// do sends a request and returns the response body. After an error, the next request that uses the
// same template goes to the next server.
func (c *client) do(r *request, key, value string) (body string, err error) {
	server := r.server.Load()
	address := "http://" + c.servers[server%int64(len(c.servers))] + fill(r.path, url.QueryEscape(key), url.QueryEscape(value))
	resp, err := c.send(r.method, address, fill(r.body, key, value))
	text := fmt.Sprint(resp.status, " ", resp.body)
	switch {
	case err != nil:
	case c.notLeader.MatchString(text):
		err = programs.NoEffect(resp.asError())
	case r == c.read && c.notFound.MatchString(text):
		return "", nil
	case resp.status/100 != 2:
		err = resp.asError()
	default:
		return resp.body, nil
	}
	r.server.CompareAndSwap(server, server+1) // a concurrent operation may already have moved on
	return "", err
}

func fill(template, key, value string) string {
	return strings.NewReplacer("{key}", key, "{value}", value).Replace(template)
}

// reply is a server's response to an HTTP request.
type reply struct {
	request string // method and URL of the request
	status  int
	body    string
}

func (r reply) asError() error {
	return fmt.Errorf("%.100s: %d %s: %.200s", r.request, r.status, http.StatusText(r.status), r.body)
}

// maxRedirects limits the redirects per request. A cluster that has a leader needs fewer than this.
const maxRedirects = 5

// send sends an HTTP request and follows any redirects, preserving the method and body.
func (c *client) send(method, address, body string) (resp reply, err error) {
	for range maxRedirects {
		request, err := http.NewRequest(method, address, strings.NewReader(body))
		if err != nil {
			return resp, err
		}
		if body != "" {
			request.Header.Set("Content-Type", contentType(body))
		}
		response, err := c.http.Do(request)
		if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
			return resp, programs.NoEffect(err)
		}
		if err != nil {
			return resp, err
		}
		text, err := io.ReadAll(response.Body)
		response.Body.Close()
		resp = reply{method + " " + address, response.StatusCode, strings.TrimRight(string(text), "\r\n")}
		to, missing := response.Location()
		if missing != nil || !isRedirect(resp.status) {
			return resp, err
		}
		if to.Path == "" || to.Path == "/" && to.RawQuery == "" { // the Location header contains only the leader's address
			to = to.ResolveReference(&url.URL{Path: request.URL.Path, RawQuery: request.URL.RawQuery})
		}
		address = to.String()
	}
	return resp, programs.NoEffect(fmt.Errorf("too many redirects: %w", resp.asError()))
}

// isRedirect reports whether the request should be resent to another URL. It excludes status 303,
// which means that the server has already performed the request.
func isRedirect(status int) bool { return status/100 == 3 && status != http.StatusSeeOther }

var formBody = regexp.MustCompile(`^[\w.-]+=`)

func contentType(body string) string {
	switch {
	case json.Valid([]byte(body)):
		return "application/json"
	case formBody.MatchString(body):
		return "application/x-www-form-urlencoded"
	}
	return "text/plain"
}
