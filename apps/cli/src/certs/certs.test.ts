import assert from "node:assert/strict";
import { createPrivateKey, X509Certificate } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { ask } from "../harness.fixture.ts";

const DAY_MS = 86_400_000;

/** Returns a way to run `quorate certs` in a new directory, and to read what it has written. */
function workspace(t: TestContext) {
  const dir = path.join(temporaryDirectory(t), "certs");
  const read = (file: string): Buffer => fs.readFileSync(path.join(dir, file));
  const files = (): string[] =>
    fs
      .readdirSync(dir, { recursive: true, encoding: "utf8" })
      .filter((file) => fs.statSync(path.join(dir, file)).isFile());
  return {
    dir,
    read,
    files,
    certs: (line: string) => ask("certs", ...line.split(" "), "--dir", dir),
    certificate: (name: string) => new X509Certificate(read(`${name}/cert.pem`)),
    contents: () => files().map((file) => [file, read(file).toString()]),
  };
}

test("one command issues a certificate for each node's name and addresses, and for an operator", async (t) => {
  const { dir, certs, read, certificate } = workspace(t);
  const { status, stdout, stderr } = await certs("create n1=10.0.0.1,a.example n2=fd00::2,::1");
  assert.equal(status, 0, stderr);
  assert.ok(stdout.includes(`${path.join(dir, "n1", "*")} to 10.0.0.1\n`), stdout);
  assert.equal(certificate("n1").subjectAltName, "DNS:n1, IP Address:10.0.0.1, DNS:a.example");
  for (const address of ["fd00::2", "::1"]) assert.ok(certificate("n2").checkIP(address), address);
  assert.equal(certificate("operator").subjectAltName, "DNS:operator");
  for (const name of ["n1", "n2", "operator"]) {
    const authority = new X509Certificate(read(`${name}/ca.pem`));
    const own = certificate(name);
    assert.ok(own.checkIssued(authority) && own.verify(authority.publicKey) && !own.ca, name);
    assert.ok(own.checkPrivateKey(createPrivateKey(read(`${name}/key.pem`))), name);
  }
});

test("only their owner can read keys", { skip: process.platform === "win32" }, async (t) => {
  const { dir, certs, files } = workspace(t);
  await certs("create n1=10.0.0.1");
  const secrets = files().filter((file) => file.includes("key"));
  assert.equal(secrets.length, 3);
  for (const each of [...secrets, ".", "authority", "n1"]) {
    if (process.platform !== "win32") assert.equal(fs.statSync(path.join(dir, each)).mode & 0o077, 0, each);
  }
});

test("later nodes and clients get certificates from the same authority, and a client cannot pass for a node", async (t) => {
  const { certs, read, certificate } = workspace(t);
  await certs("create n1=10.0.0.1");
  for (const line of ["add n2=10.0.0.2", "client n3", "client ann --operator"]) {
    assert.equal((await certs(line)).status, 0, line);
  }
  const { publicKey } = new X509Certificate(read("n1/ca.pem"));
  for (const name of ["n2", "n3", "ann"]) assert.ok(certificate(name).verify(publicKey), name);
  assert.deepEqual([certificate("n3").subject, certificate("n3").subjectAltName], ["CN=n3", undefined]);
  assert.equal(certificate("ann").subjectAltName, "DNS:operator");
});

test("a renewal keeps the key, the names and the former certificate, and expires no later than the authority", async (t) => {
  const { certs, read, files, certificate } = workspace(t);
  await certs("create n1=10.0.0.1 n2=10.0.0.2 --days 1");
  const [former, other] = [certificate("n1"), read("n2/cert.pem")];
  assert.equal((await certs("renew n1 --days 30")).status, 0);
  const renewed = certificate("n1");
  assert.equal(Math.round((Date.parse(renewed.validTo) - Date.parse(former.validTo)) / DAY_MS), 29);
  assert.equal(renewed.subjectAltName, former.subjectAltName);
  assert.ok(renewed.checkPrivateKey(createPrivateKey(read("n1/key.pem"))));
  assert.ok(files().some((file) => read(file).toString() === former.toString()));
  assert.deepEqual(read("n2/cert.pem"), other);
  assert.equal((await certs("renew --days 3650")).status, 0);
  const { validTo } = new X509Certificate(read("n1/ca.pem"));
  for (const name of ["n1", "n2", "operator"]) assert.equal(certificate(name).validTo, validTo);
});

test("a refused command says why, and changes no file", async (t) => {
  const { dir, certs, contents } = workspace(t);
  const refuses = async (line: string, reason: RegExp): Promise<void> => {
    const { status, stderr } = await certs(line);
    assert.equal(status, 2, line);
    assert.match(stderr, reason);
  };
  await refuses("create 10.0.0.1", /as in n1=10.0.0.1/);
  await refuses("create n1=10.0.0.1:7501", /without a port/);
  await refuses("create n1=10.0.0.256", /must be an IP address or a host name/);
  await refuses("create n1=*.example", /must be an IP address or a host name/);
  await refuses("create ../n1=10.0.0.1", /cannot be a name/);
  await refuses("create n1=a n1=b", /name of another node/);
  await refuses("create n1=Operator", /cannot be for "operator"/);
  await refuses("create n1=a --days 0", /--days/);
  await refuses("add n1=a", /quorate certs create/);
  assert.ok(!fs.existsSync(dir));

  await certs("create n1=10.0.0.1,web");
  const foreign = workspace(t);
  await foreign.certs("create n9=10.0.0.9");
  fs.cpSync(path.join(foreign.dir, "n9"), path.join(dir, "n9"), { recursive: true });
  const before = contents();
  await refuses("create n2=10.0.0.2", /is not empty/);
  await refuses("add n2=10.0.0.2 n1=10.0.0.3", /n1 exists/);
  await refuses("add n2=n1", /cannot be for "n1"/);
  await refuses("add Web=10.0.0.2", /n1 could act as the new node/);
  await refuses("client n1", /n1 exists/);
  await refuses("renew n1 n2", /no certificate for n2, only for n1, n9, operator/);
  await refuses("renew", /is not a certificate from the authority/);
  assert.deepEqual(contents(), before);
});
