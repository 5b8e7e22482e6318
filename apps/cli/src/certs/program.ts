/** The command line of `quorate certs`. */

import type { Command } from "commander";

import type { ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

const ABOUT_NODES = `Give each node as NAME=ADDRESS,… with its --name, and with every IP address and host name
at which clients or other nodes connect to it.`;

const load = () => import("./commands.ts");

export function addCerts(root: Command, terminal: Terminal, onEnd: (status: ExitStatus) => void): void {
  const certs = root
    .command("certs")
    .description("create and renew the TLS certificates of a cluster")
    .addHelpText(
      "after",
      `
Examples:
  quorate certs create n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3
  quorate certs client billing
  quorate certs renew`,
    );
  const command = (usage: string, description: string, help: string): Command =>
    certs
      .command(usage)
      .description(description)
      .option("--dir <dir>", "directory with the authority and the certificates", "certs")
      .option("--days <days>", "how long the certificates are valid (default: 365)")
      .addHelpText("after", `\n${help}`);
  command(
    "create <nodes...>",
    "create a certificate authority, and certificates for nodes and an operator",
    `${ABOUT_NODES}\n\nExamples:\n  quorate certs create n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3`,
  ).action(async (nodes, flags) => onEnd((await load()).create(nodes, flags, terminal)));
  command(
    "add <nodes...>",
    "create certificates for further nodes",
    `${ABOUT_NODES}\n\nExamples:\n  quorate certs add n4=10.0.0.4,n4.example.com`,
  ).action(async (nodes, flags) => onEnd((await load()).add(nodes, flags, terminal)));
  command(
    "client <name>",
    "create a certificate for an application or a person",
    "Examples:\n  quorate certs client billing\n  quorate certs client ann --operator",
  )
    .option("--operator", "also allow backups, membership changes and other operations")
    .action(async (name, flags) => onEnd((await load()).client(name, flags, terminal)));
  command(
    "renew [names...]",
    "renew the certificates of these nodes and clients, or of all",
    "Examples:\n  quorate certs renew\n  quorate certs renew n1 billing --days 90",
  ).action(async (names, flags) => onEnd((await load()).renew(names, flags, terminal)));
}
