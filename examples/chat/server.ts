// One instance of a chat. Users can connect to any instance, and see the same messages and the same list of users.

import { readFileSync } from "node:fs";
import { createServer } from "node:http";

import { Mesh } from "quorate/mesh";
import { createAdapter } from "quorate/socket.io";
import { Server } from "socket.io";

import type { ClientEvents, ServerEvents } from "./events.ts";

const { HOST, PORT = 3000, MESH_PORT = 7946, MESH_SEEDS, MESH_SECRET } = process.env;

const mesh = await Mesh.join({
  name: `chat-${PORT}`,
  // Other machines may connect only if there is a secret.
  listen: `${HOST ?? (MESH_SECRET ? "0.0.0.0" : "127.0.0.1")}:${MESH_PORT}`,
  seeds: MESH_SEEDS?.split(","),
  cluster: "chat",
  secret: MESH_SECRET,
});

const page = readFileSync(new URL("index.html", import.meta.url));
const script = readFileSync(new URL("page.js", import.meta.url));
const http = createServer((request, response) => {
  if (request.url === "/page.js") response.setHeader("content-type", "text/javascript").end(script);
  else response.setHeader("content-type", "text/html; charset=utf-8").end(page);
});
const io = new Server<ClientEvents, ServerEvents>(http, { adapter: createAdapter(mesh) });

io.on("connection", (socket) => {
  const user = String(socket.handshake.auth.user).slice(0, 40);
  const room = `room/${String(socket.handshake.auth.room).slice(0, 40).toWellFormed()}`;
  void socket.join(room);

  // The adapter carries this broadcast to the room's users on the other instances.
  socket.on("say", (text: unknown) => {
    // A client can send anything, whatever the types say.
    if (typeof text !== "string") return;
    mesh.counter(`lines/${room}`).increment();
    io.to(room).emit("said", { user, text: text.slice(0, 2000) });
  });

  // The count lives in the mesh, so it outlasts every instance as long as they are replaced one after another.
  socket.emit("welcome", { lines: mesh.counter(`lines/${room}`).value });

  // A presence entry disappears with its instance, so a crash leaves no ghosts in the list of users.
  mesh.presence(room).track(socket.id, user);
  socket.on("disconnect", () => mesh.presence(room).untrack(socket.id));
});

// Every instance sees each change of the presence, so it only has to tell its own users.
mesh.on("change", ({ type, name }) => {
  if (type !== "presence" || !name.startsWith("room/")) return;
  const users = mesh.presence<string>(name).list.map(({ value }) => value);
  io.local.to(name).emit("users", users);
});

http.listen(Number(PORT), HOST, () => console.log(`listening on port ${PORT}`));

for (const signal of ["SIGINT", "SIGTERM"]) {
  process.on(signal, () => void io.close().then(() => mesh.close()));
}
