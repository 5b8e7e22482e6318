// A to-do list is edited on two devices while they are offline. Afterwards both have every edit, without a server.
//
//     npm install quorate
//     node offline-todos.ts

import { flag, list, lww, map, Replica } from "quorate/crdt";

const todos = list(map({ title: lww.string, done: flag }));

const phone = new Replica(todos, "phone");
phone.mutate((items) => {
  for (const title of ["pack", "book train"]) items.push().title.set(title);
}, Date.now());
const laptop = Replica.decode(todos, "laptop", phone.encode());

// Offline: one device moves an item that the other completes.
phone.mutate((items) => items.move(1, 0), Date.now());
laptop.mutate((items) => {
  items.at(1).done.enable();
  items.push().title.set("water plants");
}, Date.now());

// Online again: each device asks the other for what its own version lacks. The answers are bytes, for any network.
laptop.observe((changes) => {
  for (const { type, path } of changes) console.log(`laptop: ${type} at ${path.join(".")}`);
});
laptop.merge(phone.encode(laptop.version));
phone.merge(laptop.encode(phone.version));

for (const { actor, value } of [phone, laptop]) {
  const items = value.map(({ title, done }) => `[${done ? "x" : " "}] ${title}`);
  console.log(`${actor}: ${items.join(", ")}`);
}

// Prints:
// laptop: remove at 1
// laptop: insert at 0
// phone: [x] book train, [ ] pack, [ ] water plants
// laptop: [x] book train, [ ] pack, [ ] water plants
