export { doubleSpendReport, oneThirdReport, reorganisationsReport, selfishMiningReport } from "./report.ts";
