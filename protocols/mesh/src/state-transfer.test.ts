import assert from "node:assert/strict";
import { test } from "node:test";

import { collectionOf } from "./change.ts";
import { CausalReplica } from "./causal-replica.ts";
import { StateTransfer } from "./state-transfer.ts";
import type { Ctx, Piece } from "./vocabulary.ts";

test("a transfer never mixes the pieces of two snapshots", () => {
  const bufferBytes = 1000;
  const replica = new CausalReplica(bufferBytes);
  for (let i = 0; i < 500; i++) replica.increment("1-a", { collection: collectionOf("counter", `c${i}`), amount: 1 });

  /** Returns the first two pieces of a new snapshot, which a restarted sender takes if a pull reaches it again. */
  function piecesWith(nonce: number): Piece[] {
    const pieces: Piece[] = [];
    // The cast is safe because a transfer uses only these parts of the context.
    const sending = {
      choose: () => nonce,
      sendEagerly: (_to: string, piece: Piece) => pieces.push(piece),
    } as unknown as Ctx;
    const sender = new StateTransfer(bufferBytes);
    const pull = { type: "pull", id: 0, isRetry: false } as const;
    sender.onPull(sending, "receiver", { ...pull, offset: 0 }, replica, 0);
    sender.onPull(sending, "receiver", { ...pull, offset: pieces[0]!.rows.length }, replica, 0);
    return pieces;
  }

  const [original, other] = [piecesWith(1), piecesWith(2)];
  const ctx = { choose: () => 0, sendEagerly() {} } as unknown as Ctx;
  const receiver = new StateTransfer(bufferBytes);
  receiver.start(ctx, "sender");
  receiver.onPiece("sender", original[0]!);
  assert.equal(receiver.advance(ctx, receiver.takeNext()!.piece), false);
  receiver.onPiece("sender", other[1]!);
  assert.equal(receiver.takeNext(), undefined);
  receiver.onPiece("sender", original[1]!);
  assert.equal(receiver.takeNext()?.piece, original[1]);
});

test("an answer grows with the writes since the previous one, and shrinks to one piece when they stop", () => {
  const bufferBytes = 1000;
  const [replica, sender] = [new CausalReplica(bufferBytes), new StateTransfer(bufferBytes)];
  let offset = 0;

  /** Makes some writes, pulls once, and returns the number of pieces in the answer. */
  function piecesAfter(writes: number): number {
    for (let i = 0; i < writes; i++)
      replica.increment("1-a", { collection: collectionOf("counter", `c${i}`), amount: 1 });
    replica.takeUnsent();
    const pieces: Piece[] = [];
    // The cast is safe because a transfer uses only these parts of the context.
    const ctx = { choose: () => 0, sendEagerly: (_to: string, piece: Piece) => pieces.push(piece) } as unknown as Ctx;
    sender.onPull(ctx, "receiver", { type: "pull", id: 0, offset, isRetry: false }, replica, 0);
    for (const { rows } of pieces) offset += rows.length;
    return pieces.length;
  }

  assert.equal(piecesAfter(2000), 1, "the writes before the snapshot do not count");
  assert.ok(piecesAfter(10) > 1);
  assert.equal(piecesAfter(0), 1);
});
