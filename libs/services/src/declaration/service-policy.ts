/** Tunes the protection of a service. The `service.NAME.*` settings override it at run time. */
export interface ServicePolicy {
  /**
   * Timeout of a call, in ms. Keep it below the time that callers allow, or a hanging service never opens its circuit. The
   * `page-time` setting scales it. Default: 200.
   */
  readonly timeoutMs?: number;
  /** A successful call that takes this long counts against the circuit. In ms, at most `timeoutMs`. Default: no threshold. */
  readonly slowMs?: number;
  /** Maximum number of concurrent calls from one process. Up to 128 more calls can wait, for at most 50 ms. Default: 64. */
  readonly concurrency?: number;
  /** Whether a failed read or idempotent write gets up to two more attempts. Default: true. */
  readonly retry?: boolean;
  /** Whether an idempotent call gets a second, concurrent attempt after half of the timeout. Default: true. */
  readonly hedge?: boolean;
  /** How long an open circuit rejects calls before it tries the service again, in ms. Default: 1,000. */
  readonly openMs?: number;
}

/** The run-time changes to the policy of one service. */
export interface PolicyOverrides extends Pick<ServicePolicy, 'timeoutMs' | 'concurrency' | 'retry' | 'hedge'> {
  readonly isForcedOpen?: boolean;
}
