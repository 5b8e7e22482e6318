#!/bin/sh
# Software:  serf 0.9.4 (Debian 12)
# Expected:  What the handler of a query prints is the answer of its node. If it is too long, it is cut off, or the
#            sender of the query gets an error.
# Seen:      An answer of 900 bytes arrives, one of 1000 bytes does not, and nothing tells the sender: the node
#            acknowledges the query, so it looks like a handler without output. Only the log of the node has a
#            warning.
# Hurts:     A query that collects disks, versions or processes loses exactly the nodes that have most to report, and
#            the list looks complete.
set -eu
dir=$(mktemp -d)
agent=
trap 'kill $agent 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'serf=0.9.4*'
dpkg -x serf*.deb .
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }

# The handler prints as many bytes as the payload of the query says.
cat >report.sh <<'END'
#!/bin/sh
read -r length
head -c "$length" /dev/zero | tr '\0' x
END
chmod +x report.sh
export SERF_RPC_ADDR="127.0.0.1:$(free_port)"
usr/bin/serf agent -node=n1 -bind="127.0.0.1:$(free_port)" -rpc-addr="$SERF_RPC_ADDR" \
  -event-handler="query:report=$dir/report.sh" >agent.log &
agent=$!
for _ in 1 2 3 4 5 6 7 8 9 10; do
  sleep 1
  usr/bin/serf members >/dev/null 2>&1 && break
done

for length in 900 1000; do
  echo "answer of $length bytes:"
  usr/bin/serf query -timeout=2s report $length | cut -c1-60 | tee "$length.log"
done
grep 'exceeds limit' agent.log
grep -q 'Total Responses: 1' 900.log && grep -q 'Total Responses: 0' 1000.log && grep -q 'Total Acks: 1' 1000.log
