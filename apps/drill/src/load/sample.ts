/** The generator's raw measurements. Times are in ms on the machine's monotonic clock. */
import type { Level } from '@app/history';
import type { Finding } from './finding.js';

export type OperationKind = 'add' | 'remove' | 'move' | 'list' | 'home' | `route:${string}`;
/** A `roaming` device fails over to other zones. A `zone` client uses only the gateway of its own zone. */
export type DeviceKind = 'roaming' | 'zone';

export type CacheResult = 'hit' | 'other-zone' | 'miss' | 'unavailable';

/** One operation, from its due time to its last response. */
export interface Sample {
  readonly kind: OperationKind;
  readonly device: DeviceKind;
  /** Index in the plan's gateways of the client's zone, or of the zone that a roaming device tried first. */
  readonly zone: number;
  readonly dueMs: number;
  readonly endMs: number;
  readonly ok: boolean;
  readonly attempts: number;
  /** HTTP status of the last response, or null if there was none. */
  readonly status: number | null;
  readonly code: string | null;
  /** Set if the status was a success, but the content was wrong. Such an operation has failed. */
  readonly wrong?: Finding;
  /** The `Trace-Id` of a custom route's response. */
  readonly traceId?: string | undefined;
  /** Whether the response reports missing parts. */
  readonly degraded: boolean;
  /** The result in the `Cache-Status` of a custom route's response. */
  readonly cache?: CacheResult | undefined;
  /** The requested consistency level and any allowed fallback, such as "QUORUM, ONE". */
  readonly level: string;
  /** The attempts in order; kept only for failed and slow operations. */
  readonly trail?: readonly Attempt[];
}

export interface Attempt {
  readonly gateway: number;
  readonly sentMs: number;
  /** "200", "503 STORE_QUORUM_UNAVAILABLE", "not sent" or "connection lost". Null if no response arrived in time. */
  readonly said: string | null;
  readonly endMs: number;
}

/** Operations that take at least this long keep a record of their attempts. */
export const TRAIL_FROM_MS = 200;

export interface ClaimedAnswer {
  readonly kind: OperationKind;
  readonly asked: Level;
  readonly fallback: Level | null;
  readonly sentMs: number;
  readonly endMs: number;
  readonly gateway: number;
  readonly servedBy: string;
  readonly achieved: string;
}
