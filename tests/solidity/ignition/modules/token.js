import { buildModule } from "@nomicfoundation/hardhat-ignition/modules";

import { TOKEN } from "../../src/token.fixture.ts";

// It is compiled already: the compiler from npm takes several seconds.
const artifact = { ...TOKEN, contractName: "Token", sourceName: "Token.sol", linkReferences: {} };

// oxlint-disable-next-line import/no-default-export -- Ignition requires it
export default buildModule("Tokens", (module) => {
  const token = module.contract("Token", artifact, [1000n]);
  module.call(token, "approve", [token, 5n]);
  return { token };
});
