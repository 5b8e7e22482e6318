/**
 * Finds the cluster for commands that use the client library. They accept the same addresses as `connect()`, and have
 * the same default. The lock commands also accept `chubby://`.
 */

import { type Addresses, type ConnectOptions, readAddresses } from "@quorate/client";
import { catalogue, readText } from "@quorate/server/settings";

import { CliError, usage } from "../errors.ts";
import { type ClusterFlags, localEndpoints, tlsOf } from "./endpoints.ts";

export interface ClientFlags extends ClusterFlags {
  /** The user to log in as, in the form `NAME` or `NAME:PASSWORD`. */
  readonly user?: string;
  readonly passwordFile?: string;
}

export interface Target extends Omit<Addresses, "protocol"> {
  readonly protocol: Addresses["protocol"] | "chubby";
  /** `url` and `options` are the arguments to pass to `connect`. */
  readonly url: string;
  readonly options: ConnectOptions;
}

/** @throws CliError or ServerError for unusable flags. */
export function targetOf(flags: ClientFlags): Target {
  const [port] = catalogue.find(({ name }) => name === "etcd")!.ports;
  const usual = flags.portBase === undefined ? process.env["QUORATE_ENDPOINTS"] : undefined;
  const url = flags.endpoints ?? usual ?? localEndpoints(flags.portBase, port!).join(",");
  const addresses = addressesOf(url);
  if (addresses.protocol === "memory") {
    throw usage("memory:// exists only inside one process, so no command can reach it");
  }
  const tls = tlsOf(flags, addresses.isSecure);
  const token = addresses.protocol === "chubby" && process.env["QUORATE_TOKEN"];
  const options = { ...(tls && { tls }), ...(token && { password: token }), ...loginOf(flags) };
  return { ...addresses, url, options };
}

function addressesOf(url: string): Pick<Target, keyof Addresses> {
  try {
    if (!url.includes("chubby://")) return readAddresses(url);
    return { ...readAddresses(url.replaceAll("chubby://", "http://")), protocol: "chubby" };
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new CliError({ code: "usage", reason: `--endpoints: ${error.message}` });
  }
}

function loginOf({ user, passwordFile }: ClientFlags): ConnectOptions {
  if (user === undefined) return {};
  if (passwordFile !== undefined) {
    return { user, password: readText(passwordFile, "the password").replace(/\r?\n$/, "") };
  }
  const [name = "", ...rest] = user.split(":");
  if (rest.length > 0) return { user: name, password: rest.join(":") };
  const reason = `--user ${user} needs a password: give --password-file FILE`;
  throw new CliError({ code: "usage", reason });
}
