/**
 * Simulates separate hosts on one Linux machine. Each host is a network namespace with two links. One leads to the
 * test's clients and to a name server, and never fails. The other leads to the other hosts, which find each other by
 * DNS name. A test can cut that second link, slow it down or change its address.
 *
 * The test itself must run in namespaces of its own (see {@link inOwnNamespaces}). So no packet can leave the test, the
 * machine's network and its `resolv.conf` stay as they are, and the kernel removes everything when the test ends.
 */

import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";

import { NameServer } from "./name-server.ts";
import type { Speed } from "./wire.ts";

const UNSHARE = ["unshare", "--net", "--mount"];

/** Both subnets are reserved for tests of networks (RFC 2544). */
const CLIENT_SUBNET = "198.18.0";
const PEER_SUBNET = "198.19.0";
/**
 * The last byte of the lowest IP address that a simulated host can get. The test process itself has the address ending
 * in `.1`.
 */
const FIRST_HOST = 10;
const MTU = 1500;

/**
 * Returns a command line that runs `command` in new namespaces, or undefined if this user or system cannot make them.
 */
export function inOwnNamespaces(command: readonly string[]): readonly string[] | undefined {
  const [program, ...args] = [...UNSHARE, "ip", "link", "add", "probe", "type", "bridge"];
  const isPossible = spawnSync(program, args, { stdio: "ignore" }).status === 0;
  return isPossible ? [...UNSHARE, ...command] : undefined;
}

export class Hosts {
  readonly nameServer: NameServer = new NameServer();
  /** The address at which the hosts reach a server in the test's own process. */
  readonly ownAddress: string = `${CLIENT_SUBNET}.1`;
  /** For each host, the last byte of the address at which clients reach it. */
  private readonly numbers = new Map<string, number>();
  /**
   * Each host's current address on the network between the hosts. The name server may still return an earlier address.
   */
  private readonly peerAddresses = new Map<string, string>();

  /**
   * Builds the two networks, without hosts, and starts the name server.
   * @param directory - A temporary directory for the hosts' `resolv.conf`.
   * @throws Error unless this process was started by a command of {@link inOwnNamespaces}.
   */
  async open(directory: string): Promise<void> {
    if (ip("route show").trim() !== "") throw new Error("hosts need a new network namespace");
    // `ip netns` keeps its names here. A private mount hides them from other tests.
    fs.mkdirSync("/run/netns", { recursive: true });
    execFileSync("mount", ["-t", "tmpfs", "none", "/run/netns"]);
    const resolvConf = path.join(directory, "resolv.conf");
    fs.writeFileSync(resolvConf, `nameserver ${CLIENT_SUBNET}.1\noptions timeout:10\n`);
    execFileSync("mount", ["--bind", resolvConf, "/etc/resolv.conf"]);
    ip("link set lo up");
    for (const bridge of ["clients", "peers"]) ip(`link add ${bridge} up type bridge`);
    ip(`address add ${CLIENT_SUBNET}.1/24 dev clients`);
    // Give the test an address on the peer network too, because the operator commands that it runs reach members by
    // their DNS names.
    ip(`address add ${PEER_SUBNET}.1/24 dev peers`);
    await this.nameServer.listen(this.ownAddress);
  }

  /** Adds a host, and its name to the name server. */
  add(host: string): void {
    const number = FIRST_HOST + this.numbers.size;
    this.numbers.set(host, number);
    ip(`netns add ${host}`);
    ip(`-n ${host} link set lo up`);
    for (const bridge of ["clients", "peers"]) {
      ip(`link add ${host}-${bridge} up master ${bridge} type veth peer ${bridge} netns ${host}`);
      ip(`-n ${host} link set ${bridge} up`);
    }
    ip(`-n ${host} address add ${CLIENT_SUBNET}.${number}/24 dev clients`);
    this.setPeerAddress(host, `${PEER_SUBNET}.${number}`);
    this.publishAddresses();
  }

  /** The name by which the other hosts find this one. */
  dnsName(host: string): string {
    return `${host}.quorate.test`;
  }

  /** The IP address at which clients reach a host. It never changes. */
  clientAddress(host: string): string {
    return `${CLIENT_SUBNET}.${this.numbers.get(host)}`;
  }

  /** Returns the command prefix that runs a program on a host. The prefix adds no wrapper process. */
  runOn(host: string): readonly string[] {
    return ["ip", "netns", "exec", host];
  }

  /**
   * Rotates the peer addresses, so that each of these hosts gets the next one's. The name server keeps returning the
   * old addresses until {@link publishAddresses} is called.
   */
  swapAddresses(hosts: readonly string[]): void {
    const addresses = hosts.map((host) => this.peerAddresses.get(host)!);
    hosts.forEach((host, at) => this.setPeerAddress(host, addresses[(at + 1) % hosts.length]!));
    ip("neighbour flush dev peers");
  }

  /** Makes the name server give the addresses that the hosts have now. */
  publishAddresses(): void {
    for (const [host, address] of this.peerAddresses) {
      this.nameServer.addresses.set(this.dnsName(host), address);
    }
  }

  /** Drops all packets between a host and the others, without an error at either end. */
  isolate(host: string): void {
    ip(`link set ${host}-peers nomaster`);
  }

  /** Undoes {@link isolate} for one host. */
  reconnect(host: string): void {
    ip(`link set ${host}-peers master peers`);
  }

  /** While a host is not reachable, a client's attempt to connect to it fails at once. */
  setReachable(host: string, isReachable: boolean): void {
    ip(`route ${isReachable ? "delete" : "add"} unreachable ${this.clientAddress(host)}`);
  }

  /** Drops the packets of more than 1,400 bytes between a host and the others, as a wrong MTU on the path does. */
  dropLargePackets(host: string): void {
    // Turn off segmentation offload. The kernel would otherwise pass several segments as one packet, which bypasses the
    // MTU limit.
    ip(`-n ${host} link set peers gso_max_segs 1`);
    ip(`link set ${host}-peers mtu 1400`);
  }

  /** Undoes {@link isolate} and {@link dropLargePackets} for all hosts. */
  repair(): void {
    for (const host of this.numbers.keys()) {
      ip(`link set ${host}-peers master peers mtu ${MTU}`);
      ip(`-n ${host} link set peers gso_max_segs 65535`);
    }
  }

  /**
   * Limits the rate at which each host receives from the others; `{}` removes the limit. Packets queue for up to
   * `delayMs`.
   */
  throttle({ bitsPerSecond, delayMs = 100 }: Speed): void {
    const queue = bitsPerSecond === undefined ? "pfifo" : `tbf rate ${bitsPerSecond}bit burst 64k latency ${delayMs}ms`;
    for (const host of this.numbers.keys()) {
      execFileSync("tc", `qdisc replace dev ${host}-peers root ${queue}`.split(" "));
    }
  }

  close(): void {
    this.nameServer.close();
  }

  private setPeerAddress(host: string, address: string): void {
    this.peerAddresses.set(host, address);
    ip(`-n ${host} address flush dev peers`);
    ip(`-n ${host} address add ${address}/24 dev peers`);
  }
}

function ip(words: string): string {
  return execFileSync("ip", words.split(" "), { encoding: "utf8" });
}
