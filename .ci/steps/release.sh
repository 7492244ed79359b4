# The regression checks that .ci/run --release adds to the default steps. They use fixed seeds.

# The slow tests pass, except for those of the step server. With --all, so do the exhaustive tests.
step_slow() {
	[ "$slow_checks" != all ] || need qemu-aarch64 qemu-user
	slow_tests $(go list ./... | grep -vE '/(servertest|mqsim)$')
	QUORUMLAB_SLOW=$slow_checks go -C pool test -vet=off ./...
}

# Part of slow: the tests of the command pass, including the rolling upgrade and the manual's outputs.
step_slow-command() {
	slow_tests ./cmd/quorumlab
}

# Part of slow: the tests of studies and comparisons pass.
step_slow-studies() {
	slow_tests ./internal/{study,measure}/... ./internal/{draw/figure,tools/experiment,suites/known,suites/performance} ./scenarios/comparison
}

# Part of slow: the tests of package lab and of the protocols' rules pass.
step_slow-lab() {
	slow_tests ./lab/... ./internal/checkers/{raftrules,paxosrules} ./trace/...
}

# Part of slow: the tests of plots, slides, reports and the player pass, and the gallery is current.
step_slow-figures() {
	slow_tests ./plots/... ./internal/{narrative,draw}/... ./report ./play/... ./scenarios
}

# Part of slow: the tests of the graders and of the tools for existing programs pass.
step_slow-programs() {
	[ "$slow_checks" != all ] || need qemu-aarch64 qemu-user
	slow_tests ./programs ./programs/maelstrom ./internal/tools/... ./internal/testing/testflags ./internal/grading ./docs/exercises/...
}

# All pages work in a browser.
step_browser() {
	browser_tests
}

# The static site works in Firefox and WebKitGTK.
step_other-browsers() {
	need firefox-esr firefox-esr fonts-liberation
	need WebKitWebDriver webkit2gtk-driver
	need xvfb-run xvfb xauth
	micromamba create -qy -p "$work/conda" -c conda-forge geckodriver
	quorumlab play --out "$work/site"
	PATH=$PATH:$work/conda/bin xvfb-run -a node internal/suites/browser/other_browsers.cjs "$work/site"
}

# The MQTT server responds to random sequences as Mosquitto does.
step_mosquitto() {
	need /usr/sbin/mosquitto mosquitto
	MOSQUITTO=/usr/sbin/mosquitto go test ./mq/mqtt -count 1 -run Mosquitto -seeds 200
}

# Drills of Mosquitto and Quorumlab have the results in docs/tools/drill.md.
step_drills() {
	need /usr/sbin/mosquitto mosquitto
	quorumlab list >/dev/null # builds it
	bash .ci/drills "$temporary/quorumlab"
}

# Watermill's suite passes with mqtest, for AMQP and Kafka.
step_watermill() {
	go -C internal/suites/clients test -vet=off -count 1 -parallel 16 -run Watermill
}

# The README's two commands pass for an ordinary user, in a copy without .git whose path contains a space.
step_new-user() {
	home=$(mktemp -d) # another user cannot enter $work
	trap 'chmod -R u+w "$home"; rm -rf "$home"' EXIT
	copy="$home/my projects/quorumlab"
	mkdir -p "$copy"
	git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -xC "$copy"
	cp -rL "$(go env GOROOT)" "$home/toolchain" # the user may be unable to read the original

	# The user has empty caches and Go's default settings, and inherits only the network configuration.
	as_user=(env -i "HOME=$home" "PATH=$home/toolchain/bin:/usr/bin:/bin" "GOPROXY=$(go env GOPROXY)" "GOSUMDB=$(go env GOSUMDB)")
	for name in {http,https,no}_proxy {HTTP,HTTPS,NO}_PROXY SSL_CERT_{FILE,DIR}; do
		[ -z "${!name-}" ] || as_user+=("$name=${!name}")
	done
	if [ "$EUID" = 0 ]; then
		chown -R nobody: "$home"
		as_user=(setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups "${as_user[@]}")
	fi

	cd "$copy"
	"${as_user[@]}" go version
	"${as_user[@]}" go test ./scenarios/tour -v -artifacts
	[ -s _artifacts/index.html ] || fail 'the tour did not write _artifacts/index.html'
	"${as_user[@]}" go test ./...
}

# The archive of a release works outside the checkout and without Go, and a command that needs Go reports that requirement.
step_archive() {
	need curl curl
	bash .ci/archives "$work" "linux/$(go env GOARCH)"
	mkdir "$work/class"
	cp docs/exercises/acceptor/acceptor.go "$work/class/first.go"
	cd "$work"
	sha256sum --check SHA256SUMS
	tar xzf quorumlab-*.tar.gz --strip-components 1
	for notice in 'FreeType Team' licenses/ftl.txt zstd/internal/xxhash snappy/xerial 'Bigelow & Holmes'; do
		grep -qF "$notice" LICENSES.txt || fail "LICENSES.txt is missing $notice"
	done
	without_go=(env -i PATH=/nowhere "HOME=$work" ./quorumlab)
	"${without_go[@]}" compare leader-crash --measure gap --why --seeds 20 --out out
	ls out/*.svg
	serves_player "${without_go[@]}" play
	for arguments in test 'grade class' 'bugs vote-twice' 'play --out site'; do
		status=0
		"${without_go[@]}" $arguments 2>complaint.txt || status=$?
		grep 'requires the go command' complaint.txt || fail "$arguments printed: $(cat complaint.txt)"
		[ $status = 2 ] || fail "$arguments has the exit code $status"
	done
}

# etcd-io/raft v3.7.0 and v3.6.0 pass as a user-defined protocol, and reproduce the causes marked as replicated.
step_etcdraft() {
	go -C examples/etcdraft test ./...
	go -C examples/etcdraft test -modfile v36.mod -tags v36 ./...
}

# Planted bugs are found and shrunk.
step_planted-bugs() {
	# Stories name some of these, and don't show them.
	quorumlab bugs commit-minority acceptor-amnesia reply-before-sync one-server-change --out "$work"
	quorumlab shrink "$work/reply-before-sync-outside.json"
	# The program without the bug has to pass the shrunk runs, so they must keep their consumers.
	quorumlab bugs dead-letter-not-atomic reset-to-latest
	quorumlab bugs kafka-late-commit
	quorumlab bugs fsync-retry-believed --set theme=syncs
	go test ./scenarios/planted -count 1 -run TestDisagreementReports -reports -timeout 30m
}

# The searches for rare safety bugs and stalls find none: recovery from multiple faults, long delays, and tiny limits.
step_deep() {
	export QUORUMLAB_DEEP=1 QUORUMLAB_SLOW=$slow_checks
	timed_tests -run '^TestDeep(Recovery|Schedules)' ./raft ./paxos ./internal/suites/schedulesearch

	go run .ci/limits.go "$work"
	timed_tests -overlay "$work/overlay.json" -run '^TestDeep' ./raft ./paxos ./internal/suites/schedulesearch
	go build -overlay "$work/overlay.json" -o "$work/tiny" ./cmd/quorumlab
	scale=1
	[ "$slow_checks" != all ] || scale=10
	for protocol in raft paxos; do
		is_safe "$work/tiny" swarm $protocol $((1000 * scale))
		is_safe "$work/tiny" queue-swarm $protocol $((200 * scale))
		is_safe "$work/tiny" kafka-swarm $protocol $((40 * scale))
	done
}

# The complete queue server passes in the simulator, and so does package mqsim, which contains it.
step_server() {
	QUORUMLAB_SLOW=$slow_checks timed_tests -skip AtEveryCrashPoint ./internal/suites/servertest ./programs/mqsim
}

# The AMQP server and the HTTP API respond as RabbitMQ does, to random requests and to publishes that
# reach a full queue.
step_rabbitmq() {
	bash .ci/rabbitmq bash -ec '
		go test ./internal/server/management -count 1 -run LikeRabbitMQ # first, because it compares totals
		go test ./mq/amqp -count 1 -run LikeRabbitMQ -seeds 200
		go test ./mq/amqp -run "^$" -bench Server -benchtime 10x -amqp "$RABBITMQ_URL"'
}

# Kafka's client libraries work while servers are killed.
step_kafka-clients() {
	need kcat kcat
	/usr/bin/python3 -c 'import confluent_kafka' 2>/dev/null || need confluent-kafka python3-confluent-kafka
	npm install --prefix "$work" --no-audit --no-fund --ignore-scripts --loglevel=error kafkajs@2.2.4 @platformatic/kafka@2.20.0
	micromamba create -qy -p "$work/conda" -c conda-forge kafka-python=2.3.0
	quorumlab list >/dev/null # builds it
	export QUORUMLAB_SLOW=1 NODE_PATH=$work/node_modules
	go -C internal/suites/clients test -vet=off -count 1 -skip 'EachVersion|Watermill' -bench Speed -benchtime 1x \
		-quorumlab "$temporary/quorumlab" -new-python "$work/conda/bin/python"
	go -C internal/suites/clients test -vet=off -modfile old.mod -count 1 -run EachVersion -quorumlab "$temporary/quorumlab"
}

# The commands for Maelstrom's nodes in the docs work.
step_maelstrom() {
	need python3 python3
	nodes=programs/maelstrom/testdata
	quorumlab maelstrom test --out "$work" -w g-counter --bin $nodes/counter.js --time-limit 10
	quorumlab maelstrom test --out "$work" -w broadcast --bin $nodes/broadcast.py --node-count 5 --time-limit 20 --rate 10 --nemesis partition
	quorumlab check "$work/latest/history.jsonl"
	status=0
	quorumlab maelstrom test --out "$work" -w broadcast --node-count 3 --time-limit 10 --nemesis partition --bin $nodes/broadcast.py forgetful || status=$?
	[ $status = 1 ] || fail "the forgetful node has the exit code $status"
}

# The fast monitors agree with Porcupine, and the queue with its reference.
step_references() {
	go test ./linearizability -run Monitors -histories 200000
	go test ./mq -run Reference -rapid.checks=500
}

# The invariants hold for every short schedule.
step_explore() {
	quorumlab explore --states 20000
	quorumlab explore synod --depth 8
	quorumlab when swarm/backup/4
}

# The order service passes with package mqsim, which finds each of its mistakes and the bugs of client libraries.
step_consumers() {
	go -C examples/orders test .
	test_fails examples/orders 'charged 2 times; .* after .*\.go:' -tags known -run TestMistakes/amqp/not-idempotent -seed 1
	test_fails examples/orders TestMistakes -tags known -run 'TestMistakes/amqp/(ack|no-)|TestMistakes/mqtt/reconnect|TestMistakes/kafka/(early|reconnect)' -shrink=false -v
	[ "$(grep -c -- '--- FAIL: TestMistakes/[a-z]*/[a-z-]* ' "$work/output.txt")" = 7 ] || fail "each mistake must be found"
	go -C examples/orders/libraries test -tags known -run TestByHand .
	test_fails examples/orders/libraries 'Publishers Return' -tags known -run TestAMQP091Publish -shrink=false
	test_fails examples/orders/libraries 'Known Deliveries' -tags known -run TestAMQP091Ack -shrink=false
	test_fails examples/orders/libraries 'Publishers Return' -tags known -run TestWatermillPool -shrink=false
	test_fails examples/orders/libraries 'only what was published' -tags known -run TestWatermillEmpty -shrink=false
	test_fails examples/orders/libraries 'No Message Lost.* has committed' -tags known -run TestFranzStartsAtEnd -shrink=false
	test_fails examples/orders/libraries 'handled twice' -tags known -run TestPahoPublisher -shrink=false
	test_fails examples/orders/libraries 'handled twice' -tags known -run TestPahoSubscriber -shrink=false
}
