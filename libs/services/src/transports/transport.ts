/** A transport implements a declared service by calling another process. */
import type { ZoneId } from '@app/contracts';
import type { Clock, Random } from '@app/time';
import type { WireClientOptions } from '@app/wire';
import type { ServiceDeclaration } from '../declaration/service-declaration.js';

/** Describes the calling process. */
export interface TransportEnvironment {
  readonly zone: ZoneId;
  readonly clock: Clock;
  readonly random: Random;
  /** The identity and network of this process, for wire connections. */
  readonly wire: Omit<WireClientOptions, 'address'>;
}

export interface Connection<S> {
  readonly service: S;
  close(): void | Promise<void>;
}

export interface Transport {
  /** The transport's name in `GET /admin/services`. This field also distinguishes a transport from a local implementation. */
  readonly transport: string;
  /** Returns immediately. Connections open in the background, and reopen after a failure. */
  connect<S>(declaration: ServiceDeclaration<S>, environment: TransportEnvironment): Connection<S>;
}

export const isTransport = (value: object): value is Transport => typeof (value as Partial<Transport>).transport === 'string';
