package programs_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"quorumlab/programs"
	"quorumlab/programs/httpkv"
)

// httpStyle describes one style of HTTP API for a key-value store.
type httpStyle struct {
	store  httpkv.Store
	parse  func(r *http.Request) (key, value string)
	answer func(w http.ResponseWriter, key, value string)
	refuse http.HandlerFunc // the handler that followers use
}

func inPathAndBody(r *http.Request) (key, value string) {
	body, _ := io.ReadAll(r.Body)
	return r.URL.Path, string(body)
}

func inForm(r *http.Request) (key, value string) { return r.FormValue("key"), r.FormValue("value") }

func asText(w http.ResponseWriter, _, value string) {
	if value == "" {
		w.WriteHeader(http.StatusNotFound)
	}
	fmt.Fprintln(w, cmp.Or(value, "no such key"))
}

var httpStyles = map[string]httpStyle{
	"redirect": {httpkv.Store{}, inPathAndBody, asText, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "http://db3"+r.URL.Path, http.StatusFound)
	}},
	"redirect-to-host": {httpkv.Store{Read: "GET /get?key={key}", Write: "GET /set?key={key}&value={value}"}, inForm, asText, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "http://db3", http.StatusTemporaryRedirect)
	}},
	"any-error": {httpkv.Store{Read: "GET /?key={key}", Write: "POST / key={key}&value={value}"}, inForm, asText, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
	}},
	"json": {
		httpkv.Store{Read: `POST /get {"Key":"{key}"}`, Write: `POST /set {"Key":"{key}","Value":"{value}"}`, Field: "data.{key}", NotLeader: "^200 .*not the leader", NotFound: "^200 {}"},
		func(r *http.Request) (key, value string) {
			var request struct{ Key, Value string }
			if r.Header.Get("Content-Type") != "application/json" || json.NewDecoder(r.Body).Decode(&request) != nil {
				panic(http.ErrAbortHandler)
			}
			return request.Key, request.Value
		},
		func(w http.ResponseWriter, key, value string) {
			if value == "" {
				fmt.Fprint(w, "{}")
			} else {
				fmt.Fprintf(w, `{"data": {%q: %q}}`, key, value)
			}
		},
		func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"error": "not the leader"}`) },
	},
}

// serve runs a correct store, whose leader is always the third server.
func (s httpStyle) serve(m *programs.Machine) error {
	if m.Number() != 3 {
		return http.ListenAndServe(":80", s.refuse)
	}
	var mu sync.Mutex
	values := make(map[string]string)
	return http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key, value := s.parse(r)
		mu.Lock()
		defer mu.Unlock()
		values[key] = cmp.Or(value, values[key])
		s.answer(w, key, values[key])
	}))
}

// For each API style, the client must find the leader, even after network partitions, and must
// report no false violations. TestReportBeginsWithCause shows that it detects stale reads.
func TestHTTPStore(t *testing.T) {
	slow(t)
	for name, style := range httpStyles {
		t.Run(name, func(t *testing.T) {
			style.store.Program = "db"
			programs.Test(t, programs.Cluster{
				Programs: programs.Named{"db": programs.Func(style.serve).Times(3), "other": programs.Func(store)},
				Client:   style.store.Client, Faults: programs.Partitions, Seeds: 2, Settle: 12 * time.Second,
			})
		})
	}
}
