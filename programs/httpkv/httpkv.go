// Package httpkv is a ready-made client for testing a key-value store that speaks HTTP with package
// programs. It finds the leader, and tells errors without an effect from those with an unknown outcome.
//
//	programs.Test(t, programs.Cluster{
//		Programs: programs.Named{"db": programs.Command("./cmd/db").Times(3)},
//		Client:   httpkv.Store{Port: 8080, Read: "GET /kv/{key}", Write: "PUT /kv/{key} {value}"}.Client,
//	})
package httpkv

// This is not a part of package programs, because every Command links that, and would then initialise
// net/http before its machine boots.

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
	// Program is the name of the machines that clients ask. The default is all servers.
	Program string
	// Port is where they listen; zero means 80.
	Port int

	// Read is the request that reads a key: the method, the path, and a body if it has one. The default is
	// "GET /{key}".
	Read string
	// Write is the same for a write, such as `POST /set {"key":"{key}","value":"{value}"}` or
	// "GET /set?key={key}&value={value}". The default is "PUT /{key} {value}".
	Write string
	// Field says where a JSON answer has the value, such as "value", "data.value" or "{key}". Without it,
	// the body of the answer is the value. An empty value means that the key has none.
	Field string

	// NotFound is a regular expression for the answer to a read of a key that has no value. It is matched
	// against the status and the body, such as "404 no such key". The default is "^404".
	NotFound string
	// NotLeader is the same for an answer that refuses a request, which certainly has no effect. The client
	// then asks the next server. The default is "^421". After other errors, the outcome of a write is unknown.
	// Redirects are followed.
	NotLeader string
}

// Client is a Client for [programs.Cluster]. It performs reads and writes, as the default workload and
// [programs.Register] make them. Each client begins with another server, and stays with one that answers.
func (s Store) Client(m *programs.Machine) func(programs.Operation) (any, error) {
	c, err := s.newClient(m)
	if err != nil {
		return func(programs.Operation) (any, error) { return nil, fmt.Errorf("httpkv.Store: %w", err) }
	}
	return c.perform
}

type client struct {
	http                *http.Client
	servers             []string // with the port
	read, write         *request
	field               string
	notFound, notLeader *regexp.Regexp
}

// request is a kind of request. Each kind has its own server, so reads also reach followers that answer them.
type request struct {
	method, path, body string
	server             atomic.Int64 // to ask next, modulo their number
}

func (s Store) newClient(m *programs.Machine) (*client, error) {
	c := &client{field: s.Field}
	hosts := m.Servers()
	if s.Program != "" {
		hosts = m.Hosts(s.Program)
	}
	if len(hosts) == 0 {
		return nil, fmt.Errorf("the field Program is %q; want a name from Programs", s.Program)
	}
	if s.Port < 0 || s.Port > 65535 {
		return nil, fmt.Errorf("the field Port is %d; want 1 to 65535", s.Port)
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
		return nil, fmt.Errorf("the field Write is %q; add {value} to its path or its body", s.Write)
	}
	timeout := hook.Timeout(m)
	c.http = &http.Client{
		Timeout: timeout,
		// With connections that it has used before, net/http repeats requests, and a write could happen twice.
		Transport: &http.Transport{DisableKeepAlives: true, DialContext: (&net.Dialer{Timeout: timeout / 4}).DialContext},
		// It would turn a write into a GET without a body.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return c, nil
}

var requestText = regexp.MustCompile(`(?s)^([A-Z]+) (/\S*)(?: (.*))?$`)

func parseRequest(field, text string, firstServer int) (*request, error) {
	parts := requestText.FindStringSubmatch(text)
	if parts == nil {
		return nil, fmt.Errorf(`the field %s is %q; want a method, a path and maybe a body, such as "PUT /kv/{key} {value}"`, field, text)
	}
	r := &request{method: parts[1], path: parts[2], body: parts[3]}
	r.server.Store(int64(firstServer))
	return r, nil
}

func parsePattern(field, text string) (*regexp.Regexp, error) {
	pattern, err := regexp.Compile(text)
	if err != nil {
		return nil, fmt.Errorf("the field %s: %w", field, err)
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
	return nil, fmt.Errorf("httpkv.Store can't perform %v; use a workload of reads and writes, or a Client of your own", o.Input)
}

// get returns the value of a key, or "".
func (c *client) get(key string) (string, error) {
	body, err := c.do(c.read, key, "")
	if err != nil || body == "" || c.field == "" {
		return body, err
	}
	var value any
	if err := json.Unmarshal([]byte(body), &value); err != nil {
		return "", fmt.Errorf("the answer %.200q is no JSON; leave out Field, or set NotFound", body)
	}
	for name := range strings.SplitSeq(c.field, ".") {
		object, _ := value.(map[string]any)
		inner, found := object[strings.ReplaceAll(name, "{key}", key)]
		if !found {
			return "", fmt.Errorf("the answer %.200q has no field %s; correct Field, or set NotFound", body, c.field)
		}
		value = inner
	}
	text, isText := value.(string)
	if !isText && value != nil {
		return "", fmt.Errorf("the field %s of the answer %.200q is no string; correct Field", c.field, body)
	}
	return text, nil
}

// do makes a request, and returns the body of the answer. After an error, the next request of this kind
// goes to the next server.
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
	r.server.CompareAndSwap(server, server+1) // unless another operation has done so
	return "", err
}

func fill(template, key, value string) string {
	return strings.NewReplacer("{key}", key, "{value}", value).Replace(template)
}

// reply is what a server has answered to a request.
type reply struct {
	request string // its method and URL
	status  int
	body    string
}

func (r reply) asError() error {
	return fmt.Errorf("%.100s: %d %s: %.200s", r.request, r.status, http.StatusText(r.status), r.body)
}

// maxRedirects is more than a cluster with a leader needs.
const maxRedirects = 5

// send sends a request, and again to where it is redirected.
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
		if to.Path == "" || to.Path == "/" && to.RawQuery == "" { // it only names the leader
			to = to.ResolveReference(&url.URL{Path: request.URL.Path, RawQuery: request.URL.RawQuery})
		}
		address = to.String()
	}
	return resp, programs.NoEffect(fmt.Errorf("too many redirects: %w", resp.asError()))
}

// isRedirect leaves out 303, which says that the request has been performed.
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
