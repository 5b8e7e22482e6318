import type { Log } from "@quorate/net/log";

/**
 * Calls an application's listener. If the listener throws or rejects, the error is logged, so that it does not disrupt the
 * client's own work.
 * @param name - Says which listener it is, such as `the listener of onState`.
 */
export function notify(logger: Log, name: string, listener: () => unknown): void {
  const report = (err: unknown): void => logger.error({ err }, `${name} has thrown an error`);
  try {
    const result = listener();
    if (result !== undefined) Promise.resolve(result).catch(report);
  } catch (error) {
    report(error);
  }
}
