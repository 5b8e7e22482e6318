#!/bin/sh
# Software:  ZooKeeper 3.8.0 (Debian 12; installed if missing, needs root)
# Expected:  With reconfigEnabled=true a server moves the lines server.N to a dynamic file, and all other keys of zoo.cfg
#            keep their values.
# Seen:      A value with a backslash, correctly written as two, is right at the first start and wrong at the second:
#            dataLogDir changes from log\a to loga. The key clientPortListenBacklog is gone.
# Cause:     The server reads the file as Java properties, but writes the values back without escapes. It omits all keys
#            that begin with clientPort if its own line has the port for clients.
# Hurts:     The file changes without a reconfig or an edit, and the effect waits for a restart. Passwords of key stores
#            are written in the same way.
set -eu
dir=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || kill "$pid" 2>/dev/null; wait; rm -rf "$dir"' EXIT
cd "$dir"
dpkg -s zookeeper >/dev/null 2>&1 || apt-get install -qqy "zookeeper=3.8.0*" >/dev/null
set -- $(python3 -c 'import socket; print(*[s.getsockname()[1] for s in [socket.create_server(("127.0.0.1", 0)) for _ in "123"]])')
port=$3
mkdir data
echo 1 >data/myid
cat >zoo.cfg <<END
tickTime=500
initLimit=10
syncLimit=5
standaloneEnabled=false
reconfigEnabled=true
admin.enableServer=false
4lw.commands.whitelist=conf
dataDir=$dir/data
dataLogDir=$dir/log\\\\a
clientPortListenBacklog=77
server.1=127.0.0.1:$1:$2;127.0.0.1:$port
END

# Starts the server, writes two of its settings to a file, and stops it.
settings() {
  java -Xmx128m -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.server.quorum.QuorumPeerMain "$dir/zoo.cfg" >>server.log 2>&1 &
  pid=$!
  for _ in $(seq 60); do
    sleep 1
    timeout 2 bash -c "exec 3<>/dev/tcp/127.0.0.1/$port; echo conf >&3; cat <&3" >conf 2>/dev/null || true
    if grep -q '^dataDir=' conf && grep -q '^dynamicConfigFile=' zoo.cfg; then break; fi
  done
  kill "$pid"
  wait "$pid" || true
  pid=
  grep -o -e '/log.*a/version-2' -e '^clientPortListenBacklog=.*' conf | tr '\n' ' ' >"$1"
  printf '%s start: %s\n' "$1" "$(cat "$1")"
}
settings first
settings second
[ "$(cat first)" = '/log\a/version-2 clientPortListenBacklog=77 ' ]
[ "$(cat second)" = '/loga/version-2 clientPortListenBacklog=-1 ' ]
