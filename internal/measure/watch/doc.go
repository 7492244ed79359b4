// Package watch provides simulator observers that collect the data for a study's metrics: network
// traffic, leadership, elections, follower lag and client downtime.
package watch
