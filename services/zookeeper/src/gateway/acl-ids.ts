/**
 * Corrects the ids in the access control lists of a request before it enters the log. The rules of the replicas are
 * fixed by the existing logs, and accept some ids that ZooKeeper rejects. Such an id becomes the empty one, which the
 * replicas reject (-114) in the usual order of checks, also within a `multi`.
 */

import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import { SUPER } from "../state/acl.ts";
import { inMatchingForm } from "../state/ip-addresses.ts";
import { contentOf, Op } from "../state/requests.ts";

/** @param record - The well-formed record of an operation `op`. It is returned itself if all its ids are correct. */
export function withCorrectIds(op: number, record: Uint8Array): Uint8Array {
  if (op === Op.setData || op === Op.delete) return record;
  let out: JuteWriter | undefined;
  let copied = 0;
  contentOf(op, new JuteReader(record), (entry) => {
    entry.int();
    const scheme = entry.text();
    const start = entry.offset;
    const id = entry.text();
    const correct = correctId(scheme, id);
    if (correct === id) return;
    out ??= new JuteWriter();
    out.raw(record.subarray(copied, start));
    out.text(correct);
    copied = entry.offset;
  });
  out?.raw(record.subarray(copied));
  return out?.take() ?? record;
}

function correctId(scheme: string, id: string): string {
  switch (scheme) {
    case "ip":
      // An IPv6 address has neither a zone nor an IPv4 address in it.
      return id.includes(":") && /[.%]/.test(id) ? "" : inMatchingForm(id);
    case "digest":
      return id.endsWith(":") ? "" : id;
    case "sasl":
      // A name with a realm is a Kerberos principal.
      return !id.includes("@") || /^[^/@]*(\/[^/@]*)?@[^/@]*$/.test(id) ? id : "";
    case "x509":
      return id.includes("=") ? id : "";
    case SUPER:
      return "";
    default:
      return id;
  }
}
