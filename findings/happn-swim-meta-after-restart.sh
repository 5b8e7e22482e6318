#!/bin/sh
# Software:  happn-swim 1.0.3 (npm), a fork of the SWIM library `swim`
# Expected:  Members receive the current `meta` of each node, and an update event when it changes (README).
# Seen:      A node restarts at the same address with a new `meta` before its failure is detected. The join succeeds,
#            but the other member still has the old `meta` 40 protocol periods later and emits no event. After a restart
#            that follows the detection, the new `meta` arrives.
# Cause:     The restarted node has incarnation 0 again. The other member drops its announcement as not newer, and the
#            node raises its incarnation only for a higher one or a suspicion, not for a different `meta`.
# Hurts:     After a quick restart, members keep using the old service port, version or role of the node.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund happn-swim@1.0.3

cat >try.cjs <<'END'
const dgram = require("node:dgram");
const { setTimeout: sleep } = require("node:timers/promises");
const Swim = require("happn-swim");

// The library has no option for the listening address; this keeps it on loopback.
const { bind } = dgram.Socket.prototype;
dgram.Socket.prototype.bind = function (port, callback) {
  return bind.call(this, port, "127.0.0.1", callback);
};

function start(port, meta, seeds) {
  const timing = { interval: 50, pingTimeout: 1000, pingReqTimeout: 1000, joinTimeout: 5000 };
  const node = new Swim({ local: { host: `127.0.0.1:${port}`, meta }, ...timing });
  return new Promise((resolve, reject) => node.bootstrap(seeds, (error) => (error ? reject(error) : resolve(node))));
}

async function restart(name, port, afterDetection) {
  const seed = await start(port, {}, []);
  const old = await start(port + 1, { version: 1 }, [seed.whoami()]);
  old.leave();
  if (afterDetection) await sleep(4000);
  let events = 0;
  seed.on(Swim.EventType.Update, () => events++);
  await start(port + 1, { version: 2 }, [seed.whoami()]);
  await sleep(2000);
  const version = seed.members()[0]?.meta.version;
  console.log(name, { version, anyEvent: events > 0 });
  return { version, events };
}

async function main() {
  const slow = await restart("slow restart: ", 27410, true);
  const quick = await restart("quick restart:", 27420, false);
  process.exit(slow.version === 2 && quick.version === 1 && quick.events === 0 ? 0 : 1);
}
main();
END
timeout 60 node --no-deprecation try.cjs
