import assert from "node:assert/strict";
import { test } from "node:test";

import { MalformedInput, type NodeId, type Position } from "@quorate/kernel";

import type { SnapshotMeta } from "../log/entry.ts";
import { initialConfiguration } from "../membership/changes.ts";
import type { PartContext, PieceRecord, ReplicaNote, ReplicaPeerMessage } from "./messages.ts";
import { SnapshotDelegation } from "./snapshot-delegation.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";
import { SnapshotSender } from "./snapshot-sender.ts";
import { transferChecksum } from "./transfer-checksum.ts";

type Message<T extends ReplicaPeerMessage["type"]> = Extract<ReplicaPeerMessage, { type: T }>;

const PIECE_BYTES = 100;
const WINDOW_BYTES = 1_000;
const COMMITTED = 5;
const configuration = initialConfiguration({ voters: ["a", "b", "c"] });
const META: SnapshotMeta = { index: 9, term: 1, configuration, configurationIndex: 0, sealed: false };

/** A state that consists of bytes. The byte 255 is invalid. */
class Bytes {
  length = 0;
  checksum = 0;

  write(piece: Uint8Array): Uint8Array {
    if (piece.includes(255)) throw new MalformedInput("the byte 255");
    this.length += piece.length;
    this.checksum = transferChecksum(piece, this.checksum);
    return piece;
  }

  finish(): void {}

  discard(): void {}
}

const states = { receive: () => new Bytes() };

/** A fake context that records a node's effects. The test delivers the recorded messages by hand. */
class Node implements PartContext {
  now = 1_000;
  sent: (readonly [to: NodeId, message: ReplicaPeerMessage])[] = [];
  readonly records: PieceRecord[] = [];
  readonly notes: ReplicaNote["type"][] = [];
  timeoutMs: number | undefined;
  readonly sender: SnapshotSender = new SnapshotSender();
  receiver: SnapshotReceiver<Bytes> = new SnapshotReceiver(WINDOW_BYTES);
  received: Bytes | undefined;
  senderTerm: number | undefined;
  readonly self: NodeId;

  constructor(self: NodeId) {
    this.self = self;
  }

  send(to: NodeId, message: ReplicaPeerMessage): void {
    this.sent.push([to, message]);
  }

  sendEagerly(to: NodeId, message: ReplicaPeerMessage): void {
    this.sent.push([to, message]);
  }

  persist(record: PieceRecord): Position {
    return this.records.push(record);
  }

  setTimer(_timer: "pieces", delayMs: number): void {
    this.timeoutMs = delayMs;
  }

  cancelTimer(): void {
    this.timeoutMs = undefined;
  }

  note({ type }: ReplicaNote): void {
    this.notes.push(type);
  }

  checkpoint(): void {}
  reply(): void {}
  replyEagerly(): void {}
  output(): void {}
  outputEagerly(): void {}

  choose(): number {
    return 0;
  }

  /** Opens a snapshot of `pieces` pieces for `to`. */
  begin(to: NodeId, pieces: number, fill: number = 7, size: number = PIECE_BYTES): void {
    let left = pieces;
    const source = { next: () => (left-- > 0 ? new Uint8Array(size).fill(fill) : undefined), close: () => {} };
    this.sender.begin(this, 1, to, undefined, { meta: META, term: 4, source });
  }

  deliver(from: NodeId, message: ReplicaPeerMessage): void {
    if (message.type === "pieceRequest" || message.type === "transferEnded") {
      this.sender.onMessage(this, from, message);
    }
    if (message.type !== "piece") return;
    const received = this.receiver.onPiece(this, from, message, COMMITTED, states);
    if (received !== undefined) [this.received, this.senderTerm] = [received.state, received.senderTerm];
  }

  take<T extends ReplicaPeerMessage["type"]>(type: T): readonly Message<T>[] {
    const messages = this.sent.map(([, message]) => message);
    this.sent = [];
    return messages.filter((message): message is Message<T> => message.type === type);
  }
}

/** Delivers messages between nodes until there are none, except those for which `isLost` is true. */
function settle(nodes: readonly Node[], isLost: (message: ReplicaPeerMessage) => boolean): void {
  for (let sender = nodes.find(isBusy); sender !== undefined; sender = nodes.find(isBusy)) {
    const [to, message] = sender.sent.shift()!;
    const { self } = sender;
    if (!isLost(message)) nodes.find((node) => node.self === to)?.deliver(self, message);
  }
}

const isBusy = ({ sent }: Node) => sent.length > 0;
const never = () => false;

test("replica-S6: a snapshot arrives completely, and each piece is stored once", () => {
  const [a, b] = [new Node("a"), new Node("b")];
  a.begin("b", 50);
  settle([a, b], never);
  assert.equal(b.received?.length, 50 * PIECE_BYTES);
  assert.equal(b.records.length, 50);
  assert.deepEqual(b.records[0]?.origin, { node: "a", incarnation: 1, stream: 1 });
  assert.equal(b.receiver.isReceiving, false);
  assert.equal(b.timeoutMs, undefined);
});

test("raft-R23: the last piece carries the sender's term, and an earlier build's last piece is accepted without it", () => {
  const a = new Node("a");
  a.begin("b", 0);
  const [last] = a.take("piece");
  assert.deepEqual(last!.data, Uint8Array.of(4));
  for (const [data, term] of [
    [last!.data, 4],
    [new Uint8Array(0), undefined],
    [Uint8Array.of(4, 9, 9), 4],
  ] as const) {
    const b = new Node("b");
    b.deliver("a", { ...last!, data });
    assert.deepEqual([b.received?.length, b.senderTerm], [0, term]);
  }
});

test("a sender has at most a window in flight", () => {
  const [a, b] = [new Node("a"), new Node("b")];
  a.begin("b", 50);
  let stored = 0;
  settle([a, b], (message) => {
    if (message.type === "pieceRequest") ({ stored } = message);
    if (message.type === "piece") assert.ok(message.offset <= stored + WINDOW_BYTES);
    return false;
  });
  assert.equal(b.received?.length, 50 * PIECE_BYTES);
});

test("a sender reads a limited part of its snapshot, whatever is requested", () => {
  const a = new Node("a");
  a.begin("b", Infinity, 0, 1 << 20);
  a.take("piece");
  const request = { incarnation: 1, stream: 1, stored: 0, from: 0, to: Number.MAX_SAFE_INTEGER };
  a.deliver("b", { type: "pieceRequest", ...request, sentAt: 1 });
  assert.equal(a.take("piece").length, 16);
});

test("replica-S9: missing pieces are requested again, also the last one", () => {
  const [a, b] = [new Node("a"), new Node("b")];
  a.begin("b", 50);
  let sent = 0;
  const isLost = (message: ReplicaPeerMessage) => {
    b.now = 1_030;
    return message.type === "piece" && (message.end !== undefined || ++sent % 3 === 0);
  };
  let rounds = 0;
  for (; b.received === undefined && rounds < 50; rounds++) {
    settle([a, b], rounds < 40 ? isLost : never);
    if (b.timeoutMs === undefined) break;
    assert.ok(b.timeoutMs <= 2_000);
    b.receiver.onTimeout(b);
  }
  assert.equal(b.received?.length, 50 * PIECE_BYTES);
  assert.equal(b.records.length, 50);
});

/**
 * Transfers 50 pieces over a link that takes `pieceMs` for each. Returns how many pieces the link has carried,
 * including duplicates.
 * @param outageMs - In the middle of the transfer, all messages are lost for this time.
 */
function overSlowLink(pieceMs: number, outageMs: number = 0): number {
  const [a, b] = [new Node("a"), new Node("b")];
  const queue: Message<"piece">[] = [];
  let [carried, busyMs] = [0, 0];
  a.begin("b", 50);
  for (; b.received === undefined && b.now < 200 * pieceMs; b.now += 50) {
    if (b.now % 750 === 0) {
      a.sender.repeat(a);
      b.receiver.repeat(b);
    }
    if (b.timeoutMs !== undefined && (b.timeoutMs -= 50) <= 0) b.receiver.onTimeout(b);
    const isDown = b.now >= 25 * pieceMs && b.now < 25 * pieceMs + outageMs;
    if (isDown) [a.sent, b.sent, queue.length] = [[], [], 0];
    for (const request of b.take("pieceRequest")) a.deliver("b", request);
    queue.push(...a.take("piece"));
    if (queue.length === 0) continue;
    if (queue[0]!.data.length > 0 && queue[0]!.end === undefined) {
      if ((busyMs += 50) < pieceMs) continue;
      [carried, busyMs] = [carried + 1, 0];
    }
    b.deliver("a", queue.shift()!);
  }
  assert.equal(b.received?.length, 50 * PIECE_BYTES, `at ${pieceMs} ms for each piece`);
  return carried;
}

test("replica-S9: a slow link carries each piece once", () => {
  for (const pieceMs of [100, 300, 1_000, 2_000]) {
    const carried = overSlowLink(pieceMs);
    assert.equal(carried, 50, `at ${pieceMs} ms for each piece`);
  }
});

test("replica-S9: a transfer over a slow link continues after an outage", () => {
  for (const pieceMs of [300, 700, 1_000]) {
    for (const outageMs of [1_000, 5_000, 9_000]) overSlowLink(pieceMs, outageMs);
  }
});

test("a sender learns that its transfer has ended, although the first answer is lost", () => {
  const [a, b] = [new Node("a"), new Node("b")];
  a.begin("b", 50);
  settle([a, b], never);
  a.sender.repeat(a);
  a.sender.repeat(a);
  b.receiver.onPiece(b, "a", a.take("piece")[0]!, META.index, states);
  settle([a, b], never);
  assert.deepEqual(a.notes, ["snapshotSending", "snapshotSent"]);
});

test("replica-S6: a restarted receiver requests the pieces that are not on its disk", () => {
  const [a, b] = [new Node("a"), new Node("b")];
  a.begin("b", 50);
  settle([a, b], (message) => message.type === "piece" && message.offset >= 2_000);
  const recovered = new Bytes();
  for (const { data } of b.records) recovered.write(data);
  b.receiver = new SnapshotReceiver(WINDOW_BYTES);
  b.receiver.begin(b, b.records[0]!.origin!, recovered);
  const [request] = b.take("pieceRequest");
  assert.deepEqual([request?.stored, request?.from], [2_000, 2_000]);
  a.deliver("b", request!);
  settle([a, b], never);
  assert.equal(b.received?.length, 50 * PIECE_BYTES);
});

test("replica-S6: a transfer fails if its receiver begins again after the first pieces were dropped", () => {
  const [a, b] = [new Node("a"), new Node("b")];
  a.begin("b", 50);
  const [, first] = a.sent[0]!;
  settle([a, b], (message) => message.type === "piece" && message.offset >= 2_000);
  // The receiver restarts without its pieces, and then gets a delayed copy of the first one.
  b.receiver = new SnapshotReceiver(WINDOW_BYTES);
  b.deliver("a", first);
  for (let turn = 0; turn < 2; turn++) {
    a.sender.repeat(a);
    b.receiver.onTimeout(b);
    settle([a, b], never);
  }
  assert.deepEqual(a.notes, ["snapshotSending", "snapshotFailed"]);
  a.begin("b", 50);
  settle([a, b], never);
  assert.equal(b.received?.length, 50 * PIECE_BYTES);
});

test("replica-S6: a receiver drops a transfer that its sender no longer has", () => {
  const [a, restarted, b] = [new Node("a"), new Node("a"), new Node("b")];
  a.begin("b", 30);
  b.deliver("a", a.take("piece")[0]!);
  assert.equal(b.receiver.isReceiving, true);
  restarted.deliver("b", b.take("pieceRequest")[0]!);
  b.deliver("a", restarted.take("piece")[0]!);
  assert.equal(b.receiver.isReceiving, false);
  restarted.deliver("b", b.take("transferEnded")[0]!);
  assert.deepEqual(restarted.sent, []);
});

test("a delayed request for pieces does not fail the transfer", () => {
  const [a, b] = [new Node("a"), new Node("b")];
  a.begin("b", 50);
  settle([a, b], (message) => message.type === "piece" && message.offset >= 2_000);
  a.sender.repeat(a);
  const overtaken = { incarnation: 1, stream: 1, stored: 100, from: 0, to: 0, sentAt: 1 };
  a.deliver("b", { type: "pieceRequest", ...overtaken });
  b.receiver.onTimeout(b);
  settle([a, b], never);
  assert.equal(b.received?.length, 50 * PIECE_BYTES);
});

test("a second sender waits for the first, and replaces it when it stalls", () => {
  const [a, b, c] = [new Node("a"), new Node("b"), new Node("c")];
  a.begin("b", 50);
  settle([a, b], (message) => message.type === "piece" && message.offset > 0);
  c.begin("b", 50);
  const [piece] = c.take("piece");
  b.deliver("c", piece!);
  assert.deepEqual(
    b.take("pieceRequest").map(({ from, to }) => [from, to]),
    [[0, 0]],
  );
  for (let turn = 0; turn < 4; turn++) b.receiver.repeat(b);
  b.deliver("c", piece!);
  settle([a, b, c], never);
  assert.equal(b.received?.length, 50 * PIECE_BYTES);
  assert.deepEqual(b.records.findLast(({ first }) => first)?.origin?.node, "c");
});

test("pieces with invalid bytes or a wrong checksum are rejected, and nothing is installed", () => {
  const [a, b, c] = [new Node("a"), new Node("b"), new Node("c")];
  a.begin("b", 3, 255);
  settle([a, b], never);
  c.begin("b", 3);
  const [first] = c.take("piece");
  b.deliver("c", first!);
  c.deliver("b", b.take("pieceRequest")[0]!);
  for (const piece of c.take("piece")) {
    const end = piece.end && { ...piece.end, checksum: piece.end.checksum + 1 };
    b.deliver("c", { ...piece, end });
  }
  assert.deepEqual(b.notes, ["snapshotRejected", "snapshotRejected"]);
  assert.equal(b.received, undefined);
  assert.equal(b.receiver.isReceiving, false);
});

test("replica-S7: a snapshot that the receiver's log has passed ends the transfer", () => {
  const [a, b] = [new Node("a"), new Node("b")];
  a.begin("b", 3);
  const [piece] = a.take("piece");
  b.receiver.onPiece(b, "a", piece!, META.index, states);
  a.deliver("b", b.take("transferEnded")[0]!);
  assert.deepEqual(a.notes, ["snapshotSending", "snapshotSent"]);
  assert.equal(a.sender.oldestIndex, Infinity);
});

test("replica-S7: after a failed transfer by another node, the log is not kept for the receiver", () => {
  const delegation = new SnapshotDelegation();
  delegation.delegate(new Node("a"), { type: "snapshotWanted", to: "c", atLeast: 5, sources: ["b"] });
  assert.equal(delegation.oldestIndex, 5);
  const status = { type: "snapshotStatus", to: "c", state: "failed", index: 5 } as const;
  assert.deepEqual(delegation.onStatus("b", status), { type: "snapshotFailed", to: "c" });
  assert.equal(delegation.oldestIndex, Infinity);
});
