/** A worker thread that serves HTTP and posts its port. Each response says how the request was read from the socket. */

import { mock } from "node:test";
import { parentPort } from "node:worker_threads";

import { HttpConnections } from "./http-connections.ts";
import { Port } from "./port.ts";

let pushes = (): number => 0;
const connections = new HttpConnections({
  handler: (_request, response) => {
    setImmediate(() => response.end(pushes() > 0 ? "JavaScript" : "native"));
  },
});
const listening = new Port({
  onConnection: (incoming) => {
    const push = mock.method(incoming.socket, "push");
    pushes = () => push.mock.callCount();
    connections.accept(incoming);
  },
});
const { port } = await listening.listen({ host: "127.0.0.1", port: 0 });
parentPort!.postMessage(port, []);
