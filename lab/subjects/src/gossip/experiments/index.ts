export { LIFEGUARD_PLAN } from "./lifeguard.ts";
export {
  deliveryReport,
  detectionReport,
  detectorsReport,
  lifeguardReport,
  type Report,
  scaleReport,
  stormReport,
} from "./report.ts";
