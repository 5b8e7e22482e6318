// The users in a chat room, across two web servers and without a database. Those of a server are gone when it is.
// The servers share this process only for the example; across machines they also need a `secret`.
//
//     npm install quorate
//     node presence-list.mjs

import { once } from "node:events";
import { Mesh } from "quorate/mesh";

const web1 = await Mesh.join({ name: "web-1", listen: "127.0.0.1:0" });
const web2 = await Mesh.join({ name: "web-2", listen: "127.0.0.1:0", seeds: [web1.address] });

async function show(users) {
  const room = web1.presence("room/1");
  while (room.list.length !== users) await once(web1, "change");
  console.log(room.list.map(({ key, value, member }) => `${key} (${value.status}) on ${member}`).join(", "));
}

web1.presence("room/1").track("ada", { status: "typing" });
web2.presence("room/1").track("bob", { status: "away" });
await show(2);

await web2.close(); // after a crash it takes some seconds
await show(1);
await web1.close();

// Prints:
// ada (typing) on web-1, bob (away) on web-2
// ada (typing) on web-1
