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

// ID returns a hash of the source code from which this program was built. The hash does not depend
// on where or how the program was built.
var ID = sync.OnceValue(func() string {
	id, _ := Hash(Source) // reading embedded files cannot fail
	return id
})

// Hash returns a hash of the source tree at root. It covers the files in [Source], except for tests
// and documentation. A file that is not in Source is included if Source contains a file with the
// same extension in the same directory.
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

// pattern returns a glob made of a file's directory and extension, such as raft/*.go.
func pattern(name string) string {
	return path.Join(path.Dir(name), "*"+path.Ext(name))
}

// isExcluded reports whether the named file or directory is excluded from the hash.
func isExcluded(name string) bool {
	return name == "testdata" || strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, ".md") || strings.ContainsAny(name[:1], "._")
}
