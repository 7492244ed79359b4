package lab

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/sim"
)

// fieldValues has values of a swarm's configuration, by their names in JSON.
type fieldValues = map[string]string

// aliases has, for the name of a setting, the fields that mean the same in a swarm. Settings such as servers
// and latency need none, because a field has their name.
type aliases map[string]func(v settingValue) fieldValues

var protocolAliases = aliases{
	"pre-vote":       switchesOff("noPreVote"),
	"check-quorum":   switchesOff("noCheckQuorum"),
	"batching":       switchesPartOfPlain("noBatching"),
	"pipelining":     switchesPartOfPlain("noPipelining"),
	"reorder-buffer": switchesOff("noReorderBuffer"),
	"backoff":        switchesOn("candidateBackoff"),
	"early-requests": switchesOn("earlyRequests"),
	termsName: func(v settingValue) fieldValues {
		return fieldValues{"equalTerms": strconv.FormatBool(v.text == "equal")}
	},
	"additions": func(v settingValue) fieldValues {
		on, off := strconv.FormatBool(v.on), strconv.FormatBool(!v.on)
		return fieldValues{"plain": off, "noPreVote": off, "noCheckQuorum": off, "noReorderBuffer": off, "candidateBackoff": on}
	},
}

func switchesOn(field string) func(settingValue) fieldValues {
	return func(v settingValue) fieldValues { return fieldValues{field: strconv.FormatBool(v.on)} }
}

func switchesOff(field string) func(settingValue) fieldValues {
	return func(v settingValue) fieldValues { return fieldValues{field: strconv.FormatBool(!v.on)} }
}

func switchesPartOfPlain(field string) func(settingValue) fieldValues {
	return func(v settingValue) fieldValues {
		if v.on {
			return fieldValues{field: "false", "plain": "false"}
		}
		return fieldValues{field: "true"}
	}
}

func init() { checkSwarmField = swarmTakes }

// swarmTakes implements checkSwarmField.
func swarmTakes(name, value string) (exists bool, err error) {
	c := Swarm{Servers: 1, Clients: 1, OpenRate: 1, Keys: 1, Duration: sim.Duration(time.Second), Recovery: sim.Duration(time.Second)}
	c.Reads = ReadLog
	err = c.Set(name, value)
	if err == nil {
		err = c.Validate()
	}
	return slices.Contains(fieldNames(&c), name), err
}

var commandAliases = aliases{
	"rate": func(v settingValue) fieldValues { return fieldValues{"openRate": v.text, "clients": "0"} },
}

var queueAliases = aliases{
	"publish-rate": func(v settingValue) fieldValues { return fieldValues{"openRate": v.text, "publishers": "1"} },
	"consumers":    func(v settingValue) fieldValues { return fieldValues{"clients": v.text} },
	"work-time":    func(v settingValue) fieldValues { return fieldValues{"think": v.text} },
	"prefetch":     func(v settingValue) fieldValues { return fieldValues{"holds": v.text} },
	"queue-limit":  func(v settingValue) fieldValues { return fieldValues{"maxLength": v.text} },
	"overflow": func(v settingValue) fieldValues {
		// A swarm's publishers always try again, so there is nothing for refuse.
		return map[string]fieldValues{"drop": {"rejectPublish": "false"}, "block": {"rejectPublish": "true"}}[v.text]
	},
}

// fieldsFor replaces the names of settings by the fields of a configuration. Beside the aliases of the
// protocols, it knows those for one kind of clients. The narrower name wins: a field over a setting, and
// pre-vote over additions.
func fieldsFor(c configuration, set fieldValues, ofClients aliases) (fieldValues, error) {
	if len(set) == 0 {
		return set, nil
	}
	known := maps.Clone(protocolAliases)
	maps.Copy(known, ofClients)
	translated, direct := fieldValues{}, fieldValues{}
	for _, name := range sortedKeys(set) { // additions is the first
		i := placeOf(name)
		if _, own := fieldNamed(reflect.TypeOf(c).Elem(), name); i < 0 || own {
			direct[name] = set[name]
			continue
		}
		if known[name] == nil {
			return nil, fmt.Errorf("%s: this swarm can't change it; choose another scenario, or set one of its fields or %s",
				name, strings.Join(sortedKeys(known), ", "))
		}
		value, err := settingsTable[i].parse(set[name])
		if err != nil {
			return nil, err
		}
		meant := known[name](value)
		if meant == nil {
			return nil, fmt.Errorf("%s: a swarm has no %s; choose another value", name, value.text)
		}
		maps.Copy(translated, meant)
	}
	maps.Copy(translated, direct)
	return translated, nil
}
