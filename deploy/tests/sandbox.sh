# shellcheck shell=bash
# Sourced by a test, to run it in a copy of deploy/ and in namespaces of its own. Every port is then free, no real cluster or
# engine is in reach, and all its processes and files end with it. Needs root, and the binary's path in PAYCORE.
if [ $$ -ne 1 ]; then
    PAYCORE=$(realpath -e "${PAYCORE:?set it to the path of the paycore binary}")
    exec env -i PATH="$PATH" PAYCORE="$PAYCORE" unshare --net --mount --pid --kill-child --mount-proc "$0"
fi
root=$(realpath "$(dirname "$0")/../..")
ip link set lo up
mount -t tmpfs tmpfs /run
export HOME=/run/home TMPDIR=/run/tmp PATH="/run/bin:$root/target/kubernetes/bin:$root/target/compose/tools/bin:$PATH:$root/target/debian/usr/bin"
mkdir "$HOME" "$TMPDIR" /run/bin
ln -s "$PAYCORE" /run/bin/paycore
unset PAYCORE
git -C "$root" -c safe.directory="$root" ls-files --cached --others --exclude-standard deploy | tar -C "$root" -cT - | tar -C /run -x
cd /run/deploy || exit
trap 'exit 130' INT TERM
trap 'echo "FAILED at line $LINENO: $BASH_COMMAND" >&2' ERR

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

# expect WHAT EXPECTED ACTUAL
expect() {
    [ "$2" = "$3" ] || fail "$1: expected $2, got $3"
}

# eventually COMMAND...: repeats it until it succeeds, and prints that output. The limit allows for an overloaded machine.
eventually() {
    local deadline=$((SECONDS + 600)) output
    until output=$("$@" 2> /run/error); do
        [ $SECONDS -lt $deadline ] || fail "timed out: $*: $output $(cat /run/error)"
        sleep 1
    done
    echo "$output"
}

# refuses TEXT COMMAND...: it must fail, and print the text.
refuses() {
    local output
    if output=$("${@:2}" 2>&1); then fail "${*:2} succeeded"; fi
    [[ $output == *"$1"* ]] || fail "${*:2} did not print \"$1\": $output"
}

# runbook TEXT [PAGE]: prints the shell block that has the text, by default from the manual's deployment page.
runbook() {
    awk -v RS='```' -v text="$1" 'sub(/^sh\n/, "") && index($0, text) { print; found++ } END { exit found != 1 }' "$root/docs/${2:-deployment}.md"
}
