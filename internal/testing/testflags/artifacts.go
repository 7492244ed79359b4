package testflags

import (
	"os"
	"path/filepath"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/names"
)

// ArtifactDir returns t.ArtifactDir(). The go command names that folder with a random number, so the link
// _artifacts/TEST/latest points to it, for a browser's reload button. Tests don't print the link: Windows may not allow
// it, and a test of the same name in another package moves it.
func ArtifactDir(t interface{ ArtifactDir() string }) string {
	dir := t.ArtifactDir()
	if named, ok := t.(interface{ Name() string }); ok && Artifacts() {
		_ = linkLatest(dir, named.Name())
	}
	return dir
}

func linkLatest(dir, test string) error {
	// Go 1.27 puts folders for the package and the test in between, and Go 1.26 doesn't.
	root := dir
	for filepath.Base(root) != "_artifacts" {
		if root == filepath.Dir(root) {
			return os.ErrNotExist
		}
		root = filepath.Dir(root)
	}
	parent := filepath.Join(root, names.File(test, "_"))
	target, err := filepath.Rel(parent, dir)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(parent, 0o777); err != nil {
		return err
	}
	return outfile.Link(target, filepath.Join(parent, "latest"))
}
