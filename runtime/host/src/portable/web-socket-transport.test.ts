import assert from "node:assert/strict";
import { test } from "node:test";

import { webSocketTransport } from "./web-socket-transport.ts";

for (const [drainedBytes, connections] of [
  [0, 2],
  [1000, 1],
] as const) {
  test(`a silent connection is ${connections > 1 ? "replaced" : "kept"} if ${drainedBytes} bytes leave its buffer between probes`, async (t) => {
    t.mock.timers.enable({ apis: ["setInterval", "setTimeout"] });
    const sockets: { bufferedAmount: number }[] = [];
    const connect = () => {
      const send = (frame: Uint8Array): void => void (socket.bufferedAmount += frame.length);
      const socket = { binaryType: "", readyState: 1, bufferedAmount: 0, send, close() {}, addEventListener() {} };
      sockets.push(socket);
      return socket;
    };
    const transport = webSocketTransport({ url: "ws://relay", connect });
    await transport.open({ name: "a", receive() {} });
    transport.setMembers!(new Map([["a", ""]]));
    for (let probes = 0; probes < 3; probes++) {
      // The buffer grows in both cases, because the member sends more than the link carries.
      transport.send("b", new Uint8Array(5000));
      sockets[0]!.bufferedAmount -= drainedBytes;
      t.mock.timers.tick(10_000);
    }
    assert.equal(sockets.length, connections);
    await transport.close();
  });
}
