#!/bin/sh
# Software:  agenda 6.2.6, @agendajs/redis-backend 3.0.7 (npm), Redis 7.0.15 (Debian 12)
# Expected:  `every` keeps one job of a name however often it is called, so each instance can call it when it starts (the
#            README in the repository of Agenda). That of the backend describes an upsert, and several instances on one Redis.
# Seen:      Two instances call `every` at the same time and get two jobs, which both run in each period. A later call
#            with another interval changes one of them, and the other keeps the old interval.
# Cause:     The backend reads the key of the name and writes it four commands later, without a transaction.
# Hurts:     If replicas start together when a recurring job is new, it runs twice in each period from then on. Restarts
#            do not repair this.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund agenda@6.2.6 @agendajs/redis-backend@3.0.7
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
LD_LIBRARY_PATH=usr/lib/x86_64-linux-gnu usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!
sleep 1

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { RedisBackend } from "@agendajs/redis-backend";
import { Agenda } from "agenda";

const runs = { "in turn": 0, together: 0 };
async function instance() {
  const agenda = new Agenda({ backend: new RedisBackend({ connectionString: `redis://127.0.0.1:${process.argv[2]}` }) });
  for (const name in runs) agenda.define(name, async () => void runs[name]++);
  await agenda.start();
  return agenda;
}
const instances = [await instance(), await instance()];
for (const agenda of instances) await agenda.every("1 hour", "in turn");
await Promise.all(instances.map((agenda) => agenda.every("1 hour", "together")));
await sleep(8000);
console.log("runs in the first period:", runs);
for (const agenda of instances) await agenda.stop();

const restarted = await instance();
await restarted.every("2 hours", "together");
const intervals = (await restarted.queryJobs({ name: "together" })).jobs.map((job) => job.repeatInterval).sort();
console.log("jobs after a restart with a new interval:", intervals);
process.exit(runs["in turn"] === 1 && runs.together === 2 && `${intervals}` === "1 hour,2 hours" ? 0 : 1);
END
timeout 60 node try.mjs "$port"
