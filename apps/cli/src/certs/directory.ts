/**
 * The directory in which `quorate certs` keeps an authority and everything that it has issued:
 *
 *     authority/   ca.pem, ca-key.pem, and in issued/NAME/ a copy of every certificate, for revoking it later.
 *                  The operator keeps the revocation list here, in revoked.pem.
 *     NAME/        ca.pem, cert.pem, key.pem
 *
 * Each holder gets a directory with the same file names, so that all hosts can use the same settings.
 */

import { createPrivateKey, X509Certificate } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

import { RevocationLists } from "@quorate/net/revocation-lists";
import { readTextFile } from "@quorate/net/text-file";
import { type Authority, type Holder, issue, newAuthority, newKey, pemOf, reissue } from "@quorate/net/x509";
import { readIdentity } from "@quorate/server/settings";

import { CliError } from "../errors.ts";

export const AUTHORITY = "authority";
const SECRET = 0o600;
const PUBLIC = 0o644;

export class CertificateDirectory {
  private readonly root: string;
  private readonly authority: Authority;

  /**
   * Opens the authority in `root`.
   * @throws CliError if there is none; ServerError if its files are unusable or it has expired.
   */
  constructor(root: string) {
    this.root = root;
    const file = (name: string) => ({ path: this.pathOf(AUTHORITY, name), source: "--dir" });
    if (!fs.existsSync(file("ca-key.pem").path)) {
      const reason = `there is no ${file("ca-key.pem").path}: give --dir with the directory that "quorate certs create" has written`;
      throw new CliError({ code: "usage", reason });
    }
    const { cert, key } = readIdentity(file("ca.pem"), file("ca-key.pem"));
    this.authority = { certificate: new X509Certificate(cert), key: createPrivateKey(key) };
  }

  /**
   * Creates a new authority in `root`.
   * @throws CliError if `root` is not empty.
   */
  static create(root: string): CertificateDirectory {
    if (fs.existsSync(root) && fs.readdirSync(root).length > 0) {
      const reason = `${root} is not empty, and nothing was changed: use "quorate certs add" for another node, or give another --dir for a new authority`;
      throw new CliError({ code: "usage", reason });
    }
    const { certificate, key } = newAuthority();
    const directory = path.join(root, AUTHORITY);
    fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
    writeNew(path.join(directory, "ca.pem"), certificate.toString(), PUBLIC);
    writeNew(path.join(directory, "ca-key.pem"), pemOf(key), SECRET);
    return new CertificateDirectory(root);
  }

  /** Returns the names of the nodes and clients that have a directory here. */
  names(): readonly string[] {
    return fs.readdirSync(this.root).filter((name) => fs.existsSync(this.pathOf(name, "cert.pem")));
  }

  /** Returns the name of a node or client whose certificate is valid for this DNS name, if there is one. */
  holderOf(host: string): string | undefined {
    return this.names().find((name) => {
      const certificate = parsed(fs.readFileSync(this.pathOf(name, "cert.pem")));
      return certificate?.checkHost(host, { subject: "never" }) !== undefined;
    });
  }

  /**
   * Issues a key and a certificate to each holder, in a new directory with its name.
   * @throws CliError, before it writes anything, if one of the directories exists.
   */
  add(holders: readonly Holder[], days: number): readonly X509Certificate[] {
    for (const { name } of holders) {
      if (!fs.existsSync(this.pathOf(name))) continue;
      const reason = `${this.pathOf(name)} exists, and nothing was changed: use "quorate certs renew ${name}" to extend its certificate, or move the directory away to get a new key or other addresses`;
      throw new CliError({ code: "usage", reason });
    }
    return holders.map((holder) => this.addOne(holder, days));
  }

  /**
   * Replaces the certificates of these holders by ones that are valid for `days` from now. The keys stay, so a host
   * needs only one new file, and never has a certificate beside the wrong key.
   * @throws CliError, before it writes anything, if one of them has no certificate from this authority, or has a
   *   revoked one.
   */
  renew(names: readonly string[], days: number): readonly X509Certificate[] {
    const renewed = names.map((name) => reissue(this.authority, this.certificateOf(name), days));
    for (const [index, name] of names.entries()) this.save(name, renewed[index]!);
    return renewed;
  }

  private addOne(holder: Holder, days: number): X509Certificate {
    const { name } = holder;
    const key = newKey();
    const certificate = issue(this.authority, holder, key, days);
    fs.mkdirSync(this.pathOf(name), { mode: 0o700 });
    writeNew(this.pathOf(name, "key.pem"), pemOf(key), SECRET);
    writeNew(this.pathOf(name, "ca.pem"), this.authority.certificate.toString(), PUBLIC);
    this.save(name, certificate);
    return certificate;
  }

  private certificateOf(name: string): X509Certificate {
    const file = this.pathOf(name, "cert.pem");
    const certificate = parsed(fs.readFileSync(file));
    // Verify that our authority signed this certificate, because a renewal copies its names. Otherwise anyone who can
    // put a file here could have the authority sign names of their choice.
    if (certificate?.verify(this.authority.certificate.publicKey) !== true) {
      const reason = `${file} is not a certificate from the authority in ${this.root}, and nothing was changed`;
      throw new CliError({ code: "usage", reason });
    }
    // A renewal keeps the key, so it would let the thief of a revoked key in again.
    const list = this.pathOf(AUTHORITY, "revoked.pem");
    if (fs.existsSync(list) && new RevocationLists(readTextFile(list)).includes(certificate)) {
      const reason = `${file} is revoked in ${list}, and nothing was changed: delete ${this.pathOf(name)}, and issue a new key with "quorate certs client" or "quorate certs add"`;
      throw new CliError({ code: "usage", reason });
    }
    return certificate;
  }

  /** Records a certificate in `issued`, and then makes it the holder's current one. */
  private save(name: string, certificate: X509Certificate): void {
    const records = this.pathOf(AUTHORITY, "issued", name);
    fs.mkdirSync(records, { recursive: true });
    const record = path.join(records, `${certificate.serialNumber}.pem`);
    writeNew(record, certificate.toString(), PUBLIC);
    // Rename the file into place, because a node on this machine may read it at any moment.
    const file = this.pathOf(name, "cert.pem");
    fs.copyFileSync(record, `${file}.part`);
    fs.renameSync(`${file}.part`, file);
  }

  private pathOf(...names: readonly string[]): string {
    return path.join(this.root, ...names);
  }
}

/** Writes a file that must not exist yet. */
function writeNew(file: string, text: string, mode: number): void {
  fs.writeFileSync(file, text, { flag: "wx", mode, flush: true });
}

function parsed(content: Buffer): X509Certificate | undefined {
  try {
    return new X509Certificate(content);
  } catch {
    return undefined;
  }
}
