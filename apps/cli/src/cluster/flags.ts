/** Flags that commands share. */

import type { Command } from "commander";

/** Adds the flags of commands that use the nodes' HTTP ports. */
export function overHttp(command: Command): Command {
  return withTls(
    command
      .option("--endpoints <list>", "HTTP addresses of nodes: host:port,…")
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
    .option(
      "--cacert <file>",
      "CA certificates that sign the nodes' certificates (PEM); enables TLS",
    )
    .option("--cert <file>", "client certificate (PEM)")
    .option("--key <file>", "private key of --cert (PEM)");
}

/** Adds the flags of commands that connect through the client library. */
export function overClient(
  command: Command,
  endpoints: string = "etcd addresses of nodes: host:port,…",
): Command {
  return withTls(
    command
      .option("--endpoints <list>", `${endpoints} (default: QUORATE_ENDPOINTS)`)
      .option("--port-base <port>", "first port of a cluster on this machine (default: 7500)")
      .option("--user <name>", "user, if the cluster has authentication (NAME:PASSWORD also works)")
      .option("--password-file <file>", "file with the password of --user")
      .option("--json", "print JSON"),
  );
}
