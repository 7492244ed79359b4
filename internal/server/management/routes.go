package management

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/server/vhost"
)

// request is an HTTP request together with a snapshot of the queue's state.
type request struct {
	*Server
	state
	http   *http.Request
	usage  *usage
	header http.Header // response headers
	host   vhost.Host  // an existing virtual host, or empty if the path has none
	names  []string    // remaining path variables
}

// routes maps request patterns to handlers, and the first match wins. In a pattern, HOST matches a
// virtual host and * matches any name. We cannot use http.ServeMux, because it treats the segment
// %2F as a trailing slash.
var routes = []struct {
	pattern string
	handle  func(*request) (any, error)
}{
	{"GET metrics", (*request).metrics},
	{"GET page/state", (*request).pageState},
	{"GET page/queue", inQuery((*request).peek)},
	{"POST page/queue", inQuery((*request).publishText)},
	{"DELETE page/queue", inQuery((*request).purge)},
	{"GET page/topic", withTopic((*request).peekTopic)},
	{"POST page/topic", withTopic((*request).produce)},
	{"DELETE page/topic", withTopic((*request).purgeTopic)},
	{"GET api/overview", (*request).overview},
	{"GET api/cluster-name", func(*request) (any, error) { return object{"name": clusterName}, nil }},
	{"GET api/whoami", (*request).whoami},
	{"GET api/nodes", func(r *request) (any, error) { return r.list(r.nodes()) }},
	{"GET api/nodes/*", func(r *request) (any, error) { return r.first(where(r.nodes(), "name", r.names[0])) }},
	{"GET api/aliveness-test/HOST", (*request).health},
	{"GET api/health/checks/*", (*request).health},
	{"GET api/health/checks/*/*", (*request).health},
	{"GET api/health/checks/*/*/*", (*request).health},
	{"GET api/connections", (*request).listConnections},
	{"GET api/connections/*", func(r *request) (any, error) { return r.first(where(r.connectionObjects(), "name", r.names[0])) }},
	{"DELETE api/connections/*", (*request).closeConnection},
	{"GET api/connections/username/*", func(r *request) (any, error) { return r.list(where(r.connectionObjects(), "user", r.names[0])) }},
	{"DELETE api/connections/username/*", (*request).closeConnectionsOfUser},
	{"GET api/vhosts/HOST/connections", (*request).listConnections},
	{"GET api/consumers", (*request).listConsumers},
	{"GET api/consumers/HOST", (*request).listConsumers},
	{"GET api/vhosts", func(r *request) (any, error) { return r.list(r.hostObjects()) }},
	{"GET api/vhosts/HOST", func(r *request) (any, error) { return r.first(r.hostObjects()) }},
	{"PUT api/vhosts/*", (*request).declareHost},
	{"DELETE api/vhosts/HOST", (*request).deleteHost},
	{"GET api/queues", (*request).listQueues},
	{"GET api/queues/HOST", (*request).listQueues},
	{"GET api/queues/HOST/*", (*request).getQueue},
	{"PUT api/queues/HOST/*", (*request).declareQueue},
	{"DELETE api/queues/HOST/*", (*request).deleteQueue},
	{"DELETE api/queues/HOST/*/contents", (*request).purge},
	{"POST api/queues/HOST/*/get", (*request).getMessages},
	{"GET api/queues/HOST/*/bindings", (*request).queueBindings},
	{"GET api/exchanges", func(r *request) (any, error) { return r.list(r.exchangeObjects()) }},
	{"GET api/exchanges/HOST", func(r *request) (any, error) { return r.list(r.exchangeObjects()) }},
	{"GET api/exchanges/HOST/*", (*request).getExchange},
	{"PUT api/exchanges/HOST/*", (*request).declareExchange},
	{"DELETE api/exchanges/HOST/*", (*request).deleteExchange},
	{"POST api/exchanges/HOST/*/publish", (*request).publish},
	{"GET api/exchanges/HOST/*/bindings/*", (*request).exchangeBindings},
	{"GET api/bindings", func(r *request) (any, error) { return r.list(r.bindingObjects()) }},
	{"GET api/bindings/HOST", func(r *request) (any, error) { return r.list(r.bindingObjects()) }},
	{"GET api/bindings/HOST/e/*/*/*", func(r *request) (any, error) { return r.list(r.bindingsBetween()) }},
	{"POST api/bindings/HOST/e/*/*/*", (*request).bind},
	{"GET api/bindings/HOST/e/*/*/*/*", func(r *request) (any, error) { return r.first(r.bindingsBetween()) }},
	{"DELETE api/bindings/HOST/e/*/*/*/*", (*request).unbind},
	{"GET api/definitions", (*request).exportDefinitions},
	{"GET api/definitions/HOST", (*request).exportDefinitions},
	{"POST api/definitions", (*request).importDefinitions},
	{"POST api/definitions/HOST", (*request).importDefinitions},
}

func (s *Server) route(w *usage, h *http.Request) (any, error) {
	segments := strings.Split(strings.Trim(h.URL.EscapedPath(), "/"), "/")
	method := strings.Replace(h.Method, http.MethodHead, http.MethodGet, 1)
	var allowed []string
	for _, route := range routes {
		wanted, pattern, _ := strings.Cut(route.pattern, " ")
		r := &request{Server: s, http: h, usage: w, header: w.Header()}
		if !r.match(strings.Split(pattern, "/"), segments) {
			continue
		}
		if wanted != method {
			allowed = append(allowed, wanted)
			continue
		}
		// A deletion must notice that its client has given up, but net/http watches for a
		// disconnection only after the body has been read.
		if method == http.MethodDelete {
			if _, err := io.Copy(io.Discard, h.Body); err != nil {
				return nil, badRequest("can't read the body: %v", err)
			}
		}
		var err error
		if needsOnlyNamed(route.pattern) {
			r.state = readNamed(h.Context(), s.Queue, r.host, r.names[0])
		} else {
			r.state, err = r.readAll(segments[0] == "api" || method != http.MethodGet)
		}
		if err != nil {
			return nil, err
		}
		if method != http.MethodGet && !r.current {
			return nil, unavailable(r.staleReason())
		}
		if strings.Contains(pattern, "HOST") && !slices.Contains(r.hosts, r.host) {
			return nil, errNotFound
		}
		return route.handle(r)
	}
	if allowed != nil {
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		return status(http.StatusMethodNotAllowed), nil
	}
	return nil, errNotFound
}

// readAll returns all queues, exchanges and bindings, as readState does, but first reserves memory
// for them. If catchUp is set, it waits for the leader before reserving, so that a waiting request
// holds no memory.
func (r *request) readAll(catchUp bool) (state, error) {
	current := catchUp && reachLeader(r.http.Context(), r.Queue)
	if err := r.usage.awaitMemoryForLists(r.Queue); err != nil {
		return state{}, err
	}
	s, err := readState(r.http.Context(), r.Queue, false)
	s.current = current
	return s, err
}

// needsOnlyNamed reports whether a route modifies a single queue or exchange, and does not need to
// read any others.
func needsOnlyNamed(pattern string) bool {
	method, path, _ := strings.Cut(pattern, " ")
	named := strings.HasPrefix(path, "api/queues/") || strings.HasPrefix(path, "api/exchanges/")
	return named && method != http.MethodGet || method == http.MethodPost && strings.HasPrefix(path, "api/bindings/")
}

func (r *request) match(pattern, segments []string) bool {
	return slices.EqualFunc(pattern, segments, func(want, segment string) bool {
		text, _ := url.PathUnescape(segment) // net/http has already validated the escaping
		switch want {
		case "HOST":
			r.host = vhost.Host(text)
		case "*":
			r.names = append(r.names, text)
		default:
			return text == want
		}
		return true
	})
}

// covers reports whether virtual host h is within the scope of the request.
func (r *request) covers(h vhost.Host) bool { return r.host == "" || r.host == h }

// maxBody is the maximum size of a request body. It is large enough for a maximum-size message in
// base64.
const maxBody = 32 << 20

// body reads the request body. An empty body is treated as an empty JSON object.
func (r *request) body() ([]byte, error) {
	length := maxBody + 1
	if announced := r.http.ContentLength; announced >= 0 {
		length = int(min(announced, int64(length)))
	}
	text, err := r.usage.readBody(http.MaxBytesReader(nil, r.http.Body, maxBody), length)
	if err != nil {
		return nil, badRequest("can't read the body, which may have %d MiB: %v", maxBody>>20, err)
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return []byte("{}"), nil
	}
	return text, nil
}

func (r *request) decode(v any) error {
	text, err := r.body()
	if err != nil {
		return err
	}
	return decodeJSON(text, v)
}

func where(list []object, field string, value any) []object {
	return slices.DeleteFunc(list, func(o object) bool { return o[field] != value })
}

// first returns the first object in list, restricted to the fields in the request's columns
// parameter.
func (r *request) first(list []object) (any, error) {
	if len(list) == 0 {
		return nil, errNotFound
	}
	return selectFields(list[:1], r.http.URL.Query().Get("columns"))[0], nil
}

// list applies RabbitMQ's query parameters for sorting, filtering, pagination and field selection
// to a list of objects.
func (r *request) list(all []object) (any, error) {
	query, total := r.http.URL.Query(), len(all)
	if field := query.Get("sort"); field != "" {
		slices.SortStableFunc(all, func(a, b object) int { return cmp.Compare(sortKey(a, field), sortKey(b, field)) })
	}
	if query.Get("sort_reverse") == "true" {
		slices.Reverse(all)
	}
	if !query.Has("page") {
		return selectFields(all, query.Get("columns")), nil
	}
	pattern := query.Get("name")
	if query.Get("use_regex") != "true" {
		pattern = regexp.QuoteMeta(pattern)
	}
	filter, err := regexp.Compile("(?i)" + pattern)
	if err != nil {
		return nil, badRequest("name: %v", err)
	}
	all = slices.DeleteFunc(all, func(o object) bool { name, _ := o["name"].(string); return !filter.MatchString(name) })
	number, _ := strconv.Atoi(query.Get("page"))
	size, _ := strconv.Atoi(cmp.Or(query.Get("page_size"), "100"))
	if size < 1 || size > 500 {
		return nil, badRequest("page_size: want 1 to 500")
	}
	pages := (len(all) + size - 1) / size
	if number < 1 || number > max(pages, 1) {
		return nil, failure{http.StatusBadRequest, "page_out_of_range", "page: want 1 to " + strconv.Itoa(max(pages, 1))}
	}
	items := selectFields(all[(number-1)*size:min(number*size, len(all))], query.Get("columns"))
	return object{
		"items": items, "item_count": len(items), "filtered_count": len(all), "total_count": total, "page": number, "page_size": size, "page_count": pages,
	}, nil
}

// sortKey returns a string that sorts in the same order as the field at the given path, such as
// message_stats.publish.
func sortKey(o object, path string) string {
	field, rest, _ := strings.Cut(path, ".")
	switch v := o[field].(type) {
	case object:
		return sortKey(v, rest)
	case uint64:
		return fmt.Sprintf("%020d", v)
	default:
		return fmt.Sprint(v)
	}
}

// selectFields removes the fields that are not named in columns, a comma-separated list such as
// "name,message_stats.publish". It never returns nil.
func selectFields(list []object, columns string) []object {
	wanted := map[string]bool{}
	for column := range strings.SplitSeq(columns, ",") {
		field, _, _ := strings.Cut(column, ".")
		wanted[field] = true
	}
	for _, o := range list {
		maps.DeleteFunc(o, func(field string, _ any) bool { return columns != "" && !wanted[field] })
	}
	return append([]object{}, list...)
}
