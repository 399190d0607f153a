export type { CallOutcome, ErrorVerdict } from './call-outcome.js';
export { judgeByErrorTable, judgeCoordinator } from './call-outcome.js';
export type { WindowReading } from './call-window.js';
export type { ManualCircuit } from './circuit-machine.js';
export type { CallWindowPolicy, CircuitPolicy } from './circuit-policy.js';
export { generalCall, serviceRead, storeRead, storeWrite } from './circuit-policy.js';
export type { CircuitMaker, CircuitPolicies } from './circuit-registry.js';
export { CircuitRegistry } from './circuit-registry.js';
export { watchStatistics } from './circuit-statistics.js';
export type { Circuit, CircuitState, CircuitStatistics, Transition } from './circuit.js';
export { throughCircuit } from './circuit.js';
export { gatewayAdmission, gatewayLimit } from './limiter/admission-policy.js';
export type {
  AdmissionPolicy,
  AdmissionPriority,
  AdmissionRefusal,
  AdmissionState,
  LinePolicy,
  LineState,
  Visit,
  VisitEnd,
} from './limiter/admission-queue.js';
export { ADMISSION_PRIORITIES, AdmissionQueue } from './limiter/admission-queue.js';
export type { LimitPolicy, LimitSample } from './limiter/concurrency-limit.js';
export { ConcurrencyLimit } from './limiter/concurrency-limit.js';
export { circuitMakerFor, machineFor, manualCircuit } from './machine-choice.js';
export type { BulkheadPolicy, BulkheadStatistics } from './operators/bulkhead.js';
export { Bulkhead, shortLine, throughBulkhead } from './operators/bulkhead.js';
export { deferMap, deferThen } from './operators/call-steps.js';
export type { BatchCall, BatchEntry, CollapsePolicy, CollapseStatistics } from './operators/collapser.js';
export { Collapser, pageLookups } from './operators/collapser.js';
export { isHttpClientError, isProgrammingError, isTransient, isUnavailable } from './operators/error-reading.js';
export type { ExtraLoadPolicy, ExtraLoadStatistics } from './operators/extra-load-budget.js';
export { ExtraLoadBudget, earning, tenPercentMore } from './operators/extra-load-budget.js';
export type { LastAnswersPolicy } from './operators/last-answers.js';
export { LastAnswers } from './operators/last-answers.js';
export { pause } from './operators/pause.js';
export type { CallTerms, Protection } from './operators/protect.js';
export { protect } from './operators/protect.js';
export { HEAL_EVERY_MS, type HintedRead, hintsOf, readOnHints } from './operators/read-on-hints.js';
export type { RequestCachePolicy } from './operators/request-cache.js';
export { RequestCache, perRequest } from './operators/request-cache.js';
export type { Fallback, Served } from './operators/with-fallback.js';
export { withFallback } from './operators/with-fallback.js';
export type { HedgePolicy, HedgePorts } from './operators/with-hedge.js';
export { lateHedge, withHedge } from './operators/with-hedge.js';
export type { RetryPolicy, RetryPorts, RetryTerms } from './operators/with-retry.js';
export { briefRetry, withRetry } from './operators/with-retry.js';
export type { TimeoutPolicy } from './operators/with-timeout.js';
export { withDeadline, withTimeout } from './operators/with-timeout.js';
export { opossumCircuit } from './opossum-circuit.js';
export { ownCircuit } from './own-circuit.js';
export type { TimedCall } from './timeout-queue.js';
export { TimeoutQueue } from './timeout-queue.js';
export { observableOf } from './observable-of.js';
