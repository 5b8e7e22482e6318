/** Helpers for navigating ASN.1, the encoding of certificate files. */

import { MalformedInput } from "@quorate/kernel";
import { type AsnType, Constructed, fromBER } from "asn1js";

/**
 * Parses BER or DER bytes into a tree of elements.
 * @throws MalformedInput
 */
export function decode(bytes: Uint8Array): AsnType {
  // Raise the library's default limits, which are too low for a list of a few thousand certificates.
  const limits = { maxNodes: bytes.length + 1, maxContentLength: bytes.length + 1 };
  const { offset, result } = fromBER(new Uint8Array(bytes), limits);
  if (offset < 0) throw new MalformedInput(`invalid ASN.1: ${result.error}`);
  return result;
}

export function partsOf(element: AsnType): readonly AsnType[] {
  return element instanceof Constructed ? element.valueBlock.value : [];
}

/**
 * Follows a path of child indexes, one for each level, and returns the element at its end.
 * @throws MalformedInput if there is no such element.
 */
export function at(element: AsnType, ...indexes: readonly number[]): AsnType {
  return indexes.reduce((outer, index) => {
    const part = partsOf(outer)[index];
    if (part === undefined) throw new MalformedInput("ASN.1 with an unexpected structure");
    return part;
  }, element);
}

/** The content of an element, without its tag and length. */
export function contentOf({ valueBeforeDecodeView, idBlock, lenBlock }: AsnType): Buffer {
  return Buffer.from(valueBeforeDecodeView.subarray(idBlock.blockLength + lenBlock.blockLength));
}

/** Returns the object identifier at the start of a sequence, as its DER bytes in hexadecimal. */
export function oidOf(sequence: AsnType): string {
  return contentOf(at(sequence, 0)).toString("hex");
}
