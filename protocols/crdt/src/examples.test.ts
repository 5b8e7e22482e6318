/** The examples in the README. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { counter, flag, list, lww, map, mapOf, Replica, set } from "./index.ts";

test("the counter in the README includes the increments of both replicas", () => {
  const here = new Replica(counter, "alice");
  const there = new Replica(counter, "bob");
  here.mutate((likes) => likes.increment());
  there.mutate((likes) => likes.increment(2));
  here.merge(there.encode()); // Whole states, in any order, any number of times …
  there.merge(here.delta()); // … or what changed since the last time.
  assert.equal(here.value, 3);
  assert.equal(there.value, 3);
});

test("the cart in the README keeps what was added during a concurrent removal", () => {
  // region: cart
  const cart = mapOf(map({ pieces: counter, notes: set.string }));
  const phone = new Replica(cart, "phone");
  const laptop = new Replica(cart, "laptop");
  phone.mutate((items) => items.at("milk").pieces.increment(2));
  laptop.merge(phone.delta());
  phone.mutate((items) => items.remove("milk"));
  laptop.mutate((items) => items.at("milk").pieces.increment());
  laptop.merge(phone.delta());
  phone.merge(laptop.delta());
  assert.deepEqual(phone.value["milk"]?.pieces, 1); // The one that the phone had not seen.
  // endregion
  assert.deepEqual(laptop.value, phone.value);
});

test("the to-do list in the README is ordered, edited and typed", () => {
  const todo = map({ title: lww.string, done: flag, tags: set.string });
  const todos = new Replica(list(todo), "alice");
  todos.mutate((items) => {
    items.push().title.set("write");
    items.push().title.set("read");
    items.move(1, 0);
    items.at(0).done.enable();
  }, Date.now()); // The wall clock, for `lww`.
  const open = todos.value.filter(({ done }) => !done).map(({ title }) => title);
  assert.deepEqual(open, ["write"]);
});

test("the restored backup in the README receives what it lacks", () => {
  const shop = new Replica(set.string, "shop");
  const backup = shop.encode();
  shop.mutate((items) => items.add("lost"));
  const peer = Replica.decode(set.string, "peer", shop.encode());
  const restored = Replica.decode(set.string, "shop-2", backup); // not "shop": its dots are in use
  restored.mutate((items) => items.add("new"));
  restored.merge(peer.encode());
  assert.deepEqual([...restored.value].toSorted(), ["lost", "new"]);
});
