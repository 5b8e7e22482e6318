/**
 * Reads the key stores that `ssl.keyStore.location` and `ssl.trustStore.location` name, or the same keys under
 * `ssl.quorum`. The format is detected from the content, because Java writes PKCS #12 under any file name.
 */

import { createSecureContext } from "node:tls";

import { keyStoreToPem, trustStoreToPem } from "@quorate/net/pkcs12";
import { reasonOf } from "@quorate/service/settings";

import { readFile, readText, ZooConfigError } from "./config-error.ts";
import { JKS_MAGIC, readJks } from "./jks.ts";
import type { Settings } from "./settings.ts";

export type TlsPrefix = "ssl" | "ssl.quorum";

/** A private key and its certificate chain in PEM. The fields are named like the options of node:tls. */
interface Identity {
  readonly key: string;
  readonly cert: string;
  readonly passphrase?: string;
}

type Format = "pem" | "pkcs12" | "jks";

/** The first byte of a PKCS #12 file, which is the DER tag for a sequence. */
const SEQUENCE = 0x30;

/** The server's key and its chain. @throws ZooConfigError */
export function readKeyStore(settings: Settings, prefix: TlsPrefix): Identity | undefined {
  return readStore(settings, `${prefix}.keyStore`, (bytes, format, passphrase) => {
    if (format === "pkcs12") return keyStoreToPem(bytes, passphrase);
    if (format === "jks") return readJks(bytes, passphrase).identity();
    const identity = { key: bytes.toString(), cert: bytes.toString(), passphrase };
    // Creating a context verifies the password, and that the key matches the certificate.
    createSecureContext(identity);
    return identity;
  });
}

/** The trusted certificates, in PEM. @throws ZooConfigError */
export function readTrustStore(settings: Settings, prefix: TlsPrefix): string | undefined {
  return readStore(settings, `${prefix}.trustStore`, (bytes, format, password) => {
    if (format === "pkcs12") return trustStoreToPem(bytes, password);
    const pem = format === "jks" ? readJks(bytes, password).trusted : bytes.toString();
    if (!pem.includes("CERTIFICATE-----")) throw new Error("it has no trusted certificate");
    return pem;
  });
}

/** The files that {@link readKeyStore} and {@link readTrustStore} read. */
export function storeFiles(settings: Settings, prefix: TlsPrefix): readonly string[] {
  const files = ["keyStore", "trustStore"].map((store) => settings.text(`${prefix}.${store}.location`));
  return files.filter((file) => file !== "");
}

/** Reads and parses one store. Returns undefined if the settings name no file for it. */
function readStore<T>(
  settings: Settings,
  store: string,
  parse: (bytes: Buffer, format: Format, password: string) => T,
): T | undefined {
  const [file = "", type = "", inline = "", passwordFile = ""] = ["location", "type", "password", "passwordPath"].map(
    (key) => settings.text(`${store}.${key}`),
  );
  if (file === "") return undefined;
  // As in ZooKeeper, a trailing newline in the password file is not part of the password.
  const password = passwordFile === "" ? inline : readText(passwordFile).replace(/\r?\n$/, "");
  const bytes = readFile(file);
  const format = type.toUpperCase() === "BCFKS" ? undefined : formatOf(bytes);
  if (format === undefined) {
    throw new ZooConfigError(
      `${store}.location=${file} is neither JKS, PKCS #12 nor PEM: convert it with keytool -importkeystore -deststoretype pkcs12`,
    );
  }
  try {
    return parse(bytes, format, password);
  } catch (error) {
    throw new ZooConfigError(
      `cannot use ${file} (${reasonOf(error)}): it must be intact, and needs the right ${store}.password`,
    );
  }
}

function formatOf(bytes: Buffer): Format | undefined {
  if (bytes.length >= 4 && bytes.readUInt32BE(0) === JKS_MAGIC) return "jks";
  if (bytes.includes("-----BEGIN ")) return "pem";
  return bytes[0] === SEQUENCE ? "pkcs12" : undefined;
}
