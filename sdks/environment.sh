# Sourced by `generate` and the checks. Finds the binary, enters sdks/, and installs the tools when their lock files change.
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
PAYCORE="$(realpath -m "${PAYCORE:-$root/target/debug/paycore}")"
[ -x "$PAYCORE" ] || { echo "$PAYCORE is missing; run cargo build, or set PAYCORE" >&2; exit 1; }
export PAYCORE
tools="$root/target/sdk-tools"
cd "$root/sdks"

step() {
    printf '== %s (at %d s)\n' "${*//$root\//}" "$SECONDS"
    "$@"
}

install_python_tools() {
    cmp -s requirements.txt "$tools/requirements.txt" && return
    python3 -m venv --clear "$tools"
    "$tools/bin/pip" install --quiet --no-compile --no-deps --requirement requirements.txt
    cp requirements.txt "$tools/"
}

install_node_tools() {
    cmp -s typescript/package-lock.json typescript/node_modules/.installed && return
    (cd typescript && npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error)
    cp typescript/package-lock.json typescript/node_modules/.installed
}

install_tools() {
    install_node_tools &
    local node=$!
    install_python_tools
    wait "$node"
}
