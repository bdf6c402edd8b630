# Sourced by `check` and `measure`. Finds the binary and Maven, and enters sdks/java.
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)"
PAYCORE="$(realpath -m "${PAYCORE:-$root/target/debug/paycore}")"
[ -x "$PAYCORE" ] || { echo "$PAYCORE is missing; run cargo build, or set PAYCORE" >&2; exit 1; }
export PAYCORE
cd "$root/sdks/java"

command -v mvn > /dev/null || { echo "mvn is missing; install Maven 3.10 and a JDK of Java 25 or later" >&2; exit 1; }

# A build is too short for the optimizing compiler to pay off, and javac needs the heap for the generated code.
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xms1g -Djansi.noreset=true --enable-native-access=ALL-UNNAMED ${MAVEN_OPTS:-}"
maven() {
    mvn --batch-mode --no-transfer-progress "$@"
}
