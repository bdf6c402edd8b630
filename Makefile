# `cargo test --workspace` is the everyday test. These targets are what it leaves out; contributing/suites.md describes them.
.PHONY: fix lint format clippy shipped shipped-short lint-scripts ignored failpoints simulator seeds sim loom planted jepsen-short porcupine chaos console sdks chart compose \
	full credit-search doc book release dist packages matrix-short next-level released upgrade membership instructions deny jepsen bench

# Builds pass `--workspace`, so they share their dependencies with `cargo test --workspace`.
TEST = cargo test --workspace

# Not empty in a full run.
FULL = $(filter 1,$(PAYCORE_FULL))

# A simulated cluster is all computation, so the simulator is optimised. Only a full run has enough seeds to repay level 2.
SIMULATED = --features sim/run --config profile.test.package.sim.opt-level=1 \
	$(if $(FULL),--config profile.test.package.paycore-consensus.opt-level=2)

# Compiles the workspace's own crates as a future release, whose feature level is one higher.
NEXT_LEVEL = RUSTC_WORKSPACE_WRAPPER=$(CURDIR)/.ci/next-level

# The last release, from which a rolling upgrade starts. It also serves the stored clusters at their own levels.
RELEASED = 0adb042d

# Ignored tests that `make ignored` never runs: those with targets of their own, recorders, a long measurement, those that need a release, and one that another test starts.
NOT_IN_CI = operations::steps:: upgrade:: stored::record:: store::sled:: slow_link:: modelled::released:: last_release_stored

# The tests whose `ignore` attribute leaves them to `make full`. `make ignored` runs them with PAYCORE_FULL=1, or if TESTS names them.
ONLY_IN_FULL = $(shell grep -rhA1 --include='*.rs' 'run by `make full`"]' crates | sed -n 's/.*fn \([a-z0-9_]*\).*/\1/p')

fix:
	cargo fmt --all
	cargo clippy --workspace --all-targets --fix --allow-dirty --allow-staged

lint: format clippy lint-scripts

format:
	cargo fmt --all --check

# Clippy runs twice: on the tests and the simulator, and on the binary as it ships, without failpoints.
clippy: shipped
	cargo clippy --workspace --all-targets --features sim/run -- -D warnings

# These write no binary: see .ci/check. Of the libraries, only prost-reflect has other features than in the test build.
SHIPPED = RUSTC_WORKSPACE_WRAPPER=$(CURDIR)/.ci/check cargo build --config profile.dev.package.prost-reflect.opt-level=0
shipped:
	$(SHIPPED)

# Consensus and the crates below it have all the code that a test build leaves out. Naming paycore selects its features.
shipped-short:
	$(SHIPPED) -p paycore -p paycore-consensus --lib

lint-scripts:
	.ci/lint-python
	.ci/lint-javascript
	bench/run --check

# The ignored tests, or those that TESTS names: failpoints, real disks, real data and third-party tools.
IGNORED = $(TEST) --no-fail-fast --lib --bins --tests -- --ignored
ignored:
ifeq ($(PAYCORE_TEST_DATA),)
	@$(IGNORED) --list real_data 2> /dev/null | sed -n 's/^\(.*\): test$$/Not run without PAYCORE_TEST_DATA: \1/p'
endif
	@$(IGNORED) $(addprefix --skip ,$(NOT_IN_CI) $(if $(PAYCORE_TEST_DATA),,real_data) $(if $(FULL)$(TESTS),,$(ONLY_IN_FULL))) $(TESTS)

# Kills a process at every step of a cross-shard payment, of every cluster operation, and of archiving.
failpoints:
	PAYCORE_FULL=1 $(TEST) --test system -- --ignored failpoints:: archive::

simulator:
	$(TEST) $(SIMULATED) --test seeds --test planted --no-run

# Samples of the seeds that once failed, of targeted draws, and of seeds that catch planted bugs. PAYCORE_FULL=1 runs all.
seeds:
	$(TEST) $(SIMULATED) --no-fail-fast --test seeds --test planted -- $(if $(FULL)$(TESTS),--include-ignored) $(TESTS)

# Fresh seeds: SEEDS of them, or as many as fit into FOR (and AT_LEAST that count), or the one SEED with its trace.
# FROM is the first seed, and OUT a directory for the reports.
SEEDS ?= 50
FROM ?= 1
sim: simulator
	target/debug/sim $(if $(SEED),--seed $(SEED) --print,$(if $(FOR),--for $(FOR) $(if $(AT_LEAST),--at-least $(AT_LEAST)),--seeds $(SEEDS)) --from $(FROM) $(if $(OUT),--out $(OUT)))

# Random histories of borrowers and a lender, and some across the raise to level 4. HISTORIES is a number, or seeds as FROM..TO.
HISTORIES ?= 100000
CREDIT_SEARCH = cargo test --release -p paycore-products --test credit_search -- --nocapture
credit-search:
	PAYCORE_HISTORIES=$(HISTORIES) $(CREDIT_SEARCH) newest_level
	PAYCORE_HISTORIES=10000 $(CREDIT_SEARCH) raised

# Every interleaving of the group commit and of the log writer's queue. Of the dependencies, only loom is worth optimising.
loom:
	RUSTFLAGS="--cfg loom" CARGO_TARGET_DIR=target/loom cargo test -p paycore-group-commit --release \
		--config 'profile.release.package."*".opt-level=0' --config profile.release.package.loom.opt-level=2

# Naming a test gives these binaries the features of the test build: nothing is compiled twice, and paycore has failpoints.
planted:
	cargo build --profile test --workspace --bin paycore --bin jepsen --test system
	mkdir -p target/planted
	install -C target/debug/paycore target/debug/jepsen target/planted/

# Real processes, judged from outside: under kills with scaling, and under partitions. PAYCORE_FULL=1 adds pauses and packet loss.
JEPSEN_SHORT = --binary target/planted/paycore --out runs/jepsen-short
jepsen-short: planted
	rm -rf runs/jepsen-short
ifeq ($(FULL),)
	target/planted/jepsen run --workload w1,w2,w5 --fault n2,scale-interrupt --groups 4 --seed 1 $(JEPSEN_SHORT)
	target/planted/jepsen run --workload w1,w2,w5 --fault n4 --groups 2 --seed 3 $(JEPSEN_SHORT)
else
	target/planted/jepsen short $(JEPSEN_SHORT)
endif

# `jepsen attach` with a hook, judged by Porcupine too. PAYCORE_FULL=1 adds a checker of Elle's format, and planted bugs that both must find.
porcupine: planted
	PATH="$(CURDIR)/target/planted:$$PATH" jepsen-tests/check

# Load over three nodes while groups split and merge, the leader is killed, then all nodes at once, and again while they start.
chaos: planted
	rm -rf runs/chaos
	target/planted/paycore bench transfer-uniform --spawn 3 --shards 4 --cross 50% --duration 30s --batch 100 --rate 2000 \
		--groups 1 --node-threads 2 --gateway-threads 2 --chaos scale-3@1s,scale-2@17s \
		--chaos leader-kill@5s,all-kill@10s,all-kill@12300ms,all-kill@20s,all-kill@22100ms --out runs/chaos
	target/planted/paycore verify runs/chaos

# The console and the wallet against real processes: the pages that pay, or every page with PAYCORE_FULL=1.
console: planted
	PAYCORE=$(CURDIR)/target/planted/paycore console/check $(if $(FULL),,tests/short.js)

# The Python, TypeScript, Go and Java SDKs against real processes. PAYCORE_FULL=1 adds the slow checks of the last two.
sdks: planted
	PAYCORE=$(CURDIR)/target/planted/paycore sdks/check

# The Helm chart on a real Kubernetes API server, with upgrades and racing evictions. Needs root, and .ci/install.
chart: planted
	PAYCORE=target/planted/paycore deploy/tests/chart
	PAYCORE=target/planted/paycore deploy/tests/evictions

# The image and the Compose files under podman: a payment over TLS, a killed leader and a restore. Needs root.
compose: release
	.ci/install-compose
	PAYCORE=target/release/paycore deploy/tests/compose

# At full size this test keeps six clusters busy, which would make the tests beside it time out.
BACKUP_SEEDS = what_is_called_complete_restores

# What is too long for CI. Run it before a release, after .ci/install; it takes hours.
full:
	$(MAKE) clippy
	PAYCORE_FULL=1 $(TEST) -- --skip $(BACKUP_SEEDS)
	PAYCORE_FULL=1 $(TEST) --test system $(BACKUP_SEEDS)
	PAYCORE_FULL=1 $(MAKE) ignored
	PAYCORE_FULL=1 $(MAKE) seeds
	PAYCORE_FULL=1 $(MAKE) jepsen-short
	PAYCORE_FULL=1 $(MAKE) porcupine
	PAYCORE_FULL=1 $(MAKE) console
	PAYCORE_FULL=1 $(MAKE) sdks
	$(MAKE) chart
	$(MAKE) loom
	$(MAKE) doc
	$(MAKE) release
	$(MAKE) compose
	$(MAKE) dist
	PAYCORE_TEST_PACKAGE=$$(ls -t $(CURDIR)/target/packages/*.deb | head -n 1) $(MAKE) ignored TESTS=from_the_debian_package
	$(MAKE) packages VERIFY=1
	PAYCORE_FULL=1 $(MAKE) sim SEEDS=1000
	$(MAKE) credit-search
	$(MAKE) matrix-short
	$(MAKE) upgrade
	$(MAKE) membership
	$(MAKE) instructions GATEWAY=1
	$(MAKE) deny

doc:
	RUSTDOCFLAGS="-D warnings -A rustdoc::private_intra_doc_links" cargo doc --workspace --no-deps

# The manual with search, in target/book. It fails if a generated page is stale.
book:
	book/generate --check
	book/build

release:
	cargo build --release --workspace --bin paycore --bin jepsen

# The stripped binaries as an archive and as a Debian package, in target/packages.
# It is built from a copy of exactly the files that the Docker image's build gets, which tests that list without Docker.
dist:
	rm -rf target/image
	mkdir -p target
	deploy/build-context target/image
	cd target/image && cargo build --profile dist --locked --package paycore --package jepsen-tests --target-dir ..
	deploy/package target/dist/paycore target/packages

# Every crate that can be published, as a .crate file. VERIFY=1 also builds each from its file.
packages:
	CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false cargo package --workspace --exclude sim --exclude jepsen-tests --exclude micro \
		--allow-dirty $(if $(VERIFY),,--no-verify)

# Every jepsen workload under every family of faults: ten seconds each, or a minute each.
matrix-short: planted release
	target/release/jepsen matrix --duration 10s --planted target/planted/paycore --out runs/matrix-short

jepsen: planted release
	target/release/jepsen matrix --planted target/planted/paycore --out runs/jepsen

# As in `planted`, naming tests shares the dependencies of the test build.
next-level:
	$(NEXT_LEVEL) cargo build --profile test --workspace --bin paycore --test ledger --test products
	mkdir -p target/next-level
	cp target/debug/paycore target/next-level/

# Naming a test gives the binary the features of a test build, such as a clock that tests can set.
released: target/released/$(RELEASED)/paycore
target/released/%/paycore:
	mkdir -p $(@D)/source
	git archive $* | tar -xm -C $(@D)/source
	cd $(@D)/source && cargo build --locked --workspace --bin paycore --test walk
	cp $(@D)/source/target/debug/paycore $@

# Rolling upgrades under load: from the last release to this one, and from this one to the next and back.
upgrade: released next-level
	$(NEXT_LEVEL) $(TEST) --test ledger --test products next_level::
	PAYCORE_RELEASED=$(CURDIR)/target/released/$(RELEASED)/paycore \
		$(TEST) --test compatibility -- --ignored --nocapture upgrade:: last_release_stored
	PAYCORE_RELEASED=$(CURDIR)/target/released/$(RELEASED)/paycore PAYCORE_NEXT_LEVEL=$(CURDIR)/target/next-level/paycore \
		$(TEST) --test system -- --ignored --nocapture upgrade::

# At least STEPS random cluster operations under load, then an upgrade.
STEPS ?= 24
membership: next-level
	PAYCORE_MEMBERSHIP_STEPS=$(STEPS) PAYCORE_NEXT_LEVEL=$(CURDIR)/target/next-level/paycore \
		$(TEST) --test system -- --ignored --nocapture random_steps

OPTIMISE_ALL = --config 'profile.count.package."*".opt-level=3'

# The instructions that payments take, against the accepted counts. ACCEPT=1 keeps the new counts; say why in the commit.
# GATEWAY=1 also counts the gateway's work. It takes much longer to build, because an HTTP call needs most libraries optimised.
instructions:
	cargo run --profile count -p micro $(if $(GATEWAY),$(OPTIMISE_ALL),--no-default-features) -- $(if $(ACCEPT),accept,check) bench/micro/instructions.txt

# Licences, duplicate versions and advisories. The advisory database is fetched from the network.
deny:
	command -v cargo-deny > /dev/null || cargo install --locked cargo-deny
	cargo deny check

# The comparison with peers: all rows, or those in ROWS. It takes hours, and the machine must be quiet.
bench:
	cargo build --profile dist --package paycore
	-bench/peers/install
	bench/run $(ROWS)
