import assert from "node:assert/strict";
import { test } from "node:test";

import { AntiEntropy } from "./anti-entropy.ts";
import { collectionOf } from "./change.ts";
import { CausalReplica } from "./causal-replica.ts";
import type { Ctx, MeshConfig } from "./vocabulary.ts";

test("a member accepts the offer of a state transfer, unless the missing changes have begun to arrive", () => {
  // The casts are safe because an offer uses only these parts of the configuration and the context.
  const antiEntropy = new AntiEntropy({ intervalMs: 100, bufferBytes: 10_000 } as MeshConfig);
  const ctx = { choose: () => 0, sendEagerly() {} } as unknown as Ctx;
  const replica = new CausalReplica(10_000);
  replica.increment("1-a", { collection: collectionOf("counter", "hits"), amount: 1 });
  const arrived = { actor: "1-a", counter: 1 };
  antiEntropy.onOffer(ctx, "peer", [arrived], replica);
  assert.equal(antiEntropy.transfer.source, undefined);
  antiEntropy.onOffer(ctx, "peer", [arrived, { actor: "1-b", counter: 1 }], replica);
  assert.equal(antiEntropy.transfer.source, "peer");
});
