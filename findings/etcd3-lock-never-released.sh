#!/bin/sh
# Software:  etcd3 1.1.2 (npm), etcd 3.4.23 (Debian 12)
# Expected:  `lock.do(job)` releases the lock when the job has finished (its description). A refused attempt changes
#            nothing.
# Seen:      `do` is called on a lock object while its previous job runs, and is refused. The job finishes and its `do`
#            resolves, but the key remains. After three times the TTL, and a further `release`, other clients are still
#            refused. With a new lock object for each attempt the key is removed.
# Cause:     Each attempt stores a new lease in the lock object, and `release` revokes only the latest one. The client
#            continues to renew the lease of the key.
# Hurts:     After one overlap of a periodic task with its previous run, no instance can run the task until that process
#            ends.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund etcd3@1.1.2
apt-get download -qq -o APT::Sandbox::User=root 'etcd-server=3.4.23*'
dpkg -x etcd-server*.deb .
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
client=http://127.0.0.1:$(free_port)
peer=http://127.0.0.1:$(free_port)
usr/bin/etcd --data-dir=data --listen-client-urls="$client" --advertise-client-urls="$client" \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" 2>server.log &
server=$!
sleep 3

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd3 } from "etcd3";

const [client, other] = [1, 2].map(() => new Etcd3({ hosts: process.argv[2] }));
const outcome = (attempt) => attempt.then(() => "done", (error) => error.constructor.name);
async function overlap(key, sameObject) {
  const lock = client.lock(key).ttl(2);
  let second;
  const first = await outcome(
    lock.do(async () => {
      second = await outcome((sameObject ? lock : client.lock(key).ttl(2)).do(() => {}));
    }),
  );
  await lock.release();
  await sleep(6000);
  const later = await outcome(other.lock(key).do(() => {}));
  console.log({ sameObject, first, second, later });
  return `${first} ${second} ${later}`;
}
const seen = [await overlap("a", false), await overlap("b", true)];
process.exit(`${seen}` === "done EtcdLockFailedError done,done EtcdLockFailedError EtcdLockFailedError" ? 0 : 1);
END
timeout 60 node try.mjs "$client"
