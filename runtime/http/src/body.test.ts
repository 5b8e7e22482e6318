import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { PassThrough } from "node:stream";
import { test } from "node:test";

import { readJson } from "./body.ts";

/** A request with a body that the test writes. Resolves to the status of its refusal, or 200. */
function begin(): { readonly body: PassThrough; readonly status: Promise<number> } {
  const headers = { "content-type": "application/json" };
  const body = Object.assign(new PassThrough(), { headers });
  // The cast is safe because the stream has all the parts of a request that `readJson` uses.
  const read = readJson(body as unknown as IncomingMessage, 1 << 30);
  return { body, status: read.then((each) => ("refusal" in each ? each.refusal.status : 200)) };
}

function statusOf(text: string): Promise<number> {
  const { body, status } = begin();
  body.end(text);
  return status;
}

test("a body with too many values is not parsed", async () => {
  assert.equal(await statusOf(`[${"0,".repeat(200_000)}0]`), 413);
  assert.equal(await statusOf(`"${"0,".repeat(200_000)}"`), 200);
});

test("bodies that have arrived in part share a limit, and have a deadline", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const part = Buffer.alloc(4 << 20);
  const requests = Array.from({ length: 70 }, begin);
  for (const { body } of requests) body.write(part);
  assert.equal(await statusOf("[]"), 200);
  const pending = Promise.resolve(0);
  assert.equal(await Promise.race([requests.at(-1)!.status, pending]), 503);
  t.mock.timers.tick(10_000);
  assert.equal(await requests[0]!.status, 408);
  assert.equal(await statusOf(`"${"x".repeat(5 << 20)}"`), 200);
});
