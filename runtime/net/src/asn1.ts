/** Paths into ASN.1, the encoding of certificate files. */

import { MalformedInput } from "@quorate/kernel";
import { type AsnType, Constructed, fromBER } from "asn1js";

/** @throws MalformedInput */
export function decode(bytes: Uint8Array): AsnType {
  // The default limit of the library is too low for a list of a few thousand certificates.
  const limits = { maxNodes: bytes.length + 1, maxContentLength: bytes.length + 1 };
  const { offset, result } = fromBER(new Uint8Array(bytes), limits);
  if (offset < 0) throw new MalformedInput(`invalid ASN.1: ${result.error}`);
  return result;
}

export function partsOf(element: AsnType): readonly AsnType[] {
  return element instanceof Constructed ? element.valueBlock.value : [];
}

/**
 * The nested element with this index at each level.
 * @throws MalformedInput if there is none.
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

/** The object identifier at the start of a sequence, as its value in DER. */
export function oidOf(sequence: AsnType): string {
  return contentOf(at(sequence, 0)).toString("hex");
}
