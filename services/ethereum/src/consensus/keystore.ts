/**
 * Private keys in files, encrypted with a password: the Web3 Secret Storage format, version 3, which
 * go-ethereum, ethers and other wallets read and write.
 */

/** @throws for another format or a wrong password. */
export async function readKeystore(text: string, password: string): Promise<Uint8Array> {
  const { privFromLegacyKeystore } = await import("micro-eth-signer/keystore.js");
  try {
    // Not strict: some wallets write names in capitals.
    return await privFromLegacyKeystore(JSON.parse(text), password, true);
  } catch (error) {
    throw new Error(reasonOf(error as Error), { cause: error });
  }
}

/** With the costs of go-ethereum: about a second and 256 MiB for each guess of a password. */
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
