/**
 * Reads the files that `ssl.keyStore.location` and `ssl.trustStore.location` name, or the same keys
 * below `ssl.quorum`. Their content decides the format, since Java writes PKCS #12 under any name. What
 * cannot be read here is rejected with the command that converts it.
 */

import { readFileSync } from "node:fs";
import type { SecureContextOptions } from "node:tls";

import { keyStoreToPem, trustStoreToPem } from "@quorate/net/pkcs12";

import { ZooConfigError } from "./config-error.ts";
import type { Settings } from "./settings.ts";

type Format = "pem" | "pkcs12" | "jks";

/** The first bytes of Java's own format. */
const JKS_MAGIC = 0xfeedfeed;

/** The contents of both stores; each is undefined without a file. */
export interface Stores {
  /** The server's key and certificate. */
  readonly key: SecureContextOptions | undefined;
  /** Certificates of the authorities that sign those of the other ends. */
  readonly ca: Buffer | undefined;
}

/** @throws ZooConfigError */
export function readStores(settings: Settings, prefix: "ssl" | "ssl.quorum"): Stores {
  const locate = (store: string): [file: string, password: string] => {
    const text = (key: string): string => settings.text(`${prefix}.${store}.${key}`);
    // The content decides the type.
    text("type");
    const [password, passwordFile] = [text("password"), text("passwordPath")];
    return [text("location"), passwordFile === "" ? password : readPassword(passwordFile)];
  };
  return {
    key: readKeyStore(...locate("keyStore"), prefix),
    ca: readTrustStore(...locate("trustStore"), prefix),
  };
}

/** As in ZooKeeper, the end of the line is no part of the password. */
function readPassword(file: string): string {
  return read(file)
    .bytes.toString()
    .replace(/\r?\n$/, "");
}

function readKeyStore(
  file: string,
  password: string,
  prefix: string,
): SecureContextOptions | undefined {
  if (file === "") return undefined;
  const { bytes, format } = read(file);
  if (format === "pkcs12") {
    try {
      return keyStoreToPem(bytes, password);
    } catch (error) {
      throw new ZooConfigError(
        `cannot read ${file} as PKCS #12 (${(error as Error).message}): it needs a key with its certificate, and the right ${prefix}.keyStore.password; convert an old store with: openssl pkcs12 -legacy -in ${file} -out store.pem`,
      );
    }
  }
  if (format === "pem") return { cert: bytes, key: bytes, passphrase: password };
  const converted = "-destkeystore store.p12 -deststoretype pkcs12";
  throw new ZooConfigError(
    `${file} is in Java's own format: keytool -importkeystore -srckeystore ${file} ${converted}`,
  );
}

function readTrustStore(file: string, password: string, prefix: string): Buffer | undefined {
  if (file === "") return undefined;
  const { bytes, format } = read(file);
  if (format === "pem") return bytes;
  const convert = `keytool -list -rfc -keystore ${file} > trust.pem`;
  if (format === "jks") throw new ZooConfigError(`${file} is in Java's own format: ${convert}`);
  try {
    return Buffer.from(trustStoreToPem(bytes, password));
  } catch (error) {
    throw new ZooConfigError(
      `cannot read ${file} as a trust store in PKCS #12 (${(error as Error).message}): check ${prefix}.trustStore.password, or convert it: ${convert}`,
    );
  }
}

function read(file: string): { readonly bytes: Buffer; readonly format: Format } {
  let bytes: Buffer;
  try {
    bytes = readFileSync(file);
  } catch (error) {
    throw new ZooConfigError(`cannot read ${file}: ${(error as Error).message}`);
  }
  if (bytes.length >= 4 && bytes.readUInt32BE(0) === JKS_MAGIC) return { bytes, format: "jks" };
  return { bytes, format: bytes.includes("-----BEGIN ") ? "pem" : "pkcs12" };
}
