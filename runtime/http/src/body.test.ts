import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { PassThrough } from "node:stream";
import { test } from "node:test";

import { readJson } from "./body.ts";

/** A request with a body that the test writes. Resolves to the status of its refusal, or 200. */
function begin(): { readonly body: PassThrough; readonly status: Promise<number> } {
  const headers = { "content-type": "application/json" };
  const body = Object.assign(new PassThrough(), { headers });
  // The parts of a request that are used.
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
