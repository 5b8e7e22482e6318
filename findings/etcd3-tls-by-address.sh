#!/bin/sh
# Software:  etcd3 1.1.2 with @grpc/grpc-js 1.14.7, etcd 3.4.23 (Debian 12), Node 22.22.3 and 26.10.0
# Expected:  A client reaches https://127.0.0.1 if the member's certificate names that address, as etcd's guides set it up.
# Seen:      It does on Node 22. On Node 26, every call fails with "No connection established", and the last error is
#            "Setting the TLS ServerName to an IP address is not permitted". With the channel option
#            grpc.ssl_target_name_override and a DNS name of the certificate, it works there too.
# Cause:     grpc-js passes the target's host as the TLS server name, also if it is an address. Node used to warn about
#            that, and now refuses it.
# Hurts:     Most etcd clusters list their members by address. An application loses its cluster when Node is upgraded.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'etcd-server=3.4.23*'
dpkg -x ./*.deb .
npm install --silent --prefix . etcd3@1.1.2 @grpc/grpc-js@1.14.7
for version in 22.22.3 26.10.0; do micromamba create -qy -p "$dir/$version" -c conda-forge "nodejs=$version" >/dev/null; done
openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=etcd \
  -addext subjectAltName=IP:127.0.0.1,DNS:etcd.test 2>/dev/null
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
client=https://127.0.0.1:$(free_port)
peer=http://127.0.0.1:$(free_port)
usr/bin/etcd --data-dir=data --listen-client-urls="$client" --advertise-client-urls="$client" --cert-file=cert.pem --key-file=key.pem \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" 2>server.log &
server=$!
curl -sf --cacert cert.pem --retry 30 --retry-all-errors --retry-delay 1 "$client/health" >/dev/null
cat >put.js <<'JS'
const [hosts, name] = process.argv.slice(2);
const client = new (require("etcd3").Etcd3)({
  hosts,
  credentials: { rootCertificate: require("fs").readFileSync("cert.pem") },
  grpcOptions: name ? { "grpc.ssl_target_name_override": name } : {},
});
client.put("a").value("1").then(() => "written", (error) => /ServerName to an IP address/.test(error.message) ? "refused" : error.message)
  .then((result) => { console.log(result); process.exit(); });
JS
put() { "$1/bin/node" --no-deprecation put.js "$client" ${2:-}; }
seen="Node 22: $(put 22.22.3); Node 26: $(put 26.10.0); Node 26 with a name: $(put 26.10.0 etcd.test)"
echo "$seen"
[ "$seen" = "Node 22: written; Node 26: refused; Node 26 with a name: written" ]
