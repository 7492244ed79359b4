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

// Handler serves the page and the course, with an engine that runs in this program. Step mode offers the given
// protocols besides the built-in ones.
func Handler(protocols ...trace.Protocol) http.Handler {
	return HandlerOf(page.Files, protocols...)
}

// HandlerOf is Handler with the page in another folder, for its development.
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

// Recording serves a page with a recording inside.
func Recording(page []byte) http.Handler {
	return local(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Write(page)
	}))
}

// local refuses requests that other pages make through the user's browser.
func local(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := strings.Cut(r.Host, ":")
		if origin := r.Header.Get("Origin"); host != "127.0.0.1" && host != "localhost" || origin != "" && origin != "http://"+r.Host {
			http.Error(w, "this page is only for this computer", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// servedEngine connects the page with the engine of the server.
const servedEngine = `const calls = new URL("call/", document.currentScript.src);
play.connect(async (name, args) => {
  const answer = await fetch(calls + name, {method: "POST", body: JSON.stringify(args ?? {})});
  if (!answer.ok) throw new Error((await answer.text()).trim());
  return answer.json();
});
`
