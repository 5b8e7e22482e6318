#!/bin/sh
# Software:  etcd 3.4.23 (Debian 12)
# Expected:  `--force-new-cluster` makes a cluster of one member from its data (help of the flag). A member that is added
#            afterwards has the same keys and revisions, as all members of a cluster do.
# Seen:      Three puts are acknowledged, and a second later all members are killed. One is forced, and an empty member
#            is added. The forced member has the third key and the added one does not. Both accept further writes, under
#            revisions that differ by one. After a stop with SIGTERM they agree.
# Cause:     The commit index in the WAL of a killed member is behind its database. The flag discards the entries after
#            this index, but the database keeps their effect. The added member builds its state from the shortened log.
# Hurts:     After the recovery from a lost majority, a linearizable read finds an acknowledged key on one member and
#            not on the other. Clients get no error.
set -eu
dir=$(mktemp -d)
servers=
trap 'kill -KILL $servers 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'etcd-server=3.4.23*' 'etcd-client=3.4.23*'
for package in *.deb; do dpkg -x "$package" .; done
# Three addresses for clients, then three for peers.
python3 -c 'import socket
for s in [socket.create_server(("127.0.0.1", 0)) for _ in range(6)]: print("http://%s:%d" % s.getsockname())' >urls
client() { sed -n "$1p" urls; }
peer() { sed -n "$(($1 + 3))p" urls; }
start() {
  usr/bin/etcd --name="m$1" --data-dir="data$1" --listen-client-urls="$(client "$1")" \
    --advertise-client-urls="$(client "$1")" --listen-peer-urls="$(peer "$1")" \
    --initial-advertise-peer-urls="$(peer "$1")" "$2" ${3:-} 2>>"server$1.log" &
  servers="$servers $!"
}
stop() { kill "-$1" $servers; wait; servers=; }
ctl() { endpoint=$(client "$1"); shift; usr/bin/etcdctl --endpoints="$endpoint" "$@"; }
ready() {
  for _ in $(seq 30); do ctl "$1" get ready >/dev/null 2>&1 && return; sleep 1; done
  return 1
}
state() {
  ctl "$1" get '' --prefix -w fields | awk '/"Revision"/ { printf "%s", $3 } /"Key"/ { printf " %s", $3 }' | tr -d '"'
}

recover() {
  rm -rf data1 data2 data3
  for member in 1 2 3; do start $member --initial-cluster="m1=$(peer 1),m2=$(peer 2),m3=$(peer 3)"; done
  for member in 1 2 3; do ready $member; done
  sleep 1
  for key in a b c; do ctl 1 put $key value >/dev/null; done
  sleep 1
  stop "$1"
  rm -rf data2 data3
  start 1 --force-new-cluster
  ready 1
  ctl 1 member add m2 --peer-urls="$(peer 2)" >/dev/null
  start 2 --initial-cluster="m1=$(peer 1),m2=$(peer 2)" --initial-cluster-state=existing
  ready 2
  ctl 2 put later value >/dev/null
  seen="forced: $(state 1), added: $(state 2)"
  echo "revision and keys after SIG$1: $seen"
  stop KILL
}

recover TERM
[ "$seen" = "forced: 5 a b c later, added: 5 a b c later" ]
recover KILL
grep -o 'discarding.*' server1.log
[ "$seen" = "forced: 5 a b c later, added: 4 a b later" ]
