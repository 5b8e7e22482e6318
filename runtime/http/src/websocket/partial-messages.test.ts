import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test, type TestContext } from "node:test";

import { SharedBudget } from "@quorate/net";

import { limitPartialMessages } from "./partial-messages.ts";

function setUp(t: TestContext, bytes: number = 1 << 20) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const terminate = t.mock.fn(() => void connection.emit("close"));
  const connection = Object.assign(new EventEmitter(), { isPaused: false, terminate });
  const socket = new EventEmitter();
  const budget = new SharedBudget(bytes);
  limitPartialMessages(connection, socket, budget);
  const receive = (bytes: number): void => void socket.emit("data", Buffer.alloc(bytes));
  return { connection, budget, receive, isEnded: () => terminate.mock.callCount() > 0 };
}

test("a large message must arrive within a minute, unless the server has paused reading", (t) => {
  const { connection, budget, receive, isEnded } = setUp(t);
  receive(100_000);
  t.mock.timers.tick(59_000);
  connection.emit("message");
  receive(1);
  t.mock.timers.tick(60_000);
  receive(100_000);
  connection.isPaused = true;
  t.mock.timers.tick(60_000);
  assert.deepEqual([isEnded(), budget.used], [false, 100_000]);
  connection.isPaused = false;
  receive(1);
  t.mock.timers.tick(60_000);
  assert.deepEqual([isEnded(), budget.used], [true, 0]);
});

test("the pings and pongs of an idle connection hold no memory", (t) => {
  const { connection, budget, receive, isEnded } = setUp(t);
  for (let i = 0; i < 1000; i++) {
    // A frame of 106 bytes in two chunks.
    receive(50);
    connection.emit(i % 2 === 0 ? "ping" : "pong", Buffer.alloc(100));
    receive(56);
  }
  t.mock.timers.tick(60_000);
  assert.deepEqual([isEnded(), budget.used], [false, 0]);
});

for (const reason of ["it stalls", "memory is scarce"]) {
  test(`a message on a slow link gets more time, until ${reason}`, (t) => {
    const { budget, receive, isEnded } = setUp(t, 8 << 20);
    receive(20_000);
    for (let minute = 0; minute < 3; minute++) {
      receive(300_000);
      t.mock.timers.tick(60_000);
    }
    if (reason === "memory is scarce") {
      receive(300_000);
      budget.charge(4 << 20);
    }
    assert.equal(isEnded(), false);
    t.mock.timers.tick(60_000);
    assert.equal(isEnded(), true);
  });
}
