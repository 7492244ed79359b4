package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorumlab/internal/draw/recording"
	"quorumlab/play"
	"quorumlab/play/site"
)

func newPlay() *cobra.Command {
	var port int
	var page, out, at, patches string
	c := &cobra.Command{
		Use:   "play [LINK | FILE]",
		Short: "Watch and interact with a run in the browser",
		Long: `Serve the player on localhost. In the player, you can watch a run and intervene:
crash a server or cut a network link, and see what happens. Press Ctrl-C to
stop.

LINK is a player URL, or just the part after #, such as leader-crash/raft/7?v=8.
FILE is a replay file or a fault schedule. A schedule's faults are injected into
an otherwise fault-free cluster.

--out DIR writes the player as a static site instead. You can host the site on
any web server, or open index.html directly. --out requires the Go toolchain.`,
		Example: `  quorumlab play
  quorumlab play 'leader-crash/raft/7?v=8' --at election
  quorumlab play step/figure-8-overwritten
  quorumlab play out/swarm-raft-7-replay.json
  quorumlab play --out site`,
		Args: func(_ *cobra.Command, arguments []string) error {
			if len(arguments) > 1 {
				return fmt.Errorf("play takes one link or file, but got %d; a link looks like leader-crash/raft/7?v=8", len(arguments))
			}
			return nil
		},
		RunE: func(c *cobra.Command, arguments []string) error {
			if out != "" {
				return publish(c, out, arguments)
			}
			handler := site.Handler()
			if page != "" {
				handler = site.HandlerOf(os.DirFS(page))
			}
			if len(arguments) > 0 && isFile(arguments[0]) {
				link, replayed, err := openFile(c, arguments[0], at, patches)
				if err != nil {
					return err
				}
				arguments = []string{link}
				if replayed != nil {
					handler, arguments = replayed, nil
				}
			}
			hash, err := urlFragment(arguments, at)
			if err != nil {
				return err
			}
			for _, argument := range arguments {
				printLinkNotes(c, argument)
			}
			listener, err := site.Listen(port)
			if err != nil {
				return fmt.Errorf("--port: %w", err)
			}
			fmt.Fprintf(c.OutOrStdout(), "Open http://%s/%s\n", listener.Addr(), hash)
			ctx, stop := untilStopped()
			defer stop()
			return serve(ctx, listener, handler)
		},
	}
	c.Flags().IntVar(&port, "port", site.DefaultPort, "port to listen on; a free port replaces 0, or the default if it is in use")
	c.Flags().StringVar(&at, "at", "", "`POSITION` to open, such as election, fault:2, violation or 1.25s")
	c.Flags().StringVar(&out, "out", "", "write the player to `DIR` as a static site")
	c.Flags().StringVar(&page, "page", "", "serve the files in `DIR` instead of the built-in page, for development")
	c.Flags().MarkHidden("page")
	patchFlag(c, &patches)
	c.ValidArgsFunction = files("json")
	return c
}

// urlFragment returns the URL fragment, including "#", that opens the given link in the player. The
// link may identify one run or two runs shown side by side.
func urlFragment(arguments []string, at string) (string, error) {
	if len(arguments) == 0 { // open the player's default run
		if at == "" {
			return "", nil
		}
		return "#?at=" + at, recording.CheckPosition(at)
	}
	if step, err := play.StepLink(arguments[0]); step != "" || err != nil {
		if at != "" {
			return "", errors.New("--at: not supported for step mode links; append the step number instead, as in step/figure-7/12")
		}
		return "#" + step, err
	}
	var links []string
	for i, text := range strings.Split(arguments[0], recording.Versus) {
		link, err := recording.ParseLink(text)
		if err != nil {
			return "", err
		}
		if i == 0 && at != "" {
			link.At = at
			if _, err := recording.ParseLink(link.String()); err != nil {
				return "", err
			}
		}
		if _, _, err := link.Setting(); err != nil {
			return "", err
		}
		links = append(links, link.String())
	}
	return "#" + strings.Join(links, recording.Versus), nil
}

// printLinkNotes prints the note of each run that a link identifies. The player's own note does not
// list the translated settings, because its URL already contains the result.
func printLinkNotes(c *cobra.Command, argument string) {
	for text := range strings.SplitSeq(argument, recording.Versus) {
		if link, err := recording.ParseLink(text); err == nil {
			printNote(c, link.Note())
		}
	}
}

// printNote prints a note about the command's input, unless the note is empty.
func printNote(c *cobra.Command, note string) {
	if note != "" {
		c.PrintErrln("note:", note)
	}
}

// publish writes the player to dir as a static site.
func publish(c *cobra.Command, dir string, arguments []string) error {
	if len(arguments) > 0 {
		return errors.New("--out: cannot be combined with a link or file, because the site can play any run")
	}
	ctx, stop := untilStopped()
	defer stop()
	done := showActivity(c.ErrOrStderr(), "compiling")
	err := site.Write(ctx, dir)
	done()
	if err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	fmt.Fprintf(c.OutOrStdout(), "Open %s\n", filepath.Join(dir, "index.html"))
	return nil
}

// serve handles HTTP requests on listener until ctx is done.
func serve(ctx context.Context, listener net.Listener, handler http.Handler) error {
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second}
	go func() {
		<-ctx.Done()
		server.Close()
	}()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
