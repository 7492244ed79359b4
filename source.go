package quorumlab

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync"
)

//go:generate go run ./internal/system/embeds

// ID identifies the source that this program was built from, wherever and however that was
// done.
var ID = sync.OnceValue(func() string {
	id, _ := Hash(Source) // embedded files can be read
	return id
})

// Hash identifies the source in a folder: the files of Source but tests and documentation.
// A new file counts if Source has one with the same ending in the same folder.
func Hash(root fs.FS) (string, error) {
	tops, err := Source.ReadDir(".")
	if err != nil {
		return "", err
	}
	embedded := make(map[string]bool)
	err = fs.WalkDir(Source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			embedded[pattern(name)] = true
		}
		return err
	})
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	for _, top := range tops {
		err := fs.WalkDir(root, top.Name(), func(name string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.IsDir():
				if isExcluded(entry.Name()) {
					return fs.SkipDir
				}
				return nil
			case isExcluded(entry.Name()) || !embedded[pattern(name)]:
				return nil
			}
			content, err := fs.ReadFile(root, name)
			fmt.Fprintf(sum, "%s %d\n%s", name, len(content), content)
			return err
		})
		if err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:16]), nil
}

// pattern returns the folder and the ending of a file, as in raft/*.go.
func pattern(name string) string {
	return path.Join(path.Dir(name), "*"+path.Ext(name))
}

// isExcluded reports whether a file or folder is left out of the hash.
func isExcluded(name string) bool {
	return name == "testdata" || strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, ".md") || strings.ContainsAny(name[:1], "._")
}
