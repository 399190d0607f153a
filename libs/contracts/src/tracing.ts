/**
 * Records a request's progress through each process. The process that decides to trace a request attaches a span id to its calls,
 * and only calls with a span id are recorded. An untraced request therefore costs only a check for that id.
 */
export interface Tracing {
  /**
   * Starts a span, or returns null if the request is not sampled.
   * @param parent the trace and the caller's span. Without a span, the request starts here and is subject to sampling.
   * @param kind `client` for a call that this process makes. Default: `server`.
   */
  readonly begin: (parent: TraceParent, kind?: 'server' | 'client') => Span | null;
  /** Flushes the recorded spans. Settles within seconds, even if the collector is unreachable. */
  readonly stop: () => Promise<void>;
}

export interface TraceParent {
  /** 32 lowercase hexadecimal digits. */
  readonly traceId: string;
  /** 16 lowercase hexadecimal digits. */
  readonly span?: string;
  /** Whether the caller is recording `span`. Defaults to true. */
  readonly isSampled?: boolean;
  /** The caller's W3C `tracestate`. */
  readonly state?: string;
}

export interface Span {
  /** Pass this as `CallContext.span` to calls made within the span. */
  readonly id: string;
  end(what: EndedSpan): void;
}

export interface EndedSpan {
  /** A name that contains no ids, such as `GET /v1/users/:userId/export` or `store.commit`. */
  readonly name: string;
  readonly isFailed: boolean;
  readonly attributes: Readonly<Record<string, string | number>>;
}
