package pool

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"time"

	"quorumlab/lab"
	"quorumlab/play"
	"quorumlab/play/site"
)

//go:embed page.html
var pageHTML []byte

// point is a moment of the sweep.
type point struct {
	Seconds    float64 `json:"seconds"` // since the start
	Seeds      int     `json:"seeds"`
	Situations int     `json:"situations"`
}

// status is what the page shows.
type status struct {
	Seeds  int         `json:"seeds"` // of the whole sweep
	Points []point     `json:"points"`
	Sweep  *lab.Merged `json:"sweep"`
	// Playable says whether the player has this scenario and protocol.
	Playable bool `json:"playable"`
}

// serve starts the page and records the points for it.
func (c *coordinator) serve(ctx context.Context) error {
	listener, err := net.Listen("tcp", c.page)
	if err != nil {
		return fmt.Errorf("--page: %w", err)
	}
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
	server := &http.Server{Handler: pages, ReadHeaderTimeout: 10 * time.Second}
	context.AfterFunc(ctx, func() { server.Close() })
	go func() { _ = server.Serve(listener) }()
	go c.record(ctx)
	fmt.Fprintf(c.out, "To watch the progress, open http://%s/\n", listener.Addr())
	return nil
}

// mostPoints limits the points. At this number, every second one is dropped and the time between
// new ones doubles.
const mostPoints = 1000

func (c *coordinator) record(ctx context.Context) {
	started, pause := time.Now(), time.Second
	for ctx.Err() == nil {
		c.lock.Lock()
		m := c.merged()
		c.points = append(c.points, point{time.Since(started).Seconds(), m.Seeds, len(m.Marks)})
		if len(c.points) == mostPoints {
			for i := range mostPoints / 2 {
				c.points[i] = c.points[2*i]
			}
			c.points, pause = c.points[:mostPoints/2], 2*pause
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
	_, err := play.ParseLink(fmt.Sprintf("%s/%s/1", c.job.Scenario, c.job.Protocol))
	return json.Marshal(status{c.job.Seeds, c.points, c.merged(), err == nil && len(c.job.Set) == 0})
}
