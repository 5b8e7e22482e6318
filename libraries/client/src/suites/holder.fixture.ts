/**
 * A lock holder for tests: `node holder.fixture.js ENDPOINTS first|second FILE`. The first holder blocks its event loop
 * until the second has taken the lock and created FILE. Then it tries to write once more.
 */

import { existsSync, writeFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

import { connect, type Lock, QuorateError } from "../index.ts";

const [endpoints, name = "", file = ""] = process.argv.slice(2);
const isFirst = name === "first";
const q = connect(endpoints);

async function work(lock: Lock): Promise<void> {
  await lock.put("owner", name);
  if (isFirst) {
    // Block the event loop, so that no timers or sockets are served.
    const never = new Int32Array(new SharedArrayBuffer(4));
    while (!existsSync(file)) Atomics.wait(never, 0, 0, 50);
  } else {
    writeFileSync(file, "");
    while ((await q.get("refused")) === undefined) await pause(20);
  }
  await lock.put("owner", name);
}

try {
  await q.lock("door", work, { ttlMs: isFirst ? 2000 : 30_000 });
  console.log("wrote");
} catch (error) {
  if (!(error instanceof QuorateError)) throw error;
  console.log(error.code, error.outcome);
  await q.put("refused", "yes");
}
await q.close();
