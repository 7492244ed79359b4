// Package stores tests embedded key-value stores. Each subdirectory contains the adapter for one
// library. This package exposes a store over HTTP and provides the matching client.
package stores

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"quorumlab/linearizability"
	"quorumlab/programs"
)

// Store adapts a key-value library. Get returns nil if the key does not exist. Put must not return
// until the value is durable.
type Store struct {
	Get func(key []byte) ([]byte, error)
	Put func(key, value []byte) error
}

// Cluster returns a single-server cluster that serves a store. The test fails if the store cannot
// be reopened after a crash.
func Cluster(open func() (Store, error)) programs.Cluster {
	return programs.Cluster{Servers: 1, Client: client, Main: func(*programs.Machine) error {
		s, err := open()
		if err != nil {
			panic(err) // fail the test; returning the error would only restart the server
		}
		return http.ListenAndServe(":80", s)
	}}
}

// ServeHTTP calls Put for PUT requests and Get for all other requests.
func (s Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	value, err := io.ReadAll(r.Body)
	if key := []byte(r.URL.Path); err == nil && r.Method == http.MethodPut {
		value, err = nil, s.Put(key, value)
	} else if err == nil {
		value, err = s.Get(key)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = w.Write(value)
}

func client(*programs.Machine) func(programs.Operation) (any, error) {
	return func(o programs.Operation) (any, error) {
		if w, writes := o.Input.(linearizability.Write); writes {
			_, err := call(http.MethodPut, o.Key, w.Value.(string))
			return nil, err
		}
		value, err := call(http.MethodGet, o.Key, "")
		if err != nil {
			return nil, programs.NoEffect(err)
		}
		if value == "" {
			return nil, nil
		}
		return value, nil
	}
}

func call(method, key, body string) (string, error) {
	request, err := http.NewRequest(method, "http://s1/"+key, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	response, err := (&http.Client{Timeout: time.Second}).Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = errors.New(string(text))
	}
	return string(text), err
}
