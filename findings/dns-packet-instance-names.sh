#!/bin/sh
# Software:  dns-packet 5.6.1 (npm; under multicast-dns and bonjour-service), dnspython 2.3.0 (Debian 12)
# Expected:  The name that a browser of services receives can be used to look the service up: RFC 6763 (4.3) lets the
#            names of instances contain dots, e.g. a version or the name of a host, as one label.
# Seen:      The service "db1.example.com" of type _raft._tcp is announced. dns-packet reads the name without escaping
#            its dots and sends a query for another name, with the instance split into three labels.
# Hurts:     Services named after hosts appear in the list and cannot be resolved; `db1` works in every test.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund dns-packet@5.6.1
apt-get download -qq -o APT::Sandbox::User=root 'python3-dnspython=2.3.0*'
dpkg -x python3-dnspython*.deb .

cat >announce.py <<'END'
import dns.message, dns.name, dns.rrset
instance = dns.name.Name([b"db1.example.com", b"_raft", b"_tcp", b"local", b""])
answer = dns.message.Message()
answer.answer.append(dns.rrset.from_text("_raft._tcp.local.", 120, "IN", "PTR", str(instance)))
print(answer.to_wire().hex())
END
cat >browse.cjs <<'END'
const packet = require("dns-packet");
const [{ data: name }] = packet.decode(Buffer.from(process.argv[2], "hex")).answers;
console.log(packet.encode({ type: "query", questions: [{ type: "SRV", name }] }).toString("hex"));
END
cat >receive.py <<'END'
import dns.message, sys
for text, wire in zip(("announced:", "asked for:"), sys.argv[1:]):
    message = dns.message.from_wire(bytes.fromhex(wire))
    name = message.answer[0][0].target if message.answer else message.question[0].name
    print(text, [label.decode() for label in name.labels[:-1]])
END
export PYTHONPATH=usr/lib/python3/dist-packages
announced=$(python3 announce.py)
python3 receive.py "$announced" "$(node browse.cjs "$announced")" | tee seen
grep -q "announced: \['db1.example.com', '_raft'" seen && grep -q "asked for: \['db1', 'example', 'com', '_raft'" seen
