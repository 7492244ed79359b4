package site

import (
	_ "embed"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"strings"
	"sync"

	"quorumlab"
	"quorumlab/play"
	"quorumlab/play/page"
	"quorumlab/trace"
)

//go:embed served.js
var servedScript string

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
	mux.HandleFunc("GET /source/", serveCourse)
	mux.HandleFunc("GET /engine.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		fmt.Fprintf(w, "%splay.build = %q;\n%s", connectionScript, quorumlab.ID(), servedScript)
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
	return withBuild(local(mux))
}

// withBuild wraps a handler to identify the program's source code in every response, so that a page
// can detect that the command was restarted with different code. See served.js.
func withBuild(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Quorumlab-Build", quorumlab.ID())
		next.ServeHTTP(w, r)
	})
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

// DefaultPort is the port on which the commands serve the player. It is fixed so that an open page
// can reconnect after its command is restarted, and so that the browser, which stores data per port,
// remembers solved challenges and lecture captions.
const DefaultPort = 7341

// Listen listens on the given port of the loopback interface. It selects a free port if port is
// zero, or if port is [DefaultPort] and is unavailable.
func Listen(port int) (net.Listener, error) { return listen(port, port == DefaultPort) }

func listen(port int, mayChange bool) (net.Listener, error) {
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil && mayChange {
		return listen(0, false)
	}
	return listener, err
}
