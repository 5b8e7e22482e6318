/** A minimal HTTP load generator. It posts JSON over a few connections, with one request in flight on each. */

import net from "node:net";

export interface HttpLoadOptions {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly clients: number;
  readonly durationMs: number;
  /** The body of a request, by its number. */
  readonly body: (index: number) => string;
  /** Text that a response contains if the request succeeded. */
  readonly success: string;
}

/** Resolves to successful requests per second. @throws Error if most fail */
export async function loadHttp(options: HttpLoadOptions): Promise<number> {
  const { host, port, path, clients, durationMs, body, success } = options;
  const count = { sent: 0, succeeded: 0, failed: 0 };
  let failure = "";
  const startedAt = performance.now();
  const isOver = (): boolean => performance.now() - startedAt > durationMs;
  const connect = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const socket = net.connect(port, host);
      socket.setNoDelay(true);
      const send = (): void => {
        const text = body(count.sent++);
        const head = `POST ${path} HTTP/1.1\r\nHost: ${host}:${port}\r\nContent-Type: application/json\r\n`;
        socket.write(`${head}Content-Length: ${text.length}\r\n\r\n${text}`);
      };
      socket.once("connect", send).once("error", reject);
      // Each chunk is treated as one response, because responses are small enough for one packet.
      socket.on("data", (chunk) => {
        if (chunk.includes(success)) {
          count.succeeded++;
        } else {
          count.failed++;
          failure = chunk.toString();
        }
        if (!isOver()) return send();
        socket.destroy();
        resolve();
      });
    });
  await Promise.all(Array.from({ length: clients }, connect));
  const { succeeded, failed } = count;
  if (failed > succeeded) throw new Error(`${failed} requests failed, the last with ${failure}`);
  return (count.succeeded / (performance.now() - startedAt)) * 1000;
}
