/** Flags and help texts that commands share. */

import { ServerError } from "@quorate/server/settings";
import type { Command } from "commander";

import { withPort } from "./either-port.ts";
import type { ClusterFlags } from "./endpoints.ts";

/** Parses an option that may be repeated, by appending each value to the earlier ones. */
export function collect(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value];
}

/** Formats the examples at the end of a command's help. */
export function examples(...lines: readonly string[]): string {
  return `\nExamples:\n${lines.map((line) => `  ${line}`.trimEnd()).join("\n")}`;
}

/** Adds the flags of commands that use the nodes' HTTP ports. */
export function overHttp(command: Command): Command {
  return withTls(
    takingEitherPort(command, "http")
      .option("--endpoints <list>", "addresses of nodes: host:port,… (default: QUORATE_ENDPOINTS)")
      .option("--port-base <port>", "first port of a cluster on this machine (default: 7500)")
      .option(
        "--data-dir <dir>",
        "data directory of a running quorate etcd or zookeeper, to connect through its local socket",
      )
      .option(
        "--operator-token-file <file>",
        "file with the operator token (default: the token of this user's local nodes)",
      )
      .option("--json", "print JSON"),
  );
}

/** Adds the flags of clients that can use TLS. */
export function withTls(command: Command): Command {
  return command
    .option("--cacert <file>", "CA certificates that sign the nodes' certificates (PEM); enables TLS")
    .option("--cert <file>", "client certificate (PEM)")
    .option("--key <file>", "private key of --cert (PEM)");
}

/** Adds the flags of commands that connect through the client library. */
export function overClient(
  command: Command,
  endpoints: string = "addresses of nodes, host:port,…, or postgres://…",
): Command {
  return withTls(
    takingEitherPort(command, "etcd")
      .option("--endpoints <list>", `${endpoints} (default: QUORATE_ENDPOINTS)`)
      .option("--port-base <port>", "first port of a cluster on this machine (default: 7500)")
      .option("--user <name>", "user, if the cluster has authentication (NAME:PASSWORD also works)")
      .option("--password-file <file>", "file with the password of --user")
      .option("--json", "print JSON"),
  );
}

/** Adds a hook that corrects `--endpoints` before the command runs, in case the user gave the wrong port of a node. */
function takingEitherPort(command: Command, wanted: "http" | "etcd"): Command {
  return command.hook("preAction", async () => {
    const flags = command.opts<ClusterFlags>();
    const list = flags.endpoints ?? defaultEndpoints(flags);
    if (list === "" && flags.endpoints === undefined) {
      const reason = "QUORATE_ENDPOINTS is empty: give it a value, or unset it to use the cluster on this machine";
      throw new ServerError({ code: "settings", reason });
    }
    if (list) command.setOptionValue("endpoints", await withPort(wanted, list, flags));
  });
}

/** Returns QUORATE_ENDPOINTS, unless the flags name a cluster in another way. */
function defaultEndpoints({ dataDir, portBase }: ClusterFlags): string | undefined {
  const isOverridden = dataDir !== undefined || portBase !== undefined;
  return isOverridden ? undefined : process.env["QUORATE_ENDPOINTS"];
}
