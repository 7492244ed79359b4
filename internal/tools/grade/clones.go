package grade

import (
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"quorumlab"
)

const exercisesDir = "docs/exercises"

// dropRepository removes Quorumlab's own packages from a submission that contains a whole or trimmed
// clone. Some of them have the same name as an exercise, but none is the student's work.
func (g *goFiles) dropRepository() {
	var roots []string
	for dir := range g.dirs {
		if root, _, found := strings.Cut("/"+dir, "/"+exercisesDir+"/"); found && !slices.Contains(roots, root) {
			roots = append(roots, root)
		}
	}
	maps.DeleteFunc(g.dirs, func(dir string, _ map[string][]byte) bool {
		return slices.ContainsFunc(roots, func(root string) bool {
			relative, inside := strings.CutPrefix("/"+dir, root+"/")
			return inside && isSupportCode(relative)
		})
	})
}

// isSupportCode reports whether dir is a subdirectory of the repository other than an exercise.
func isSupportCode(dir string) bool {
	if dir == "." || isExerciseDir(dir, path.Base(dir)) {
		return false
	}
	return slices.ContainsFunc([]fs.FS{quorumlab.Source, quorumlab.Exercises}, func(files fs.FS) bool {
		_, err := fs.Stat(files, dir)
		return err == nil
	})
}

// isExerciseDir reports whether dir is the directory of the named exercise in a clone.
func isExerciseDir(dir, exercise string) bool {
	return slices.Contains(exercises, exercise) && strings.HasSuffix("/"+dir, "/"+exercisesDir+"/"+exercise)
}
