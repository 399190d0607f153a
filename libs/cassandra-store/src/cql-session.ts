/**
 * What is used of a Cassandra driver, in plain values: apps/cassandra implements it with cassandra-driver, and only a process that uses
 * Cassandra loads that. Tests put a worker in its place.
 */
import type { Reach } from './cells.js';

export interface CqlStatement {
  readonly query: string;
  /** Texts, byte arrays, Dates, whole numbers as `number` for int and as `bigint` for bigint, and arrays of these. */
  readonly parameters: readonly unknown[];
}

export interface CqlOptions {
  readonly consistency: Reach;
  readonly timeoutMs: number;
  /** The most rows to return. */
  readonly rowsMax?: number;
  /** The call changes the schema: it goes to one node, always the same, and is not repeated. Others are sent to a second node if they are late or fail. */
  readonly changesSchema?: boolean;
}

export interface CqlRows {
  readonly rows: readonly Readonly<Record<string, unknown>>[];
  /** Whether there are more than `rowsMax`. */
  readonly hasMore: boolean;
  readonly coordinator: CqlNode | null;
  /** The first coordinator was late, so another one was asked as well. */
  readonly isHedged: boolean;
}

export interface CqlNode {
  /** An IP address. */
  readonly address: string;
  readonly rack: string;
  readonly isUp: boolean;
}

/** Failures are those of the driver: faults.ts reads them. */
export interface CqlSession {
  /** Prepares the statement when it is first used. */
  execute(statement: CqlStatement, options: CqlOptions): Promise<CqlRows>;
  /** All statements are of one partition, and take effect as one. */
  batch(statements: readonly CqlStatement[], options: CqlOptions): Promise<CqlRows>;
  /** Those of the data centre. */
  nodes(): readonly CqlNode[];
  close(): Promise<void>;
}

export interface CqlSessionOptions {
  readonly contactPoints: readonly { readonly host: string; readonly port: number }[];
  readonly datacenter: string;
  /** Coordinators in this rack are preferred. */
  readonly rack: string;
  readonly credentials?: { readonly user: string; readonly password: string };
  /** Absent: no TLS. */
  readonly tls?: {
    /** The authorities to trust, in PEM; undefined: those of Node. */
    readonly ca: string | undefined;
    /**
     * The DNS name that is sent, and that every certificate must have. Default: the node's address, or the name of a contact
     * point.
     */
    readonly serverName?: string;
    /** A client certificate and its key, in PEM. */
    readonly client?: { readonly cert: string; readonly key: string };
  };
}

/** Settles once one of the contact points has answered. */
export type OpenCqlSession = (options: CqlSessionOptions) => Promise<CqlSession>;
