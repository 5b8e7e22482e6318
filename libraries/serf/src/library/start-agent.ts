/** Starts the agent behind a {@link SerfAgent}. It is loaded on demand, because it needs Node. */

import { QuorateError } from "@quorate/calls";
import { META_BYTES } from "@quorate/gossip";
import { publicError } from "@quorate/host/public-error";
import { messageOf } from "@quorate/kernel";
import { type Address, formatAddress, isLoopback, parseAddress, resolver } from "@quorate/net";
import type { Log } from "@quorate/net/log";
import { forwardingLogger } from "@quorate/net/logging";
import * as re2js from "re2js";

import { Agent } from "../agent/agent.ts";
import { agentConfig, DEFAULT_PORT, PROFILE_NAMES } from "../agent/config.ts";
import { AgentError, parseKey } from "../agent/files.ts";
import { Keyring } from "../wire/keyring.ts";
import { useRe2 } from "../wire/regular-expression.ts";
import { serfWire } from "../wire/wire.ts";
import { checkTags, checkText, checkTexts, type SerfAgentOptions } from "./options.ts";

const NAME_BYTES = 256;

/**
 * Starts an agent, and returns it with the address that it advertises.
 * @throws TypeError or RangeError for a wrong option, or QuorateError `address`.
 */
export async function startAgent(
  options: SerfAgentOptions,
  logger: Log,
  onStopped: (reason: Error) => void,
): Promise<{ readonly agent: Agent; readonly address: string }> {
  const { name, seeds = [], secret, tags = {}, profile = "lan" } = options;
  checkText("name", name);
  if (Buffer.byteLength(name) > NAME_BYTES) throw new RangeError(`name must have at most ${NAME_BYTES} bytes`);
  checkTags(tags);
  if (serfWire.packTags(tags).length > META_BYTES) throw new RangeError(`tags must have at most ${META_BYTES} bytes`);
  if (!PROFILE_NAMES.includes(profile)) throw new TypeError(`profile must be one of ${PROFILE_NAMES.join(", ")}`);
  if (!Array.isArray(seeds)) throw new TypeError("seeds must be an array of host:port");
  const seedAddresses = (seeds as readonly string[]).map((seed) => addressOf("a seed", seed, DEFAULT_PORT));
  const keyring = secret === undefined || secret === false ? undefined : keyringOf([secret].flat());
  const bind = await resolved(
    "listen",
    options.listen ?? (secret === undefined ? "127.0.0.1" : "0.0.0.0"),
    DEFAULT_PORT,
  );
  const remote = [bind, ...seedAddresses].find(({ host }) => !isLoopback(host));
  if (secret === undefined && remote !== undefined) {
    throw new TypeError(`other machines can reach ${remote.host}, so pass a secret, or secret: false for plain gossip`);
  }
  const advertise = options.advertise === undefined ? undefined : await resolved("advertise", options.advertise, 0);
  // Listeners get each change of a member and each event at once, whereas scripts get them in batches.
  const protocol = { coalesceMs: 0, userCoalesceMs: 0 };
  const config = agentConfig(name, { bind, advertise, profile, tags: { ...tags }, keyring, protocol });
  useRe2(re2js);
  const agent = new Agent({ config, logger: forwardingLogger(logger), onStopped });
  try {
    return { agent, address: formatAddress(await agent.start()) };
  } catch (error) {
    throw error instanceof AgentError ? new QuorateError("address", error.message) : publicError(error);
  }
}

function keyringOf(secrets: readonly string[]): Keyring {
  checkTexts("the secrets", secrets);
  try {
    return new Keyring(secrets.map(parseKey));
  } catch (cause) {
    throw new TypeError(`secret is unusable (${messageOf(cause)}): make one with \`openssl rand -base64 32\``, {
      cause,
    });
  }
}

/** Parses an address and resolves its host, because gossip messages can carry only IP addresses. */
async function resolved(option: string, text: string, defaultPort: number): Promise<Address> {
  const address = addressOf(option, text, defaultPort);
  try {
    return { host: (await resolver.addressesOf(address.host))[0]!, port: address.port };
  } catch (cause) {
    throw new QuorateError("address", `cannot resolve the host of ${option}: ${messageOf(cause)}`, "never", { cause });
  }
}

function addressOf(what: string, text: string, defaultPort: number): Address {
  // A bare port, such as "7947", would otherwise count as a host name.
  const address = typeof text === "string" && !/^\d+$/.test(text) ? parseAddress(text, defaultPort) : undefined;
  if (address === undefined) throw new TypeError(`${what} must be host:port, not ${JSON.stringify(text)}`);
  return address;
}
