package pool

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"
	"quorumlab/play/site"
)

//go:embed page.html
var pageHTML []byte

// point is one sample of the sweep's progress.
type point struct {
	Seconds    float64 `json:"seconds"` // time since the coordinator started
	Seeds      int     `json:"seeds"`
	Situations int     `json:"situations"`
}

// status is the data that the progress page displays.
type status struct {
	Seeds  int         `json:"seeds"` // total number of seeds in the sweep
	Points []point     `json:"points"`
	Sweep  *lab.Merged `json:"sweep"`
	// Playable reports whether the player can replay this scenario and protocol.
	Playable bool `json:"playable"`
}

// serve starts the HTTP server for the progress page, and begins to sample the sweep's progress.
func (c *coordinator) serve(ctx context.Context) error {
	listener, err := net.Listen("tcp", c.page)
	if err != nil {
		return fmt.Errorf("--page: %w", err)
	}
	server := &http.Server{Handler: c.pages(), ReadHeaderTimeout: 10 * time.Second}
	context.AfterFunc(ctx, func() { server.Close() })
	go func() { _ = server.Serve(listener) }()
	go c.record(ctx)
	fmt.Fprintf(c.out, "To watch the progress, open http://%s/\n", listener.Addr())
	return nil
}

func (c *coordinator) pages() http.Handler {
	pages := http.NewServeMux()
	pages.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = w.Write(pageHTML)
	})
	pages.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) {
		text, err := c.status()
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(text)
	})
	pages.Handle("/play/", http.StripPrefix("/play", site.Handler()))
	return rejectOtherSites(c.page, pages)
}

// rejectOtherSites rejects cross-origin requests made through the user's browser. To prevent DNS
// rebinding, it accepts only IP addresses, localhost and the host name given in --page.
func rejectOtherSites(address string, next http.Handler) http.Handler {
	given, _, _ := net.SplitHostPort(address)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, origin := (&url.URL{Host: r.Host}).Hostname(), r.Header.Get("Origin")
		known := name == "localhost" || strings.EqualFold(name, given) || net.ParseIP(name) != nil
		if !known || origin != "" && origin != "http://"+r.Host {
			http.Error(w, "open this page by its IP address, or by the host name given in --page", http.StatusForbidden)
			return
		}
		r = r.Clone(r.Context()) // rewrite the request, because the player's handler accepts only localhost
		r.Host = "localhost"
		r.Header.Del("Origin")
		next.ServeHTTP(w, r)
	})
}

// maxPoints limits the number of progress samples. When the limit is reached, every other sample is
// dropped and the sampling interval doubles.
const maxPoints = 1000

func (c *coordinator) record(ctx context.Context) {
	started, pause := time.Now(), time.Second
	for ctx.Err() == nil {
		c.lock.Lock()
		m := c.merged()
		c.points = append(c.points, point{time.Since(started).Seconds(), m.Seeds, len(m.Marks)})
		if len(c.points) == maxPoints {
			for i := range maxPoints / 2 {
				c.points[i] = c.points[2*i]
			}
			c.points, pause = c.points[:maxPoints/2], 2*pause
		}
		c.lock.Unlock()
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

func (c *coordinator) status() ([]byte, error) {
	c.lock.Lock()
	defer c.lock.Unlock()
	_, err := recording.ParseLink(fmt.Sprintf("%s/%s/1", c.job.Scenario, c.job.Protocol))
	return json.Marshal(status{c.job.Seeds, c.points, c.merged(), err == nil && len(c.job.Set) == 0})
}
