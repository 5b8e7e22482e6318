/** Converts the settings of an agent into the options of its service, and checks them against each other. */

import fs from "node:fs";
import os from "node:os";

import type { Address } from "@quorate/net";
import type { LogLevel } from "@quorate/net/logging";
import { ServerError } from "@quorate/service/settings";

import { parseAddress } from "../agent/addresses.ts";
import { type AgentConfig, DEFAULT_PORT, DEFAULT_RPC_PORT, type Profile, PROFILE_NAMES } from "../agent/config.ts";
import { AgentError, parseKey, readKeyring, readTags } from "../agent/files.ts";
import { type EventHandler, parseHandler } from "../agent/handlers.ts";
import { Keyring } from "../wire/keyring.ts";
import { type AgentSettings, agentTable, WITHOUT_EFFECT } from "./table.ts";

export interface AgentPlan {
  readonly config: AgentConfig;
  readonly rpc: Address;
  readonly rpcAuthKey: string | undefined;
  readonly handlers: readonly EventHandler[];
  readonly logLevel: LogLevel;
  readonly metrics: Address | undefined;
  /** Warnings about settings without an effect. */
  readonly warnings: readonly string[];
}

const LEVELS: Readonly<Record<string, LogLevel>> = {
  trace: "trace",
  debug: "debug",
  info: "info",
  warn: "warn",
  err: "error",
};

/** Upper limit for the size of a user event, because a larger one does not fit into a packet. */
const EVENT_BYTES = 9 * 1024;
const NAME = /^[A-Za-z0-9.-]{1,128}$/;
const METRICS_PORT = 9464;
const MIN_WAIT_MS = 1000;

/**
 * Validates the settings, and converts them to the options of an agent.
 * @throws ServerError that names the invalid setting.
 */
export function agentPlan(settings: AgentSettings): AgentPlan {
  try {
    return plan(settings);
  } catch (error) {
    if (error instanceof AgentError) throw new ServerError({ code: "settings", reason: error.message });
    throw error;
  }
}

function plan(settings: AgentSettings): AgentPlan {
  const warnings = [...withoutEffect(settings), ...withoutDiscovery(settings)];
  if (settings.rejoin_after_leave && settings.snapshot_path === "") {
    warnings.push("-rejoin has no effect without -snapshot");
  }
  const logLevel =
    LEVELS[settings.log_level.toLowerCase()] ?? unknown("-log-level", settings.log_level, Object.keys(LEVELS));
  const { profile } = settings;
  if (!isProfile(profile)) unknown("-profile", profile, PROFILE_NAMES);
  const name = settings.node_name === "" ? os.hostname() : settings.node_name;
  if (settings.validate_node_names && !NAME.test(name)) {
    refuse(`the name ${JSON.stringify(name)} must have at most 128 letters, digits, dashes and dots`);
  }
  return {
    config: {
      name,
      bind: bindAddress(settings),
      advertise: settings.advertise === "" ? undefined : parseAddress(settings.advertise, 0),
      profile,
      ...tagsOf(settings),
      ...keysOf(settings),
      snapshotPath: orUndefined(settings.snapshot_path),
      compress: settings.enable_compression,
      protocol: protocolOf(settings),
    },
    rpc: parseAddress(settings.rpc_addr, DEFAULT_RPC_PORT),
    rpcAuthKey: orUndefined(settings.rpc_auth),
    handlers: settings.event_handlers.map(
      (text) =>
        parseHandler(text) ??
        refuse(`${JSON.stringify(text)} is not an event handler: its filter contains an unknown event`),
    ),
    logLevel,
    metrics: settings.metrics_addr === "" ? undefined : parseAddress(settings.metrics_addr, METRICS_PORT),
    warnings,
  };
}

/**
 * Returns warnings for the settings that were given but have no effect in Quorate, one for each group of related
 * settings.
 */
function withoutEffect(settings: AgentSettings): readonly string[] {
  return WITHOUT_EFFECT.flatMap(({ settings: names, instead }) => {
    const given = names.filter((name) => settings[name] !== agentTable[name].fallback);
    if (given.length === 0) return [];
    return `${given.join(", ")} ${given.length === 1 ? "has" : "have"} no effect: ${instead}`;
  });
}

/**
 * Handles the `-discover` flag, which needs multicast DNS and is not supported. If the agent also has addresses to
 * join, the flag only causes a warning. Otherwise it is an error, because the agent could not find its cluster. A
 * snapshot file does not help, since it is empty at the first start.
 */
function withoutDiscovery(settings: AgentSettings): readonly string[] {
  const { discover, start_join: join, retry_join: retryJoin } = settings;
  if (discover === "") return [];
  if (join.length + retryJoin.length > 0)
    return ["discover has no effect: only agents named with -join or -retry-join are joined"];
  return refuse("-discover is not supported (multicast DNS): name agents with -join or -retry-join");
}

function bindAddress(settings: AgentSettings): Address {
  const bind = parseAddress(settings.bind, DEFAULT_PORT);
  const host = bind.host === "" ? "0.0.0.0" : bind.host;
  if (settings.interface === "") return { host, port: bind.port };
  const found = (os.networkInterfaces()[settings.interface] ?? []).filter(
    ({ address, family }) => family === "IPv4" && !address.startsWith("169.254."),
  );
  const chosen = host === "0.0.0.0" ? found[0] : found.find(({ address }) => address === host);
  if (chosen === undefined) {
    const what = host === "0.0.0.0" ? "no usable address" : `the address ${host} does not exist`;
    return refuse(`-iface: the interface ${settings.interface} has ${what}`);
  }
  return { host: chosen.address, port: bind.port };
}

function tagsOf(settings: AgentSettings): Pick<AgentConfig, "tags" | "tagsFile"> {
  const { tags_file: tagsFile, role } = settings;
  const tags = role === "" ? settings.tags : { ...settings.tags, role };
  if (tagsFile === "") return { tags, tagsFile: undefined };
  if (Object.keys(tags).length > 0) refuse("tags cannot be given together with -tags-file");
  return { tags: readTags(tagsFile) ?? {}, tagsFile };
}

function keysOf(settings: AgentSettings): Pick<AgentConfig, "keyring" | "keyringFile"> {
  const { encrypt_key: key, keyring_file: keyringFile } = settings;
  if (keyringFile === "") {
    const keyring = key === "" ? undefined : new Keyring([parseKey(key)]);
    return { keyring, keyringFile: undefined };
  }
  if (key !== "") refuse("encrypt_key cannot be given together with -keyring-file");
  if (!fs.existsSync(keyringFile)) refuse(`-keyring-file: there is no file ${keyringFile}`);
  return { keyring: readKeyring(keyringFile), keyringFile };
}

function protocolOf(settings: AgentSettings): AgentConfig["protocol"] {
  const { protocol, required_tags: tags } = settings;
  if (protocol < 2 || protocol > 5) refuse("-protocol must be from 2 to 5");
  return {
    versions: [1, 5, 2, 2, 5, protocol],
    joinPolicy: Object.keys(tags).length === 0 ? { type: "any" } : { type: "tagged", tags },
    rejoinAfterLeave: settings.rejoin_after_leave,
    reconnectMs: settings.reconnect_interval,
    reconnectTimeoutMs: settings.reconnect_timeout,
    tombstoneMs: settings.tombstone_timeout,
    leaveBroadcastMs: Math.max(MIN_WAIT_MS, settings.broadcast_timeout),
    resolveConflicts: !settings.disable_name_resolution,
    coordinates: !settings.disable_coordinates,
    queryBytes: settings.query_size_limit,
    responseBytes: settings.query_response_size_limit,
    eventBytes: Math.min(EVENT_BYTES, settings.user_event_size_limit),
  };
}

function isProfile(name: string): name is Profile {
  return PROFILE_NAMES.some((each) => each === name);
}

function orUndefined(text: string): string | undefined {
  return text === "" ? undefined : text;
}

function unknown(flag: string, value: string, allowed: readonly string[]): never {
  throw new ServerError({ code: "setting", source: flag, value, allowed: `one of ${allowed.join(", ")}` });
}

function refuse(reason: string): never {
  throw new ServerError({ code: "settings", reason });
}
