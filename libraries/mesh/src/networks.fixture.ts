/** Joins a mesh with the options in its argument, and prints its members and a counter whenever they change. */

import { Mesh } from "./mesh.ts";
import type { MeshOptions } from "./options.ts";
import { Channel } from "./socket-io/channel.ts";

const mesh = await Mesh.join(JSON.parse(process.argv[2]!) as MeshOptions);
console.log(`joined with ${mesh.counter("starts").value} starts`);
mesh.counter("starts").increment();
mesh.presence("online").track("ada", {});

function print(): void {
  const addresses = mesh.members.map(({ address }) => address).join(" ");
  console.log(`${addresses}: ${mesh.counter("starts").value} starts, ${mesh.presence("online").list.length} online`);
}
mesh.on("change", print).on("join", print);
mesh.on("leave", ({ name }) => console.log(`${name} has left`));

// Socket.IO recognizes a crashed server by the address in this list. No event reports the list's changes.
const channel = new Channel(mesh, "socket.io");
setInterval(
  () => console.log(`Socket.IO at ${Array.from(channel["listed"]().values(), String).toSorted().join(" ")}`),
  500,
);
