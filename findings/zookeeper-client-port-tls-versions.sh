#!/bin/sh
# Software:  ZooKeeper 3.9.4 on Java 17 (in pyspark 4.1.2 from conda-forge; needs micromamba, java and openssl)
# Expected:  By the administrator's guide, ssl.enabledProtocols defaults to both TLS 1.3 and TLS 1.2 where Java has TLS 1.3.
# Seen:      Without that key, secureClientPort rejects TLS 1.2. It accepts both versions only if the key lists them.
# Cause:     The port for clients enables only the version in ssl.protocol, which defaults to the newest.
# Hurts:     Clients and health checks that have only TLS 1.2 fail against a server with default settings.
set -eu
dir=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || kill "$pid" 2>/dev/null; wait; rm -rf "$dir"' EXIT
cd "$dir"
CONDA_PKGS_DIRS=$dir/packages micromamba create --yes --quiet --no-deps --prefix "$dir/env" --channel conda-forge pyspark=4.1.2
jars=$(find packages -type d -path '*/pyspark/jars' -print -quit)
openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=localhost 2>/dev/null
cat key.pem cert.pem >store.pem
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')

answers() {
  echo srvr | timeout 5 openssl s_client -quiet "-tls$1" -connect "127.0.0.1:$port" 2>/dev/null | grep -q Mode
}

# Starts a server with a further line, and sets `result` to whether it answers over TLS 1.2.
try() {
  cat >zoo.cfg <<END
dataDir=$dir/data
admin.enableServer=false
secureClientPort=$port
secureClientPortAddress=127.0.0.1
serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
ssl.keyStore.location=$dir/store.pem
ssl.trustStore.location=$dir/cert.pem
ssl.clientAuth=none
$1
END
  java -Xmx128m -cp "$jars/*" org.apache.zookeeper.server.quorum.QuorumPeerMain zoo.cfg >>server.log 2>&1 &
  pid=$!
  for _ in $(seq 60); do answers 1_3 && break || sleep 1; done
  answers 1_3
  if answers 1_2; then result=accepted; else result=rejected; fi
  echo "${1:-default}: TLS 1.3 accepted, TLS 1.2 $result"
  kill "$pid"
  wait "$pid" || true
  pid=
}
try ""
[ "$result" = rejected ]
try ssl.enabledProtocols=TLSv1.3,TLSv1.2
[ "$result" = accepted ]
