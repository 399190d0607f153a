/** The device client's failover logic and event parser, without promises. The drill and the web pages also use them. */
export { eventParser } from './event-parser.js';
export { type Attempt, Call, type CallPlan, type CallPolicy, type Step } from './call.js';
export { gatewayOrder, type GatewayRecord, newGateway } from './gateways.js';
export { payloadOf } from './payload.js';
export type { Cancel, ClientClock, HttpAnswer, HttpPort, HttpRequest, HttpResult } from './ports.js';
export { type CallHooks, runCall } from './run-call.js';
export { codeIn, type Verdict, verdictOn } from './verdict.js';
