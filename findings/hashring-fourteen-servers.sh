#!/bin/sh
# Software:  hashring 3.2.0 (npm; the client `memcached` places its keys with it), uhashring 2.1 (Debian 12)
# Expected:  With one more server about 1/n of the keys move, all of them to the new one (consistent hashing), and
#            both packages find the same server for a key: both claim compatibility with ketama in their READMEs.
# Seen:      True with 13 servers, false with 14 (and with 7, 28, 49, 56 …). When the 14th joins, 375 of 20000 keys
#            move between servers that were there before, and the two packages then disagree on 405 keys.
# Cause:     1 / 14 * 40 * 14 is slightly less than 40 in floating point and is rounded down: each server loses four
#            of its 160 points.
# Hurts:     One more cache server costs valid entries on all others, and clients in Node and Python write one key to
#            two servers.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund hashring@3.2.0
apt-get download -qq -o APT::Sandbox::User=root 'python3-uhashring=2.1*'
dpkg -x python3-uhashring*.deb .

cat >python.py <<'END'
import json
from uhashring import HashRing
for count in (13, 14):
    ring = HashRing(["10.0.0.%d:11211" % (i + 1) for i in range(count)], hash_fn="ketama")
    json.dump([ring.get_node("key%d" % i) for i in range(20000)], open("%d.json" % count, "w"))
END
PYTHONPATH=usr/lib/python3/dist-packages python3 python.py

cat >node.cjs <<'END'
const HashRing = require("hashring");
const place = (count) => {
  const ring = new HashRing(Array.from({ length: count }, (_, i) => `10.0.0.${i + 1}:11211`));
  return Array.from({ length: 20000 }, (_, i) => ring.get(`key${i}`));
};
const differing = (a, b) => a.filter((server, i) => server !== b[i]).length;
const [twelve, thirteen, fourteen] = [place(12), place(13), place(14)];
const between = (before, after, joined) =>
  after.filter((server, i) => server !== before[i] && server !== joined).length;
const seen = {
  "13th joins: keys moved between old servers": between(twelve, thirteen, "10.0.0.13:11211"),
  "14th joins: keys moved between old servers": between(thirteen, fourteen, "10.0.0.14:11211"),
  "13 servers: keys on which Node and Python differ": differing(thirteen, require("./13.json")),
  "14 servers: keys on which Node and Python differ": differing(fourteen, require("./14.json")),
};
console.log(seen);
const [a, b, c, d] = Object.values(seen);
process.exit(a === 0 && b > 0 && c === 0 && d > 0 ? 0 : 1);
END
node node.cjs
