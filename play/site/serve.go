package site

import (
	"io"
	"io/fs"
	"net/http"
	"strings"
	"sync"

	"quorumlab/play"
	"quorumlab/play/page"
	"quorumlab/trace"
)

// Handler returns an HTTP handler that serves the player and the course, with an engine that runs
// in the current process. Step mode offers the given protocols in addition to the built-in ones.
func Handler(protocols ...trace.Protocol) http.Handler {
	return HandlerOf(page.Files, protocols...)
}

// HandlerOf is like [Handler], but serves the player's files from the given file system. It is
// useful when developing the player.
func HandlerOf(files fs.FS, protocols ...trace.Protocol) http.Handler {
	engine := play.Engine{Protocols: protocols}
	var mu sync.Mutex
	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServerFS(files))
	mux.HandleFunc("GET /course/", serveCourse)
	mux.HandleFunc("GET /docs/", serveCourse)
	mux.HandleFunc("GET /engine.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		io.WriteString(w, servedEngine)
	})
	mux.HandleFunc("POST /call/{name}", func(w http.ResponseWriter, r *http.Request) {
		input, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		result, err := engine.Call(r.PathValue("name"), input)
		if err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Write(result)
	})
	return local(mux)
}

// Recording returns an HTTP handler that serves a self-contained page with an embedded recording.
func Recording(page []byte) http.Handler {
	return local(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Write(page)
	}))
}

// local wraps a handler to reject cross-origin requests and requests for any host other than
// localhost, so that other websites cannot reach it through the user's browser.
func local(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := strings.Cut(r.Host, ":")
		if origin := r.Header.Get("Origin"); host != "127.0.0.1" && host != "localhost" || origin != "" && origin != "http://"+r.Host {
			http.Error(w, "this page only accepts same-origin requests to localhost", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// servedEngine is the engine.js script that forwards the page's calls to the server over HTTP.
const servedEngine = `const calls = new URL("call/", document.currentScript.src);
play.connect(async (name, args) => {
  const answer = await fetch(calls + name, {method: "POST", body: JSON.stringify(args ?? {})});
  if (!answer.ok) throw new Error((await answer.text()).trim());
  return answer.json();
});
`
