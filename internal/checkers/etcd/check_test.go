package etcd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
)

// line returns one operation in etcd's report format. The request has the form "put a=1",
// "get a" (key not found) or "get a=1@2", where 2 is the key's ModRevision.
func line(times, request, revision string) string {
	verb, rest, _ := strings.Cut(request, " ")
	key, value, _ := strings.Cut(rest, "=")
	call, ret, _ := strings.Cut(times, "-")
	input := `{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"` + key + `","Value":{"Value":"` + value + `"}}}]}}`
	answer := `"Txn":{"Results":[{}]}`
	if verb == "get" {
		input, answer = `{"Type":"range","Range":{"Start":"`+key+`"}}`, `"Range":{"KVs":[],"Count":0}`
		if value, written, found := strings.Cut(value, "@"); found {
			answer = `"Range":{"KVs":[{"Key":"` + key + `","Value":{"Value":"` + value + `"},"ModRevision":` + written + `}],"Count":1}`
		}
	}
	return `{"ClientId":1,"Input":` + input + `,"Call":` + call + `,"Return":` + ret + `,"Output":{` + answer + `,"Revision":` + revision + "}}\n"
}

func TestViolationReasons(t *testing.T) {
	for _, c := range []struct{ history, want string }{
		{line("1-2", "put a=1", "2") + line("3-4", "get a=1@2", "2"), ""},
		{line("1-2", "put a=1", "7") + line("3-4", "get b=1@3", "7") + line("5-6", "put b=2", "8"), ""}, // the store already contains data
		{
			line("1-2", "put a=1", "2") + line("3-4", "put a=2", "3") + line("5-6", "get a=1@2", "3"),
			"The read of a by client 1 on line 3 received an incorrect response: it returned a = 1 from revision 2, but at revision 3 the value was 2 from revision 3.",
		},
		{
			line("1-2", "put a=1", "2") + line("3-4", "get a", "1"),
			"The read of a by client 1 on line 2 returned revision 1, but the write of a = 1 by client 1 on line 1 had already returned revision 2 before it was called.",
		},
		{line("1-2", "put a=1", "2") + line("1-3", "put a=2", "2"), "both wrote revision 2"},
		{line("1-2", "put a=1", "2") + strings.Replace(line("3-4", "get a=1@2", "2"), `"Start":"a"`, `"Start":"b"`, 1), "it returned a, which was not requested"},
		{line("1-2", "put a=1", "2") + line("3-4", "get a", "2"), "it omitted a, whose value was 1 at revision 2"},
		{line("1-2", "put a=1", "2") + line("3-4", "put a=2", "4"), "No operation could have written revision 3"},
	} {
		var h History
		require.NoError(t, h.Add(strings.NewReader(c.history), "operations.json"))
		report := h.Check()
		assert.Equal(t, c.want == "", report.Verdict == linearizability.VerdictOK, c.history)
		assert.Contains(t, report.Reason, c.want)
	}
}

// The first write times out, so its revision is unknown. The next revision that a client
// observes comes from revoking the lease that is attached to the written key.
func TestRevocationAfterTimedOutWrite(t *testing.T) {
	lost := strings.NewReplacer(`"Put":{`, `"Put":{"LeaseID":7,`, `"Txn":{"Results":[{}]}`, `"Error":"timeout"`).Replace(line("1-2", "put a=1", "0"))
	revoked := `{"ClientId":1,"Input":{"Type":"leaseRevoke","LeaseRevoke":{"LeaseID":7}},"Call":3,"Return":4,"Output":{"Revision":3}}` + "\n"
	granted := `{"ClientId":2,"Input":{"Type":"leaseGrant","LeaseGrant":{"LeaseID":7}},"Call":0,"Return":1,"Output":{"Revision":1}}` + "\n"
	for read, want := range map[string]string{"get a": "", "get a=1@2": "the key did not exist at revision 3"} {
		var h History
		require.NoError(t, h.Add(strings.NewReader(granted+lost+revoked+line("5-6", read, "3")), "operations.json"))
		report := h.Check()
		assert.Equal(t, want == "", report.Verdict == linearizability.VerdictOK, read)
		assert.Contains(t, report.Reason, want)
	}
}

// The check must terminate even if a response contains an absurdly large revision or version.
func TestCheckTerminatesOnHugeRevisions(t *testing.T) {
	lost := strings.Replace(line("1-2", "put a=1", "0"), `"Txn":{"Results":[{}]}`, `"Error":"timeout"`, 1)
	seen := strings.Replace(line("3-4", "get a=1@2", "8000000000000000000"), `"ModRevision":2`, `"ModRevision":2,"Version":7000000000000000000`, 1)
	var h History
	require.NoError(t, h.Add(strings.NewReader(lost+lost+seen), "operations.json"))
	assert.NotEqual(t, linearizability.VerdictUnknown, h.Check().Verdict)
}

func TestAddRejectsMalformedReports(t *testing.T) {
	good := line("1-2", "put a=1", "2")
	for text, want := range map[string]string{
		"":                 "",
		good + `{"Call":1`: "line 2: unterminated object",
		`{"ClientId":0,"Input":{"Op":1},"Call":1,"Output":{},"Return":2}`: "line 1: not an etcd operation: the Input field has no Type",
		good + `{"a":1}`:                                     "line 2: an etcd operation requires the Input, Call and Output fields",
		strings.Replace(good, `"txn"`, `1`, 1):               `line 1: field Type: invalid value "1"; want range`,
		strings.Replace(good, `:2,`, `:"x",`, 1):             `line 1: "x" is not a 64-bit integer`,
		strings.Replace(good, `"Return":2`, `"Return":0`, 1): "line 1: return time 0 is earlier than call time 1",
	} {
		var h History
		err := h.Add(strings.NewReader(text), "operations.json")
		assert.ErrorContains(t, err, want)
	}
}

func FuzzAdd(f *testing.F) {
	f.Add(line("1-2", "put a=1", "2") + line("3-4", "get a=1@2", "2"))
	f.Add(line("1-2", "put a=1", "7") + line("3-4", "get b=1@3", "7"))
	f.Fuzz(func(t *testing.T, text string) {
		var h History
		if h.Add(strings.NewReader(text), "operations.json") == nil {
			h.Check()
		}
	})
}

// watched returns a watch on the given key prefix, in etcd's report format. Each response
// is a space-separated list of events, such as "a=1@2" for a put or "a@3" for a deletion.
// A response of the form "@5" is a progress notification.
func watched(prefix string, responses ...string) string {
	var all []string
	for i, r := range responses {
		var events []string
		for e := range strings.FieldsSeq(r) {
			change, revision, _ := strings.Cut(e, "@")
			key, value, writes := strings.Cut(change, "=")
			kind := "delete-operation"
			if writes {
				kind = "put-operation"
			}
			events = append(events, fmt.Sprintf(`{"Type":%q,"Key":%q,"Value":{"Value":%q},"Revision":%s}`, kind, key, value, revision))
		}
		rest := fmt.Sprintf(`"Events":[%s]`, strings.Join(events, ","))
		if revision, found := strings.CutPrefix(r, "@"); found {
			rest = `"IsProgressNotify":true,"Revision":` + revision
		}
		all = append(all, fmt.Sprintf(`{%s,"Time":%d}`, rest, 10+i))
	}
	return fmt.Sprintf(`{"Request":{"Key":%q,"Revision":0,"WithPrefix":true},"Responses":[%s]}`, prefix, strings.Join(all, ",")) + "\n"
}

func TestWatches(t *testing.T) {
	writes := line("1-2", "put a=1", "2") + line("3-4", "put b=2", "3") + line("5-6", "put a=3", "4")
	for _, c := range []struct{ history, want string }{
		{writes + watched("", "a=1@2 b=2@3", "@3", "a=3@4", "@4") + watched("a", "a=1@2", "a=3@4") + watched("b") + watched("", "a=3@4"), ""},
		{watched("", "a=1@2 b=2@3"), "no key-value operation received a response"},
		{timedOut(line("1-2", "put a=1", "")) + timedOut(line("3-4", "put a=2", "")) + line("5-6", "get a=1@3", "3") + watched("", "a=2@2", "a=1@3"), ""},
		{writes + watched("", "a=1@2", "a=3@4"), "The watch for all keys on line 4 received later revisions but missed revision 3, at which the write of b = 2 by client 1 on line 2 changed b."},
		{writes + watched("a", "b=2@3"), "received the write of b = 2 at revision 3, which is outside the watched keys"},
		{writes + watched("a", "a=3@4", "a=1@2"), "received the write of a = 1 at revision 2 after revision 4; events must arrive in revision order"},
		{writes + watched("a", "a=1@2 a=1@2"), "received the change to a at revision 2 twice"},
		{writes + watched("", "a=1@2", "c=1@2"), "in a separate response; all events of one revision must arrive together"},
		{writes + watched("a", "@3", "a=1@2"), "received the write of a = 1 at revision 2 after a progress notification for revision 3"},
		{writes + watched("a", "a=3@4", "@3"), "received a progress notification for revision 3 after it had already reached revision 4"},
		{writes + watched("a", "a=2@2"), "received the write of a = 2 at revision 2, but the write of a = 1 by client 1 on line 1 wrote that revision."},
		{writes + watched("a", "a@4"), "received the deletion of a at revision 4, but the write of a = 3"},
		{writes + watched("b", "b=7@4"), "wrote that revision and did not change the key."},
		{writes + watched("b", "b=2@3", "b=9@5"), "No operation could have written revision 5, but the watch for keys with prefix b on line 4 received revision 5."},
		{line("1-2", "put a=1", "2") + line("30-40", "put a=2", "3") + watched("a", "a=1@2 a=2@3"), "the write of a = 2 by client 1 on line 2 had not been called yet."},
		{writes + strings.Replace(watched("a", "a=1@2 a=3@4"), `"Revision":4`, `"Revision":4,"IsCreate":true`, 1), "but IsCreate was false although the key did not exist"},
		{writes + strings.Replace(watched("a", "a=1@2 a=3@4"), `"Revision":4`, `"Revision":4,"PrevValue":{"Value":{"Value":"2"},"ModRevision":3}`, 1), "previous value was 2 from revision 3 instead of 1 from revision 2."},
	} {
		var h History
		require.NoError(t, h.Add(strings.NewReader(c.history), "report"))
		report := h.Check()
		assert.Equal(t, c.want == "", report.Verdict == linearizability.VerdictOK, "%s\n%s", c.history, report.Reason)
		assert.Contains(t, report.Reason, c.want)
	}
}

// Writes with unknown outcomes must not hide an incorrect response. Without the shortcut in
// checker.refuted, the search would run for minutes and find nothing.
func TestTimedOutWritesDoNotHideViolation(t *testing.T) {
	const found = `"KVs":[{`
	text := string(longReport(3000, 20))
	at := len(text)/2 + strings.Index(text[len(text)/2:], found)
	for name, wrong := range map[string]string{
		"it omitted key":          text[:at] + strings.Replace(text[at:], found, `"KVs":[],"None":[{`, 1),
		"it returned key":         text[:at] + strings.Replace(text[at:], `"Value":{"Value":"`, `"Value":{"Value":"9`, 1),
		"No operation could have": text + line("9000-9001", "get a", "5000"),
	} {
		var h History
		require.NoError(t, h.Add(strings.NewReader(wrong), "operations.json"))
		report := h.Check()
		assert.Equal(t, linearizability.VerdictViolation, report.Verdict)
		assert.Contains(t, report.Reason, name)
	}
}

// leaseOrCompactLine returns a lease grant, a lease revocation or a compaction in etcd's
// report format.
func leaseOrCompactLine(times, kind string, argument int, output string) string {
	call, ret, _ := strings.Cut(times, "-")
	field := map[string]string{"leaseGrant": `"LeaseGrant":{"LeaseID"`, "leaseRevoke": `"LeaseRevoke":{"LeaseID"`, "compact": `"Compact":{"Revision"`}[kind]
	return fmt.Sprintf(`{"ClientId":1,"Input":{"Type":%q,%s:%d}},"Call":%s,"Return":%s,"Output":{%s}}`+"\n", kind, field, argument, call, ret, output)
}

// An incorrect response must be a violation, and a response that cannot be checked must
// produce an unknown verdict.
func TestEveryResponseIsChecked(t *testing.T) {
	const (
		ok, violation, unknown = linearizability.VerdictOK, linearizability.VerdictViolation, linearizability.VerdictUnknown
		compacted, future      = `"ClientError":"mvcc: required revision has been compacted"`, `"ClientError":"mvcc: required revision is a future revision"`
	)
	edit := func(text, old, new string) string { return strings.Replace(text, old, new, 1) }
	leased := func(times, revision string) string {
		return edit(line(times, "put a=1", revision), `"Put":{`, `"Put":{"LeaseID":7,`)
	}
	at := func(old int, read string) string {
		return edit(read, `"Start"`, fmt.Sprintf(`"Revision":%d,"Start"`, old))
	}
	refused := func(read, why string) string {
		return read[:strings.Index(read, `"Output"`)] + `"Output":{` + why + "}}\n"
	}
	grant, writes := leaseOrCompactLine("1-2", "leaseGrant", 7, `"Revision":1`), line("1-2", "put a=1", "2")+line("3-4", "put a=2", "3")
	compaction := leaseOrCompactLine("5-6", "compact", 3, `"Revision":-1`)
	for i, c := range []struct {
		history string
		verdict linearizability.Verdict
		reason  string
	}{
		{grant + leased("3-4", "2"), ok, ""},
		{grant + leaseOrCompactLine("3-4", "leaseRevoke", 7, `"Revision":1`) + leased("5-6", "2"), violation, "lease 7, which had been revoked"},
		{grant + leaseOrCompactLine("3-4", "leaseRevoke", 7, `"Revision":1`) + leaseOrCompactLine("5-6", "leaseGrant", 7, `"Revision":1`) + leased("7-8", "2"), ok, ""},
		{leased("3-4", "2"), violation, "lease 7, which had not been granted"},
		{writes + at(2, line("5-6", "get a=1@2", "3")), ok, ""},
		{writes + at(9, line("5-6", "get a", "3")), violation, "it read revision 9, but the store was only at revision 3"},
		{writes + refused(at(9, line("5-6", "get a", "")), future), ok, ""},
		{writes + refused(at(2, line("5-6", "get a", "")), future), violation, "reported revision 2 as a future revision"},
		{writes + compaction + at(2, line("7-8", "get a=1@2", "3")), violation, "had already shown that the store was compacted up to revision 3"},
		{writes + compaction + at(2, line("6-8", "get a=1@2", "3")), ok, ""},
		{writes + compaction + refused(at(2, line("7-8", "get a", "")), compacted), ok, ""},
		{writes + compaction + refused(at(3, line("7-8", "get a", "")), compacted), violation, "no such compaction had been requested"},
		{writes + compaction + leaseOrCompactLine("7-8", "compact", 3, `"Revision":-1`), violation, "had already shown that the store was compacted up to revision 3"},
		{writes + compaction + leaseOrCompactLine("7-8", "compact", 3, compacted), ok, ""},
		{writes + leaseOrCompactLine("7-8", "compact", 4, `"Revision":-1`), violation, "No operation could have written revision 4, but the compaction"},
		{writes + edit(line("5-6", "put b=1", "4"), `[{}]`, `[{},{}]`), violation, "2 results for 1 step"},
		{writes + edit(line("5-6", "put b=1", "4"), `[{}]`, `[{"Deleted":1}]`), violation, "does not match the requested operation"},
		{line("1-2", "put a=1", "7") + line("3-4", "get a", "7"), violation, "it omitted a"},
		{line("1-2", "get b", "7") + line("3-4", "get b=1@3", "7"), violation, "did not exist"},
		{line("1-2", "put a=1", "7") + line("3-4", "get b=1@7", "7"), violation, "it returned b = 1 from revision 7"},
		{line("1-2", "put a=1", "7") + at(3, line("3-4", "get a", "7")), unknown, "a revision that predates the history"},
		{writes + line("5-6", "get a", "0"), unknown, "line 3: the response has no revision"},
		{writes + edit(line("5-6", "get a=2@3", "3"), `"Start"`, `"SortOrder":2,"Start"`), unknown, `line 3: unsupported field "SortOrder" cannot be checked`},
		{writes + edit(line("5-6", "get a=2@3", "3"), `"Start"`, `"SortOrder":0,"Start"`), ok, ""},
		{writes + refused(line("5-6", "put a=3", ""), `"ClientError":"no space"`), unknown, "this ClientError cannot be checked"},
		{writes + refused(line("5-6", "put a=3", ""), `"Persisted":true`), unknown, "persisted"},
		{refused(line("5-6", "put a=3", ""), `"Error":"timeout"`), unknown, "no key-value operation received a response"},
	} {
		var h History
		require.NoError(t, h.Add(strings.NewReader(c.history), "report"))
		report := h.Check()
		assert.Equal(t, c.verdict, report.Verdict, "%d: %s", i, report.Reason)
		assert.Contains(t, report.Reason, c.reason, i)
	}
}

// timedOut replaces an operation's response with a timeout.
func timedOut(operation string) string {
	return operation[:strings.Index(operation, `"Output"`)] + `"Output":{"Error":"timeout"}}` + "\n"
}

// requireVerdict checks a history with its lines in the given order and in reverse.
func requireVerdict(t *testing.T, want linearizability.Verdict, lines []string) {
	t.Helper()
	for range 2 {
		var h History
		require.NoError(t, h.Add(strings.NewReader(strings.Join(lines, "")), "report"))
		report := h.Check()
		require.Equal(t, want, report.Verdict, report.Reason)
		slices.Reverse(lines)
	}
}

// A compaction, and a response that reports one, show that the store has reached a revision.
func TestCompactionsImplyRevisions(t *testing.T) {
	const ok, violation = linearizability.VerdictOK, linearizability.VerdictViolation
	compaction := func(times string, revision int) string {
		return leaseOrCompactLine(times, "compact", revision, `"Revision":-1`)
	}
	rejected := func(times string, revision int) string {
		return leaseOrCompactLine(times, "compact", revision, `"ClientError":"mvcc: required revision has been compacted"`)
	}
	first, second := line("1-2", "put a=1", "2"), line("7-8", "put a=2", "3")
	readsEmptyStore := strings.Replace(line("3-9", "get a", "3"), `"Start"`, `"Revision":1,"Start"`, 1)
	for name, c := range map[string]struct {
		lines []string
		want  linearizability.Verdict
	}{
		"before the write":             {[]string{first, compaction("5-6", 3), line("9-9", "get a=2@3", "3"), second}, violation},
		"during the write":             {[]string{first, compaction("5-7", 3), line("9-9", "get a=2@3", "3"), second}, ok},
		"before a stale read":          {[]string{first, line("3-9", "put a=2", "3"), compaction("4-5", 3), line("6-7", "get a=1@2", "2")}, violation},
		"same revision concurrently":   {[]string{first, compaction("3-4", 2), compaction("3-4", 2)}, violation},
		"explained by future revision": {[]string{first, timedOut(compaction("3-4", 3)), rejected("5-6", 2)}, violation},
		"explained by a timeout":       {[]string{first, timedOut(compaction("3-4", 2)), rejected("5-6", 2)}, ok},
		"timed out but took effect":    {[]string{first, timedOut(compaction("3-4", 2)), rejected("5-6", 1), compaction("7-8", 2)}, violation},
		"before an old read":           {[]string{first, compaction("5-6", 2), second, readsEmptyStore}, violation},
		"during an old read":           {[]string{first, compaction("5-7", 2), second, readsEmptyStore}, ok},
	} {
		t.Run(name, func(t *testing.T) { requireVerdict(t, c.want, c.lines) })
	}
}

// The store is at revision 10 when these histories begin, so the initial state of key a is unknown.
func TestResponsesAgreeOnInitialData(t *testing.T) {
	const ok, violation, unknown = linearizability.VerdictOK, linearizability.VerdictViolation, linearizability.VerdictUnknown
	deletion := func(times, deleted, revision string) string {
		return strings.NewReplacer("put-op", "delete-op", `"Put"`, `"Delete"`, `[{}]`, `[{"Deleted":`+deleted+`}]`).Replace(line(times, "put a=", revision))
	}
	ifRevision := func(revision, operation string) string {
		return strings.Replace(operation, `"OperationsOnSuccess"`, `"Conditions":[{"Key":"a","ExpectedRevision":`+revision+`}],"OperationsOnSuccess"`, 1)
	}
	failed := func(operation string) string {
		return strings.Replace(operation, `"Results":[{}]`, `"Failure":true`, 1)
	}
	ifVersion := func(version, operation string) string {
		return strings.Replace(ifRevision(version, operation), "ExpectedRevision", "ExpectedVersion", 1)
	}
	inVersion := func(version, read string) string {
		return strings.Replace(read, `"ModRevision"`, `"Version":`+version+`,"ModRevision"`, 1)
	}
	withEvent := func(fields string) string {
		return strings.Replace(watched("a", "a=2@11"), `"Revision":11`, `"Revision":11,`+fields, 1)
	}
	begin, write := line("1-2", "get b", "10"), line("3-4", "put b=1", "11")
	overwrite, readsNew, readsOld := line("3-4", "put a=2", "11"), line("5-6", "get a=2@11", "11"), line("5-6", "get a=1@5", "11")
	otherwise := strings.Replace(ifRevision("5", write), "OperationsOnSuccess", "OperationsOnFailure", 1)
	alsoDeletes := strings.Replace(write, `[{"Type"`, `[{"Type":"delete-operation","Delete":{"Key":"a"}},{"Type"`, 1)
	onlyKey := strings.Replace(line("1-2", "get a=1@5", "10"), `"Start":"a"`, `"Start":"a","End":"z","Limit":1`, 1)
	for name, c := range map[string]struct {
		lines []string
		want  linearizability.Verdict
	}{
		"deletion misses the key":           {[]string{deletion("1-2", "0", "10"), line("3-4", "get a=1@5", "10")}, violation},
		"condition held":                    {[]string{ifRevision("5", write), line("5-6", "get a=1@5", "11"), watched("", "@10", "b=1@11")}, ok},
		"condition held wrongly":            {[]string{ifRevision("4", write), line("5-6", "get a=1@5", "11")}, violation},
		"condition failed":                  {[]string{failed(ifRevision("4", line("1-2", "put b=1", "10"))), line("3-4", "get a=1@5", "10")}, ok},
		"condition failed wrongly":          {[]string{failed(ifRevision("5", line("1-2", "put b=1", "10"))), line("3-4", "get a=1@5", "10")}, violation},
		"creation failed wrongly":           {[]string{failed(ifRevision("0", line("1-2", "put b=1", "10"))), line("3-4", "get a", "10")}, violation},
		"deletion timed out":                {[]string{begin, timedOut(deletion("3-4", "1", "")), line("5-6", "get a", "11")}, ok},
		"watch misses the deletion":         {[]string{begin, deletion("3-4", "1", "11"), watched("", "@10", "@11")}, violation},
		"condition timed out":               {[]string{begin, timedOut(ifRevision("5", write)), line("5-6", "get b=1@11", "11")}, ok},
		"failure branch timed out":          {[]string{begin, timedOut(otherwise), line("5-6", "get b=1@11", "11")}, ok},
		"needless deletion timed out":       {[]string{begin, timedOut(alsoDeletes), watched("", "b=1@11")}, ok},
		"versions agree":                    {[]string{overwrite, inVersion("4", readsNew), inVersion("4", readsNew)}, ok},
		"versions differ":                   {[]string{overwrite, inVersion("4", readsNew), inVersion("3", readsNew)}, violation},
		"versions differ after a condition": {[]string{ifRevision("5", write), inVersion("4", readsOld), inVersion("3", readsOld)}, violation},
		"version misses a write":            {[]string{line("1-2", "put a=1", "10"), overwrite, inVersion("1", readsNew)}, violation},
		"version condition held":            {[]string{ifVersion("3", overwrite), inVersion("4", readsNew)}, ok},
		"version condition held wrongly":    {[]string{ifVersion("3", overwrite), inVersion("3", readsNew)}, violation},
		"version condition failed wrongly":  {[]string{failed(ifVersion("3", line("1-2", "put b=1", "10"))), overwrite, inVersion("4", readsNew)}, violation},
		"event reveals a creation":          {[]string{overwrite, withEvent(`"IsCreate":true`), inVersion("1", readsNew)}, ok},
		"event contradicts the version":     {[]string{overwrite, withEvent(`"IsCreate":true`), inVersion("2", readsNew)}, violation},
		"previous version differs":          {[]string{overwrite, withEvent(`"PrevValue":{"ModRevision":5,"Version":2}`), inVersion("2", readsNew)}, violation},
		"count excludes the key":            {[]string{onlyKey, line("3-4", "get b=1@6", "10")}, violation},
		"revocation of an old lease":        {[]string{begin, leaseOrCompactLine("3-4", "leaseRevoke", 7, `"Revision":11`)}, unknown},
	} {
		t.Run(name, func(t *testing.T) { requireVerdict(t, c.want, c.lines) })
	}
}

// A write that timed out may attach a lease to an existing key, which a revocation then deletes.
// The search tries the write to b first.
func TestTimedOutWriteAttachesLease(t *testing.T) {
	leased := func(times, request string) string {
		return timedOut(strings.Replace(line(times, request, ""), `"Put":{`, `"Put":{"LeaseID":7,`, 1))
	}
	requireVerdict(t, linearizability.VerdictOK, []string{
		line("1-2", "put a=1", "2"), leaseOrCompactLine("3-4", "leaseGrant", 7, `"Revision":2`),
		leased("5-6", "put b=2"), leased("7-8", "put a=3"),
		leaseOrCompactLine("9-10", "leaseRevoke", 7, `"Revision":4`), line("11-12", "get a", "4"),
	})
}

// A grant that timed out takes effect at most once, and not before it is called.
func TestTimedOutGrant(t *testing.T) {
	const ok, violation = linearizability.VerdictOK, linearizability.VerdictViolation
	grant := func(times string) string { return timedOut(leaseOrCompactLine(times, "leaseGrant", 7, "")) }
	leased := func(times, revision string) string {
		return strings.Replace(line(times, "put a=1", revision), `"Put":{`, `"Put":{"LeaseID":7,`, 1)
	}
	revocation := leaseOrCompactLine("5-6", "leaseRevoke", 7, `"Revision":3`)
	for name, c := range map[string]struct {
		lines []string
		want  linearizability.Verdict
	}{
		"used twice":                {[]string{grant("1-2"), leased("3-4", "2"), leased("7-8", "3")}, ok},
		"used after its revocation": {[]string{grant("1-2"), leased("3-4", "2"), revocation, leased("7-8", "4")}, violation},
		"granted again":             {[]string{grant("1-2"), grant("7-8"), leased("3-4", "2"), revocation, leased("7-8", "4")}, ok},
		"called too late":           {[]string{leased("1-9", "2"), line("2-3", "get a=1@2", "2"), grant("4-5")}, violation},
	} {
		t.Run(name, func(t *testing.T) { requireVerdict(t, c.want, c.lines) })
	}
}

// A keys-only range reveals the revision of a write that timed out, but not its value.
func TestKeysOnlyRangeAfterTimedOutWrite(t *testing.T) {
	keysOnly := strings.Replace(line("3-4", "get a=@2", "2"), `"Start":"a"`, `"Start":"a","End":"z","KeysOnly":true`, 1)
	requireVerdict(t, linearizability.VerdictOK, []string{timedOut(line("1-2", "put a=1", "")), keysOnly})
	requireVerdict(t, linearizability.VerdictViolation, []string{timedOut(line("1-2", "put b=1", "")), keysOnly})
}

// A key's first observed version also counts the writes that predate the history. If the search took
// it as evidence of unreported writes, it would try those writes for every missing revision first.
func TestInitialVersionDoesNotMisleadSearch(t *testing.T) {
	const keys = 12
	revision, now := 100, 0
	var lines []string
	add := func(operation string, change func(line string) string) {
		now += 2
		lines = append(lines, change(line(fmt.Sprintf("%d-%d", now, now+1), operation, fmt.Sprint(revision))))
	}
	write := func(key string, value int, change func(line string) string) {
		revision++
		add(fmt.Sprintf("put %s=%d", key, value), change)
	}
	completed := func(line string) string { return line }
	inVersion := func(version int) func(line string) string {
		return func(line string) string {
			return strings.Replace(line, `"ModRevision"`, fmt.Sprintf(`"Version":%d,"ModRevision"`, version), 1)
		}
	}
	add("get other", completed)
	for value := range keys {
		add(fmt.Sprintf("put old=%d", value), timedOut) // these writes have no effect
	}
	for k := range keys {
		write(fmt.Sprint("k", k), 1, completed)
		add(fmt.Sprintf("get k%d=1@%d", k, revision), inVersion(1))
	}
	for k := range keys {
		write(fmt.Sprint("k", k), 2, timedOut)
	}
	for k := range keys {
		write(fmt.Sprint("k", k), 3, completed)
		add(fmt.Sprintf("get k%d=3@%d", k, revision), inVersion(3))
	}
	write("old", keys, completed)
	add(fmt.Sprintf("get old=%d@%d", keys, revision), inVersion(50))
	requireVerdict(t, linearizability.VerdictOK, lines)
}
