// Two devices synchronize a file. Version vectors show whether one copy may replace the other, or both were edited.
//
//     npm install quorate
//     node file-conflicts.mjs

import { VersionVector } from "quorate/clocks";

const [laptop, phone] = ["laptop", "phone"].map((name) => {
  return { name, text: "", version: VersionVector.empty };
});

function edit(device, text) {
  device.text = text;
  device.version = device.version.increment(device.name);
}

function send(from, to) {
  const message = JSON.parse(JSON.stringify(from)); // over any network
  const version = VersionVector.fromJSON(message.version);
  const order = version.compare(to.version);
  to.version = to.version.merge(version);
  if (order === "after") to.text = message.text;
  // Resolving a conflict is an edit, which then replaces both versions.
  if (order === "concurrent") edit(to, `${to.text} | ${message.text}`);
  console.log(`${from.name} to ${to.name}: ${order}, now "${to.text}"`);
}

edit(laptop, "milk");
send(laptop, phone);
edit(laptop, "oat milk");
edit(phone, "milk, bread");
send(laptop, phone);
send(laptop, phone);
send(phone, laptop);

// Prints:
// laptop to phone: after, now "milk"
// laptop to phone: concurrent, now "milk, bread | oat milk"
// laptop to phone: before, now "milk, bread | oat milk"
// phone to laptop: after, now "milk, bread | oat milk"
