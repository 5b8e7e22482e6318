export { FakeClock } from "./fake-clock.ts";
export {
  type Gateway,
  type GatewayCase,
  type GatewayClient,
  gatewayConformance,
  type GatewayHost,
  type GatewaySubject,
  type Reported,
} from "./suite.ts";
