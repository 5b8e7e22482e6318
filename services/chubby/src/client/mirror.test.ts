import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { within } from "@quorate/testkit/wait";

import { closeFirst, SETTINGS, startCell } from "../cell.fixture.ts";
import { Cells } from "./cells.ts";
import { Chubby } from "./chubby.ts";
import { Mirror } from "./mirror.ts";

test("a directory is mirrored to another cell, and both have names", async (t) => {
  const [eu, us] = await Promise.all([startCell(t), startCell(t)]);
  const connect = (endpoint: string): Chubby => {
    const client = new Chubby({ endpoints: [endpoint], settings: SETTINGS });
    closeFirst(t, client);
    return client;
  };
  const [source, target] = [connect(eu), connect(us)];
  const cells = new Cells({ eu: source, us: target });
  const read = async (name: string): Promise<string | undefined> => {
    const file = await cells.read(name);
    return file && Buffer.from(file.contents).toString("utf8");
  };
  const becomes = async (name: string, text: string | undefined): Promise<void> => {
    while ((await read(name)) !== text) await pause(10);
  };
  await cells.open("/ls/eu/config/a", { create: "must", contents: "1" });
  await cells.open("/ls/us/copy/other", { create: "must", contents: "of the target" });
  const stop = new AbortController();
  const mirror = new Mirror({
    source: { endpoints: [eu], settings: SETTINGS },
    target,
    from: "/config",
    to: "/copy",
    onError: (path, error) => assert.fail(`${path}: ${error.message}`),
  });
  const running = mirror.run(stop.signal);
  await becomes("/ls/us/copy/a", "1");
  await becomes("/ls/us/copy/other", undefined);
  const deep = await cells.open("/ls/local/config/b/c", { create: "must", contents: "2" });
  await becomes("/ls/us/copy/b/c", "2");
  await deep.write("3");
  await becomes("/ls/us/copy/b/c", "3");
  await deep.delete();
  await becomes("/ls/us/copy/b/c", undefined);
  stop.abort();
  await running;
  await assert.rejects(cells.read("/ls/asia/config/a"), /not in a known cell; the cells are: \/ls\/local, \/ls\/eu/);
});

for (const down of ["source", "target"]) {
  test(`a mirror stops while it waits for a ${down} cell that does not answer`, async (t) => {
    const silent = createServer((socket) => t.after(() => socket.destroy())).listen(0, "127.0.0.1");
    t.after(() => silent.close());
    await once(silent, "listening");
    const unanswered = { endpoints: [`127.0.0.1:${(silent.address() as AddressInfo).port}`], timeoutMs: 3_600_000 };
    const answered = { endpoints: [await startCell(t)], settings: SETTINGS };
    const target = new Chubby(down === "target" ? unanswered : answered);
    t.after(() => target.close({ timeoutMs: 0 }));
    const mirror = new Mirror({
      source: down === "source" ? unanswered : answered,
      target,
      from: "/config",
      onError: (path, error) => assert.fail(`${path}: ${error.message}`),
    });
    const stop = new AbortController();
    const running = mirror.run(stop.signal);
    await once(silent, "connection");
    stop.abort();
    await within("the mirror stops", running);
  });
}
