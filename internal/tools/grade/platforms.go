package grade

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// Patterns for the names that learning platforms assign to submissions. GitHub Classroom creates
// one directory per student, so it needs no pattern.
var (
	// Moodle uses "Full Name_123_assignsubmission_file" as either a directory name or a file name
	// prefix.
	moodleName = regexp.MustCompile(`^(.+_\d+)_assignsubmission_[a-z]+_?(.*)$`)
	// Canvas uses names like "lastfirst_LATE_123_4567_raft.go", which include the student ID and
	// the upload ID.
	canvasName = regexp.MustCompile(`^(.+?)(?:_(?:LATE|late))?(_\d{3,})_(\d{3,})_(.+)$`)
)

// owner returns the student to whom an entry in the submissions directory belongs, and the entry's
// path within that student's submission. For Moodle and Canvas, the student name includes the
// numeric ID, because two students may have the same name.
func owner(name string, isDir bool) (student, within string) {
	if m := moodleName.FindStringSubmatch(name); m != nil {
		return m[1], path.Clean(m[2])
	}
	if m := canvasName.FindStringSubmatch(name); m != nil && !isDir {
		return m[1] + m[2], m[4]
	}
	switch {
	case isDir:
		return name, "."
	case isGo(name) || isZip(name):
		return strings.TrimSuffix(name, path.Ext(name)), name
	}
	return name, name
}

// wrapper reports whether entries consists of a single directory that appears to contain all the
// students' submissions, and if so returns its name. The directory must contain an entry named by
// Moodle or Canvas, or have a name that ends in "submissions".
func wrapper(files fs.FS, entries []fs.DirEntry) (dir string, ok bool) {
	if len(entries) != 1 || !entries[0].IsDir() {
		return "", false
	}
	dir = entries[0].Name()
	inside, _ := fs.ReadDir(files, dir) // any error recurs when the directory is read as a submission
	for _, e := range inside {
		ok = ok || moodleName.MatchString(e.Name()) || canvasName.MatchString(e.Name())
	}
	return dir, ok || strings.HasSuffix(strings.ToLower(dir), "submissions")
}
