/** `quorate certs`: checks the arguments, has the certificates issued, and tells the user what to copy where. */

import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import path from "node:path";

import { resolveSettings, wholeNumber } from "@quorate/server/settings";

import { EXIT, type ExitStatus, usage } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { AUTHORITY, CertificateDirectory } from "./directory.ts";
import type { Holder } from "@quorate/net/x509";

export interface CertsFlags {
  readonly dir: string;
  readonly days?: string;
  readonly operator?: boolean;
}

/** The DNS name that makes a certificate's holder an operator, unless the nodes change `--operators`. */
const OPERATOR = "operator";
/** The names that are safe both in a certificate and as the name of a directory. */
const NAME = /^[a-z\d][\w.-]{0,62}$/i;
const HOST_NAME = /^[a-z\d][\w-]*(\.[\w-]+)*$/i;

const NODE_SETTINGS = `Start each node in the directory with its files, and with these flags:
  --cert-file cert.pem --key-file key.pem --trusted-ca-file ca.pem --client-cert-auth
  --peer-cert-file cert.pem --peer-key-file key.pem --peer-trusted-ca-file ca.pem`;

/** Creates an authority, a certificate for each node, and one for an operator. */
export function create(args: readonly string[], flags: CertsFlags, terminal: Terminal): ExitStatus {
  const [nodes, days] = [nodesOf(args, []), daysOf(flags)];
  const operator = clientOf(OPERATOR, true);
  const issued = CertificateDirectory.create(flags.dir).add([...nodes, operator], days);
  return print(terminal, [
    `Created a certificate authority, and certificates that are valid ${until(issued)}.`,
    whatToCopy(nodes, flags),
    NODE_SETTINGS,
    `Give commands the operator's certificate:\n  quorate status --endpoints HOST:7500 ${clientFlags(OPERATOR, flags)}`,
    `Keep ${path.join(flags.dir, AUTHORITY)} secret, and off the nodes: it can issue a certificate for any of them.\nYou need it again to add a node or a client, and to renew.`,
  ]);
}

/** Issues certificates for further nodes. */
export function add(args: readonly string[], flags: CertsFlags, terminal: Terminal): ExitStatus {
  const directory = new CertificateDirectory(flags.dir);
  const nodes = nodesOf(args, directory.names());
  for (const { name } of nodes) {
    const holder = directory.holderOf(name);
    if (holder === undefined || holder === name) continue;
    throw usage(
      `the certificate of ${holder} is also for "${name}", so ${holder} could act as the new node: choose another name`,
    );
  }
  const issued = directory.add(nodes, daysOf(flags));
  const done = `Created certificates that are valid ${until(issued)}.`;
  return print(terminal, [done, whatToCopy(nodes, flags), NODE_SETTINGS]);
}

/** Issues a certificate for an application or a person. */
export function client(name: string, flags: CertsFlags, terminal: Terminal): ExitStatus {
  const isOperator = flags.operator === true || name === OPERATOR;
  const holder = clientOf(checkedName(name), isOperator);
  const issued = new CertificateDirectory(flags.dir).add([holder], daysOf(flags));
  return print(terminal, [
    `Created a certificate for the ${isOperator ? "operator" : "client"} ${name}, which is valid ${until(issued)}.`,
    `Copy ${path.join(flags.dir, name)} to the client's machine. quorate and etcdctl take the files as\n  ${clientFlags(name, flags)}`,
  ]);
}

/** Renews the certificates of the named nodes and clients, or of all if `given` is empty. */
export function renew(given: readonly string[], flags: CertsFlags, terminal: Terminal): ExitStatus {
  const directory = new CertificateDirectory(flags.dir);
  const known = directory.names();
  const names = given.length > 0 ? [...new Set(given)] : known;
  const unknown = names.find((name) => !known.includes(name));
  if (known.length === 0) throw usage(`${flags.dir} has no certificate to renew`);
  if (unknown !== undefined) {
    throw usage(`${flags.dir} has no certificate for ${unknown}, only for ${known.join(", ")}`);
  }
  const issued = directory.renew(names, daysOf(flags));
  const files = names.map((name) => `  ${path.join(flags.dir, name, "cert.pem")}`);
  return print(terminal, [
    `The renewed certificates are valid ${until(issued)}. The keys have not changed.`,
    `Copy each of these files over the cert.pem that its node or client uses:\n${files.join("\n")}`,
    "A node reads the new file within a second, and needs no restart.",
  ]);
}

/**
 * Parses arguments of the form `NAME=ADDRESS,ADDRESS`.
 * @param existing - The names to which the authority has already issued certificates.
 */
function nodesOf(args: readonly string[], existing: readonly string[]): readonly Holder[] {
  const nodes = args.map(nodeOf);
  for (const node of nodes) {
    // Nodes and operators are recognized by the DNS names in their certificates, regardless of case. So an address that
    // equals someone else's name would let this node act as them.
    const others = nodes.filter((other) => other !== node).map(({ name }) => name);
    const taken = [OPERATOR, ...others, ...existing.filter((name) => name !== node.name)];
    const clash = taken.find((name) => node.hosts.some((host) => isSame(host, name)));
    if (clash === undefined) continue;
    throw usage(
      `the certificate of ${node.name} cannot be for "${clash}", because that is the name of another node, a client or the operator`,
    );
  }
  return nodes;
}

function nodeOf(argument: string): Holder {
  const [name = "", list, ...rest] = argument.split("=");
  if (list === undefined || rest.length > 0) {
    throw usage(`"${argument}" must be a node's name and its addresses, as in n1=10.0.0.1,n1.example.com`);
  }
  const addresses = list.split(",");
  const wrong = addresses.find((address) => !isAddress(address));
  if (wrong !== undefined) {
    throw usage(
      `in ${argument}, "${wrong}" must be an IP address or a host name, without a port. Separate nodes with spaces`,
    );
  }
  return { name: checkedName(name), hosts: [...new Set([name, ...addresses])], isServer: true };
}

function isAddress(text: string): boolean {
  if (isIP(text) !== 0) return !text.includes("%");
  // A string of only digits and dots is a mistyped IP address, so do not accept it as a host name.
  return HOST_NAME.test(text) && !/^[\d.]+$/.test(text);
}

/**
 * An ordinary client's certificate has no DNS name, so it can never pass for a node, not even for one that is added
 * later.
 */
function clientOf(name: string, isOperator: boolean): Holder {
  return { name, hosts: isOperator ? [OPERATOR] : [], isServer: false };
}

function checkedName(name: string): string {
  if (NAME.test(name) && !isSame(name, AUTHORITY)) return name;
  throw usage(
    `"${name}" cannot be a name: use at most 63 letters, digits, dots, dashes and underscores, begin with a letter or digit, and avoid "${AUTHORITY}"`,
  );
}

function isSame(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}

function daysOf({ days }: CertsFlags): number {
  const setting = { description: "validity", ...wholeNumber("a number of days", 1, 3650), fallback: 365 };
  return resolveSettings({ days: setting }, { flags: { days } }).values.days;
}

function whatToCopy(nodes: readonly Holder[], { dir }: CertsFlags): string {
  const lines = nodes.map(({ name, hosts }) => {
    return `  ${path.join(dir, name, "*")} to ${hosts[1] ?? name}`;
  });
  return `Copy each node's files to its host:\n${lines.join("\n")}`;
}

function clientFlags(name: string, { dir }: CertsFlags): string {
  const file = (base: string): string => path.join(dir, name, base);
  return `--cacert ${file("ca.pem")} --cert ${file("cert.pem")} --key ${file("key.pem")}`;
}

/** Returns the expiry date of certificates that were issued together, as in "until 2030-01-31". */
function until(issued: readonly X509Certificate[]): string {
  return `until ${new Date(issued[0]!.validTo).toISOString().slice(0, 10)}`;
}

function print(terminal: Terminal, paragraphs: readonly string[]): ExitStatus {
  terminal.write(`${paragraphs.join("\n\n")}\n`);
  return EXIT.fine;
}
