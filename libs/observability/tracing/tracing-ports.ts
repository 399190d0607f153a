import type { Logger } from 'pino';

export interface TracedNames {
  readonly role: string;
  readonly node: string;
  readonly zone: string;
  readonly release: string | null;
}

export interface TracingLogs {
  readonly log: Pick<Logger, 'info' | 'warn'>;
  /** Receives failures that repeat; a `SummarizedLog`. */
  readonly problems: {
    record(
      kind: string,
      line: { readonly level: 'warn'; readonly message: string; readonly fields: object },
      count?: number,
    ): void;
    flush(): void;
  };
}
