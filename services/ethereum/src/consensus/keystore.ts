/**
 * Reads and writes password-encrypted private key files. They use the Web3 Secret Storage format, version 3, as do
 * go-ethereum, ethers and other wallets.
 */

/**
 * Reads a validator's key file. It is a keystore, or the plain hex digits in which Besu writes the keys of the
 * validators that its genesis files list.
 * @throws Error if the file has another format or the password is wrong.
 */
export async function readKeyFile(text: string, password: string): Promise<Uint8Array> {
  const digits = /^(?:0x)?([\da-f]{64})$/i.exec(text.trim())?.[1];
  if (digits !== undefined) return Buffer.from(digits, "hex");
  // Earlier releases took a password file's byte order mark as part of the password, and their keystores must open.
  return readKeystore(text, password).catch(() => readKeystore(text, `\uFEFF${password}`));
}

/**
 * Decrypts a keystore file, and returns the private key.
 * @throws Error if the file has another format or the password is wrong.
 */
export async function readKeystore(text: string, password: string): Promise<Uint8Array> {
  const { privFromLegacyKeystore } = await import("micro-eth-signer/keystore.js");
  try {
    // Parse in non-strict mode, because some wallets capitalize the field names.
    return await privFromLegacyKeystore(JSON.parse(text), password, true);
  } catch (error) {
    throw new Error(reasonOf(error as Error), { cause: error });
  }
}

/**
 * Encrypts a private key with go-ethereum's cost parameters, under which each password guess takes about a second and
 * 256 MiB.
 */
export async function writeKeystore(key: Uint8Array, password: string): Promise<string> {
  const { privToLegacyKeystore } = await import("micro-eth-signer/keystore.js");
  const keystore = await privToLegacyKeystore(Uint8Array.from(key), password);
  return `${JSON.stringify(keystore, undefined, 2)}\n`;
}

function reasonOf(error: Error): string {
  if (error instanceof SyntaxError) return "it is not JSON";
  if (error.message.includes("wrong passphrase")) return "the password is wrong";
  return `it is not a keystore of version 3 (${error.message})`;
}
