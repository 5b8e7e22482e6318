/**
 * Loaded into a program with `--import`: lets a test measure the memory of each of its threads. Every thread listens on
 * a socket in the directory `MEMORY_PROBES`, and answers a connection with the bytes that it uses after a collection:
 * the total, and the part that is in byte arrays.
 */

import net from "node:net";
import path from "node:path";
import { threadId } from "node:worker_threads";

import { usedBytes } from "./memory.ts";

// Caches scale with the memory limit. Pretend that it is low, so that they are full early and do not look like leaks.
process.constrainedMemory = () => 512 << 20;

const server = net.createServer((socket) => socket.end(`${usedBytes()} ${process.memoryUsage().arrayBuffers}`));
server.listen(path.join(process.env["MEMORY_PROBES"]!, `${process.pid}-${threadId}.probe`)).unref();
