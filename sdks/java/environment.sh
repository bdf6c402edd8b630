# Sourced by `check` and `measure`. Finds the binary, enters sdks/java, and installs a JDK and Maven if they are missing.
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)"
PAYCORE="$(realpath -m "${PAYCORE:-$root/target/debug/paycore}")"
[ -x "$PAYCORE" ] || { echo "$PAYCORE is missing; run cargo build, or set PAYCORE" >&2; exit 1; }
export PAYCORE
cd "$root/sdks/java"

if ! command -v javac > /dev/null || ! command -v mvn > /dev/null; then
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq default-jdk-headless maven > /dev/null
fi

# A build is too short for the optimizing compiler to pay off, and javac needs the heap for the generated code.
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xms1g -Djansi.noreset=true ${MAVEN_OPTS:-}"
maven() {
    mvn --batch-mode --no-transfer-progress "$@"
}
