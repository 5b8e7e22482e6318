/** `QUORATE_URL`: the node to use. `QUORATE_KEY`: the private key of the sender. */

import ignition from "@nomicfoundation/hardhat-ignition";

// oxlint-disable-next-line import/no-default-export -- Hardhat requires it
export default {
  plugins: [ignition],
  ignition: { strategyConfig: { create2: { salt: `0x${"07".repeat(32)}` } } },
  networks: { quorate: { type: "http", url: process.env.QUORATE_URL, accounts: [process.env.QUORATE_KEY] } },
};
