// Two devices synchronize a file. Version vectors show whether one copy may replace the other, or both were edited.
//
//     npm install quorate
//     node file-conflicts.ts

import { VersionVector } from "quorate/clocks";

interface Device {
  name: string;
  text: string;
  version: VersionVector;
}

const laptop: Device = { name: "laptop", text: "", version: VersionVector.empty };
const phone: Device = { name: "phone", text: "", version: VersionVector.empty };

function edit(device: Device, text: string) {
  device.text = text;
  device.version = device.version.increment(device.name);
}

function send(from: Device, to: Device) {
  const message = { text: from.text, version: from.version.toJSON() }; // plain JSON, for any network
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
