/** The port to a DNS service. It covers the targets of one name, and nothing else in the zone. */
import { CommandError } from '@app/terminal';
import { ownerRecordOf, type Routing } from './routing.js';

export interface DnsProvider {
  /** Names the provider in output. */
  readonly label: string;
  /** Without weights, every published target is in every response. */
  readonly hasWeights: boolean;
  /**
   * Returns null if the name has no ownership record.
   * @throws CommandError if the provider fails, or the record is damaged
   */
  read(name: string): Promise<Routing | null>;
  /**
   * Replaces the ownership record and the addresses in one transaction, if `before` is still current.
   * @throws DnsError
   */
  replace(name: string, before: Routing | null, after: Routing): Promise<Change>;
}

export interface Change {
  /** Asks each authoritative server whether it serves the change. Never rejects: a server that fails is `silent`. */
  servers(): Promise<readonly ServerState[]>;
}

export interface ServerState {
  readonly server: string;
  readonly state: 'current' | 'stale' | 'silent';
  /** Why a `silent` server could not be asked. */
  readonly cause?: string;
}

/**
 * Nothing was changed after `conflict` (the ownership record is not the expected one), `foreign` (the name has records that
 * Triptych does not own) or `rejected`. After `uncertain`, the change may have been applied.
 */
export class DnsError extends CommandError {
  constructor(
    readonly reason: 'conflict' | 'foreign' | 'rejected' | 'uncertain',
    message: string,
  ) {
    super(message);
  }
}

export const conflictAt = (name: string): DnsError =>
  new DnsError('conflict', `${ownerRecordOf(name)} has changed since it was read, or holds other records: make a new plan`);

export const foreignAt = (name: string): DnsError =>
  new DnsError('foreign', `${name} has records that Triptych does not own: choose an unused name, and point a CNAME at it`);
