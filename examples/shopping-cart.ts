// A cart that two servers change at the same time. Neither write is lost: both stay until the application merges them.
//
//     npm install quorate
//     node shopping-cart.ts

import { Mesh } from "quorate/mesh";

/** How many of each item the customer wants. */
type Cart = Record<string, number>;

const web1 = await Mesh.join({ name: "web-1", cluster: "shop", listen: "127.0.0.1:0" });
const web2 = await Mesh.join({ name: "web-2", cluster: "shop", listen: "127.0.0.1:0", seeds: [web1.address] });

web1.register<Cart>("cart/7").set({ pens: 3 }); // from the phone
web2.register<Cart>("cart/7").set({ pens: 1, ink: 2 }); // from the laptop, before the first write has arrived
await Promise.all([web1.replicated(2), web2.replicated(2)]);

const cart = web1.register<Cart>("cart/7");
// Either of two concurrent writes may come first, so the siblings are sorted for printing.
console.log("siblings:", ...cart.values.toSorted((a, b) => Object.keys(a).length - Object.keys(b).length));

const merged: Cart = {};
for (const [item, count] of cart.values.flatMap((sibling) => Object.entries(sibling))) {
  merged[item] = Math.max(merged[item] ?? 0, count);
}
cart.set(merged); // replaces both siblings
await web1.replicated(2);
console.log("merged:", ...web2.register<Cart>("cart/7").values);

// Closing both members logs a warning about lost data. That is expected here, because the cart is only in their memory.
await Promise.all([web1.close(), web2.close()]);

// Prints:
// siblings: { pens: 3 } { pens: 1, ink: 2 }
// merged: { pens: 3, ink: 2 }
