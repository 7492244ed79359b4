//go:build quorumlab

package programs

import (
	"io/fs"
	"os"
	"testing/fstest"

	"quorumlab/node"
	"quorumlab/programs/internal/hook"
)

func init() { hook.ReadDisk = readDisk }

// readDisk implements hook.ReadDisk. It reads from a goroutine that belongs to no machine, so that
// paths refer to the real file system.
func readDisk(id node.ID) (fs.FS, error) {
	files, done := make(fstest.MapFS), make(chan error)
	go func() {
		labEnter(0)
		root := os.DirFS((&Machine{id: id}).disk())
		done <- fs.WalkDir(root, ".", func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() {
				files[path] = &fstest.MapFile{Mode: fs.ModeDir}
			} else if err == nil && entry.Type().IsRegular() {
				files[path] = new(fstest.MapFile)
				files[path].Data, err = fs.ReadFile(root, path)
			}
			return err
		})
	}()
	return files, <-done
}
