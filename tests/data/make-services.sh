#!/usr/bin/env bash
# Makes earlier-services.tar.gz for upgrade-services.long.test.ts: the data directories of three nodes with the services
# other than etcd, written by an earlier commit. Needs the history of the repository.
# tools/earlier-release.sh chooses that commit.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$here/../.."
bash tools/peers.sh earlier
cd "$(node --input-type=module -e 'console.log((await import("@quorate/testkit/peers/installed")).PEERS)')/earlier"

# Checkpoints are written soon, so that the directories contain checkpoints and logs.
node dist/quorate.js up --data-dir "$work/data" --port-base 27000 \
  --services zookeeper,chubby,documents --checkpoint-bytes 65536 >"$work/log" 2>&1 &
up=$!
until curl --silent --fail 127.0.0.1:27000/health >/dev/null; do sleep 0.5; done

# The clients are those of this clone.
cd "$here/../.."
node --input-type=module <<'END'
import { execFileSync } from "node:child_process";
import { connect } from "quorate";
import { Chubby } from "quorate/chubby";

const quorate = (input, ...words) =>
  execFileSync(process.execPath, ["dist/quorate.js", ...words, "--port-base", "27000"], { input });
const endpoints = ["127.0.0.1:27000", "127.0.0.1:27020", "127.0.0.1:27040"];
const zookeeper = connect("zookeeper://127.0.0.1:27003");
const cell = new Chubby({ endpoints });
let text = "";

/** Uses each service. The sessions stay open. */
async function write(name) {
  await zookeeper.put(`config/${name}`, name);
  await (await zookeeper.lease({ ttlMs: 30_000 })).put(`nodes/${name}`, name);
  await new Promise((held) => zookeeper.lock(name, () => new Promise(() => held())));
  await cell.open(`/config/${name}`, { create: "may", contents: name });
  await cell.open(`/nodes/${name}`, { create: "may", isEphemeral: true, contents: name });
  await cell.lock(`/locks/${name}`);
  quorate((text += `${name}\n`), "documents", "import", "notes", "--text", "text");
}

/** Writes so much that each group has a checkpoint. */
async function pad() {
  const padding = "x".repeat(100_000);
  await zookeeper.put("padding", padding);
  await cell.open("/padding", { create: "may", contents: padding });
  quorate(padding, "documents", "import", "padding", "--text", "text");
}

await write("checkpoint");
await pad();
await write("log");
process.exit();
END

kill "$up"
wait "$up"
rm -f "$work"/data/*.log
tar --sparse --owner=0 --group=0 -C "$work/data" -czf "$here/earlier-services.tar.gz" .
