// The chat's code in the browser. `npm start` bundles it into page.js.

import { io, type Socket } from "socket.io-client";

import type { ClientEvents, ServerEvents } from "./events.ts";

const query = new URLSearchParams(location.search);
const auth = { user: query.get("user") ?? "guest", room: query.get("room") ?? "lobby" };
// With WebSocket as the only transport, a load balancer needs no sticky sessions.
const socket: Socket<ServerEvents, ClientEvents> = io({ auth, transports: ["websocket"] });

socket.on("welcome", ({ lines }) => document.querySelector("#lines")?.replaceChildren(String(lines)));
socket.on("users", (users) => document.querySelector("#users")?.replaceChildren(users.join(", ")));
socket.on("said", ({ user, text }) => {
  const item = document.createElement("li");
  item.textContent = `${user}: ${text}`;
  document.querySelector("#messages")?.append(item);
});

const input = document.querySelector("input");
input?.form?.addEventListener("submit", (event) => {
  event.preventDefault();
  socket.emit("say", input.value);
  input.value = "";
});
