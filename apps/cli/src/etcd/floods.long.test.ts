/** Tests that clients cannot exhaust the memory of a member with a small heap. */

import assert from "node:assert/strict";
import { once } from "node:events";
import http2, { type ClientHttp2Session, type ClientHttp2Stream } from "node:http2";
import { createInterface } from "node:readline";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { Running } from "../harness.fixture.ts";

/** A number of watchers or streams that would overflow the heap, since each carries 10 KB of text. */
const FLOOD = 20_000;
const textOf = (number: number): string => `${number}`.padEnd(10_000, "x");

function watchAt(session: ClientHttp2Session, headers: object = {}): ClientHttp2Stream {
  return session.request({ ":method": "POST", ":path": "/v3/watch", ...headers });
}

function creation(key: string): string {
  return JSON.stringify({ create_request: { key: btoa(key) } });
}

/** Creates watchers on one stream until one is refused. Resolves to their number and the refusal. */
async function floodWatchers(stream: ClientHttp2Stream): Promise<[number, string]> {
  let count = 0;
  stream.write(creation(textOf(count)));
  for await (const line of createInterface(stream)) {
    if (line.includes("canceled") || ++count === FLOOD) return [count, line];
    stream.write(creation(textOf(count)));
  }
  return assert.fail("the stream has ended");
}

test("floods of watchers, streams and connections are refused before the heap is exhausted", async (t) => {
  const host = ownAddress();
  const url = `http://${host}:2379`;
  const flags = [`--listen-client-urls=${url}`, `--listen-peer-urls=http://${host}:2380`];
  const member = new Running(t, ["etcd", `--data-dir=${temporaryDirectory(t)}`, ...flags], {
    NODE_OPTIONS: "--max-old-space-size=96 --max-semi-space-size=1",
  });
  await member.until("it is ready", () => member.stderr.includes("ready to serve"));
  const connect = async (): Promise<ClientHttp2Session> => {
    const session = http2.connect(url).on("error", () => {});
    t.after(() => session.destroy());
    await new Promise((resolve) => session.once("remoteSettings", resolve).once("close", resolve));
    return session;
  };
  const [flooding, other] = [await connect(), await connect()];
  const servesOther = async (): Promise<void> => {
    const stream = watchAt(other).end(creation("a"));
    assert.doesNotMatch(String(await once(stream, "data")), /canceled|error/);
    stream.close();
  };

  const first = watchAt(flooding);
  const [count, refusal] = await floodWatchers(first);
  assert.match(refusal, /too many watchers/);
  await servesOther();
  first.close(http2.constants.NGHTTP2_CANCEL);
  await until("the watchers are removed", async () => {
    return /^etcd_debugging_mvcc_watcher_total 0$/m.test(await (await fetch(`${url}/metrics`)).text());
  });
  assert.equal((await floodWatchers(watchAt(flooding)))[0], count);

  await assert.rejects(async () => {
    for (let number = 0; number < FLOOD; number++) {
      const stream = watchAt(flooding, { note: textOf(number) }).end(creation("a"));
      await once(stream, "data");
      stream.on("error", () => {});
    }
  }, /REFUSED_STREAM/);
  await servesOther();

  for (let number = 0; !(await connect()).destroyed; number++) assert.ok(number < 2000);
  await servesOther();
});
