/** A reporter for `node --test` that writes a line of JSON for each finished file, each skipped test and each failed test. */
// oxlint-disable-next-line import/no-default-export -- Node loads a reporter by its default export
export default async function* report(events) {
  for await (const { type, data } of events) {
    if (type === "test:pass" && data.skip) {
      yield `${JSON.stringify({ skipped: `${data.name}: ${data.skip}` })}\n`;
    } else if (type === "test:fail") {
      const { signal, message } = data.details.error;
      yield `${JSON.stringify({ fault: `${data.name}: ${signal ?? message}` })}\n`;
    } else if (type === "test:complete" && data.name.endsWith(".test.js")) {
      const { passed, duration_ms: ms } = data.details;
      yield `${JSON.stringify({ file: data.name, passed, ms })}\n`;
    }
  }
}
