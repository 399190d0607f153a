export { Cors, EXPOSED_HEADERS } from './cors.js';
export { readRestBeforeClosing } from './early-response.js';
export { acceptsEvents, EVENT_STREAM, EVENT_STREAM_HEADERS, unavailableStream } from './event-stream.js';
export { connectionLimitError } from './connection-limit.js';
export { respondAfterHalfClose } from './half-closed-reads.js';
export { hasHungUp, unlessHungUp } from './hang-up.js';
export { acceptJsonOnly, jsonBodyOf } from './json-body.js';
export {
  type ErrorLog,
  PROBLEM_JSON,
  problemOf,
  PROBLEMS,
  refusalOf,
  refuse,
  requestInvalid,
  type Problem,
  type SchemaIssue,
} from './problem.js';
export { ProtocolErrors } from './protocol-errors.js';
export { isSafeMethod, keepRequestOrder } from './request-order.js';
export { PortShare } from './port-share.js';
export { listenOnSharedPort, requireFreePort } from './shared-port.js';
export { type TraceIdOf, traceIds, traceParentOf } from './trace-id.js';
export { sendWarmUpRequests, type WarmUpCounts } from './warm-up-requests.js';
