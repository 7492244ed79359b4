package site

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/system/outfile"
	"quorumlab/play"
	"quorumlab/play/page"
)

//go:embed engine.js
var engineScript string

//go:embed connection.js
var connectionScript string

//go:embed worker.js
var workerScript string

// Write generates a static site that contains the player and the course in dir. The site can be
// served by any web server or opened directly from disk. The directory must be new or empty, or
// contain a previously generated site; any pages and images that the user has added or modified are
// preserved.
func Write(ctx context.Context, dir string) error {
	if err := replaceable(dir); err != nil {
		return err
	}
	files, err := contents(ctx)
	if err != nil {
		return err
	}
	// Write the engine first, because its presence identifies the directory as a site. A retry then
	// works even if a later write fails.
	if err := writeFile(dir, engineName, files[engineName]); err != nil {
		return err
	}
	delete(files, engineName)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := writeFile(dir, name, files[name]); err != nil {
			return err
		}
	}
	return nil
}

const engineName = "engine.js"

func writeFile(dir, name string, content []byte) error {
	file := filepath.Join(dir, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return outfile.WriteFile(file, content)
}

// replaceable returns an error unless dir is missing, is empty, or looks like a generated site.
// This prevents unrelated files from being published by accident.
func replaceable(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return os.MkdirAll(filepath.Dir(filepath.Clean(dir)), 0o755)
	}
	if err != nil {
		return err
	}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if strings.HasPrefix(path.Base(name), outfile.RecordName) {
			return err
		}
		top, _, below := strings.Cut(name, "/")
		ours := slices.Contains([]string{".html", ".css", ".js", ".svg"}, path.Ext(name)) || below && path.Ext(name) == ".png"
		if entry != nil && entry.IsDir() {
			ours = slices.Contains([]string{".", "course", "docs", "source"}, top)
		}
		if err == nil && !ours {
			return fmt.Errorf("%s: contains a file that is not part of the player: %s; choose a new or empty directory", dir, name)
		}
		return err
	})
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, engineName)); err != nil {
		return fmt.Errorf("%s: contains unrelated files; choose a new or empty directory", dir)
	}
	return nil
}

// initialResponses precomputes the JSON responses to the calls that the page issues when it is
// opened without a link. These make the page usable before the engine has finished loading.
func initialResponses() ([]byte, error) {
	var engine play.Engine
	responses := make(map[string]json.RawMessage)
	call := func(result any, name, arguments string) error {
		response, err := engine.Call(name, []byte(arguments))
		responses[name+" "+arguments] = response
		return errors.Join(err, json.Unmarshal(response, result))
	}
	var c struct {
		Scenarios []struct {
			Name      string
			Protocols []string
		}
	}
	if err := call(&c, "catalogue", "{}"); err != nil {
		return nil, err
	}
	first := fmt.Sprintf(`"link":"%s"`, recording.NewLink(c.Scenarios[0].Name, c.Scenarios[0].Protocols[0], 1))
	var r recording.Recording
	if err := call(&r, "run", "{"+first+`,"soon":true}`); err != nil {
		return nil, err
	}
	var d recording.Detail
	err := call(&d, "detail", fmt.Sprintf(`{%s,"first":1,"last":%d,"soon":%t}`, first, min(r.Chunk, r.Events), r.Recorded > 0))
	if err != nil {
		return nil, err
	}
	return json.Marshal(responses)
}

// contents returns the site's files, keyed by path.
func contents(ctx context.Context) (map[string][]byte, error) {
	program, err := programScript(ctx)
	if err != nil {
		return nil, err
	}
	pages, err := coursePages()
	if err != nil {
		return nil, err
	}
	files := maps.Clone(pages)
	files["engine-program.js"] = program
	known, err := initialResponses()
	if err != nil {
		return nil, err
	}
	worker, err := json.Marshal(workerScript)
	if err != nil {
		return nil, err
	}
	files[engineName] = fmt.Appendf(nil, "const KNOWN = %s;\nconst WORKER = %s;\n%s%s", known, worker, connectionScript, engineScript)
	err = fs.WalkDir(page.Files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[name], err = page.Files.ReadFile(name)
		}
		return err
	})
	return files, err
}
