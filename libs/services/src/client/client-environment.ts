import type { Observable } from 'rxjs';
import type { ZonedCache } from '@app/cache';
import type { CircuitMaker } from '@app/circuit';
import type { RowKey, Tracing } from '@app/contracts';
import type { ServiceDeclaration } from '../declaration/service-declaration.js';
import type { PolicyOverrides } from '../declaration/service-policy.js';
import type { TransportEnvironment } from '../transports/transport.js';
import type { ScopedContext } from './call-scope.js';

/** An asynchronous access check. It emits once if the call may proceed, and fails otherwise. */
export type AccessCheck = (action: 'read' | 'write', row: RowKey, context: ScopedContext) => Observable<unknown>;

/** The parts of a process that its protected clients use. */
export interface ClientEnvironment extends TransportEnvironment {
  /** The name of this process. It is the principal of calls with `AS_SERVICE`, and of batches that several callers share. */
  readonly name: string;
  readonly makeCircuit: CircuitMaker;
  /** The run-time settings. Each change replaces `current`. */
  readonly settings: {
    readonly current: {
      readonly requestTimeoutMs: number;
      readonly pageTime: number;
      readonly services: Readonly<Record<string, PolicyOverrides>>;
      readonly experiments?: Readonly<Record<string, number>>;
    };
  };
  /** @throws ACCESS_DENIED */
  readonly requireAccess: (action: 'read' | 'write', row: RowKey, context: ScopedContext) => void;
  /** Returns the check that replaces `requireAccess` for a service, if it has one. */
  readonly accessCheckOf?: (declaration: ServiceDeclaration<unknown>) => AccessCheck | undefined;
  readonly log: { error(fields: { readonly traceId: string; readonly err: unknown }, message: string): void };
  /** Without it, the `cache` option of a method has no effect. */
  readonly cache?: ZonedCache | undefined;
  /** Null if tracing is off. */
  readonly tracing: Tracing | null;
}
