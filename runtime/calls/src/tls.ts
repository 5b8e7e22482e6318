/**
 * The contents of a PEM file, as a string or as the `Buffer` that `readFileSync` returns. The type does not name
 * `Buffer`, because projects for browsers compile without Node's types.
 */
type Pem =
  | string
  | (typeof globalThis extends { Buffer: { isBuffer(value: unknown): value is infer Bytes } } ? Bytes : never);

/** A client's TLS settings: the trusted CA, and its own certificate and key, all in PEM. */
export interface ClientTls {
  readonly ca?: Pem | undefined;
  readonly cert?: Pem | undefined;
  readonly key?: Pem | undefined;
}
