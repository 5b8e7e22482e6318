export { type Arrow, type DiagramEvent, Recorder, type Sent } from "./history.ts";
export { spaceTime } from "./space-time.ts";
export { traceDiagram } from "./trace-diagram.ts";
