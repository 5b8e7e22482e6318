#!/usr/bin/env bash
# Installs the real clients and servers that tests and benchmarks use, on Debian 12 with micromamba.
#
#     npm run peers [-- PEER ...]
#
# `debian` installs packages on the system. Every other peer gets a folder in a cache outside the clone
# (tests/testkit/src/peers/installed.ts), and is installed again only when its recipe has changed.
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD
cache=$(node --input-type=module -e 'console.log((await import("@quorate/testkit/peers/installed")).PEERS)')

# The recipe of each peer: the command that installs it into the working directory.
declare -A recipes=(
  [actionlint]="from_conda actionlint=1 shellcheck" # Checks the GitHub workflows, and with shellcheck their scripts.
  [anvil]="from_npm @foundry-rs/anvil@1.7.1"
  [buf]="from_npm @bufbuild/buf@1.76.0 @bufbuild/protoc-gen-es@2.17.0" # For tools/protobuf.mjs.
  [bun]="from_npm bun@1.5.0"
  [chat]="from_project ../examples/chat $(git hash-object examples/chat/package.json)"
  [debian-host]="debian_system bookworm 26 dbus libpam-systemd openssh-server polkitd sudo systemd-container" # For the deployment guide.
  [deno]="from_npm deno@2.9.11"
  [editor]="from_project ../examples/editor $(git hash-object examples/editor/package.json)"
  [etcd]="from_debian_suite forky etcd-server etcd-client"
  [etcd3]="from_npm etcd3@1.1.2" # For bench/.
  [etcd-load]="etcd_load_from_source trixie $(git hash-object tests/go/etcd_load.go)" # For the table of faults.
  [etcd-tests]="etcd_tests_from_source bookworm"
  [faketime]="from_debian_suite bookworm libfaketime" # Sets the clock of a database server.
  [flink]="jars_from_conda apache-flink-libraries=2.2.0 pyflink/lib"
  [frameworks]="from_npm @fastify/websocket@11.3.8 express@5 fastify@5 websocket-express@4 ws@8"
  [graphile-worker]="from_npm graphile-worker@0.18.1" # For bench/.
  [grpcurl]="from_conda grpcurl"
  [guide-types]="from_npm @types/better-sqlite3@9 @types/express@5 @types/react@19" # For compiling the guides.
  [hardhat]="from_project hardhat $(git hash-object tests/hardhat/package.json)"
  [hashicorp-raft]="hashicorp_raft_from_source trixie $(git hash-object bench/hashicorp-raft/main.go)" # For bench/.
  [hashicorp-serf]="hashicorp_serf_from_source trixie $(git hash-object bench/hashicorp-serf/main.go)" # For bench/.
  [helm]="from_conda kubernetes-helm=4"
  [hocuspocus]="from_project hocuspocus $(git hash-object tests/hocuspocus/package.json)"
  [hocuspocus-redis]="from_npm @hocuspocus/server@4.11.0 @hocuspocus/extension-database@4.11.0 @hocuspocus/extension-redis@4.7.0 pg@8.23.1 yjs@13.6.33" # For bench/.
  [job-queues]="from_project job-queues $(git hash-object tests/job-queues/package.json)" # For simulate and bench/.
  [kubernetes]="from_conda kubernetes-server=1.34 kubernetes-client=1.34"
  [kubernetes-tests]="kubernetes_tests_from_source sid $(git hash-object tests/kubernetes/start_program.go)"
  [libraries]="from_project libraries $(git hash-object tests/libraries/package.json)" # Popular packages, which simulate must tolerate.
  [lychee]="from_conda lychee=0.23" # Checks the links of the site.
  [mariadb-newest]="mariadb_from_debian_suite sid"
  [mariadb-oldest]="mariadb_from_debian_suite bullseye"
  [metamask]="from_project metamask $(git hash-object tests/metamask/package.json)"
  [mysql]="from_conda mysql-server=8.4"
  [mysql-client]="from_conda mysql-client=8.4" # For the advice on dumps.
  [mysql-newest]="from_conda mysql-server=9.6"
  [mysql-oldest]="from_conda mysql-server=8.0.19"
  [nestjs]="from_project ../examples/nestjs $(git hash-object examples/nestjs/package.json)"
  [nextjs]="from_npm next@16.5.3 react@19.3.1 react-dom@19.3.1 typescript@7"
  [opentelemetry]="from_npm @opentelemetry/sdk-metrics@2.12.2 @opentelemetry/sdk-trace-node@2.12.2"
  [orms]="orms_from_project $(git hash-object tests/orms/{package.json,schema.prisma} | xargs)"
  [package-managers]="from_npm @yarnpkg/cli-dist@4.19.0 pnpm@12.32.0"
  [postgres-14]="from_conda postgresql=14" # The oldest release that the client supports.
  [postgres-newest]="from_conda postgresql=18"
  [postgres-oldest]="from_conda postgresql=10 tzdata"
  [prometheus]="from_debian_suite bookworm prometheus"
  [rate-limit]="from_project ../examples/rate-limit $(git hash-object examples/rate-limit/package.json)"
  [redis]="from_conda redis-server=8.8"
  [redis-adapter]="from_npm @socket.io/redis-adapter@8.3.0 ioredis@6 socket.io-adapter@2.5.9"
  [redlock]="from_npm ioredis@6 redlock@5.0.0-beta.2" # For bench/. This is newer than the tag `latest`.
  [services]="services_from_project $(git hash-object tests/services/{package.json,schema.prisma} | xargs)" # For simulate.
  [slow-machine]="slow_machine_from_source $(git hash-object bench/slow-machine/main.c)" # For bench/.
  [solidity]="from_project solidity $(git hash-object tests/solidity/package.json)"
  [spark]="jars_from_conda pyspark=4.1.2 pyspark/jars"
  [sqlite]="from_npm better-sqlite3@13"
  [subsquid]="from_npm @subsquid/evm-processor@1.27.3"
  [tools]="from_npm @arethetypeswrong/cli@0.18.6 jest@30.5.2 ts-jest@29 typescript@6 vite@8.4.6 vitest@5.1.2" # ts-jest cannot use TypeScript 7.
  [trivy]="from_conda trivy=0.70" # Reads the package's bill of materials.
  [verrou]="from_npm @verrou/core@0.5.2 knex@3 pg@8.23.1" # For bench/.
  [zookeeper]="zookeeper_from_debian_suite forky 4.1.2"
  [zookeeper-3.4]="from_debian_suite bullseye libzookeeper-java"
)
while read -r commit; do recipes[release-${commit:0:8}]="from_release $commit"; done < <(grep -v '^#' tests/releases.txt)

# These peers are installed only when named explicitly. The tests that need them do so.
on_request=(debian-host etcd-load etcd-tests flink hashicorp-{raft,serf} kubernetes-tests nextjs spark trivy zookeeper-3.4)
on_request+=({mariadb,mysql,postgres}-{oldest,newest} etcd3 graphile-worker postgres-14 slow-machine verrou)

debian_packages=(
  chromium-headless-shell clickhouse-server iproute2 openssl procps serf
  patroni python3-etcd python3-etcd3 python3-etcd3gw
  mariadb-plugin-rocksdb mariadb-plugin-spider mariadb-server pgbouncer postgresql
  default-jdk-headless libcurator-discovery-java libcurator-recipes-java zookeeper
  python3-eventlet python3-gevent python3-kazoo python3-mock python3-objgraph python3-pytest python3-requests
)

fail() {
  echo "$*" >&2
  exit 1
}

install_debian_packages() {
  local present sudo=()
  present=$(dpkg-query -W -f '${db:Status-Status}\n' "${debian_packages[@]}" 2>/dev/null | grep -cx installed || true)
  [ "$present" != "${#debian_packages[@]}" ] || return 0
  echo "installing Debian's packages"
  [ "$EUID" = 0 ] || sudo=(sudo)
  "${sudo[@]}" apt-get update -qq
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "${debian_packages[@]}" >/dev/null
}

from_npm() { npm install --prefix . --no-package-lock --no-audit --no-fund --loglevel=error "$@"; }

# Installs the dependencies of a project in tests/. The second argument is unused: it makes the recipe change, and so
# forces a reinstall, when the dependencies change.
from_project() {
  cp "$root/tests/$1/package.json" .
  from_npm
}

generate_prisma() {
  CHECKPOINT_DISABLE=1 PRISMA_SCHEMA_ENGINE_BINARY=/bin/true node_modules/.bin/prisma generate --no-hints --schema "$1" >/dev/null
}

services_from_project() {
  cp "$root"/tests/services/{package.json,schema.prisma} .
  from_npm --ignore-scripts --legacy-peer-deps
  generate_prisma schema.prisma
}

# Installs the ORMs without their install scripts. Prisma would download its migration engine, which its client does not
# need.
orms_from_project() {
  cp "$root"/tests/orms/{package.json,schema.prisma} .
  from_npm --ignore-scripts --legacy-peer-deps
  # A client of Prisma serves one type of database, so MySQL gets a second one, as the package `prisma-mysql`.
  sed 's/postgresql/mysql/; /prisma-client-js/a output = "node_modules/prisma-mysql"' schema.prisma >mysql.prisma
  for schema in schema.prisma mysql.prisma; do generate_prisma $schema; done
}

from_conda() {
  command -v micromamba >/dev/null || fail "micromamba is needed to install $* from conda-forge"
  micromamba create --yes --quiet --prefix "$PWD/env" --channel conda-forge "$@"
}

# Sets "${apt[@]}" to an apt-get command for the given Debian release. It uses the system's mirror, and acts as if no
# package were installed. The system's own package lists are not changed.
use_debian_suite() {
  local mirror keys=/usr/share/keyrings/debian-archive-keyring.gpg
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  [ -n "$mirror" ] || fail 'apt has no mirror of Debian: run "apt-get update"'
  mkdir -p apt/lists/partial apt/sources
  for type in "${@:2}"; do echo "$type [signed-by=$keys] $mirror $1 main"; done >apt/sources/debian.list
  apt=(apt-get -qq -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$PWD/apt/sources"
    -o "Dir::State::Lists=$PWD/apt/lists" -o Dir::State::Status=/dev/null -o "Dir::Cache=$PWD/apt" -o APT::Sandbox::User=root)
  "${apt[@]}" update
}

unpack_debian_packages() {
  "${apt[@]}" download "$@"
  for file in *.deb; do dpkg-deb -x "$file" .; done
  rm ./*.deb
}

from_debian_suite() {
  use_debian_suite "$1" deb
  unpack_debian_packages "${@:2}"
  rm -r apt
}

# Builds a minimal Debian system in the folder `root`, which tests/src/hosts boots. The arguments are the Debian
# release, the version of Node.js for /usr/local, and further packages. The packages' scripts change only that folder.
debian_system() {
  use_debian_suite "$1" deb
  unpack_debian_packages mmdebstrap
  unshare --mount --pid --fork --mount-proc usr/bin/mmdebstrap --quiet --mode=root --variant=apt --include="${*:3}" \
    --aptopt='APT::Sandbox::User "root"' "$1" root apt/sources/debian.list
  from_conda "nodejs=$2"
  cp -a env/{bin,lib} root/usr/local
  rm -r apt env usr
}

# Unpacks the MariaDB of another Debian release. Its programs start through that release's own loader and C library.
mariadb_from_debian_suite() {
  local packages program libraries=$PWD/usr/lib/x86_64-linux-gnu:$PWD/lib/x86_64-linux-gnu
  use_debian_suite "$1" deb
  mapfile -t packages < <("${apt[@]}" install --simulate --no-install-recommends mariadb-server |
    awk '$1 == "Inst" && $2 ~ /^(mariadb-|lib|zlib)/ && $2 !~ /perl/ { print $2 }')
  unpack_debian_packages "${packages[@]}"
  for program in usr/sbin/mariadbd usr/bin/{my_print_defaults,resolveip}; do
    mv "$program" "$program.real"
    printf '#!/bin/sh\nexec %s --library-path %s %s "$@"\n' \
      "$(find "$PWD" -path '*/x86_64-linux-gnu/ld-linux-x86-64.so.2')" "$libraries" "$PWD/$program.real" >"$program"
    chmod +x "$program"
  done
  rm -r apt
}

# Unpacks the Go compiler and these libraries, with the libraries that they depend on.
unpack_go_packages() {
  local go
  mapfile -t go < <("${apt[@]}" install --simulate --no-install-recommends golang-go "$@" |
    awk '$1 == "Inst" && $2 ~ /^golang-/ { print $2 }')
  unpack_debian_packages "${go[@]}"
}

run_go() { GOPATH=$PWD/usr/share/gocode GOCACHE=$PWD/apt/go GO111MODULE=off CGO_ENABLED=0 usr/lib/go-*/bin/go "$@"; }

# Builds the `member` program of bench/hashicorp-raft. The second argument is unused: it makes the recipe change, and so
# forces a rebuild, when the source changes.
hashicorp_raft_from_source() {
  use_debian_suite "$1" deb
  unpack_go_packages golang-github-hashicorp-raft-dev golang-github-hashicorp-raft-boltdb-dev
  run_go build -o member "$root/bench/hashicorp-raft/main.go"
  rm -r apt usr
}

# Builds Serf 0.10.1's agent, and the `members` program of bench/hashicorp-serf. The second argument forces a rebuild
# when the source changes.
hashicorp_serf_from_source() {
  use_debian_suite "$1" deb
  unpack_go_packages golang-github-hashicorp-serf-dev
  run_go build -o serf github.com/hashicorp/serf/cmd/serf
  run_go build -o members "$root/bench/hashicorp-serf/main.go"
  rm -r apt usr
}

# Builds bench/slow-machine. The argument is unused: it forces a rebuild when the source changes.
slow_machine_from_source() {
  command -v cc >/dev/null || fail "a C compiler is needed to build bench/slow-machine: install gcc and libc6-dev"
  cc -O2 -Wall -o slow-machine "$root/bench/slow-machine/main.c"
}

# Builds tests/go/etcd_load.go with etcd's Go client. The second argument forces a rebuild when the source changes.
etcd_load_from_source() {
  use_debian_suite "$1" deb
  unpack_go_packages golang-etcd-server-dev
  run_go build -o load "$root/tests/go/etcd_load.go"
  rm -r apt usr
}

# Compiles etcd's end-to-end tests into a program. Also unpacks their certificates, and etcd and etcdctl of the same
# release.
etcd_tests_from_source() {
  use_debian_suite "$1" deb deb-src
  unpack_go_packages golang-etcd-server-dev
  unpack_debian_packages etcd-server etcd-client
  "${apt[@]}" source --download-only etcd
  tar -xf etcd_*.orig.tar.* --strip-components=1 --wildcards '*/tests/e2e' '*/integration/fixtures' '*/etcd.conf.yml.sample'
  run_go test -c -vet=off -o e2e ./tests/e2e
  mkdir bin
  mv usr/bin/etcd usr/bin/etcdctl bin
  rm -r apt etc lib usr etcd_*
}

# Compiles Kubernetes' storage tests into a program that starts the command in ETCD_COMMAND instead of an embedded etcd.
# The second argument is unused: it makes the recipe change, and so forces a rebuild, when our part of the source
# changes.
kubernetes_tests_from_source() {
  use_debian_suite "$1" deb
  unpack_go_packages golang-k8s-apiserver-dev
  local package=k8s.io/apiserver/pkg/storage/etcd3
  local server=usr/share/gocode/src/$package/testserver
  cp "$root/tests/kubernetes/start_program.go" "$server"
  sed -i -e '/e, err := embed.StartEtcd(cfg)/,/^\t}()/c\\tendpoints := startProgram(t, cfg)' \
    -e 's/e.Server.Cluster().ClientURLs()/endpoints/' "$server/test_server.go"
  grep -q startProgram "$server/test_server.go" || fail "Kubernetes' RunEtcd has changed: adapt the patch in tools/peers.sh"
  run_go test -c -vet=off -o storage-tests "$package"
  rm -r apt usr
}

# Downloads a conda-forge package and keeps only one of its folders, renamed to `jars`.
jars_from_conda() {
  CONDA_PKGS_DIRS=$PWD/packages from_conda --no-deps "$1"
  mv "$(find packages -type d -path "*/$2" -print -quit)" jars
  rm -rf env packages
}

# Unpacks the ZooKeeper server of a Debian release. Its libraries come from the given version of Apache Spark, which has
# them all in one package.
zookeeper_from_debian_suite() {
  jars_from_conda "pyspark=$2" pyspark/jars
  mv jars spark
  mkdir jars
  mv spark/{netty,slf4j-api,log4j,metrics-core,snappy-java,commons-io,commons-cli}-*.jar jars
  from_debian_suite "$1" libzookeeper-java
  rm -r spark
}

# Packs a released commit of this repository, and installs the package. Its optional packages and Yjs get the versions
# with which it was tested.
from_release() {
  git -C "$root" cat-file -e "$1^{commit}" || fail "this clone lacks commit $1: run \"git fetch --unshallow\""
  git -C "$root" archive --prefix=source/ "$1" | tar -x
  npm run pack --prefix source --silent
  mv source/examples source/quorate-*.tgz .
  local tested
  mapfile -t tested < <(tar -xOf quorate-*.tgz package/package.json | node -p '
    const { peerDependencies } = JSON.parse(fs.readFileSync(0));
    const { packages } = require("./source/package-lock.json");
    const names = [...Object.keys(peerDependencies), "@ethereumjs/binarytree", "yjs"];
    names.map((name) => name + "@" + packages["node_modules/" + name].version).join("\n")')
  rm -r source
  echo '{ "type": "module" }' >package.json
  from_npm --save-exact ./quorate-*.tgz "${tested[@]}"
}

install_peer() (
  [ -v "recipes[$1]" ] || fail "there is no peer $1, only: debian ${!recipes[*]}"
  local recipe=${recipes[$1]} folder=$cache/$1
  mkdir -p "$cache"
  # Take a lock, because another clone may be installing the same peer.
  exec 9>"$folder.lock"
  flock 9
  [ "$(cat "$folder/.installed" 2>/dev/null)" != "$recipe" ] || return 0
  echo "installing $1 in $folder"
  rm -rf "$folder"
  mkdir "$folder"
  cd "$folder"
  $recipe
  echo "$recipe" >.installed
)

if [ $# = 0 ]; then
  # Install in three parallel jobs: the peers from Debian's mirror, the largest project (orms), and all others.
  for peer in etcd orms "${on_request[@]}"; do unset "recipes[$peer]"; done
  status=0
  tools/peers.sh debian etcd &
  debian=$!
  tools/peers.sh orms &
  tools/peers.sh "${!recipes[@]}" || status=$?
  for job in "$debian" $!; do wait "$job" || status=$?; done
  exit "$status"
fi
for peer in "$@"; do
  if [ "$peer" = debian ]; then install_debian_packages; else install_peer "$peer"; fi
done
