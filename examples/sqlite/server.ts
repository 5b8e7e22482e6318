// server.ts: one member of the database. Run it as `node server.ts NAME HTTP_PORT`.
import { once } from "node:events";
import { createReadStream, mkdirSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";

import { open, QuorateError } from "quorate/consensus";

import { SqliteMachine } from "./machine.ts";

const [name = "a", port = "8001"] = process.argv.slice(2);
const { HOST = "127.0.0.1", CLUSTER = "seats", MEMBERS, CLUSTER_SECRET, RESTORE_FROM } = process.env;
mkdirSync(name, { recursive: true });

const replica = await open({
  name,
  cluster: CLUSTER,
  members: MEMBERS ? JSON.parse(MEMBERS) : { a: `${HOST}:7101`, b: `${HOST}:7102`, c: `${HOST}:7103` },
  secret: CLUSTER_SECRET,
  dataDir: `${name}/log`,
  machine: new SqliteMachine(`${name}/db.sqlite`),
  restoreFrom: RESTORE_FROM ? () => createReadStream(RESTORE_FROM) : undefined,
  onFatal: () => process.exit(1), // The error has been logged, and your supervisor starts the program again.
});
replica.on("leader", (leader) => console.log(`the leader is ${leader ?? "unknown"}`));

async function resultOf(request: IncomingMessage) {
  if (request.url === "/status") return replica.status();
  if (request.url === "/snapshot") return replica.snapshot();
  if (request.url === "/seats") return replica.read((db) => db.seats());
  return replica.execute({ name: request.url?.slice(1) ?? "", args: JSON.parse(await text(request)) });
}

async function answer(request: IncomingMessage, response: ServerResponse) {
  try {
    if (request.url === "/backup") await pipeline(await replica.backup(), response);
    else if (request.url === "/rescue") await pipeline(await replica.backup({ survivor: true }), response);
    else response.end(JSON.stringify(await resultOf(request)));
  } catch (error) {
    // Only errors of the cluster have an outcome. If it is "unknown", the command may still be applied.
    const outcome = error instanceof QuorateError ? error.outcome : undefined;
    response.statusCode = outcome === undefined ? 400 : 503;
    response.end(JSON.stringify({ error: error instanceof Error ? error.message : error, outcome }));
  }
}

const server = createServer((request, response) => void answer(request, response));
server.listen(Number(port), HOST, () => console.log(`${name} is listening on port ${port}`));

await new Promise((resolve) => process.on("SIGTERM", resolve).on("SIGINT", resolve));
// Accept no new connections, close each open one after its next answer, and wait at most eight seconds.
server.prependListener("request", (_request, response) => response.setHeader("Connection", "close"));
setTimeout(() => server.closeAllConnections(), 8000).unref();
await once(server.close(), "close");
await replica.close();
