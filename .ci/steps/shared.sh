# The functions that steps can call.

fail() { # MESSAGE
	echo "$1" >&2
	exit 1
}

# Installs Debian packages if a program is missing.
need() { # PROGRAM PACKAGE...
	command -v "$1" >/dev/null && return
	apt-get update -q
	apt-get install -qy "${@:2}"
}

# Runs the command, which is built once for all steps.
quorumlab() { # ARGUMENT...
	[ -x "$temporary/quorumlab" ] || go build -o "$temporary/quorumlab" ./cmd/quorumlab
	"$temporary/quorumlab" "$@"
}

# Runs go test, and prints the longest packages and tests. All steps use the same timeout, so that they
# share the cached results of packages that have no slow tests.
timed_tests() { # ARGUMENT...
	go test -vet=off -timeout 120m -json "$@" | go run .ci/longest.go # vet has its own step
}

# Runs the slow tests of some packages.
slow_tests() { # PACKAGE... FLAG...
	need gcc gcc libc6-dev
	need zsh zsh
	need openssl openssl
	need curl curl
	need mosquitto_sub mosquitto-clients
	QUORUMLAB_SLOW=$slow_checks timed_tests "$@"
}

# Requires that a swarm with frequent disk errors violates no safety property. It ignores liveness,
# because a build with tiny limits needs so many messages that it overloads the simulated servers.
is_safe() { # PROGRAM SCENARIO PROTOCOL SEEDS
	local results=$work/$2-$3.jsonl status=0 accepted
	"$1" run "$2" --protocol "$3" --seeds "$4" --set diskErrors=500ms/200ms --results "$results" >"$work/output.txt" || status=$?
	[ $status -le 1 ] || fail "$(cat "$work/output.txt")"
	accepted='"verdict":"ok"|"judge":"live"'
	if [ "$(grep -cE "$accepted" "$results")" != "$4" ]; then
		tail -n +2 "$results" | grep -vE "$accepted" | cut -c 1-400
		fail "these seeds failed with --set diskErrors=500ms/200ms; .ci/limits.go shows how to build the program that ran them"
	fi
	echo "$2 on $3: $4 seeds are safe; $(grep -c '"judge":"live"' "$results") of them made too little progress"
}

# Runs the tests of the web pages in Chromium.
browser_tests() { # FLAG...
	need chromium chromium fonts-liberation
	QUORUMLAB_SLOW=$slow_checks go -C internal/suites/browser test -vet=off -timeout 30m ./... "$@"
}

# Prints the lines of the manual that pin old client libraries.
old_clients() {
	grep '^replace github.com/' docs/tools/consumers.md
}

# Runs a command in every Go module of the repository.
in_modules() { # COMMAND...
	local file
	for file in $(find . \( -name '.?*' -o -name testdata -o -name node_modules -o -path ./out \) -prune -o -name go.mod -print | sort); do
		echo "$file"
		(cd "${file%/*}" && "$@")
	done
}

# Runs a linter on every module, and on the files with the tag quorumlab.
lint() { # COMMAND...
	in_modules "$@" ./...
	"$@" .ci/goroot.go
	"$@" .ci/limits.go
	"$@" .ci/longest.go
	echo 'the files with the tag quorumlab'
	go run .ci/goroot.go "$work/goroot"
	# Package programs builds with the same settings, so most of what this needs is compiled already.
	GOROOT=$work/goroot GOEXPERIMENT=norandomizedheapbase64 CGO_ENABLED=0 "$@" -tags quorumlab ./programs ./programs/expect
}

# Requires that the tests in a directory fail and print a pattern.
test_fails() { # DIRECTORY PATTERN ARGUMENT...
	if go -C "$1" test . "${@:3}" >"$work/output.txt" 2>&1 || ! grep -q "$2" "$work/output.txt"; then
		cat "$work/output.txt"
		fail "go test ${*:3} in $1 must fail with \"$2\""
	fi
}

# Prints the command with which the last failing test offers to show its run.
watch_command() {
	sed -n 's/.*To watch it: //p' "$work/output.txt" | head -n 1
}

# Requires that a test of a library in examples/stores fails, and so do its tests without the simulator.
store_fails() { # DIRECTORY PATTERN TEST ARGUMENT...
	test_fails "examples/stores/$1" "$2" -tags known -shrink=false -v -run "$3|TestPlain" "${@:4}"
	if ! grep -q -- '--- FAIL: TestPlain' "$work/output.txt" || grep -- '--- PASS: TestPlain' "$work/output.txt"; then
		fail "each TestPlain in examples/stores/$1 must fail"
	fi
}

# Starts the player until the step ends, and requires that it serves its pages.
serves_player() { # COMMAND...
	local address page
	exec 3< <(exec "$@")
	trap "kill $!" EXIT
	read -r _ address <&3
	for page in '' course/; do
		curl -fsS --noproxy '*' "$address$page" | grep -c Quorumlab >/dev/null || fail "$address$page is not the player's"
	done
}

# Requires that go test -artifacts -outputdir "$work" has written a file.
has_artifact() { # PATTERN
	[ -n "$(find "$work/_artifacts" -name "$1")" ] || fail "no artifact is named $1"
}
