package site

import (
	"bytes"
	"net/http"
	"strings"
	"sync"
	"time"

	"quorumlab"
	"quorumlab/play/internal/course"
)

// coursePages returns the generated files for the course and the manual, keyed by site path.
var coursePages = sync.OnceValues(func() (map[string][]byte, error) {
	return course.Files(quorumlab.Docs, quorumlab.Exercises, quorumlab.Source)
})

func serveCourse(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/")
	if strings.HasSuffix(name, "/") {
		name += "index.html"
	}
	switch files, err := coursePages(); {
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	case files[name] == nil:
		http.NotFound(w, r)
	default:
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(files[name]))
	}
}
