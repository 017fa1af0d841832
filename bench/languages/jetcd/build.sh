#!/usr/bin/env bash
# build.sh PEERS-BUILD: fetches jetcd, builds its speed program, and prints the command that runs it.
. "$(dirname "$0")/../../../tests/bindings/java/lib.sh"
command -v mvn > /dev/null || skip "Maven is not installed"
OUT=$1/jetcd pom=tests/gateway/clients/two_gateways/jetcd.xml
if ! cmp -s $pom "$OUT/pom.xml"; then
    rm -rf "$OUT"
    mvn -B -q --file $pom -DoutputDirectory="$OUT" org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
    cp $pom "$OUT/pom.xml"
fi
compile speed "$OUT/*" bench/languages/jetcd bench/languages/java/Request.java
print_command "$JDK/bin/java" --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow \
    -cp "$OUT/speed:$OUT/*" JetcdSpeed
