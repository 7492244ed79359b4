package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/text/userfile"
	"quorumlab/lab"
	"quorumlab/play/site"
	"quorumlab/sim"
)

// isFile reports whether a command-line argument names a file rather than a player link.
func isFile(argument string) bool {
	info, err := os.Stat(argument)
	return err == nil && info.Mode().IsRegular() || strings.EqualFold(filepath.Ext(argument), ".json")
}

// openFile prepares a replay file or fault schedule for the player. It returns a link if the run
// can be expressed as a link. Otherwise it returns a handler that serves a recording of the run,
// centred on the position at or, by default, on the violation.
func openFile(c *cobra.Command, path, at, patches string) (link string, replayed http.Handler, err error) {
	if faults, isSchedule, err := scheduleIn(path); isSchedule || err != nil {
		// A fault schedule does not specify a scenario, so use the playground scenario, which
		// injects no other faults.
		quiet := recording.NewLink("playground", lab.Raft.Name, 1)
		quiet.Faults = faults
		return quiet.String(), nil, err
	}
	replay, s, p, err := readReplay(path)
	if err != nil {
		return "", nil, err
	}
	dir, err := os.MkdirTemp("", "quorumlab-")
	if err != nil {
		return "", nil, err
	}
	defer os.RemoveAll(dir)
	if replay.Bug != "" && replay.Bug != plantedBug {
		err = runWithBug(c, replay.Bug, patches, []string{"replay", "--out", dir, "--at", cmp.Or(at, "0s"), "--", path})
		if errors.As(err, new(verdictError)) {
			err = nil
		}
	} else {
		link, err = playReplay(c, replay, s, p, at, filepath.Join(dir, "run-report.html"))
	}
	if err != nil || link != "" {
		return link, nil, err
	}
	pages, err := filepath.Glob(filepath.Join(dir, "*-report.html"))
	if err != nil || len(pages) != 1 {
		return "", nil, errors.Join(err, fmt.Errorf("%s: the run did not produce a report", path))
	}
	page, err := os.ReadFile(pages[0])
	return "", site.Recording(page), err
}

// playReplay runs a replay and returns its player link. If the run cannot be expressed as a link,
// playReplay instead writes a report to the path page.
func playReplay(c *cobra.Command, replay lab.Replay, s lab.Scenario, p lab.Protocol, at, page string) (link string, err error) {
	var around artifactFlags
	around.at.at = &around.window.At
	if err := around.at.Set(cmp.Or(at, "0s")); err != nil {
		return "", fmt.Errorf("--at: %w", err)
	}
	defer showActivity(c.ErrOrStderr(), "running")()
	var r *lab.Result
	if err := underGuard(c, s, func(s lab.Scenario) { r = replay.Run(s, p) }); err != nil {
		return "", err
	}
	if r.Err != nil {
		return "", r.Err
	}
	if how, differs := replay.DescribeRerun(r); differs {
		printNote(c, "The file replayed "+how+".")
	}
	link = r.Link()
	if link != "" {
		return link, nil
	}
	window, err := around.find(r)
	if err != nil {
		return "", err
	}
	return "", r.WriteReport(page, window)
}

// scheduleIn reads the file at path as a fault schedule. If the file is not a schedule, isSchedule
// is false.
func scheduleIn(path string) (faults sim.Schedule, isSchedule bool, err error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, false, err
	}
	var file struct{ Faults, Scenario json.RawMessage }
	_ = json.NewDecoder(userfile.NewReader(bytes.NewReader(source))).Decode(&file) // readReplay reports any syntax errors
	if file.Faults == nil || file.Scenario != nil {
		return nil, false, nil
	}
	if faults, err = sim.ReadSchedule(bytes.NewReader(source)); err != nil {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return faults, true, err
}
