import assert from "node:assert/strict";
import { test } from "node:test";

import { fakeCrypto, workGenesis } from "@quorate/blockchain";

import { Execution } from "./execution.ts";
import { paying } from "./payments.ts";
import { FIRST } from "./workload.ts";

test("a chain spends a coin once, also after that block is archived; another branch may spend it too", () => {
  const genesis = workGenesis(fakeCrypto, 0x1f00ffff, FIRST);
  const execution = new Execution(genesis);
  execution.begin({ hash: "0", height: 0 });
  const isValid = (hash: string, parent: string, ...payees: string[]): boolean => {
    const transactions = payees.map((payee) => paying({ coin: "1", payee }));
    const payload = execution.build(parent, transactions);
    return execution.validate(hash, { ...genesis, parent, height: parseInt(hash), payload });
  };
  assert.equal(isValid("1", "0", "shop", "attacker"), false);
  assert.equal(isValid("1", "0", "shop"), true);
  assert.equal(isValid("1b", "0", "attacker"), true);
  assert.equal(isValid("2", "1", "attacker"), false);
  assert.equal(isValid("2", "1"), true);
  execution.archiveUpTo({ hash: "2", height: 2 });
  assert.equal(isValid("3", "2", "attacker"), false);
});
