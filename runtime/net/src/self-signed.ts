/** Creates a self-signed certificate (X.509, RFC 5280 §4.1). It allows encryption, but proves no identity. */

import { generateKeyPairSync, randomBytes, sign, X509Certificate } from "node:crypto";
import { isIP } from "node:net";

import * as asn1 from "asn1js";

import { decode } from "./asn1.ts";

const ECDSA_WITH_SHA256 = "1.2.840.10045.4.3.2";
const ORGANIZATION = "2.5.4.10";
const SUBJECT_ALT_NAME = "2.5.29.17";
const CONTEXT_SPECIFIC = 3;
const DNS_NAME = 2;
const IP_ADDRESS = 7;

/**
 * Returns a certificate that is valid from now on, and its new key, in PEM.
 * @param hosts - DNS names and IP addresses.
 */
export function selfSigned(
  organization: string,
  hosts: readonly string[],
  until: Date,
): { readonly cert: string; readonly key: string } {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const algorithm = sequence(oid(ECDSA_WITH_SHA256));
  const attribute = sequence(oid(ORGANIZATION), new asn1.Utf8String({ value: organization }));
  const name = sequence(new asn1.Set({ value: [attribute] }));
  const names = new asn1.OctetString({ valueHex: sequence(...hosts.map(generalName)).toBER() });
  const body = sequence(
    tagged(0, new asn1.Integer({ value: 2 })),
    // The first byte makes the serial number positive.
    new asn1.Integer({ valueHex: Uint8Array.of(1, ...randomBytes(15)) }),
    algorithm,
    name,
    sequence(time(new Date()), time(until)),
    name,
    decode(publicKey.export({ type: "spki", format: "der" })),
    ...(hosts.length > 0 ? [tagged(3, sequence(sequence(oid(SUBJECT_ALT_NAME), names)))] : []),
  );
  const signature = Uint8Array.from(sign("sha256", Buffer.from(body.toBER()), privateKey));
  const whole = sequence(body, algorithm, new asn1.BitString({ valueHex: signature }));
  return {
    cert: new X509Certificate(Buffer.from(whole.toBER())).toString(),
    key: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
  };
}

function sequence(...value: asn1.AsnType[]): asn1.Sequence {
  return new asn1.Sequence({ value });
}

function oid(value: string): asn1.AsnType {
  return new asn1.ObjectIdentifier({ value });
}

function tagged(tagNumber: number, content: asn1.AsnType): asn1.AsnType {
  const idBlock = { tagClass: CONTEXT_SPECIFIC, tagNumber };
  return new asn1.Constructed({ idBlock, value: [content] });
}

/** Encodes a date in whole seconds. The shorter `UTCTime` form can only be used until 2049 (§4.1.2.5). */
function time(date: Date): asn1.AsnType {
  const valueDate = new Date(date.getTime() - date.getMilliseconds());
  const isShort = date.getUTCFullYear() < 2050;
  return isShort ? new asn1.UTCTime({ valueDate }) : new asn1.GeneralizedTime({ valueDate });
}

function generalName(host: string): asn1.AsnType {
  const version = isIP(host);
  const idBlock = { tagClass: CONTEXT_SPECIFIC, tagNumber: version === 0 ? DNS_NAME : IP_ADDRESS };
  const bytes = version === 0 ? Buffer.from(host) : version === 4 ? host.split(".") : ipv6(host);
  return new asn1.Primitive({ idBlock, valueHex: Uint8Array.from([...bytes], Number) });
}

function ipv6(host: string): Buffer {
  // Let the URL parser normalize the address, so that it has only hexadecimal groups.
  const halves = new URL(`http://[${host.replace(/%.*/, "")}]`).hostname.slice(1, -1).split("::");
  const [head = "", tail = ""] = halves.map((half) => {
    return half.replaceAll(/(\w+):?/g, (_, group: string) => group.padStart(4, "0"));
  });
  return Buffer.from(head + tail.padStart(32 - head.length, "0"), "hex");
}
