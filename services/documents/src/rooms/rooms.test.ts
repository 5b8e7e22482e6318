/** Tests the awareness states of clients that reconnect. */

import assert from "node:assert/strict";
import { mock, test, type TestContext } from "node:test";

import { Awareness } from "@quorate/crdt/document";
import { bytes, Reader, uint } from "@quorate/kernel";
import { systemClock } from "@quorate/service";

import { awarenessMessage, MESSAGE } from "../wire/messages.ts";
import { Rooms } from "./rooms.ts";
import { Session, type SessionOptions } from "./session.ts";

const clock = { ...systemClock, now: () => 0 };

/** Creates the rooms of several nodes by name, and a function that delivers all messages and runs all timers. */
function startNodes(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const nodes = new Map<string, Rooms>();
  const inFlight: (() => void)[] = [];
  for (const from of ["n1", "n2"]) {
    const rooms = new Rooms({
      atEnd: (write) => inFlight.push(write),
      clock,
      nodes: () => 2,
      documents: { isDeleted: () => false },
      tell: (message, to = [...nodes.keys()].filter((name) => name !== from)) => {
        for (const name of to) {
          inFlight.push(() => nodes.get(name)!.onPeer({ type: "received", from, message }));
        }
      },
    });
    nodes.set(from, rooms);
  }
  const settle = (): void => {
    do {
      while (inFlight.length > 0) inFlight.shift()!();
      t.mock.timers.tick(1000);
    } while (inFlight.length > 0);
  };
  const connect = (name: string, user: Awareness) => {
    const connection = connectTo(nodes.get(name)!, user, (step) => inFlight.push(step));
    settle();
    return connection;
  };
  return { connect, settle };
}

/**
 * Connects a client that behaves like Hocuspocus. It sends its state on connecting and when asked, and removes the
 * others' states when the connection closes.
 */
function connectTo(rooms: Rooms, user: Awareness, later: (step: () => void) => void) {
  let isOpen = true;
  const own = (): Uint8Array => awarenessMessage(user.encode([user.client]));
  const receive = (message: Uint8Array): void => {
    if (!isOpen) return;
    const reader = new Reader(message);
    if (uint.read(reader) === MESSAGE.awareness) user.apply(bytes.read(reader), 0);
    else session.receive(new Reader(own()));
  };
  const socket = {
    send: (messages: readonly Uint8Array[]) => later(() => messages.forEach(receive)),
    // Skip the two header bytes of a short WebSocket frame to get the message.
    write: (frame: Uint8Array) => later(() => receive(frame.subarray(2))),
  };
  const room = rooms.open("a");
  const onAwarenessChanged = (clients: readonly number[], isFirst: boolean) => rooms.tell(room, clients, isFirst);
  const permission = { untilMs: Infinity };
  const options = { room, socket, address: "", prefix: new Uint8Array(0), clock, permission, onAwarenessChanged };
  // The cast is safe, because the test passes all options that awareness needs.
  const session = new Session(options as unknown as SessionOptions);
  room.sessions.add(session);
  session.receive(new Reader(Uint8Array.of(MESSAGE.queryAwareness)));
  session.receive(new Reader(own()));
  return {
    /**
     * Makes the client drop the connection without the node noticing. Returns a function that delivers one last, late
     * state.
     */
    lose: (): (() => void) => {
      isOpen = false;
      user.remove(
        [...user.states.keys()].filter((client) => client !== user.client),
        0,
      );
      const late = own();
      return () => session.receive(new Reader(late));
    },
    /** Makes the node notice that the connection has closed. */
    end: () => rooms.leave(session),
  };
}

function users(): readonly [Awareness, Awareness] {
  const both = [new Awareness({ client: 1 }), new Awareness({ client: 2 })] as const;
  for (const user of both) user.show({}, 0);
  return both;
}

test("a user that was alone on its node is visible again at once after a break", (t) => {
  const { connect, settle } = startNodes(t);
  const [ann, bob] = users();
  connect("n1", bob);
  const first = connect("n2", ann);
  first.lose();
  first.end();
  settle();
  assert.deepEqual([ann.states.size, bob.states.size], [1, 1]);
  connect("n2", ann);
  assert.deepEqual([ann.states.size, bob.states.size], [2, 2]);
});

for (const node of ["n1", "n2"]) {
  test(`a user who returns to ${node} under the same id, with a new clock, gets past the old clock at once`, (t) => {
    const { connect, settle } = startNodes(t);
    const [ann, bob] = users();
    connect("n1", bob);
    for (let x = 0; x < 20; x++) ann.show({ x }, 0);
    const first = connect("n1", ann);
    first.lose();
    first.end();
    settle();
    const [again] = users();
    connect(node, again);
    assert.deepEqual([bob.states.get(1), again.states.size], [{}, 2]);
  });
}

test("users that all change to another node see each other again at once", (t) => {
  const { connect, settle } = startNodes(t);
  const both = users();
  const connections = both.map((user) => connect("n1", user));
  for (const { lose } of connections) lose();
  for (const { end } of connections) end();
  settle();
  for (const user of both) connect("n2", user);
  assert.deepEqual(
    both.map(({ states }) => states.size),
    [2, 2],
  );
});

for (const node of ["n1", "n2"]) {
  test(`a user at ${node} stays visible when its earlier connection to n1 delivers a state and ends`, (t) => {
    const { connect, settle } = startNodes(t);
    const [ann, bob] = users();
    connect("n1", bob);
    const first = connect("n1", ann);
    const deliver = first.lose();
    connect(node, ann);
    deliver();
    first.end();
    settle();
    assert.deepEqual([ann.states.size, bob.states.size], [2, 2]);
  });
}

test("in a document with many users, the others repeat their states after a return, but not for a new user", (t) => {
  const { connect } = startNodes(t);
  const all = Array.from({ length: 22 }, (_, i) => new Awareness({ client: i + 1 }));
  for (const user of all) user.show({}, 0);
  const [first, last] = [all[0]!, all[21]!];
  for (const user of all.slice(0, -1)) connect("n1", user);
  const repeated = t.mock.method(first, "encode");
  const connection = connect("n1", last);
  assert.deepEqual([repeated.mock.callCount(), last.states.size], [0, 22]);
  connection.lose();
  connection.end();
  connect("n1", last);
  assert.ok(repeated.mock.callCount() > 0);
  assert.equal(last.states.size, 22);
});

test("a node that learns of a deletion from a snapshot tells the document's clients", async () => {
  const documents = { isDeleted: () => true };
  const rooms = new Rooms({ atEnd: (write) => write(), clock, nodes: () => 1, documents, tell: () => {} });
  const [room, erasure, onDeleted] = [rooms.open("a"), Uint8Array.of(0, 0), mock.fn()];
  // The cast is safe, because the session is only told of the deletion.
  room.sessions.add(
    new Session({
      room,
      clock,
      address: "",
      prefix: new Uint8Array(0),
      permission: {},
      onDeleted,
    } as unknown as SessionOptions),
  );
  rooms.resend(() => erasure, assert.ifError);
  await new Promise<void>((resolve) => void clock.soon(resolve));
  assert.deepEqual(onDeleted.mock.calls[0]?.arguments, [erasure]);
});
