package programs

import (
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/programs/expect"
	"quorumlab/sim"
)

func TestInvalidProgramsAreRejected(t *testing.T) {
	db, idle := Command("./db"), Func(func(*Machine) error { return nil })
	for want, c := range map[string]Cluster{
		"invalid host name":                {Programs: Named{"My DB": db}},
		"name s1 is reserved":              {Programs: Named{"s": db.Times(2)}},
		"name localhost is reserved":       {Programs: Named{"localhost": db}},
		`db2 is also used by program "db"`: {Programs: Named{"db": db.Times(2), "db2": db}},
		"Times is 0":                       {Programs: Named{"db": db.Times(0)}},
		"the maximum is 255":               {Programs: Named{"a": db.Times(200), "b": db.Times(200)}},
		"Program value is empty":           {Programs: Named{"db": {}}},
		"is not a single package":          {Programs: Named{"db": Command("./...")}},
		"or a function":                    {Programs: Named{"db": Func(nil)}},
		"want NAME=value":                  {Programs: Named{"db": db.Env("DEBUG")}},
		"mix a Command with a Func":        {Programs: Named{"db": db.UpgradeTo(idle)}},
		"remove Args":                      {Programs: Named{"db": idle.Args(func(*Machine) []string { return nil })}},
		"passed to Args is nil":            {Programs: Named{"db": db.Args(nil)}},
		"remove UpgradeTo":                 {Programs: Named{"db": db.UpgradeTo(db)}, EveryCrashPoint: true},
		"remove Servers":                   {Programs: Named{"db": db}, Servers: 3},
		`entry 5672: "broker"`:             {Programs: Named{"db": db}, Localhost: map[int]string{5672: "broker"}},
		"want a port from 1 to 65":         {Programs: Named{"db": db}, Localhost: map[int]string{0: "db"}},
	} {
		assert.ErrorContains(t, c.layOut(), want)
	}
}

func TestNamedProgramsAreAssignedToMachines(t *testing.T) {
	all := Named{"db": Command("./old").Times(3).UpgradeTo(Command("./new")), "api": Command("./api")}
	l, err := all.layout()
	require.NoError(t, err)
	assert.Equal(t, "api (S1), db1 (S2), db2 (S3), db3 (S4)", l.String())
	assert.Equal(t, sim.Target("S1+S3"), all.Target("api", "db2"))
	assert.Panics(t, func() { all.Target("db4") })

	m := &Machine{id: 3, servers: 4, layout: l}
	assert.Equal(t, []string{"db2 2 10.0.0.3"}, m.expand([]string{"{name} {number} {address}"}))
	withArgs := Command("./db", "-v").Args(func(m *Machine) []string { return []string{m.Name(), "{number}"} })
	assert.Equal(t, []string{"-v", "db2", "2"}, withArgs.versions[0].arguments(m))
	assert.Equal(t, []string{"10.0.0.2", "10.0.0.3", "10.0.0.4"}, m.Servers())
	assert.Equal(t, "10.0.0.2:80", m.Endpoint(1, 80))
	client := &Machine{id: firstClient, servers: 4, layout: l}
	assert.Len(t, client.Servers(), 4)
	assert.Equal(t, []string{"db1", "db2", "db3"}, client.Hosts("db"))

	var upgraded []sim.Target
	for _, f := range l.withUpgrades(func(*rand.Rand, int) sim.Schedule { return nil })(rand.New(rand.NewPCG(1, 1)), 4) {
		upgraded = append(upgraded, sim.TraitsOf(f).Doer)
	}
	assert.ElementsMatch(t, []sim.Target{"S2", "S3", "S4"}, upgraded)
}

// The default faults sometimes stop a minority of replicas permanently, even if the replicas have
// different names or other programs run alongside them.
func TestPermanentCrashesTargetReplicas(t *testing.T) {
	db := Command("./db")
	for name, c := range map[string]struct {
		Named
		lost []sim.Target
	}{
		"one name":    {Named{"db": db.Times(3)}, []sim.Target{"S1", "S2", "S3"}},
		"three names": {Named{"a": db, "b": Command("./db", "-join", "a"), "c": db}, []sim.Target{"S1", "S2", "S3"}},
		"with an api": {Named{"api": Command("./api"), "db": db.Times(3)}, []sim.Target{"S2", "S3", "S4"}},
		"no replicas": {Named{"api": Command("./api"), "db": db.Times(2)}, nil},
	} {
		cluster := Cluster{Programs: c.Named}
		require.NoError(t, cluster.layOut())
		s := cluster.withDefaults().scenario(nil)
		lost := make(map[sim.Target]bool)
		for seed := range uint64(200) {
			for _, f := range s.Vary(seed).Faults(nil, s.Servers) {
				if _, end := f.Window(); end == 0 {
					lost[sim.TraitsOf(f).Stops] = true
				}
			}
		}
		assert.Equal(t, c.lost, slices.Sorted(maps.Keys(lost)), name)
	}
}

func TestUnmetCoverageGoalsAreReported(t *testing.T) {
	path := filepath.Join(t.TempDir(), "main.go")
	require.NoError(t, os.WriteFile(path, []byte(`package main
import e "quorumlab/programs/expect"
func main() {
	e.Sometimes(true, "holds"); e.Sometimes(false, "false")
	e.Reached("far"); e.Reached("excused"); e.Always(true, "always"); other.Reached("other")
}`), 0o644))
	r := reach{reached: make(map[string]bool)}
	r.note("holds", true)
	r.note("holds", false)
	r.note("false", false)
	r.note("computed", false)
	assert.Equal(t, []string{`"computed" was never true`, `"false" at main.go:4 was never true`, `"far" at main.go:5 was never reached`},
		r.missed(assertionsIn(path), []string{"excused"}))
}

func TestAssertionsDoNotAllocate(t *testing.T) {
	name, number := t.Name(), 1000
	assert.Zero(t, testing.AllocsPerRun(10, func() {
		number++
		expect.Always(number < 0, "negative", name, number)
		expect.Unreachable("here", name)
		expect.Publish(name, number)
		expect.Sometimes(number < 0, name)
	}))
}

// If the programs are Go functions, the scenario's title warns that they share package variables.
func TestTitleWarnsOfSharedVariables(t *testing.T) {
	functions := Cluster{Main: func(*Machine) error { return nil }}
	assert.Contains(t, functions.withDefaults().scenario(nil).Title, "package variables are shared")
	assert.Equal(t, "faults", Cluster{}.withDefaults().scenario(nil).Title)
}
