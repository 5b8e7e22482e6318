#!/bin/sh
# Software:  nats-jobs 0.3.0, nats 2.29.3 (npm), NATS server 2.9.10 (Debian 12)
# Expected:  A job that succeeds is not repeated while the worker and its connection are healthy. `autoExtendAckTimeout`,
#            which is on by default, prevents a redelivery during long work.
# Seen:      One worker with the default `batch` and deadline of 10 s gets eight jobs of 2 s each. The last ones run twice,
#            although each run succeeds and is acknowledged. With `batch: 1` the same happens for fourteen jobs.
# Cause:     The worker pulls jobs every second also while it is busy, and runs them one at a time. It extends the deadline
#            only for the running job, so the server delivers the waiting ones again. Those copies stay in the queue of the
#            worker.
# Hurts:     A backlog of more than 10 s repeats jobs without any fault, and the repetitions lengthen the backlog.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund nats-jobs@0.3.0 nats@2.29.3
apt-get download -qq -o APT::Sandbox::User=root 'nats-server=2.9.10*'
dpkg -x nats-server*.deb .
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/sbin/nats-server --jetstream --store_dir data --addr 127.0.0.1 --port "$port" 2>server.log &
server=$!
sleep 2

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "nats";
import { jobProcessor } from "nats-jobs";

const options = { servers: `127.0.0.1:${process.argv[2]}` };
const publisher = (await connect(options)).jetstream();
async function work(stream, count, settings) {
  const runs = Array(count).fill(0);
  const perform = (message) => sleep(2000).then(() => void runs[Number(message.string())]++);
  (await jobProcessor(options)).start({ stream, filterSubject: stream, perform, ...settings });
  await sleep(1000);
  for (let job = 0; job < count; job++) await publisher.publish(stream, `${job}`);
  await sleep(45_000);
  console.log(`${count} jobs with`, settings, `runs of each: ${runs}`);
  return Math.min(...runs) === 1 ? Math.max(...runs) : 0;
}
const [few, many, single] = await Promise.all([work("FEW", 3, {}), work("MANY", 8, {}), work("SINGLE", 14, { batch: 1 })]);
process.exit(few === 1 && many > 1 && single > 1 ? 0 : 1);
END
timeout 90 node try.mjs "$port"
