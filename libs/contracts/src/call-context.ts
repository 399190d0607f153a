/** Passed explicitly to every call, because ambient context is lost across Observables, timers and filters. */
export interface CallContext {
  /** When the caller stops waiting, in ms on this process's monotonic clock. Sent over the wire as the time remaining. */
  readonly deadlineMs: number;
  /** Identifies a client request in every log line it causes. 1 to 64 characters from A-Z a-z 0-9 . _ ~ - */
  readonly traceId: string;
  /** The caller's span id, if the request is traced: 16 lowercase hexadecimal digits. */
  readonly span?: string;
  readonly priority: Priority;
  readonly principal: Principal;
}

/** Determines which calls are served first under overload. */
export type Priority = 'write' | 'read' | 'prefetch' | 'background';

/** The identity on whose behalf a call is made. A `service` is a Triptych process. */
export interface Principal {
  readonly kind: 'device' | 'service' | 'admin';
  /** The authenticated name, or 'anonymous' if authentication is off. */
  readonly name: string;
  /** Additional user ids that a device may act for. The gateway that verified the token does not forward them. */
  readonly profiles?: readonly string[];
}

/** Decides whether a principal may access a row. The only implementation allows everything and reports this at startup. */
export interface AccessPolicy {
  mayAccess(principal: Principal, action: 'read' | 'write', table: string, row: string): boolean;
}
