/** The rights at a node of a network. Its chain is public, and a transaction is authorized by its signature. */

import assert from "node:assert/strict";

import { type AccessTable, byStatus, post } from "@quorate/testkit/access";

import { Dispatcher } from "./rpc/dispatcher.ts";
import { CODES } from "./rpc/errors.ts";

const PUBLIC = `debug_getRawBlock debug_getRawHeader debug_getRawReceipts debug_getRawTransaction debug_traceBlockByHash
  debug_traceBlockByNumber debug_traceCall debug_traceTransaction eth_accounts eth_baseFee eth_blobBaseFee eth_blockNumber
  eth_call eth_capabilities eth_chainId eth_config eth_createAccessList eth_estimateGas eth_feeHistory eth_fillTransaction
  eth_gasPrice eth_getBalance eth_getBlockByHash eth_getBlockByNumber eth_getBlockReceipts eth_getBlockTransactionCountByHash
  eth_getBlockTransactionCountByNumber eth_getCode eth_getFilterChanges eth_getFilterLogs eth_getLogs eth_getProof
  eth_getRawTransactionByBlockHashAndIndex eth_getRawTransactionByBlockNumberAndIndex eth_getRawTransactionByHash
  eth_getStorageAt eth_getStorageValues eth_getTransactionByBlockHashAndIndex eth_getTransactionByBlockNumberAndIndex
  eth_getTransactionByHash eth_getTransactionCount eth_getTransactionReceipt eth_getUncleByBlockHashAndIndex
  eth_getUncleByBlockNumberAndIndex eth_getUncleCountByBlockHash eth_getUncleCountByBlockNumber eth_maxPriorityFeePerGas
  eth_newBlockFilter eth_newFilter eth_newPendingTransactionFilter eth_pendingTransactions eth_protocolVersion
  eth_sendRawTransaction eth_sendRawTransactionSync eth_simulateV1 eth_syncing eth_uninstallFilter net_listening
  net_peerCount net_version rpc_modules txpool_content txpool_contentFrom txpool_inspect txpool_status web3_clientVersion
  web3_sha3`;

export const access: AccessTable = (t) => ({
  flags: { chain: "proof-of-authority" },
  open: async ({ http = "", ethereum = "" }) => {
    const admits = async (method: string): Promise<boolean> => {
      const response = await post(ethereum, { jsonrpc: "2.0", id: 1, method, params: [] });
      const { error } = (await response.json()) as { error?: { code: number } };
      return error?.code !== CODES.method;
    };
    const { mock } = t.mock.method(Dispatcher.prototype, "answer");
    assert.ok(!(await admits("evm_mine")));
    const { methods } = (mock.calls[0]!.this as Dispatcher)["options"];
    mock.restore();
    const operator = "blocks block account proof validators stake vote".replaceAll(
      /\w+/g,
      "/ethereum/$&",
    );
    return [
      { port: "http", rules: { operator }, admits: byStatus(http) },
      { port: "ethereum", routes: Object.keys(methods), rules: { anonymous: PUBLIC }, admits },
    ];
  },
});
