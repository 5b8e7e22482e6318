import { type CallOptions, checkCall } from "@quorate/calls";
import { checkWholeNumber, type OptionNames } from "@quorate/kernel";
import { metaOf, type Tags } from "@quorate/mesh";
import { type Address, formatAddress, isLoopback, parseAddress } from "@quorate/net";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";

export interface MeshOptions extends CallOptions {
  /** This member's name in the member lists, such as its host name. */
  readonly name: string;
  /**
   * Labels that the other members see in their member lists, such as `{ role: "worker", url: "http://10.0.0.7:3000" }`.
   * The name and the tags together may have about 500 bytes.
   */
  readonly tags?: Tags | undefined;
  /**
   * The `host:port` to listen on. The default port is 7946, and port 0 chooses a free one, which `address` shows. The
   * default host is `[::]` if there is a `secret`, which means all interfaces in IPv4 and IPv6, and 127.0.0.1
   * otherwise.
   */
  readonly listen?: string | undefined;
  /**
   * Addresses of some members, as `host:port`; the port defaults to 7946. The list may include this member. Every
   * address of a host name is tried, and names are resolved again every few seconds.
   */
  readonly seeds?: readonly string[] | undefined;
  /**
   * A secret of at least 16 characters that all members share. Without it, the mesh is restricted to this machine,
   * and needs a `cluster`.
   *
   * To rotate the secret, pass a list. A member connects to others with the first secret, and accepts all of them. So
   * deploy `[old, next]`, then `[next, old]`, and then `next` alone.
   */
  readonly secret?: string | readonly string[] | undefined;
  /**
   * The name of the mesh, such as that of your application. Members with different names refuse each other. A member
   * that has neither a name nor a `secret` stays alone, and cannot have seeds.
   *
   * To change the name in rolling updates, pass a list, as for `secret`. In that list, `""` stands for no name.
   */
  readonly cluster?: string | readonly string[] | undefined;
  /**
   * The address at which other members reach this one, as `host` or `host:port`. It defaults to `listen`. If
   * that has a wildcard, the member learns its address from how it reaches its seeds, or takes 127.0.0.1 if all seeds
   * are loopback addresses. Set it if the others have to connect through NAT or a mapped port, or come from several
   * networks.
   */
  readonly advertise?: string | undefined;
  /**
   * A directory in which this member's data survives a restart. Each member needs its own. By default, data is kept
   * only in memory.
   */
  readonly dataDir?: string | undefined;
  /**
   * How long a member must be absent before the others drop (prune) it. All members need the same value. The default is
   * 24 hours, and the minimum is 2 seconds. Below 20 seconds, the failure detector's intervals shrink in proportion.
   */
  readonly pruneAfterMs?: number | undefined;
  /**
   * The largest burst of published messages that arrives whole, in bytes, with 128 added for each message. The default
   * is 96 MiB. Every member keeps the last minute's messages up to this size, and at times a third more, so give all
   * members the same value.
   */
  readonly burstBytes?: number | undefined;
  /**
   * Receives the problems that do not stop the member, such as a seed that does not answer. Each line has a `reason`
   * field. By default, they are printed to the console.
   */
  readonly logger?: Log | undefined;
  /** Cancels `join`. It has no effect once that has resolved. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How long `join` may take before it rejects, by default 30 s. If you set it, it is also the default timeout of
   * `replicated`.
   */
  readonly timeoutMs?: number | undefined;
}

/** The mesh options after validation, with defaults filled in. */
export interface MeshSettings {
  readonly name: string;
  readonly tags: Tags;
  readonly listen: Address;
  /**
   * The address to tell other members, or `undefined` if the member has to learn it. Port 0 means the port on which it
   * actually listens.
   */
  readonly advertise: Address | undefined;
  readonly seeds: readonly string[];
  /** The accepted secrets, of which the first is used to connect. The list is empty if the mesh has no secret. */
  readonly secrets: readonly string[];
  /** The accepted names of the mesh, of which the first is used to connect. The list is empty if it has no name. */
  readonly clusters: readonly string[];
  readonly dataDir: string | undefined;
  readonly pruneAfterMs: number;
  readonly burstBytes: number;
  readonly logger: Log;
  readonly timeoutMs: number | undefined;
}

const DEFAULT_PORT = 7946;
/** SWIM's limit for the metadata of a member, which holds its name and its tags. */
const META_BYTES = 512;
const OPTIONS: OptionNames<MeshOptions> = {
  name: true,
  tags: true,
  listen: true,
  seeds: true,
  secret: true,
  cluster: true,
  advertise: true,
  dataDir: true,
  pruneAfterMs: true,
  burstBytes: true,
  logger: true,
  signal: true,
  timeoutMs: true,
};

/**
 * Validates the options and fills in the defaults.
 * @throws TypeError or RangeError that names the invalid option, or QuorateError `cancelled`.
 */
export function meshSettings(options: MeshOptions): MeshSettings {
  checkCall(options, OPTIONS);
  const {
    name,
    secret,
    cluster,
    dataDir,
    pruneAfterMs = 86_400_000,
    burstBytes = 96 << 20,
    logger = consoleLog,
    timeoutMs,
  } = options;
  checkLogger(logger);
  check(isText(name) && Buffer.byteLength(name) <= 256, "name must be a string of 1 to 256 bytes");
  const secrets = secret === undefined ? [] : [secret].flat();
  check(
    secret === undefined || (secrets.length > 0 && secrets.every((each) => isText(each) && each.length >= 16)),
    "secret must be a string of at least 16 characters, or a non-empty list of them",
  );
  const clusters = cluster === undefined ? [] : [cluster].flat();
  check(
    cluster === undefined || (clusters.some(isText) && clusters.every((each) => typeof each === "string")),
    "cluster must be a name that is not empty, or a list with such a name",
  );
  check(dataDir === undefined || isText(dataDir), "dataDir must be a path");
  checkWholeNumber("pruneAfterMs", pruneAfterMs, 2000);
  // The buffer must have room for the largest message.
  checkWholeNumber("burstBytes", burstBytes, 1 << 20);
  check(Array.isArray(options.seeds ?? []), "seeds must be an array of host:port");
  const seeds = (options.seeds ?? []).map((seed) => addressOf("a seed", seed, DEFAULT_PORT));
  const listen = addressOf("listen", options.listen ?? (secret === undefined ? "127.0.0.1" : "::"), DEFAULT_PORT);
  const { host } = listen;
  const known = options.advertise ?? knownHost(host, seeds);
  const advertise = known === undefined ? undefined : addressOf("advertise", known, 0);
  for (const each of [host, advertise?.host ?? host, ...seeds.map((seed) => seed.host)]) {
    check(
      secret !== undefined || isLoopback(each),
      `${each} is not a loopback address: a mesh across machines needs a secret`,
    );
  }
  check(
    seeds.length === 0 || secret !== undefined || cluster !== undefined,
    'a mesh with seeds needs a secret, or a name such as cluster: "my-app", so that it cannot merge with another application on this machine: give all members the same one',
  );
  return {
    name,
    tags: checkTags(name, options.tags ?? {}),
    listen,
    advertise,
    seeds: seeds.map(formatAddress),
    secrets,
    clusters,
    dataDir,
    pruneAfterMs,
    burstBytes,
    logger,
    timeoutMs,
  };
}

/**
 * Validates the tags of the member called `name`, and returns a copy.
 * @throws TypeError, or RangeError if they are too large.
 */
export function checkTags(name: string, tags: Tags): Tags {
  check(
    Object.prototype.toString.call(tags) === "[object Object]",
    'tags must be an object such as { role: "worker" }',
  );
  for (const [tag, value] of Object.entries(tags)) check(typeof value === "string", `the tag ${tag} must be a string`);
  const bytes = metaOf(name, tags).length;
  if (bytes > META_BYTES) throw new RangeError(`name and tags have ${bytes} bytes, and the limit is ${META_BYTES}`);
  return { ...tags };
}

/** Returns the member's own host if the one on which it listens, or its seeds, leave no choice. */
function knownHost(host: string, seeds: readonly Address[]): string | undefined {
  if (host !== "0.0.0.0" && host !== "::") return host;
  return seeds.length > 0 && seeds.every((seed) => isLoopback(seed.host)) ? "127.0.0.1" : undefined;
}

function addressOf(what: string, text: string, defaultPort: number): Address {
  const address = isText(text) ? parseAddress(text, defaultPort) : undefined;
  // A bare port, such as "7947", would otherwise count as a host name.
  check(address !== undefined && !/^\d+$/.test(text), `${what} must be host:port, not ${JSON.stringify(text)}`);
  return address;
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "";
}

function check(condition: boolean, message: string): asserts condition {
  if (!condition) throw new TypeError(message);
}
