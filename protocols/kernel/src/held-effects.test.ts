import assert from "node:assert/strict";
import { test } from "node:test";

import { HeldEffects } from "./held-effects.ts";

const held = (...positions: readonly number[]): HeldEffects<{ position: number }> => {
  const effects = new HeldEffects<{ position: number }>();
  for (const position of positions) effects.hold({ position });
  return effects;
};

test("effects are released in order, each once, when the records before them are durable", () => {
  const effects = held(1, 1, 2, 4);
  assert.deepEqual(effects.release(0), []);
  assert.deepEqual(effects.release(3), [{ position: 1 }, { position: 1 }, { position: 2 }]);
  assert.deepEqual(effects.release(3), []);
  assert.deepEqual(effects.release(4), [{ position: 4 }]);
});

test("a crash drops held effects", () => {
  const effects = held(1, 2);
  assert.deepEqual(effects.clear(), [{ position: 1 }, { position: 2 }]);
  assert.deepEqual(effects.release(2), []);
});
