/** Signs typed structured data (EIP-712). */

import { invalidParams } from "../rpc/errors.ts";
import { fields } from "../rpc/parameters.ts";

type Types = Readonly<Record<string, readonly { name: string; type: string }[] | undefined>>;

/**
 * Signs typed data with a private key.
 * @param given - `{ domain, types, primaryType, message }`, as an object or as JSON.
 * @throws RpcError if the data is invalid.
 */
export async function signTypedData(given: unknown, key: Uint8Array): Promise<string> {
  const { signTyped } = await import("micro-eth-signer");
  try {
    const data = fields(typeof given === "string" ? JSON.parse(given) : given, "typed data");
    // The casts are safe because the signing library validates the data's shape.
    const types = fields(data["types"], "types") as Types;
    const domain = declared(types, "EIP712Domain", data["domain"] ?? {});
    const message = declared(types, String(data["primaryType"]), data["message"] ?? {});
    return signTyped({ ...data, domain, message } as never, key, false);
  } catch (error) {
    throw invalidParams(`invalid typed data: ${(error as Error).message}`);
  }
}

/**
 * Removes the fields that a type does not declare, because clients send such fields and the signing library rejects
 * them.
 */
function declared(types: Types, type: string, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => declared(types, type.replace(/\[\d*\]$/, ""), item));
  const members = types[type];
  if (members === undefined) return value;
  const struct = fields(value, type);
  return Object.fromEntries(members.map(({ name, type }) => [name, declared(types, type, struct[name])]));
}
