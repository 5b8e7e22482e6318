/**
 * The checks behind `/livez` and `/readyz`, as in etcd. A live member can answer reads from its own state, and a ready
 * member can also answer reads that need the cluster. The query parameters are `exclude=CHECK` and `verbose`. Each
 * check also has its own path.
 */

type HealthCheck = () => string | Promise<string>;

/** Checks by name. Each returns what is wrong, or "". */
export type HealthChecks = Readonly<Record<string, HealthCheck>>;

export interface HealthReport {
  readonly isHealthy: boolean;
  readonly text: string;
}

/**
 * Runs health checks and formats their report. Resolves to undefined if no check has the given name.
 * @param name - The only check to run, or "" for all checks.
 */
export async function runChecks(
  checks: HealthChecks,
  name: string,
  parameters: URLSearchParams,
): Promise<HealthReport | undefined> {
  const excluded = parameters.getAll("exclude");
  const chosen = Object.entries(checks).filter(([each]) => {
    return name === "" ? !excluded.includes(each) : each === name;
  });
  if (name !== "" && chosen.length === 0) return undefined;
  const lines = await Promise.all(
    chosen.map(async ([each, check]) => {
      const fault = await check();
      return fault === "" ? `[+]${each} ok\n` : `[-]${each} failed: ${fault}\n`;
    }),
  );
  const details = lines.join("");
  const isHealthy = lines.every((line) => line.startsWith("[+]"));
  if (!isHealthy) return { isHealthy, text: details };
  return { isHealthy, text: `${parameters.has("verbose") ? details : ""}ok\n` };
}
