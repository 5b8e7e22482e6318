/** Compares what a member sends, stores and derives with stored samples. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { meshMessageCodec, meshRecordCodec, metaOf, ownerOf } from "@quorate/mesh";
import { testSamples } from "@quorate/testkit/samples";
import { storedJson } from "@quorate/testkit/stored-files";
import { until } from "@quorate/testkit/wait";

import { Mesh } from "./mesh.ts";
import { keysOf } from "./secrets.ts";
import { createAdapter } from "./socket-io/adapter.ts";
import { connect, meshOf, next, serve } from "./socket-io/servers.fixture.ts";
import { introductionCodec } from "./transport.ts";

testSamples("introductions of the mesh", introductionCodec);
testSamples("messages of the mesh", meshMessageCodec);
testSamples("records of the mesh", meshRecordCodec);

test("members derive the same keys, metadata and owners as in the stored sample", async () => {
  const members = ["10.0.0.1:7946", "10.0.0.2:7946", "[fd00::3]:7946"].map((address) => ({
    name: address,
    address,
    tags: {},
  }));
  const keys = [...(await keysOf([], [""])), ...(await keysOf(["a secret of the sample"], []))];
  const derived = {
    keys: keys.map(({ identity, psk }) => `${identity} ${psk.toString("hex")}`),
    metadata: Buffer.from(metaOf("café", { role: "worker" })).toString("hex"),
    owners: Array.from({ length: 30 }, (_, i) =>
      members.indexOf(ownerOf(`user/é${i}`, members, {}) as (typeof members)[0]),
    ).join(""),
  };
  assert.deepEqual(derived, await storedJson("derived-values-of-the-mesh", () => derived));
});

test("the Socket.IO adapter sends the same messages as in the stored sample", async (t) => {
  const calls = [t.mock.method(Mesh.prototype, "publish").mock, t.mock.method(Mesh.prototype, "tell").mock] as const;
  const meshes = await meshOf(t, 2);
  const [here, there] = [await serve(t, createAdapter(meshes[0]!)), await serve(t, createAdapter(meshes[1]!))];
  const client = await connect(t, there);
  client.on("ask", (ack: (answer: string) => void) => ack("yes"));
  there.on("load", (ack: (load: number) => void) => ack(1));
  await until(async () => (await here.of("/").adapter.serverCount()) === 2);
  here.socketsJoin("room");
  here
    .to("room")
    .except("other")
    .emit("news", { at: new Date(0), bytes: Buffer.from("bytes"), limit: Infinity });
  await next(client, "news");
  await here.timeout(30_000).emitWithAck("ask");
  here.serverSideEmit("hello", 1);
  await here.serverSideEmitWithAck("load");
  await here.of("/missing").fetchSockets();
  await here.fetchSockets();
  here.socketsLeave("room");
  const id = client.id!;
  here.disconnectSockets(true);
  await here.close();
  // Leave out what differs from run to run. Socket.IO itself makes the handshake.
  const sent = calls.flatMap((mock) =>
    mock.calls.map(({ arguments: all }) =>
      `${String(all.at(-2))} ${Buffer.from(all.at(-1) as Uint8Array).toString("latin1")}`
        .replaceAll(/[0-9a-f]{16}/g, "SERVER")
        .replaceAll(id, "SOCKET")
        .replaceAll(/127\.0\.0\.1:\d+/g, "ADDRESS")
        .replace(/"calledMs":\d+/, '"calledMs":0')
        .replace(/"handshake":.*,"rooms"/, '"handshake":{},"rooms"'),
    ),
  );
  assert.deepEqual(sent, await storedJson("messages-of-the-socket-io-adapter", () => sent));
});
