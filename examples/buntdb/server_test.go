package buntdb

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"quorumlab/linearizability"
	"quorumlab/programs"
)

func TestDocuments(t *testing.T) {
	programs.Test(t, programs.Cluster{Servers: 1, Main: Main, Client: client})
}

func client(*programs.Machine) func(programs.Operation) (any, error) {
	c := &http.Client{Timeout: time.Second}
	return func(o programs.Operation) (any, error) {
		url := "http://s1/" + o.Key
		if w, writes := o.Input.(linearizability.Write); writes {
			request, err := http.NewRequest(http.MethodPut, url, strings.NewReader(w.Value.(string)))
			if err != nil {
				return nil, err
			}
			_, err = read(c.Do(request))
			return nil, err
		}
		document, err := read(c.Get(url))
		if err != nil {
			return nil, programs.NoEffect(err)
		}
		if document == "" {
			return nil, nil
		}
		return document, nil
	}
}

// read returns the document in an HTTP response, or "" if the document does not exist.
func read(r *http.Response, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	switch {
	case r.StatusCode == http.StatusNotFound:
		return "", nil
	case r.StatusCode != http.StatusOK:
		return "", errors.New(r.Status)
	}
	return string(text), err
}
