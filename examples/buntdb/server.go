// Package buntdb tests the BuntDB embedded database by wrapping it in a small HTTP document store.
package buntdb

import (
	"errors"
	"io"
	"net/http"

	"github.com/tidwall/buntdb"

	"quorumlab/programs"
)

// Main runs the server. The database syncs each write before the server responds.
func Main(m *programs.Machine) error {
	db, err := buntdb.Open("documents.db")
	if err != nil {
		return err
	}
	if err := db.SetConfig(buntdb.Config{SyncPolicy: buntdb.Always}); err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{name}", func(w http.ResponseWriter, r *http.Request) {
		var document string
		err := db.View(func(tx *buntdb.Tx) (err error) {
			document, err = tx.Get(r.PathValue("name"))
			return err
		})
		if errors.Is(err, buntdb.ErrNotFound) {
			http.NotFound(w, r)
			return
		}
		respond(w, document, err)
	})
	mux.HandleFunc("PUT /{name}", func(w http.ResponseWriter, r *http.Request) {
		document, err := io.ReadAll(r.Body)
		if err == nil {
			err = db.Update(func(tx *buntdb.Tx) error {
				_, _, err := tx.Set(r.PathValue("name"), string(document), nil)
				return err
			})
		}
		respond(w, "", err)
	})
	return http.ListenAndServe(":80", mux)
}

func respond(w http.ResponseWriter, text string, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = io.WriteString(w, text)
}
