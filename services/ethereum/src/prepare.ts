/**
 * Sets up the Ethereum service on a node, with its JSON-RPC port. It runs either a development chain or a chain with
 * validators.
 */

import type { ThreadHost, ThreadService } from "@quorate/service";
import { packageFault } from "@quorate/net/optional-packages";
import { readTextFile } from "@quorate/net/text-file";
import { reasonOf, ServerError } from "@quorate/service/settings";

import type { EngineKind } from "./consensus/engines.ts";
import { readKeyFile } from "./consensus/keystore.ts";
import { networkChain, NetworkNode } from "./consensus/network-node.ts";
import { DEVELOPMENT_KEYS, keysByAddress } from "./development/accounts.ts";
import { DevelopmentNode } from "./development/development-node.ts";
import { hasNativeRecovery } from "./execution/signatures.ts";
import { type ChainPlan, chainPlanOf, fixedSettings, isByzantine } from "./genesis/chain-plan.ts";
import { NETWORK_GAS } from "./genesis/parameters.ts";
import { localKey } from "./local-chain.ts";
import { ethereumOperations } from "./operations.ts";
import { readAllowlist } from "./pool/allowlist.ts";
import { type EthereumSettings, STALLED_SECONDS, type TrustedBlock } from "./settings.ts";
import { numberKey } from "./storage/block-store.ts";
import { chainDirectory, holdsChain } from "./storage/directory.ts";
import { LevelStore } from "./storage/level-store.ts";
import { MIN_HISTORY } from "./storage/state-history.ts";
import type { GenesisSettings } from "./sync/backup.ts";

export { restore } from "./sync/backup.ts";

const NO_CHAIN =
  "ethereum needs --chain: pass --chain dev for a development chain, which forgets all blocks when the node stops, " +
  "or --chain bft for a chain that lasts, on nodes that run only ethereum";

export function prepare(host: ThreadHost, given: EthereumSettings): ThreadService | Promise<ThreadService> {
  const plan = chainPlanOf(given);
  const { kind, validators } = plan;
  const settings = { ...given, validators };
  const reason = peeringFault(settings, plan);
  if (reason !== undefined) throw new ServerError({ code: "settings", reason });
  if (kind === "dev" && given.chain === "") throw new ServerError({ code: "settings", reason: NO_CHAIN });
  if (kind === "dev" && settings.trustedBlock !== "") {
    throw new ServerError({ code: "settings", reason: "a development chain has no use for --trusted-block" });
  }
  if (!hasNativeRecovery()) {
    const fault = packageFault(["secp256k1"]) ?? "secp256k1 has no native code for this platform";
    host.logger.warn(`Ethereum checks signatures in slow JavaScript, because ${fault}`);
  }
  return kind === "dev" ? prepareDevelopment(host, settings, plan) : prepareNetwork(host, settings, plan, kind);
}

function peeringFault(
  { peers, acceptFollowers, validatorKeyFile, followerKeyFile }: EthereumSettings,
  plan: ChainPlan,
): string | undefined {
  if (plan.validators.length === 0 && (peers.length > 0 || plan.kind !== "dev")) {
    return "this chain needs its --validators, which a node with --accept-followers logs at its start; for a new chain on one machine, use quorate up";
  }
  const namesKeys = peers.some(({ key }) => key !== undefined);
  const isGuarded = isByzantine(plan.kind) && validatorKeyFile !== "";
  // Founders hear each other's `quorate init` only over links on which they have proved their keys.
  const mustAgree = plan.kind === "proof-of-authority" && validatorKeyFile !== "" && plan.validators.length > 1;
  if (peers.length > 0 && !namesKeys && (isGuarded || mustAgree)) {
    return "a validator must know the other validators' keys: list them in --peers as 0xVALIDATOR@HOST:PORT";
  }
  if (acceptFollowers && isGuarded) {
    return "a consortium's validator accepts only validators and its --peers: move --accept-followers to a follower that has a --follower-key-file, and list that follower in --peers as 0xFOLLOWER@HOST:PORT";
  }
  if (followerKeyFile !== "" && (validatorKeyFile !== "" || !namesKeys)) {
    return "--follower-key-file is for a node without --validator-key-file that lists its validator in --peers as 0xVALIDATOR@HOST:PORT";
  }
  if (plan.kind !== "dev" || (peers.length === 0 && !acceptFollowers)) return undefined;
  return "a development chain cannot have followers: choose another --chain";
}

function prepareDevelopment(
  { node, logger, tls, listenAt }: ThreadHost,
  { ethereumOrigins: origins, permissionsAccountsConfigFile }: EthereumSettings,
  { rules, timing, genesis }: ChainPlan,
): ThreadService {
  if (permissionsAccountsConfigFile !== "") {
    const reason = "--permissions-accounts-config-file cannot protect a development chain: choose another --chain";
    throw new ServerError({ code: "settings", reason });
  }
  let chain: DevelopmentNode | undefined;
  return {
    listen: async () => {
      chain = await DevelopmentNode.create({
        ...rules,
        timing,
        genesis,
        ...(origins !== "" && { origins }),
        tls,
        warnings: node.warnings,
        registry: node.metrics.registry,
        onLog: (line) => logger.info(`console.log: ${line}`),
        onBug: (context, error) => logger.error({ err: error, context }, "a call has failed"),
      });
      return { ethereum: await chain.listen(listenAt("ethereum")) };
    },
    close: async (graceMs) => chain?.close(graceMs),
    stats: () => chain?.stats() ?? {},
    operations: ethereumOperations(() => chain?.inspection),
  };
}

async function prepareNetwork(
  host: ThreadHost,
  settings: EthereumSettings,
  plan: ChainPlan,
  kind: EngineKind,
): Promise<ThreadService> {
  const { node, members, listenAt, tls, dataDir, group } = host;
  const { ethereumOrigins: origins, validators, peers: listed, acceptFollowers: acceptsFollowers } = settings;
  for (const warning of warningsOf(settings, plan)) host.logger.warn(warning);
  const own = members.find(({ name }) => name === node.name) ?? listenAt("ethereum");
  const founding = { dataDir, founders: validators };
  const key = await keyOf(settings, "validator");
  if (key !== undefined && !settings.fundPublicKeys) await checkFunds(host, plan, key);
  const chain = new NetworkNode({
    node,
    ids: [group.id, group.id + 1],
    dataDir: chainDirectory(dataDir),
    kind,
    chain: networkChain(plan),
    timing: plan.timing,
    transitions: plan.transitions,
    stateHistory: historyOf(settings),
    trusted: trustedOf(settings),
    senders: sendersOf(settings),
    validators,
    key,
    followerKey: await keyOf(settings, "follower"),
    peering: { listenAt: listenAt("ethereum-peer"), host: own.host, listed, acceptsFollowers, founding },
    isJoining: true,
    origins: origins === "" ? undefined : origins,
    tls,
    version: `quorate/${host.version}`,
    onFatal: host.fail,
  });
  return networkService(chain, host, settings);
}

/**
 * Keeps a validator from founding a chain whose ether anybody can take. It refuses instead of leaving those accounts
 * out, because the same settings must always give the same block 0.
 * @throws ServerError
 */
async function checkFunds({ node, dataDir }: ThreadHost, plan: ChainPlan, key: Uint8Array): Promise<void> {
  // The chain of `quorate up` is for trying things out, since anybody can compute its validators' keys as well.
  if (Buffer.compare(key, localKey(node.name)) === 0) return;
  const { accounts } = networkChain(plan).genesis;
  const funded = keysByAddress(DEVELOPMENT_KEYS)
    .keys()
    .find((address) => accounts.get(address)?.balance);
  // A chain that has begun cannot change its block 0.
  if (funded === undefined || (await hasBegun(dataDir))) return;
  const reason =
    `this chain would give ether to ${funded}, an account of Hardhat whose key everybody knows: list only your own accounts in the alloc of a --genesis-file${holdsChain(dataDir) ? ", and choose another --data-dir" : ""}. ` +
    "If the chain exists already, or is only for tests, pass --fund-public-keys";
  throw new ServerError({ code: "settings", reason });
}

/** Whether a data directory has blocks after block 0. A node that has run without its key leaves only that one. */
async function hasBegun(dataDir: string): Promise<boolean> {
  if (!holdsChain(dataDir)) return false;
  const store = await LevelStore.open(chainDirectory(dataDir));
  return (await store.get(numberKey(1)).finally(() => store.close())) !== undefined;
}

/** Returns warnings about settings that are valid, but may not do what the operator expects. */
function warningsOf(
  { validators, validatorKeyFile, peers }: EthereumSettings,
  { genesis: { gasLimit = 0n } }: ChainPlan,
): readonly string[] {
  const lacksKey = validatorKeyFile === "" && peers.length === 0;
  return [
    lacksKey &&
      `this node signs no Ethereum blocks, because it has no --validator-key-file; the chain needs the keys of ${validators.join(", ")}`,
    gasLimit > NETWORK_GAS &&
      `an Ethereum block uses at most ${NETWORK_GAS} of its ${gasLimit} gas, so that no transaction can halt the validators`,
  ].filter((warning) => warning !== false);
}

function networkService(chain: NetworkNode, { listenAt }: ThreadHost, settings: EthereumSettings): ThreadService {
  const genesisSettings = genesisSettingsOf(settings);
  const service = {
    listen: async () => {
      const ethereum = await chain.listen(listenAt("ethereum"));
      return { ethereum, ...(chain.peerAddress && { "ethereum-peer": chain.peerAddress }) };
    },
    close: (graceMs: number) => chain.close(graceMs),
    stats: () => chain.stats(),
    linkProblems: () => chain.linkProblems,
    partitionFrom: (peers: readonly string[]) => chain.separate(peers),
    stall: () => {
      const fault = chain.fault || chain.lag;
      if (fault !== "") return fault;
      const { secondsSinceBlock: seconds = 0, secondsOverdue = 0, differingPeers = 0 } = chain.stats();
      const hint =
        differingPeers > 0 ? `, and ${differingPeers} of its peers have other transitions or another osakaTime` : "";
      return secondsOverdue > STALLED_SECONDS ? `ethereum has had no new block for ${seconds} s${hint}` : "";
    },
    operations: ethereumOperations(() => chain.inspection),
  };
  return {
    ...service,
    openBackup: async (mayBeStale) => {
      const stall = mayBeStale || chain.fault !== "" ? "" : service.stall();
      if (stall === "") return chain.openBackup(genesisSettings, mayBeStale);
      return `${stall}, so this node may be behind the others: use another node, or --serializable`;
    },
  };
}

/** Collects the settings that a restored node must be given again. */
function genesisSettingsOf(settings: EthereumSettings): GenesisSettings {
  const flags = Object.entries(fixedSettings(settings)).flatMap(([flag, value]) => {
    if (flag === "--genesis-file") return settings.genesisFile === "" ? [] : `${flag} FILE`;
    if (value === "" || value === "false") return [];
    return value === "true" ? flag : `${flag} ${value}`;
  });
  const genesisFile = settings.genesisFile === "" ? "" : readTextFile(settings.genesisFile);
  return { flags: flags.join(" "), genesisFile, isByzantine: isByzantine(chainPlanOf(settings).kind) };
}

function trustedOf({ trustedBlock }: EthereumSettings): TrustedBlock | undefined {
  const [height, hash] = trustedBlock.split(":");
  return hash === undefined ? undefined : { height: Number(height), hash };
}

/**
 * Returns how many blocks' states to keep.
 * @throws ServerError if that is fewer than a restart may need.
 */
function historyOf({ stateHistory: blocks }: EthereumSettings): number {
  if (blocks === 0 || blocks >= MIN_HISTORY) return blocks;
  const reason = `--state-history is ${blocks}, but must be 0 or at least ${MIN_HISTORY}`;
  throw new ServerError({ code: "settings", reason });
}

/**
 * Reads the list of permitted senders, if there is one.
 * @throws ServerError if the file is wrong.
 */
function sendersOf({ permissionsAccountsConfigFile: file }: EthereumSettings): ReadonlySet<string> | undefined {
  try {
    return file === "" ? undefined : readAllowlist(readTextFile(file));
  } catch (error) {
    const reason = `--permissions-accounts-config-file: ${file} cannot be used: ${reasonOf(error)}`;
    throw new ServerError({ code: "settings", reason }, error);
  }
}

/**
 * Reads the node's private key from its file, if there is one.
 * @throws ServerError if the file or the password is wrong.
 */
async function keyOf(settings: EthereumSettings, role: "validator" | "follower"): Promise<Uint8Array | undefined> {
  const [file, passwordFile] = [settings[`${role}KeyFile`], settings[`${role}PasswordFile`]];
  if (file === "") return undefined;
  let source = `--${role}-password-file: ${passwordFile}`;
  try {
    const password = passwordFile === "" ? "" : readTextFile(passwordFile).trimEnd();
    source = `--${role}-key-file: ${file}`;
    return await readKeyFile(readTextFile(file), password);
  } catch (error) {
    const reason = `${source} cannot be read: ${reasonOf(error)}`;
    throw new ServerError({ code: "settings", reason }, error);
  }
}
