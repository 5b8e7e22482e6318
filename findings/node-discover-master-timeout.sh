#!/bin/sh
# Software:  @dashersw/node-discover 1.0.6 (npm), discovery and election of a master over UDP
# Expected:  A master counts as dead when it has not been seen for `masterTimeout` (README), here 60 s.
# Seen:      The master sends nothing for a while. Another node promotes itself after about 1.5 s, which is
#            `nodeTimeout` and at most two checks. Both are masters then.
# Cause:     The check deletes the master from the table after `nodeTimeout`, so the longer timeout counts only once.
# Hurts:     The option that should let a master survive a pause or a short network fault gives no such protection.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @dashersw/node-discover@1.0.6

cat >try.mjs <<'END'
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import Discover from "@dashersw/node-discover";

const probe = createSocket("udp4").bind(0);
await once(probe, "listening");
const { port } = probe.address();
probe.close();

const timeouts = { helloInterval: 100, checkInterval: 300, nodeTimeout: 1000, masterTimeout: 60_000 };
const start = (address, unicast, weight) =>
  new Discover({ ...timeouts, port, address, unicast, weight, ignoreProcess: false });
const first = start("127.0.0.2", "127.0.0.3", 2);
await once(first, "promotion");
const second = start("127.0.0.3", "127.0.0.2", 1);
await sleep(3000);
const before = [first.me.isMaster, second.me.isMaster];

first.broadcast.send = () => {}; // The network drops the packets of the master.
const since = Date.now();
await Promise.race([once(second, "promotion"), sleep(10_000)]);
const after = [first.me.isMaster, second.me.isMaster];
console.log({ "masters before": before, "masters after": after, "silence in ms": Date.now() - since });
process.exit(String(before) === "true,false" && String(after) === "true,true" ? 0 : 1);
END
timeout 70 node try.mjs
