/**
 * The controllers of MetaMask that use a node, connected as in its browser extension. The user interface and the
 * services of its maker are missing. The test bundles this file for a browser, and calls its functions in place of the
 * user.
 */

// oxlint-disable-next-line import/no-unassigned-import -- the other packages need its variables
import "./globals.js";

import { ApprovalController } from "@metamask/approval-controller";
import * as encryptor from "@metamask/browser-passworder";
import { query } from "@metamask/controller-utils";
import { GasFeeController } from "@metamask/gas-fee-controller";
import { KeyringController } from "@metamask/keyring-controller";
import { Messenger } from "@metamask/messenger";
import { NetworkController, RpcEndpointType } from "@metamask/network-controller";
import { TransactionController } from "@metamask/transaction-controller";

const root = new Messenger({ namespace: "Root" });

/**
 * States of the parts that send nothing to a node: a wallet that is online, with no settings from the maker's servers.
 */
const states = {
  AccountsController: { internalAccounts: { accounts: {} } },
  ConfigRegistryController: { configs: { networks: {} } },
  ConnectivityController: { connectivityStatus: "online" },
  RemoteFeatureFlagController: { remoteFeatureFlags: {}, cacheTimestamp: 0 },
};
for (const [namespace, state] of Object.entries(states)) {
  const messenger = root.buildChild({ namespace });
  messenger.registerActionHandler(`${namespace}:getState`, () => state);
}

const keyrings = new KeyringController({ messenger: root.buildChild({ namespace: "KeyringController" }), encryptor });

const networks = new NetworkController({
  messenger: root.buildChild({
    namespace: "NetworkController",
    actions: [
      "ConfigRegistryController:getState",
      "ConnectivityController:getState",
      "RemoteFeatureFlagController:getState",
    ],
  }),
  infuraProjectId: "none",
});
networks.init();

const approvals = new ApprovalController({
  messenger: root.buildChild({ namespace: "ApprovalController" }),
  showApprovalRequest() {},
});

// oxlint-disable-next-line no-new -- other controllers call it through the messenger
new GasFeeController({
  messenger: root.buildChild({
    namespace: "GasFeeController",
    actions: ["NetworkController:getNetworkClientById", "NetworkController:getState"],
    events: ["NetworkController:networkDidChange"],
  }),
  getProvider: () => networks.getSelectedNetworkClient().provider,
  getCurrentNetworkEIP1559Compatibility: () => networks.getEIP1559Compatibility(),
  getCurrentNetworkLegacyGasAPICompatibility: () => false,
  // The maker's server has no fees of this chain. Without it, the controller asks the node.
  EIP1559APIEndpoint: "",
  state: { nonRPCGasFeeApisDisabled: true },
});

const transactions = new TransactionController({
  messenger: root.buildChild({
    namespace: "TransactionController",
    actions: [
      "AccountsController:getState",
      "ApprovalController:addRequest",
      "GasFeeController:fetchGasFeeEstimates",
      "KeyringController:getState",
      "KeyringController:signTransaction",
      "NetworkController:findNetworkClientIdByChainId",
      "NetworkController:getEIP1559Compatibility",
      "NetworkController:getNetworkClientById",
      "NetworkController:getNetworkClientRegistry",
      "NetworkController:getState",
      "RemoteFeatureFlagController:getState",
    ],
    events: ["NetworkController:stateChange"],
  }),
  hooks: {},
  // A server of the maker would do it.
  isSimulationEnabled: () => false,
});

/** Adds a custom network and selects it. Resolves to what the controller found out about it. */
export async function addNetwork(url) {
  // The form for custom networks compares this with the user's input.
  const response = await fetch(url, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ id: "1", jsonrpc: "2.0", method: "eth_chainId", params: [] }),
  });
  const { result: chainId } = await response.json();
  const { rpcEndpoints } = networks.addNetwork({
    chainId,
    name: "Quorate",
    nativeCurrency: "ETH",
    rpcEndpoints: [{ url, type: RpcEndpointType.Custom }],
    defaultRpcEndpointIndex: 0,
    blockExplorerUrls: [],
  });
  const [{ networkClientId }] = rpcEndpoints;
  await networks.setActiveNetwork(networkClientId);
  return { chainId, ...networks.state.networksMetadata[networkClientId] };
}

/** Resolves to the address. */
export async function importAccount(privateKey) {
  await keyrings.createNewVaultAndKeychain("a password");
  return keyrings.importAccountWithStrategy("privateKey", [privateKey]);
}

export function balanceOf(address) {
  return query(networks.getEthQuery(), "getBalance", [address]);
}

/** Proposes a transfer, and confirms it with the proposed gas and fees. Resolves once the node has it. */
export async function send(from, to, value) {
  const { selectedNetworkClientId: networkClientId } = networks.state;
  const options = { networkClientId, origin: "metamask" };
  const { result, transactionMeta } = await transactions.addTransaction({ from, to, value }, options);
  await Promise.all([result, approvals.acceptRequest(transactionMeta.id)]);
}

/** The transactions as the wallet lists them, the oldest first. */
export function activity() {
  return transactions.state.transactions.map(({ status, txParams }) => {
    const { type, gas, nonce } = txParams;
    return { status, type, gas, nonce };
  });
}
