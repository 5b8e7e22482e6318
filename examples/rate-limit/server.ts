// One instance of an Express API whose rate limit holds across all instances. README.md says how to start several.

import express, { type Request } from "express";
import { rateLimit } from "express-rate-limit";
import { Mesh } from "quorate/mesh";

import { MeshStore } from "./mesh-store.ts";

const { HOST = "127.0.0.1", PORT = "3000", MESH_PORT = "7946", SEEDS = "127.0.0.1:7946" } = process.env;
const { LIMIT = "10", WINDOW_MS = "60000", MESH_SECRET } = process.env;

const mesh = await Mesh.join({
  name: `api-${PORT}`,
  listen: `${HOST}:${MESH_PORT}`,
  seeds: SEEDS.split(","),
  cluster: "api",
  secret: MESH_SECRET,
});

// This example trusts a header. A real application takes the user from its login, or limits by IP address.
const userOf = (request: Request) => request.get("x-user") ?? "anonymous";
const limiter = rateLimit({
  store: new MeshStore(mesh),
  limit: Number(LIMIT),
  windowMs: Number(WINDOW_MS),
  keyGenerator: userOf,
});

const app = express();
app.get("/hello", limiter, (request, response) => response.send(`Hello, ${userOf(request)}\n`));

// These two routes are for operators, so a real application must protect them.
app.get("/usage", (_request, response) => {
  const hits = mesh.names("rate-limit/").map((name) => [name, mesh.counter(name).value]);
  response.json(Object.fromEntries(hits));
});
app.delete("/usage/:user", (request, response) => {
  limiter.resetKey(request.params.user);
  response.sendStatus(204);
});

const server = app.listen(Number(PORT), HOST, (error) => {
  if (error) throw error;
  console.log(`listening on http://${HOST}:${PORT}`);
});

// Finish the open requests first, because the mesh accepts no writes once it is leaving.
process.on("SIGTERM", () => server.close(() => void mesh.close()));
