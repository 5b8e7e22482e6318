import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import tls from "node:tls";

import { localCredentials } from "@quorate/testkit/authority";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { NEEDS_SOCKET_FILES } from "@quorate/testkit/platform";

import { formatAddress, formatUrl, parseAddress, parseUrl, socketAddress } from "./address.ts";
import { openSslCipher } from "./cipher-names.ts";
import { listenersAt, netOptions } from "./listener.ts";
import { Port, type PortTls } from "./port.ts";
import { selfSigned } from "./x509.ts";

const ANY = { host: "127.0.0.1", port: 0 };

/** Creates a port that replies with the first message it receives, and says whether it was encrypted. */
function echo(t: TestContext, certificates?: PortTls): Port {
  const port = new Port({
    tls: certificates,
    onConnection: ({ socket }) => {
      const kind = socket instanceof tls.TLSSocket ? "secure" : "plain";
      socket.once("data", (data) => socket.end(`${kind} ${String(data)}`));
    },
  });
  t.after(() => port.close());
  return port;
}

function ask(socket: net.Socket): Promise<string> {
  socket.write("hello");
  return text(socket).catch(() => "");
}

test("each listener of a port requires TLS, has none, or lets the client choose", async (t) => {
  const credentials = localCredentials();
  const port = echo(t, credentials);
  const answers = [];
  for (const encryption of ["none", "optional", "required"] as const) {
    const address = await port.listen({ ...ANY, encryption });
    const secure = await ask(tls.connect({ ...address, ca: credentials.ca }));
    answers.push([(await ask(net.connect(address))) === "plain hello", secure === "secure hello"]);
  }
  assert.deepEqual(answers, [
    [true, false],
    [true, true],
    [false, true],
  ]);
});

test("an address that is listed with both schemes has one listener", () => {
  const urls = ["http://a:1", "https://a:1", "https://a:2", "http://a:0", "http://a:0"];
  const listeners = listenersAt(urls.map((url) => parseUrl(url)!));
  assert.deepEqual(
    listeners.map(({ encryption }) => encryption),
    ["optional", "required", "none", "none"],
  );
});

test("a Unix socket has a URL and an address, but a host may be called unix", () => {
  for (const url of ["unix:///run/a.sock", "unixs://localhost:2379"]) {
    const parsed = parseUrl(url)!;
    assert.equal(formatUrl(parsed), url);
    assert.equal(parseAddress(formatAddress(parsed))?.host, parsed.host);
  }
  assert.deepEqual(parseAddress("unix:2379"), { host: "unix", port: 2379 });
});

test(
  "a Unix socket may have a long path, and replaces only that of an ended process",
  NEEDS_SOCKET_FILES,
  async (t) => {
    const directory = path.join(temporaryDirectory(t), "d".repeat(120));
    fs.mkdirSync(directory);
    const [first, second] = [path.join(directory, "first"), path.join(directory, "second")];
    const former = echo(t);
    await former.listen(socketAddress(first));
    await assert.rejects(echo(t).listen(socketAddress(first)), /is in use/);
    // Rename the socket file to leave a stale one behind. A closing port only deletes the file under its original name.
    fs.renameSync(first, second);
    await former.close();
    const address = await echo(t).listen(socketAddress(second));
    assert.equal(await ask(net.connect(netOptions(address))), "plain hello");
  },
);

test("a socket with a long path also works without /proc, as on macOS and Windows", async (t) => {
  const { existsSync } = fs;
  t.mock.method(fs, "existsSync", (file: string) => !file.startsWith("/proc") && existsSync(file));
  const directory = path.join(temporaryDirectory(t), "e".repeat(120));
  fs.mkdirSync(directory);
  const address = await echo(t).listen(socketAddress(path.join(directory, "socket")));
  const options = netOptions(address);
  assert.doesNotMatch(JSON.stringify(options), /\/proc\//);
  assert.equal(await ask(net.connect(options)), "plain hello");
});

test("a client with a trusted certificate is served only after checkClient has accepted it", async (t) => {
  const credentials = localCredentials();
  const faults = [undefined, "not this one"];
  const checkClient = async () => faults.shift();
  const address = await echo(t, { ...credentials, requestCert: true, checkClient } as PortTls).listen(ANY);
  assert.equal(await ask(tls.connect({ ...address, ...credentials })), "secure hello");
  assert.equal(await ask(tls.connect({ ...address, ...credentials })), "");
});

test("a self-signed certificate has the given names and expiry date", async (t) => {
  const until = new Date("2071-02-03T04:05:06Z");
  const identity = selfSigned("test", ["a.example", "127.0.0.1", "fe80::1:20"], until);
  const certificate = new X509Certificate(identity.cert);
  assert.equal(certificate.subjectAltName, "DNS:a.example, IP Address:127.0.0.1, IP Address:FE80:0:0:0:0:0:1:20");
  assert.equal(Date.parse(certificate.validTo), until.getTime());
  assert.ok(certificate.verify(certificate.publicKey));
  const address = await echo(t, identity).listen(ANY);
  assert.equal(await ask(tls.connect({ ...address, ca: identity.cert })), "secure hello");
});

test("a certificate has the right bytes for an address with a zone or an embedded IPv4 address", () => {
  const { cert } = selfSigned("test", ["::ffff:10.0.0.1", "fe80::%br-0"], new Date("2049-12-31"));
  const { subjectAltName } = new X509Certificate(cert);
  assert.equal(subjectAltName, "IP Address:0:0:0:0:0:FFFF:A00:1, IP Address:FE80:0:0:0:0:0:0:0");
});

test("a self-signed certificate without hosts names only its organization", () => {
  const until = new Date("9999-01-01");
  const { subject, subjectAltName, validTo } = new X509Certificate(selfSigned("test", [], until).cert);
  assert.deepEqual([subject, subjectAltName, Date.parse(validTo)], ["O=test", undefined, until.getTime()]);
});

test("cipher suites have the names of OpenSSL", () => {
  for (const [suite, name] of [
    ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"],
    ["TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"],
    ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305"],
    ["TLS_RSA_WITH_AES_256_CBC_SHA", "AES256-SHA"],
    ["TLS_AES_128_GCM_SHA256", "TLS_AES_128_GCM_SHA256"],
    ["TLS_RSA_WITH_RC4_128_SHA", undefined],
  ]) {
    assert.equal(openSslCipher(suite!), name);
  }
});
