#!/usr/bin/env bash
# Makes earlier-release.tar.gz for upgrade.clients.test.ts: the data directories of three nodes, written by an earlier
# commit, and in hash.json what `etcdctl endpoint hashkv` said about them. Needs the history of the repository.
# tools/earlier-release.sh chooses that commit.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$here/../.."
bash tools/peers.sh earlier etcd
cd "$(node --input-type=module -e 'console.log((await import("@quorate/testkit/peers/installed")).PEERS)')/earlier"
PATH=$PWD/../etcd/usr/bin:$PATH

# Checkpoints are written soon, so that the directories contain checkpoints and logs.
node dist/quorate.js up --data-dir "$work/data" --port-base 27000 --services etcd \
  --checkpoint-bytes 65536 >"$work/log" 2>&1 &
up=$!
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=127.0.0.1:27002,127.0.0.1:27022,127.0.0.1:27042
until etcdctl put first 1 >/dev/null 2>&1; do sleep 0.5; done
large=$(head -c 5000 /dev/zero | tr '\0' x)
for i in $(seq 60); do etcdctl put "config/$((i % 7))" "value $i $large" >/dev/null; done
etcdctl del config/3 >/dev/null
etcdctl compact 20 >/dev/null
lease=$(etcdctl lease grant 1000000000 | sed 's/lease \(\w*\) .*/\1/')
etcdctl put session open --lease="$lease" >/dev/null
etcdctl endpoint hashkv -w json >"$work/data/hash.json"
kill "$up"
wait "$up"
rm -f "$work"/data/*.log
tar --sparse --owner=0 --group=0 -C "$work/data" -czf "$here/earlier-release.tar.gz" .
