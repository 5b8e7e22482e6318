/**
 * `QUORATE_URL`: the node to test. `QUORATE_KEYS`: private keys, for a node that signs for no account.
 * `QUORATE_CONFIRMATIONS`: how many blocks the tests wait for, one of them with the transaction.
 */

// oxlint-disable-next-line import/no-unassigned-import -- a plugin of Hardhat, which registers itself
require("@nomicfoundation/hardhat-ethers");
const { TASK_COMPILE_SOLIDITY_GET_SOLC_BUILD } = require("hardhat/builtin-tasks/task-names");
const { subtask } = require("hardhat/config");
const solc = require("solc");

// Hardhat would download a compiler.
subtask(TASK_COMPILE_SOLIDITY_GET_SOLC_BUILD, async ({ solcVersion }) => ({
  compilerPath: require.resolve("solc/soljson.js"),
  isSolcJs: true,
  version: solcVersion,
  longVersion: solc.version(),
}));

const keys = process.env.QUORATE_KEYS?.split(",");

module.exports = {
  solidity: "0.8.39",
  // Blocks of some chains take long.
  mocha: { timeout: 200_000 },
  networks: { quorate: { url: process.env.QUORATE_URL ?? "", ...(keys && { accounts: keys }) } },
};
