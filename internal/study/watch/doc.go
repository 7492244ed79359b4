// Package watch follows the events of a run for the measures of a study: traffic, leaders, elections, Followers and
// absent clients.
package watch
