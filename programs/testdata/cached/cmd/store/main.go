// Store is an in-memory key-value store.
package main

import (
	"io"
	"log"
	"net/http"
	"sync"
)

const isBroken = false

func main() {
	var values sync.Map
	http.HandleFunc("PUT /", func(_ http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		if !isBroken {
			values.Store(r.URL.Path, value)
		}
	})
	http.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		if value, found := values.Load(r.URL.Path); found {
			w.Write(value.([]byte))
		}
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}
