#!/usr/bin/env bash
# Checks all Java of the client, its tests and its guide with google-java-format and Checkstyle, and builds the reference.
# With --fix, it formats the files instead. The other scripts compile with all of javac's warnings as errors.
. "$(dirname "$0")/lib.sh"
FORMATTER=2.0.0
command -v checkstyle > /dev/null || skip "Checkstyle is not installed"
out=${BUILD_DIR:-build}/bindings/java/lint
formatter=$out/google-java-format-$FORMATTER-all-deps.jar
mkdir -p "$out"
exec 9> "$out/lock"
flock 9
export JAVA_HOME=$JDK

if [ ! -f "$formatter" ]; then # Debian has no package of it
    command -v mvn > /dev/null || skip "Maven is not installed, so google-java-format can't be fetched"
    MAVEN_OPTS="${MAVEN_OPTS:-} ${QUICK[*]}" mvn --batch-mode --quiet \
        org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy "-DoutputDirectory=$(realpath "$out")" \
        "-Dartifact=com.google.googlejavaformat:google-java-format:$FORMATTER:jar:all-deps" ||
        skip "Maven could not fetch google-java-format"
fi
format() { "$JDK/bin/java" "${QUICK[@]}" -jar "$formatter" "$@"; }

mapfile -t sources < <(find bindings/java/src tests/bindings bench/languages examples -name '*.java' | sort)
[ "${1:-}" != --fix ] || { format --replace "${sources[@]}" && exit; }
extract_examples "$out/examples"
format --dry-run --set-exit-if-changed "${sources[@]}" "$out"/examples/*.java ||
    { echo "These files are not formatted: run tests/bindings/java/lint.sh --fix" && exit 1; }
JAVA_ARGS=${QUICK[*]} checkstyle -c tests/bindings/java/checkstyle.xml "${sources[@]}"
"$JDK/bin/javadoc" "${QUICK[@]/#/-J}" -quiet -Xdoclint:all,-missing -Werror -encoding UTF-8 -d "$out/reference" \
    --source-path bindings/java/src/main/java --module conclave
