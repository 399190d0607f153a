/**
 * The interface to a Cassandra driver. Its implementation, libs/engines/cassandra-driver, is loaded only by processes that use Cassandra.
 */
import type { CqlLevel } from './partitions.js';

export interface CqlStatement {
  readonly query: string;
  /** Strings, byte arrays, Dates, numbers (for `int`), bigints (for `bigint`), and arrays and records (for `map`) of these. */
  readonly parameters: readonly unknown[];
}

export interface CqlOptions {
  readonly consistency: CqlLevel;
  readonly timeoutMs: number;
  /** Maximum number of rows to return. */
  readonly rowsMax?: number;
  /** Schema changes always go to the same node and are never retried. Other statements are hedged and retried on other nodes. */
  readonly changesSchema?: boolean;
  /** Whether the statement is a lightweight transaction. It is then serialized within the local data centre. */
  readonly isConditional?: boolean;
  /** The address of the only node to ask. */
  readonly node?: string;
}

export interface CqlRows {
  readonly rows: readonly Readonly<Record<string, unknown>>[];
  /** Whether there are more than `rowsMax` rows. */
  readonly hasMore: boolean;
  readonly coordinator: CqlNode | null;
  /** Whether the request was also sent to a second coordinator because the first was slow. */
  readonly isHedged: boolean;
}

export interface CqlNode {
  /** An IP address. */
  readonly address: string;
  readonly rack: string;
  readonly isUp: boolean;
}

/** Methods fail with the driver's own errors, which driver-errors.ts translates. */
export interface CqlSession {
  /** Prepares the statement on first use. */
  execute(statement: CqlStatement, options: CqlOptions): Promise<CqlRows>;
  /** Applies statements for a single partition atomically. */
  batch(statements: readonly CqlStatement[], options: CqlOptions): Promise<CqlRows>;
  /** Returns the nodes of the local data centre. */
  nodes(): readonly CqlNode[];
  close(): Promise<void>;
}

export interface CqlSessionOptions {
  readonly contactPoints: readonly { readonly host: string; readonly port: number }[];
  readonly datacenter: string;
  /** Coordinators in this rack are preferred. */
  readonly rack: string;
  readonly credentials?: { readonly user: string; readonly password: string };
  /** Omit this to connect without TLS. */
  readonly tls?: {
    /** The certificate authorities to trust, in PEM. Default: Node's built-in authorities. */
    readonly ca: string | undefined;
    /** The DNS name to send, and to require in every certificate. Default: the node's address, or the name of a contact point. */
    readonly serverName?: string;
    /** A client certificate and its key, in PEM. */
    readonly client?: { readonly cert: string; readonly key: string };
  };
}

/** Resolves once a contact point has responded. */
export type OpenCqlSession = (options: CqlSessionOptions) => Promise<CqlSession>;
