/**
 * Corrects the ids in a request's access control lists before the request enters the log.
 *
 * Our state machine accepts some ids that ZooKeeper rejects. We cannot make it stricter, because existing logs must
 * replay the same way. So the gateway replaces such an id with the empty string, which the state machine does reject
 * (error -114). That way the error comes at the same point among the checks as in ZooKeeper, also within a `multi`.
 */

import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import { SUPER } from "../state/acl.ts";
import { inMatchingForm } from "../state/ip-addresses.ts";
import { classifyWrite, Op } from "../state/requests.ts";

/**
 * Returns the record with its ACL ids corrected, or the same array if all are correct.
 * @param record - The well-formed record of an operation `op`.
 */
export function withCorrectIds(op: number, record: Uint8Array): Uint8Array {
  if (op === Op.setData || op === Op.delete) return record;
  let out: JuteWriter | undefined;
  let copied = 0;
  classifyWrite(op, new JuteReader(record), (entry) => {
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
      // Reject an IPv6 address that has a zone or an embedded IPv4 address.
      return id.includes(":") && /[.%]/.test(id) ? "" : inMatchingForm(id);
    case "digest":
      return id.endsWith(":") ? "" : id;
    case "sasl":
      // A name with a realm must be a well-formed Kerberos principal.
      return !id.includes("@") || /^[^/@]*(\/[^/@]*)?@[^/@]*$/.test(id) ? id : "";
    case "x509":
      return id.includes("=") ? id : "";
    case SUPER:
      return "";
    default:
      return id;
  }
}
