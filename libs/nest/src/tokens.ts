/** Injection tokens for values that have no class. `TriptychModule` provides all of them. */
import type { ZoneId } from '@app/contracts';

/** Injects a `Clock`. Use it for timers, so that tests can run in virtual time. */
export const CLOCK = Symbol.for('triptych.clock');
/** @internal The value of `CLOCK`, unless a test overrides that token. */
export const DEFAULT_CLOCK = Symbol.for('triptych.default-clock');
/** Injects a `Random`. */
export const RANDOM = Symbol.for('triptych.random');
/** Injects a `Log`. */
export const LOG = Symbol.for('triptych.log');
/** Injects a `Tracing`, or null if tracing is off. */
export const TRACING = Symbol.for('triptych.tracing');
/** Injects the `AccessPolicy`. */
export const ACCESS_POLICY = Symbol.for('triptych.access-policy');
/** Selects the `Circuit` implementation of services: `'opossum'`, or `'own'` for tests in virtual time. */
export const CIRCUIT_MACHINE = Symbol.for('triptych.circuit-machine');
/** Injects the `LocalNode`. Only a process that also runs a store node provides it. */
export const LOCAL_NODE = Symbol.for('triptych.local-node');

/** Injects a function that returns the `AdminRoute[]` that a feature module adds. Optional. */
export const FEATURE_ADMIN_ROUTES = Symbol.for('triptych.feature-admin-routes');

/** A structured logger. A pino logger has this shape. */
export type Log = Record<'debug' | 'info' | 'warn' | 'error', (fields: object, message: string) => void>;

/** Identifies this process. */
export abstract class ProcessName {
  abstract readonly name: string;
  abstract readonly zone: ZoneId;
  /** The running release, or null when a test runs the sources. */
  abstract readonly release: string | null;
}
