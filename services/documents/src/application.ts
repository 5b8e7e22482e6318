/**
 * What a node knows of the application: its hooks, and the keys that verify its tokens. They come from the node's
 * settings, and from the program that embeds the node.
 */

import { readTextFile } from "@quorate/net/text-file";
import { reasonOf, ServerError } from "@quorate/service/settings";

import { type Access, hookAccess, openAccess, tokenAccess } from "./gateway/access.ts";
import { tokenVerifier, type VerifyToken } from "./gateway/tokens.ts";
import type { Hooks } from "./hooks/hooks.ts";
import { httpHooks } from "./hooks/http-hooks.ts";
import { hookKey } from "./hooks/signature.ts";
import type { DocumentsSettings } from "./settings.ts";

export interface Application {
  readonly access: Access;
  readonly hooks: Hooks;
}

/**
 * Builds the hooks and the access rules from the settings.
 * @param own - The hooks that the embedding program provides as functions.
 * @throws ServerError if the settings are unusable.
 */
export function applicationOf(settings: DocumentsSettings, own: Hooks): Application {
  const hooks = hooksOf(settings, own);
  if (settings.documentsUnloadMs > 0 && !(hooks.load && hooks.change)) {
    throw unusable(
      "--documents-unload-ms needs the load and change hooks, because an unloaded document exists only in your database",
    );
  }
  const verify = verifierOf(settings);
  if (hooks.authenticate) return { hooks, access: hookAccess(hooks.authenticate, verify) };
  if (verify) return { hooks, access: tokenAccess(verify) };
  if (settings.documentsAnonymous) return { hooks, access: openAccess };
  throw unusable(
    "documents need a way to decide who gets in: give Documents.start an `authenticate` hook, or give the node --documents-authenticate-url, --documents-key-file or --documents-jwks-url. " +
      "To let everybody read, change and empty all documents, give --documents-anonymous, which in a program is flags: { documentsAnonymous: true }",
  );
}

function hooksOf(settings: DocumentsSettings, own: Hooks): Hooks {
  const { documentsHookKeyFile: file, documentsHookMs: timeoutMs } = settings;
  const urls = {
    authenticate: settings.documentsAuthenticateUrl,
    load: settings.documentsLoadUrl,
    change: settings.documentsChangeUrl,
    stateless: settings.documentsStatelessUrl,
  };
  const names = Object.entries(urls).flatMap(([name, url]) => (url === "" ? [] : [name]));
  if (names.length === 0) return own;
  const twice = names.find((name) => Reflect.get(own, name) !== undefined);
  if (twice !== undefined)
    throw unusable(
      `--documents-${twice}-url cannot be used, because the program already provides that hook as a function`,
    );
  if (file === "") throw unusable(`--documents-${names[0]}-url needs --documents-hook-key-file`);
  const key = fromFile("--documents-hook-key-file", file, hookKey);
  return { ...own, ...httpHooks({ urls, key, timeoutMs }) };
}

function verifierOf(settings: DocumentsSettings): VerifyToken | undefined {
  const { documentsKeyFile: file, documentsJwksUrl: jwksUrl } = settings;
  const { documentsTokenIssuer: issuer, documentsTokenAudience: audience } = settings;
  if (jwksUrl !== "" && audience === "") {
    throw unusable(
      "--documents-jwks-url needs --documents-token-audience, because an identity provider signs other applications' tokens with the same keys. To accept those too, give the audience *",
    );
  }
  const rules = { jwksUrl, issuer, audience: audience === "*" ? "" : audience };
  if (file !== "") {
    const verifier = (key: string) => tokenVerifier({ ...rules, key: Buffer.from(key) });
    return fromFile("--documents-key-file", file, verifier);
  }
  if (jwksUrl !== "") return tokenVerifier(rules);
  if (issuer + audience === "") return undefined;
  throw unusable("an issuer or audience needs --documents-key-file or --documents-jwks-url");
}

function fromFile<T>(flag: string, file: string, parse: (text: string) => T): T {
  try {
    return parse(readTextFile(file).trim());
  } catch (error) {
    throw unusable(`${flag}: ${file} cannot be used: ${reasonOf(error)}`, error);
  }
}

function unusable(reason: string, cause?: unknown): ServerError {
  return new ServerError({ code: "settings", reason }, cause);
}
