/**
 * Records what happens to a request in each process. Whoever decides to trace a request gives its calls the id of a span; a process records
 * only calls that have one. So where tracing is off, or a request was not chosen, there is nothing to do but to see that there is no id.
 */
export interface Tracing {
  /**
   * @param parent the trace, and the caller's span; without one the request begins here, and may not be chosen
   * @returns null if it is not recorded
   */
  readonly begin: (parent: TraceParent) => Span | null;
  /** Sends what is recorded. Settles within seconds, also if nobody takes it. */
  readonly stop: () => Promise<void>;
}

export interface TraceParent {
  /** 32 lowercase hexadecimal digits. */
  readonly traceId: string;
  /** 16 lowercase hexadecimal digits. */
  readonly span?: string;
  /** Whether the caller records `span`. Default: true. */
  readonly isSampled?: boolean;
  /** The caller's W3C `tracestate`. */
  readonly state?: string;
}

export interface Span {
  /** For the calls that are made within it: `CallContext.span`. */
  readonly id: string;
  end(what: EndedSpan): void;
}

export interface EndedSpan {
  /** Without ids: `GET /v1/films/:filmId`, `store.commit`. */
  readonly name: string;
  readonly isFailed: boolean;
  readonly attributes: Readonly<Record<string, string | number>>;
}
