import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as otherEvents } from "node:timers/promises";

import { BlockBuilder, type Build } from "./block-builder.ts";

function start() {
  const events: string[] = [];
  let finish = (): void => {};
  const builder = new BlockBuilder({
    build: ({ timestamp }, signal) => {
      events.push(`begin ${timestamp}`);
      return new Promise((resolve, reject) => {
        finish = () => resolve(new Uint8Array());
        signal.addEventListener("abort", () => reject(signal.reason as Error));
      });
    },
    onBuilt: ({ timestamp }) => events.push(`built ${timestamp}`),
    onError: (error) => events.push(String(error)),
  });
  /** Calls the builder and then `resume`, as `ConsensusAdapter` does, and waits for the effects. */
  const after = async (call: () => void): Promise<void> => {
    call();
    builder.resume();
    await otherEvents();
  };
  return { builder, events, after, finish: () => finish() };
}

function wanted(timestamp: number, parent: string = "a"): Build {
  return { type: "build", parent, height: 5, timestamp, proposer: "", offenders: [] };
}

test("a slow build serves repeated requests, and begins again after a pause", async () => {
  const { builder, events, after, finish } = start();
  await after(() => builder.request(wanted(1)));
  await after(() => builder.request(wanted(2)));
  await after(() => builder.onHead(4));
  await after(() => builder.pause());
  await after(finish);
  assert.deepEqual(events, ["begin 1", "begin 1", "built 1"]);
});

test("a build ends with a request for another parent, or a head at its height", async () => {
  const { builder, events, after, finish } = start();
  await after(() => builder.request(wanted(1)));
  await after(() => builder.request(wanted(2, "b")));
  await after(() => builder.onHead(5));
  await after(finish);
  assert.deepEqual(events, ["begin 1", "begin 2"]);
});
