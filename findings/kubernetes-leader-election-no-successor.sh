#!/bin/sh
# Software:  @codedependant/kubernetes-leader-election 1.0.1 (npm), kube-apiserver 1.34.3, etcd 3.4.16 (conda-forge)
# Expected:  When a lease expires, the election starts again (README, `lease_duration_sec`).
# Seen:      A leader and a follower run for eight seconds with a lease of four, and then the leader's process is
#            killed. Four lease durations later the follower is still not the leader. An elector that starts at that
#            point acquires the lease at once.
# Cause:     A follower makes three attempts within one lease duration of its start. Later it tries only when the lease
#            object is deleted, and expiry does not delete the object.
# Hurts:     Standby replicas never take over. The leader's work stops until another process is started.
set -eu
dir=$(mktemp -d)
servers=
trap 'kill -9 $servers 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @codedependant/kubernetes-leader-election@1.0.1 @kubernetes/client-node@1.4.0
micromamba create -q -y -p "$dir/server" -c conda-forge kubernetes-server=1.34.3 etcd=3.4.16 >/dev/null
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
client=http://127.0.0.1:$(free_port)
peer=http://127.0.0.1:$(free_port)
port=$(free_port)
server/bin/etcd --data-dir=data --listen-client-urls="$client" --advertise-client-urls="$client" \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" 2>etcd.log &
servers=$!
token=$(node -p 'crypto.randomUUID()')
echo "$token,elector,1" >tokens.csv
openssl genrsa -out accounts.key 2048 2>/dev/null
server/bin/kube-apiserver --etcd-servers="$client" --bind-address=127.0.0.1 --advertise-address=127.0.0.1 \
  --secure-port="$port" --cert-dir=certs --endpoint-reconciler-type=none --token-auth-file=tokens.csv \
  --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key \
  --service-account-issuer=test 2>api.log &
servers="$servers $!"
cat >config <<END
clusters: [{ name: test, cluster: { server: "https://127.0.0.1:$port", certificate-authority: certs/apiserver.crt } }]
users: [{ name: test, user: { token: "$token" } }]
contexts: [{ name: test, context: { cluster: test, user: test } }]
current-context: test
END

cat >try.cjs <<'END'
const { fork } = require("node:child_process");
const { once } = require("node:events");
const { setTimeout: sleep } = require("node:timers/promises");
const { CoreV1Api, KubeConfig } = require("@kubernetes/client-node");
const { Elector, EVENTS } = require("@codedependant/kubernetes-leader-election");

function start(identity) {
  const elector = new Elector({ identity, renew_interval_ms: 500, lease_duration_sec: 4, auto_close: false });
  elector.start();
  return elector;
}
async function serverIsReady() {
  try {
    const config = new KubeConfig();
    config.loadFromDefault();
    return Boolean(await config.makeApiClient(CoreV1Api).readNamespace({ name: "default" }));
  } catch {
    return false;
  }
}
async function run() {
  while (!(await serverIsReady())) await sleep(500);
  const leader = fork(__filename, ["leader"]);
  await once(leader, "message");
  const follower = start("follower");
  await sleep(8000);
  leader.kill("SIGKILL");
  await sleep(16_000);
  const lease = await follower.getLease();
  const seen = {
    holder: lease.spec.holderIdentity,
    expired: follower.leaseExpired(lease),
    followerLeads: follower.current_leader,
  };
  const control = start("new");
  await sleep(1500);
  console.log({ ...seen, newElectorLeads: control.current_leader });
  process.exit(seen.holder === "leader" && seen.expired && !seen.followerLeads && control.current_leader ? 0 : 1);
}
if (process.argv[2]) start("leader").once(EVENTS.LEADERSHIP_ACQUIRED, () => process.send("elected"));
else run();
END
KUBECONFIG=$dir/config KUBERNETES_SERVICE_HOST=127.0.0.1 timeout 90 node try.cjs
