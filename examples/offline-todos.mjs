// A to-do list is edited on two devices while they are offline. Afterwards both have every edit, without a server.
//
//     npm install quorate
//     node offline-todos.mjs

import { flag, list, lww, map, Replica } from "quorate/crdt";

const todos = list(map({ title: lww.string, done: flag }));

const phone = new Replica(todos, "phone");
phone.mutate((items) => {
  for (const title of ["pack", "book train"]) items.push().title.set(title);
}, Date.now());
const laptop = Replica.decode(todos, "laptop", phone.encode());

// Offline: one device moves an item that the other completes.
phone.mutate((items) => items.move(1, 0));
laptop.mutate((items) => {
  items.at(1).done.enable();
  items.push().title.set("water plants");
}, Date.now());

const [fromPhone, fromLaptop] = [phone.delta(), laptop.delta()]; // bytes, for any network
laptop.merge(fromPhone);
phone.merge(fromLaptop);
phone.merge(fromLaptop); // a repeated message changes nothing

for (const { actor, value } of [phone, laptop]) {
  const items = value.map(({ title, done }) => `[${done ? "x" : " "}] ${title}`);
  console.log(`${actor}: ${items.join(", ")}`);
}

// Prints:
// phone: [x] book train, [ ] pack, [ ] water plants
// laptop: [x] book train, [ ] pack, [ ] water plants
