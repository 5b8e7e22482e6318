/** Error codes of eth_simulateV1, by the specification of Ethereum's execution APIs. */
export const ERROR_CODES = {
  execution: -32_015,
  nonceTooLow: -38_010,
  nonceTooHigh: -38_011,
  baseFee: -38_012,
  intrinsicGas: -38_013,
  funds: -38_014,
  blockGas: -38_015,
  blockNumber: -38_020,
  timestamp: -38_021,
  limit: -38_026,
} as const;
