#!/bin/sh
# Software:  serf 0.9.4 (Debian 12)
# Expected:  `serf query -tag role=web restart` reaches the nodes that `serf members -tag role=web` lists. Both
#            options take a regular expression for the tag; by its help, that of `members` has to match the whole
#            value.
# Seen:      The query also runs on nodes with role=webcache: there the expression may match any part of the value.
#            `-tag 'role=^web$'` reaches only the nodes meant.
# Hurts:     Checking the target with `members` first does not help: a restart or a cleanup runs on other machines,
#            too.
set -eu
dir=$(mktemp -d)
trap 'kill $agents 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
agents=
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'serf=0.9.4*'
dpkg -x serf*.deb .
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }

gossip=$(free_port)
rpc=$(free_port)
usr/bin/serf agent -node=n1 -tag role=web -bind="127.0.0.1:$gossip" -rpc-addr="127.0.0.1:$rpc" >n1.log &
agents=$!
usr/bin/serf agent -node=n2 -tag role=webcache -bind="127.0.0.1:$(free_port)" -rpc-addr="127.0.0.1:$(free_port)" \
  -retry-join="127.0.0.1:$gossip" -retry-interval=1s >n2.log &
agents="$agents $!"
export SERF_RPC_ADDR="127.0.0.1:$rpc"
for _ in 1 2 3 4 5 6 7 8 9 10; do
  sleep 1
  test "$(usr/bin/serf members -status=alive 2>/dev/null | wc -l)" = 2 && break
done

echo "members -tag role=web:"
usr/bin/serf members -tag role=web | tee members
echo "query -tag role=web:"
usr/bin/serf query -tag role=web -timeout=2s restart | tee reached
echo "query -tag 'role=^web$':"
usr/bin/serf query -tag 'role=^web$' -timeout=2s restart | tee anchored
test "$(wc -l <members)" = 1
grep -q "Ack from 'n2'" reached
! grep -q "Ack from 'n2'" anchored
