/** Reads the alerting rules in `deploy/alerts.yaml`. */

import { parse } from "yaml";

import { readDeployment } from "../node/deployment.ts";

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: object;
  readonly annotations: object;
}

// The cast is safe because promtool checks the file in `rules.clients.test.ts`.
const { groups } = parse(readDeployment("alerts.yaml")) as {
  readonly groups: readonly { readonly rules: readonly Rule[] }[];
};

export const RULES: readonly Rule[] = groups.flatMap(({ rules }) => rules);
