/**
 * The expected access rights for each RPC method over HTTP and WebSocket. Anyone may call them, because a chain is
 * public and a transaction is authorized by its own signature.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import type { TestContext } from "node:test";

import { type AccessTable, byStatus, post, type RouteSet } from "@quorate/testkit/access";
import { atEnd } from "@quorate/testkit/cleanup";
import { WebSocket } from "ws";

import { Dispatcher } from "./rpc/dispatcher.ts";
import { CODES } from "./rpc/errors.ts";

const PUBLIC = `debug_getRawBlock debug_getRawHeader debug_getRawReceipts debug_getRawTransaction debug_traceBlockByHash
  debug_traceBlockByNumber debug_traceCall debug_traceTransaction eth_accounts eth_baseFee eth_blobBaseFee eth_blockNumber
  eth_call eth_capabilities eth_chainId eth_config eth_createAccessList eth_estimateGas eth_feeHistory eth_fillTransaction
  eth_gasPrice eth_getBalance eth_getBlockByHash eth_getBlockByNumber eth_getBlockReceipts eth_getBlockTransactionCountByHash
  eth_getBlockTransactionCountByNumber eth_getCode eth_getFilterChanges eth_getFilterLogs eth_getLogs eth_getProof
  eth_getRawTransactionByBlockHashAndIndex eth_getRawTransactionByBlockNumberAndIndex eth_getRawTransactionByHash
  eth_getStorageAt eth_getStorageValues eth_getTransactionByBlockHashAndIndex eth_getTransactionByBlockNumberAndIndex
  eth_getTransactionBySenderAndNonce
  eth_getTransactionByHash eth_getTransactionCount eth_getTransactionReceipt eth_getUncleByBlockHashAndIndex
  eth_getUncleByBlockNumberAndIndex eth_getUncleCountByBlockHash eth_getUncleCountByBlockNumber eth_maxPriorityFeePerGas
  eth_newBlockFilter eth_newFilter eth_newPendingTransactionFilter eth_pendingTransactions eth_protocolVersion
  eth_sendRawTransaction eth_sendRawTransactionSync eth_simulateV1 eth_syncing eth_uninstallFilter net_listening
  net_peerCount net_version rpc_modules txpool_content txpool_contentFrom txpool_dropReason txpool_inspect txpool_status web3_clientVersion
  web3_sha3`;

const CONTROLS = `addBalance autoImpersonateAccount dealERC20 dropAllTransactions dropTransaction dumpState getAutomine
  getIntervalMining impersonateAccount loadState metadata nodeInfo removeBlockTimestampInterval removePoolTransactions reset
  rollback setBalance setBlockTimestampInterval setCode setCoinbase setERC20Allowance setLoggingEnabled
  setNextBlockBaseFeePerGas setNonce setPrevRandao setStorageAt stopImpersonatingAccount`;
const EVM = `increaseTime mine revert setAutomine setBlockGasLimit setIntervalMining setNextBlockTimestamp setTime snapshot`;
const DEVELOPMENT = `eth_requestAccounts eth_sendTransaction eth_sendUnsignedTransaction eth_sign eth_signTransaction
  eth_signTypedData_v4 personal_sign ${EVM.replaceAll(/\w+/g, "evm_$&")} ${`${CONTROLS} ${EVM}`.replaceAll(/\w+/g, "anvil_$& hardhat_$&")}`;
const OPERATIONS = "blocks block account proof validators stake vote resume".replaceAll(/\w+/g, "/ethereum/$&");

/**
 * Only a development chain runs beside other services. Any client may send from its accounts, and change its state
 * directly.
 */
export const access: AccessTable = tableOf({ chain: "dev" }, `${PUBLIC} ${DEVELOPMENT}`);
/** This variant uses proof of work, because such a node serves clients without a key and without peers. */
export const independentNode: AccessTable = tableOf(
  { chain: "proof-of-work", validators: `0x${"1".repeat(40)}` },
  `${PUBLIC} hardhat_metadata hardhat_setBalance`,
);

type Send = (request: object) => Promise<string>;

function tableOf(flags: Readonly<Record<string, string>>, methods: string): AccessTable {
  return (t) => ({
    flags,
    open: async ({ http = "", ethereum = "" }) => {
      const socket = new WebSocket(`ws://${ethereum}`);
      atEnd(t, () => socket.terminate());
      await once(socket, "open");
      const overHttp: Send = async (request) => (await post(ethereum, request)).text();
      const overSocket: Send = async (request) => {
        socket.send(JSON.stringify(request));
        return String((await once(socket, "message"))[0]);
      };
      return [
        { port: "http", rules: { operator: OPERATIONS }, admits: byStatus(http) },
        await routesOf(t, "ethereum", overHttp, methods),
        await routesOf(t, "ethereum websocket", overSocket, `${methods} eth_subscribe eth_unsubscribe`),
      ];
    },
  });
}

async function routesOf(t: TestContext, port: string, send: Send, anonymous: string): Promise<RouteSet> {
  const admits = async (method: string): Promise<boolean> => {
    const response = await send({ jsonrpc: "2.0", id: 1, method, params: [] });
    const { error } = JSON.parse(response) as { error?: { code: number } };
    return error?.code !== CODES.method;
  };
  const { mock } = t.mock.method(Dispatcher.prototype, "answer");
  assert.ok(!(await admits("unknown")));
  const call = mock.calls[0]!;
  mock.restore();
  const methods = { ...(call.this as Dispatcher)["options"].methods, ...call.arguments[1]?.methods };
  return { port, routes: Object.keys(methods), rules: { anonymous }, admits };
}
