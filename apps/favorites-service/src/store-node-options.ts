import type { Tracing } from '@app/contracts';
import type { Environment, StoreConfiguration } from '@app/environment';
import type { Logger } from 'pino';

/** Injects the `StoreNodeOptions`. */
export const STORE_NODE_OPTIONS = Symbol('STORE_NODE_OPTIONS');

/** The configuration of a store node, and the dependencies that its process supplies. */
export interface StoreNodeOptions {
  readonly configuration: StoreConfiguration;
  /** The variables that scheduled backups inherit, such as the credentials for S3. Default: none. */
  readonly environment?: Environment;
  /** Returns the current admin token. */
  readonly adminToken: () => string;
  readonly log: Logger;
  /** Called on a fatal error. It must exit the process immediately. */
  readonly die: (why: string, error?: unknown) => void;
  /** The running release, or null if it is unknown. */
  readonly release: string | null;
  /** Null if tracing is off. The caller stops it after closing the application. */
  readonly tracing: Tracing | null;
  /** Aborting this signal ends the warm-up early. */
  readonly signal: AbortSignal;
}
