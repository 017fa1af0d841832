#!/usr/bin/env bash
# install.sh BUILD: installs the Java client from a clone of the last commit, with the commands of the guide. It then
# builds the guide's first example as a project of Maven, and runs it against the cluster in CONCLAVE_ENDPOINTS.
. "$(dirname "$0")/lib.sh"
command -v mvn > /dev/null || skip "Maven is not installed"
command -v "${CC:-cc}" > /dev/null || skip "no C compiler is installed"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Maven's downloads are kept for the next run, but apart from the user's own repository.
repository=$(cd "$STARTED_IN" && realpath "${1:?name the folder of a build}")/bindings/java/repository
mkdir -p "$repository"
exec 9> "$repository.lock"
flock 9
rm -rf "$repository/conclave"
export URL=file://$PWD JAVA_HOME=$JDK GIT_CONFIG_GLOBAL=$work/gitconfig
export MAVEN_OPTS="${MAVEN_OPTS:-} ${QUICK[*]} -Dmaven.repo.local=$repository"
git config --global safe.directory '*'
guide_block sh 1 > "$work/install"
extract_examples "$work/app/src/main/java"
cat > "$work/app/pom.xml" << END
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>app</groupId><artifactId>app</artifactId><version>1</version>
  <properties><maven.compiler.release>17</maven.compiler.release></properties>
  <dependencies>$(guide_block xml 1)</dependencies>
  <build>$(sed -n '/<pluginManagement>/,/<\/pluginManagement>/p' bindings/java/pom.xml)</build>
</project>
END
cd "$work" || exit
bash -e install > install.log 2>&1 || { tail -n 40 install.log && exit 1; }
mvn --batch-mode --quiet --file app compile
[ -f conclave/bindings/java/target/reports/apidocs/index.html ]
rm -rf conclave # the jar must need nothing from the clone

jar=$(find "$repository/conclave" -name '*.jar' ! -name '*-sources.jar')
"$JDK/bin/jar" --extract --file "$jar" conclave
check_old_glibc conclave/*/libconclave-jni.so
runs() { timeout 60 "$JDK/bin/java" "$@" Backup | grep '^saving part 2 with token [1-9]'; }
runs --enable-native-access=ALL-UNNAMED -cp "$jar:app/target/classes"

# On the module path, and with another folder for the library, which must be empty afterwards.
mkdir unpacked
runs --enable-native-access=conclave --module-path "$jar" --add-modules conclave -cp app/target/classes \
    -Djava.io.tmpdir=/nonexistent -Dconclave.library=unpacked
rmdir unpacked
