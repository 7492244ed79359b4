package wal

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOpenCluster(t *testing.T) {
	for name, test := range map[string]struct {
		first, then string
		records     int
		refused     bool
	}{
		"same name":                     {"north", "north", 1, false},
		"no name":                       {"", "", 1, false},
		"different name":                {"north", "south", 1, true},
		"different name, empty log":     {"north", "south", 0, true},
		"name removed":                  {"north", "", 1, true},
		"name added to a non-empty log": {"", "north", 1, true},
		"name added to an empty log":    {"", "north", 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			env := newFakeEnv()
			l, _ := open(t, env)
			require.NoError(t, l.OpenCluster(test.first))
			for range test.records {
				appendAll(t, l, "record")
				settle(t, l, env)
				appendAll(t, l, "a record that says so")
			}
			l, _ = open(t, env)
			written := l.written
			if test.first != "" {
				require.Equal(t, test.refused, CheckCluster(env.Disk(), l.name, test.then) != nil)
			}
			require.Equal(t, written, l.written)
			err := l.OpenCluster(test.then)
			var other *ClusterError
			require.Equal(t, test.refused, errors.As(err, &other), "%v", err)
			if test.refused {
				require.Equal(t, ClusterError{What: "the disk", Server: test.then, Other: test.first}, *other)
			} else {
				require.NoError(t, err)
			}
		})
	}
}

// The first sync covers both the cluster name and the records appended after it. If the machine
// crashes before that sync completes, the disk may contain the records but not the name. The server
// must still start.
func TestCrashBeforeClusterNameIsDurable(t *testing.T) {
	everyChoice(func(pick func(n int) int) {
		env := newFakeEnv()
		l, _ := open(t, env)
		require.NoError(t, l.OpenCluster("north"))
		l.Flush()
		appendAll(t, l, "record")
		env.disk.crash(pick)
		l, _ = open(t, env)
		require.NoError(t, CheckCluster(env.Disk(), l.name, "north"))
		require.NoError(t, l.OpenCluster("north"))
	})
}

func TestSameCluster(t *testing.T) {
	const first = "1=10.0.0.1:7001,2=b:7001,3=c:7001" // the cluster name that server 1 stored in release 0.2
	for other, same := range map[string]bool{
		first:                               true,
		"1=a:7001,2=b:7001,3=c:7001":        true,
		"1=a:7001,2=[::1]:7001,3=c:7001":    true,
		"1=[::]:7001,2=b:7001,3=c:7001":     true,
		"1=10.0.0.9:7001,2=b:7001,3=c:7001": false,
		"1=a:7002,2=b:7001,3=c:7001":        false,
		"1=a:7001,2=x:7001,3=c:7001":        false,
		"1=a:7001,2=b:7001":                 false,
		"4=a:7001,2=b:7001,3=c:7001":        false,
		"":                                  false,
	} {
		if SameCluster(first, other) != same || SameCluster(other, first) != same {
			t.Errorf("%q: want %v", other, same)
		}
	}
}
