import assert from "node:assert/strict";
import { once } from "node:events";
import net, { type Socket } from "node:net";
import { test } from "node:test";

import { Writer } from "@quorate/kernel";
import * as fc from "fast-check";

import { FramedConnection, type FramedOptions } from "./framed-connection.ts";
import { beginFrame, endFrame, lengthPrefixed } from "./length-prefix.ts";
import { PeerWarnings } from "./peer-warnings.ts";
import { Port } from "./port.ts";
import { SharedBudget } from "./shared-budget.ts";

function framed(...bodies: readonly Uint8Array[]): Uint8Array {
  const writer = new Writer();
  for (const body of bodies) {
    const start = beginFrame(writer);
    writer.raw(body);
    endFrame(writer, start);
  }
  return writer.finish();
}

function text(body: string): Uint8Array {
  return framed(Buffer.from(body));
}

type Connection = FramedConnection<Uint8Array>;

/** Starts a server for length-prefixed messages, and connects one client to it. */
async function serve(
  onFrame: (frame: Uint8Array, done: () => void, connection: Connection) => void,
  options: Partial<FramedOptions<Uint8Array>> = {},
) {
  const warned: string[] = [];
  const warnings = new PeerWarnings((_from, warning) => warned.push(warning));
  const { promise: connected, resolve: accepted } = Promise.withResolvers<Connection>();
  const port = new Port({
    onConnection: (incoming) => {
      const connection: Connection = new FramedConnection(incoming, {
        decode: lengthPrefixed,
        onFrame: (frame, done) => onFrame(frame, done, connection),
        warnings,
        ...options,
      });
      accepted(connection);
    },
  });
  const client = net.connect(await port.listen({ host: "127.0.0.1", port: 0 }));
  client.on("error", () => {});
  return { port, client, connection: await connected, warned };
}

/** Reads from `socket` until it has `count` bytes. */
async function read(socket: Socket, count: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let left = count;
  await new Promise<void>((resolve) => {
    const onData = (chunk: Buffer): void => {
      chunks.push(chunk);
      left -= chunk.length;
      if (left > 0) return;
      socket.off("data", onData).pause();
      resolve();
    };
    socket.on("data", onData).resume();
  });
  return Buffer.concat(chunks);
}

test("messages arrive completely and in order, however the stream is split", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ maxLength: 300 }), { minLength: 1, maxLength: 8 }),
      fc.array(fc.nat(600), { maxLength: 4 }),
      async (bodies, cuts) => {
        const stream = framed(...bodies);
        const { port, client, connection } = await serve((frame, done) => {
          connection.send(framed(frame));
          done();
        });
        let at = 0;
        for (const end of [...cuts.toSorted((a, b) => a - b), stream.length]) {
          const to = Math.max(at, Math.min(end, stream.length));
          client.write(stream.subarray(at, to));
          await new Promise(setImmediate);
          at = to;
        }
        assert.deepEqual(Uint8Array.from(await read(client, stream.length)), stream);
        client.destroy();
        await port.close();
      },
    ),
    { numRuns: 30 },
  );
});

test("a message waits until the previous one is handled, and is not lost", async () => {
  const handled: string[] = [];
  let release = (): void => {};
  const { port, client } = await serve((frame, done, connection) => {
    handled.push(Buffer.from(frame).toString());
    release = () => {
      connection.send(text("ok"));
      done();
    };
  });
  client.write(framed(Buffer.from("a"), Buffer.from("b"), Buffer.from("c")));
  for (const expected of [["a"], ["a", "b"], ["a", "b", "c"]]) {
    while (handled.length < expected.length) await new Promise(setImmediate);
    await new Promise(setImmediate);
    assert.deepEqual(handled, expected);
    const answer = read(client, 6);
    release();
    await answer;
  }
  client.destroy();
  await port.close();
});

test("nothing is read from a client that does not read its responses, and its events are dropped", async () => {
  const answer = framed(new Uint8Array(100_000));
  let handled = 0;
  const { port, client, connection } = await serve(
    (_frame, done) => {
      handled++;
      connection.send(answer);
      done();
    },
    { unsentBytes: 256 << 10 },
  );
  client.pause();
  const requests = 200;
  client.write(framed(...Array.from({ length: requests }, () => new Uint8Array(10))));
  while (connection.unsentBytes <= 256 << 10) await new Promise((resolve) => setTimeout(resolve, 5));
  await new Promise((resolve) => setTimeout(resolve, 50));
  assert.ok(handled < requests, `${handled} requests handled`);
  assert.ok(connection.unsentBytes < 512 << 10);
  assert.equal(connection.offer(answer), false);
  assert.equal(connection.dropped, 1);
  client.resume();
  await read(client, requests * answer.length);
  assert.equal(handled, requests);
  assert.equal(connection.offer(answer), true);
  client.destroy();
  await port.close();
});

test("offered messages beyond the limit take from a shared budget, and return to it when they are sent", async () => {
  const overflow = new SharedBudget(4000);
  const { port, client, connection } = await serve(() => {}, { unsentBytes: 500, overflow });
  const offered = Array.from({ length: 4 }, () => connection.offer(new Uint8Array(1000)));
  assert.deepEqual([offered, overflow.used], [[true, true, true, false], 2000]);
  await read(client, 3000);
  assert.equal(overflow.used, 0);
  client.destroy();
  await port.close();
});

test("malformed input and errors of handlers close only their own connection", async () => {
  const cases: readonly (readonly [Uint8Array, string])[] = [
    [Buffer.from("GET / HTTP/1.1\r\n\r\n"), "a message of 1195725856 bytes is too long"],
    [Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00]), "it uses TLS, which is not configured here"],
    [text("a"), "a message could not be handled"],
  ];
  for (const [input, warning] of cases) {
    const { port, client, warned } = await serve(() => {
      throw new TypeError("a bug");
    });
    client.write(input);
    await once(client, "close");
    assert.deepEqual(warned, [warning]);
    await port.close();
  }
});

test("an incomplete message closes the connection after its deadline", async () => {
  const { port, client, warned } = await serve((_frame, done) => done(), { frameMs: 100 });
  client.write(Buffer.concat([text("whole"), text("part").subarray(0, 6)]));
  await once(client, "close");
  assert.deepEqual(warned, ["a message was incomplete after 100 ms"]);
  await port.close();
});

test("incomplete messages use only the memory of their own port", async () => {
  const long = text("x".repeat(300_000));
  const incomplete = new SharedBudget(200_000);
  const full = await serve((_frame, done) => done(), { incomplete });
  full.client.resume().write(long);
  // Wait for the client's socket to close, whether or not it reports an error.
  await new Promise((resolve) => full.client.once("close", resolve));
  await full.port.close();
  assert.deepEqual(full.warned, ["incomplete messages take too much memory"]);
  assert.equal(incomplete.used, 0);
  const other = await serve((frame, done, connection) => {
    connection.send(framed(frame));
    done();
  });
  other.client.write(long);
  await read(other.client, long.length);
  other.client.destroy();
  await other.port.close();
});

test("close waits for the responses to messages that are being handled", async () => {
  const { promise: asked, resolve: onQuestion } = Promise.withResolvers<() => void>();
  const { port, client } = await serve((_frame, done, connection) => {
    onQuestion(() => {
      connection.send(text("late"));
      done();
    });
  });
  client.write(text("question"));
  const finish = await asked;
  const closed = port.close(5000);
  setTimeout(finish, 20);
  assert.deepEqual(await read(client, 8), Buffer.from(text("late")));
  client.resume();
  await once(client, "end");
  await closed;
});
