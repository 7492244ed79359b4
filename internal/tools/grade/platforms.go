package grade

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// How learning platforms name what a student has handed in. GitHub Classroom has a clone for each
// student, which needs no rule.
var (
	// Full Name_123_assignsubmission_file, which is a folder or begins the name of a file.
	moodleName = regexp.MustCompile(`^(.+_\d+)_assignsubmission_[a-z]+_?(.*)$`)
	// lastfirst_LATE_123_4567_raft.go, with the numbers of the student and of the upload.
	canvasName = regexp.MustCompile(`^(.+?)(?:_(?:LATE|late))?(_\d{3,})_(\d{3,})_(.+)$`)
)

// owner returns the student to whom an entry of the folder of submissions belongs, and the path
// within the submission. The student's number stays in the name, because names can be equal.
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

// wrapper returns the only folder among some entries, if it has the submissions of all students.
func wrapper(files fs.FS, entries []fs.DirEntry) (dir string, ok bool) {
	if len(entries) != 1 || !entries[0].IsDir() {
		return "", false
	}
	dir = entries[0].Name()
	inside, _ := fs.ReadDir(files, dir) // otherwise it is read again as a submission
	for _, e := range inside {
		ok = ok || moodleName.MatchString(e.Name()) || canvasName.MatchString(e.Name())
	}
	return dir, ok || strings.HasSuffix(strings.ToLower(dir), "submissions")
}
