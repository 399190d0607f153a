/** Decides what protects a service call. docs/reference/services.md lists the results in a table, which a test verifies. */
import type { MethodDeclaration } from '../declaration/method-declaration.js';
import type { ConsistencyOptions } from '../service.js';

const EVERY_ZONE: ReadonlySet<ConsistencyOptions['level']> = new Set(['ALL', 'LINEARIZABLE', 'EACH_QUORUM'] as const);

export const waitsForEveryZone = ({ level, fallback }: ConsistencyOptions): boolean =>
  EVERY_ZONE.has(level) || EVERY_ZONE.has(fallback);

export interface CallFacts {
  /** `direct-route` if the call is the only one in its route (`CallScope.isDirect`), and `job` if it belongs to no request. */
  readonly caller: 'direct-route' | 'request' | 'job';
  /** Whether the implementation runs in this process. */
  readonly isLocal: boolean;
  /** Whether the method's replies are currently cached. */
  readonly isCached: boolean;
  /** Whether the call reads at a consistency level that waits for every zone. */
  readonly needsEveryZone: boolean;
  /** Whether the call reads a list, and no timeout applies to it. Default: false. */
  readonly followsDeadline?: boolean;
}

export interface CallProtection {
  /**
   * What wraps the call:
   * - `direct`: nothing. The call also skips the client's other steps, except the access check and the session.
   * - `none`: nothing. With this guard and with `direct`, a remote service still gets its `NAME.direct` circuit.
   * - `switch`: only the operator's setting that holds the circuit open. All the guards below include it.
   * - `deadline`: the caller's deadline.
   * - `bulkhead`: the deadline and the bulkhead.
   * - `circuit`: the deadline, the bulkhead, the circuit and retries. The first timeout ends the call.
   * - `circuit-per-attempt`: the same as `circuit`, but an attempt that times out can be retried.
   */
  readonly guard: 'direct' | 'none' | 'switch' | 'deadline' | 'bulkhead' | 'circuit' | 'circuit-per-attempt';
  /** Whether an idempotent call may be hedged. */
  readonly mayHedge: boolean;
  /** The deadline that the implementation receives: the caller's, none, or one just before the circuit's timeout. */
  readonly deadline: 'caller' | 'none' | 'early';
}

export function protectionOf(
  {
    kind,
    row,
    access,
    fallback,
    spansOwners,
  }: Pick<MethodDeclaration, 'kind' | 'row' | 'access' | 'fallback'> & { readonly spansOwners?: true },
  { caller, isLocal, isCached, needsEveryZone, followsDeadline }: CallFacts,
): CallProtection {
  // A page of owners takes hundreds of reads. It must neither open the list's circuit nor fill its bulkhead.
  if (spansOwners) return { guard: 'deadline', mayHedge: false, deadline: 'caller' };
  const isStored = row !== undefined || access !== undefined;
  // Without a fallback or a cache, protection could only turn a slow success into an error.
  if (caller === 'direct-route' && isStored && fallback === undefined && !isCached)
    return { guard: 'direct', mayHedge: false, deadline: 'caller' };
  // The stream of a request lasts until the client disconnects.
  if (kind === 'stream') return { guard: 'switch', mayHedge: false, deadline: caller === 'job' ? 'caller' : 'none' };
  if (kind === 'write') {
    // A timeout would discard the retry token of a store write. The store client has its own circuits and meets the deadline.
    if (row !== undefined) return { guard: 'none', mayHedge: false, deadline: 'caller' };
    // Cancelling the slower attempt of a local write could lose the retry token of a store write that it made.
    return { guard: 'circuit', mayHedge: !isLocal, deadline: 'early' };
  }
  if (!isStored) return { guard: 'circuit', mayHedge: true, deadline: 'caller' };
  // The timeouts of stored services are meant for pages, not for jobs.
  if (caller === 'job') return { guard: 'deadline', mayHedge: false, deadline: 'caller' };
  // A read from every zone is as slow as the slowest zone, even if the service is healthy.
  if (needsEveryZone || followsDeadline) return { guard: 'bulkhead', mayHedge: false, deadline: 'caller' };
  return { guard: 'circuit-per-attempt', mayHedge: true, deadline: 'caller' };
}
