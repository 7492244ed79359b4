package report

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// fileKinds describes the output files of a run, in order of importance. Each name is a file name
// suffix, without the extension.
var fileKinds = []struct{ name, content string }{
	{"violation", "The operations that contradict each other"},
	{"replay", "The failing run, for the commands replay and shrink"},
	{"events", "The last events before the violation"},
	{"latency", "Each latency over time, with the faults"},
	{"distribution", "Latency by percentile"},
	{"throughput", "Operations per second"},
	{"queues", "The length of each queue, redeliveries and dead letters"},
	{"leaders", "Which server was leader when"},
	{"election", "An election, animated"},
	{"spacetime", "Each message, in a space-time diagram"},
	{"quantiles", "Percentiles of latency over time"},
	{"replication", "The log of each server over time"},
	{"messages", "The number of messages of each type"},
	{"clocks", "The error of each clock"},
	{"history", "What the clients saw, for the command check"},
	{"schedule", "The faults, for run --schedule"},
}

var fileFormats = []string{"html", "png", "svg", "pdf", "csv", "json", "jsonl", "txt"}

// listedFile is an output of a run, with a link for each format in which it was saved.
type listedFile struct {
	Content string
	Formats []fileLink
}

type fileLink struct{ Format, Address string }

// siblingFiles lists the run's other output files, given the path of its HTML report.
func siblingFiles(page string) (files []listedFile) {
	prefix, ofRun := strings.CutSuffix(page, "-report.html")
	if !ofRun {
		return nil
	}
	for _, kind := range fileKinds {
		file := listedFile{Content: kind.content}
		for _, format := range fileFormats {
			path := prefix + "-" + kind.name + "." + format
			_, err := os.Stat(path)
			if err == nil {
				file.Formats = append(file.Formats, fileLink{strings.ToUpper(format), "./" + url.PathEscape(filepath.Base(path))})
			}
		}
		if len(file.Formats) > 0 {
			files = append(files, file)
		}
	}
	return files
}
